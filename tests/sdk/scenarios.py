"""Scenarios that run with every SDK. A subclass selects the SDK: `class TestGo(Scenarios): kind = GO`."""

import hashlib
import json
import time
from collections.abc import Callable
from typing import ClassVar
from urllib.parse import urlencode
from urllib.request import Request, urlopen

import pytest

import nacos_core
from harness import GROUP, NOTIFY_TIMEOUT_S, PAUSE_S, Client, ClientError, ClientKind, Instance, instance, unique
from support.patience import PATIENCE_S

NO_MD5 = "0" * 32


def md5(content: str) -> str:
    return hashlib.md5(content.encode()).hexdigest()


def wait_until(check: Callable[[], bool], within_s: float, what: str) -> None:
    """Call `check` every 50 ms until it returns True. An error of the SDK counts as False."""
    began = time.monotonic()
    while True:
        try:
            if check():
                return
            last = "the condition was false"
        except ClientError as error:
            last = str(error)
        if time.monotonic() - began > within_s:
            raise AssertionError(f"{what}: not within {within_s} s; last: {last}")
        time.sleep(0.05)


def wait_listening(server: str, data_id: str, count: int = 1, **fields: str) -> None:
    """Wait until the server knows `count` listeners. Some SDKs register a new listener only after seconds."""
    # Only the first route exists in Nacos, too. It lists all listeners with the same address once.
    path, name = (
        ("admin/cs/config/listener", "listenersStatus") if count == 1 else ("console/cs/config/delivery", "clients")
    )
    url = f"http://{server}/nacos/v3/{path}?{urlencode({'dataId': data_id, 'groupName': GROUP} | fields)}"

    def is_listening() -> bool:
        with urlopen(url, timeout=PATIENCE_S) as answer:
            return len(json.load(answer)["data"][name]) >= count

    wait_until(is_listening, PATIENCE_S, f"{count} listeners of {data_id}")
    time.sleep(PAUSE_S)  # the first response to a listener may report a change


def wait_listed(client: Client, service: str, wanted: list[Instance]) -> None:
    """Wait until the SDK lists exactly these instances. Some SDKs return their last pushed list, which may be late."""

    def listed() -> list[Instance]:
        return sorted(client.instances(service), key=lambda one: int(one["port"]))

    wait_until(lambda: listed() == wanted, NOTIFY_TIMEOUT_S, f"{service} listed as {wanted}")


@pytest.mark.sdk
@pytest.mark.timeout(600)  # the first test of a class builds the client program
class Scenarios:
    kind: ClassVar[ClientKind]

    def client_without_poll(self, start: Callable[[], Client], other: Client) -> Client:
        """Return a client without a running long poll. During a poll, an SDK cannot register another listener."""
        return start().wait_ready() if self.kind.sends_beats else other

    # naming

    def test_registered_instance_is_listed_with_all_fields(self, alice: Client, bob: Client) -> None:
        service = unique("listed")
        cluster = "east-1" if "underscores" in self.kind.lacks else "east_1"
        given = instance(7001, weight=2.5, cluster=cluster, metadata={"zone": "a b", "key": "ü=&%"})
        assert alice.register(service, given)
        assert bob.instances(service) == [given]

    @pytest.mark.needs("select_healthy")
    def test_only_healthy_instances_are_selected(self, start: Callable[[], Client], alice: Client, bob: Client) -> None:
        service = unique("selected")
        carol = (
            start().wait_ready() if self.kind.sends_beats else bob
        )  # a new client sends its first beat only after seconds
        assert alice.register(service, instance(7001))
        assert carol.register(service, instance(7002, healthy=False))
        wait_listed(bob, service, [instance(7001), instance(7002, healthy=False)])
        assert bob.select_healthy(service) == [instance(7001)]

    @pytest.mark.needs("batch_register")
    def test_batch_replaces_the_previous_batch(self, alice: Client, bob: Client) -> None:
        service = unique("batch")
        batch = [instance(7001), instance(7002, healthy=False, weight=3.0), instance(7003, metadata={"k": "v"})]
        assert alice.batch_register(service, batch)
        wait_listed(bob, service, batch)
        assert alice.batch_register(service, batch[:1])
        wait_listed(bob, service, batch[:1])

    @pytest.mark.needs("batch_register", "batch_deregister")
    def test_part_of_a_batch_is_deregistered(self, alice: Client, bob: Client) -> None:
        service = unique("batch")
        batch = [instance(7001), instance(7002, weight=3.0), instance(7003)]
        assert alice.batch_register(service, batch)
        wait_listed(bob, service, batch)
        assert alice.batch_deregister(service, batch[1:])
        wait_listed(bob, service, batch[:1])

    def test_instance_is_updated_by_its_client(self, alice: Client, bob: Client) -> None:
        service = unique("changed")
        assert alice.register(service, instance(7001, metadata={"version": "1", "zone": "a"}))
        changed = instance(7001, weight=0.5, metadata={"version": "2"})
        assert alice.update(service, changed)
        wait_listed(bob, service, [changed])

    def test_instances_of_one_cluster_are_listed(self, alice: Client, bob: Client) -> None:
        service = unique("clusters")
        east, west = instance(7001, cluster="east"), instance(7002, cluster="west")
        assert alice.register(service, east)
        assert bob.register(service, west)
        wait_listed(bob, service, [east, west])
        assert alice.of_cluster(service, "west") == [west]
        assert alice.of_cluster(service, "north") == []

    @pytest.mark.needs("select_one")
    def test_one_healthy_instance_is_selected(self, start: Callable[[], Client], alice: Client, bob: Client) -> None:
        service = unique("one")
        carol = (
            start().wait_ready() if self.kind.sends_beats else bob
        )  # a new client sends its first beat only after seconds
        assert alice.register(service, instance(7001))
        assert carol.register(service, instance(7002, healthy=False))
        wait_listed(bob, service, [instance(7001), instance(7002, healthy=False)])
        assert [bob.select_one(service)["port"] for _ in range(8)] == [7001] * 8

    @pytest.mark.needs("select_one")
    def test_new_version_gets_its_share(self, server: str, alice: Client, bob: Client) -> None:
        service, old, new = unique("share"), instance(7001), instance(7002, metadata={"version": "2"})
        assert alice.register(service, old)
        assert bob.register(service, new)
        wait_listed(bob, service, [old, new])
        with nacos_core.connect(server) as operator:
            if not operator.places.is_own_server():
                pytest.skip("Nacos cannot compute the weights")
            operator.naming.share(service, 10, {"version": "2"}, group=GROUP)
        wait_listed(bob, service, [old | {"weight": 9.0}, new])
        assert 25 <= [bob.select_one(service)["port"] for _ in range(600)].count(7002) <= 100

    def test_deregistered_instance_is_removed(self, alice: Client, bob: Client) -> None:
        service = unique("deregistered")
        assert alice.register(service, instance(7001))
        assert bob.register(service, instance(7002))
        wait_listed(bob, service, [instance(7001), instance(7002)])
        assert alice.deregister(service, instance(7001))
        wait_listed(bob, service, [instance(7002)])

    @pytest.mark.needs("services")
    def test_services_are_listed_by_group_and_page(self, alice: Client, bob: Client) -> None:
        group = unique("group")
        names = sorted(unique("service") for _ in range(3))
        for name in names:
            assert alice.register(name, instance(7001), group)
        whole = bob.services(group)
        assert (whole["count"], sorted(whole["names"])) == (3, names)
        pages = [bob.services(group, page, 2) for page in (1, 2)]
        assert [page["count"] for page in pages] == [3, 3]
        assert sorted(name for page in pages for name in page["names"]) == names

    def test_subscriber_is_notified_of_every_change(self, alice: Client, bob: Client) -> None:
        service = unique("watched")
        assert bob.register(service, instance(7000))
        began = time.monotonic()
        subscription = bob.subscribe(service)
        subscription.wait_for([7000], began)
        for _ in range(2):
            began = time.monotonic()
            assert alice.register(service, instance(7001))
            subscription.wait_for([7000, 7001], began)
            began = time.monotonic()
            assert alice.deregister(service, instance(7001))
            subscription.wait_for([7000], began)

    def test_large_list_and_configuration_arrive_whole(self, server: str, alice: Client, bob: Client) -> None:
        """The server compresses both for the SDKs that ask for it."""
        name, ports = unique("large"), list(range(7000, 7060))

        def register(port: int) -> None:
            query = urlencode({"serviceName": name, "ip": "10.0.0.1", "port": port, "ephemeral": "false"})
            urlopen(Request(f"http://{server}/nacos/v1/ns/instance?{query}", method="POST"), timeout=PATIENCE_S).close()

        for port in ports[:-1]:
            register(port)
        began = time.monotonic()
        subscription = bob.subscribe(name)
        subscription.wait_for(ports[:-1], began)
        register(ports[-1])
        subscription.wait_for(ports, began)
        content = "key: wért\n" * 3000 + "end"
        assert alice.publish(name, content)
        wait_until(lambda: bob.get(name) == content, NOTIFY_TIMEOUT_S, "the content is read")

    @pytest.mark.needs("empty_notifications")
    def test_subscriber_is_notified_of_an_empty_list(self, alice: Client, bob: Client) -> None:
        service = unique("emptied")
        began = time.monotonic()
        assert alice.register(service, instance(7001))
        subscription = bob.subscribe(service)
        subscription.wait_for([7001], began)
        began = time.monotonic()
        assert alice.deregister(service, instance(7001))
        subscription.wait_for([], began)

    def test_unsubscribed_client_is_not_notified(self, alice: Client, bob: Client) -> None:
        """Two later changes of another service mark the time at which a notification would have arrived."""
        service, marker = unique("left"), unique("marker")
        for each in (service, marker):
            assert alice.register(each, instance(7001))
        began = time.monotonic()
        bob.subscribe(service).wait_for([7001], began)
        later = bob.subscribe(marker)
        later.wait_for([7001], began)
        assert bob.unsubscribe(service)
        began = time.monotonic()
        assert alice.update(service, instance(7001, weight=2.0))
        assert bob.register(marker, instance(7002))
        later.wait_for([7001, 7002], began)
        marked = time.monotonic()
        assert bob.deregister(marker, instance(7002))
        later.wait_for([7001], marked)
        lists = [event["instances"] for event in bob.events("instances", began) if event["service"] == service]
        assert [each for each in lists if each != [instance(7001)]] == []

    @pytest.mark.needs("server_is_up")
    def test_sdk_reports_that_the_server_is_up(self, alice: Client) -> None:
        wait_until(lambda: alice.call("server_is_up") is True, NOTIFY_TIMEOUT_S, "the server is up")

    def test_instances_of_a_killed_client_are_removed(self, start: Callable[[], Client], bob: Client) -> None:
        service = unique("orphaned")
        victim = start().wait_ready()
        assert bob.register(service, instance(7000))
        assert victim.register(service, instance(7001, metadata=dict(self.kind.victim_metadata)))
        began = time.monotonic()
        subscription = bob.subscribe(service)
        subscription.wait_for([7000, 7001], began)
        began = time.monotonic()
        victim.kill()
        subscription.wait_for([7000], began, self.kind.removal_delay.seconds)
        assert bob.instances(service) == [instance(7000)]

    @pytest.mark.needs("persistent")
    def test_persistent_instance_outlives_its_client(self, start: Callable[[], Client], bob: Client) -> None:
        service = unique("persistent")
        owner = start().wait_ready()
        persistent = [instance(port, ephemeral=False) for port in (7001, 7002)]
        for one in persistent:
            assert owner.register(service, one)
        wait_listed(bob, service, persistent)
        marker = unique("marker")
        if not self.kind.sends_beats:  # an instance of its connection shows when the server has noticed the end
            assert owner.register(marker, instance(7001))
            assert bob.register(marker, instance(7000))
            wait_listed(bob, marker, [instance(7000), instance(7001)])
        owner.kill()
        if not self.kind.sends_beats:
            wait_listed(bob, marker, [instance(7000)])
        wait_listed(bob, service, persistent)
        assert bob.deregister(service, persistent[0])
        wait_listed(bob, service, persistent[1:])

    # configuration

    @pytest.mark.parametrize(
        "content", ["a: 1\n", "grüße 你好 %41+&=\t☃", "x" * 100_000], ids=["plain", "unicode", "long"]
    )
    def test_published_content_is_read_by_others(self, alice: Client, bob: Client, content: str) -> None:
        data_id = unique("published")
        assert bob.get(data_id) is None
        assert alice.publish(data_id, content)
        assert bob.get(data_id) == content
        assert alice.publish(data_id, content + "2")
        assert bob.get(data_id) == content + "2"

    def test_removed_configuration_is_absent(self, alice: Client, bob: Client) -> None:
        data_id = unique("removed")
        assert alice.publish(data_id, "content")
        assert bob.get(data_id) == "content"
        assert alice.remove(data_id)
        assert bob.get(data_id) is None

    def test_listener_is_notified_of_every_change(self, server: str, alice: Client, bob: Client) -> None:
        known, new = unique("known"), unique("new")
        assert alice.publish(known, "first")
        of_known, of_new = bob.listen(known), bob.listen(new)
        for data_id in (known, new):
            wait_listening(server, data_id)
        for content in ("second", "third", "fourth"):
            began = time.monotonic()
            assert alice.publish(known, content)
            of_known.wait_for(content, began)
            time.sleep(PAUSE_S)
        began = time.monotonic()
        assert alice.publish(new, "first")
        if "creation_notifications" not in self.kind.lacks:
            of_new.wait_for("first", began)
        time.sleep(PAUSE_S)
        if "removal_notifications" not in self.kind.lacks:
            began = time.monotonic()
            assert alice.remove(new)
            of_new.wait_for(None, began)

    def test_removed_listener_is_not_notified(
        self, server: str, start: Callable[[], Client], alice: Client, bob: Client
    ) -> None:
        """A later change of another configuration marks the time at which a notification would have arrived."""
        carol = self.client_without_poll(start, bob)
        data_id, marker = unique("left"), unique("marker")
        for each in (data_id, marker):
            assert alice.publish(each, "first")
        listener, later = carol.listen(data_id), carol.listen(marker)
        wait_listening(server, data_id)
        began = time.monotonic()
        assert alice.publish(data_id, "second")
        listener.wait_for("second", began)
        wait_listening(server, marker)
        assert carol.unlisten(data_id)
        began = time.monotonic()
        for each in (data_id, marker):
            assert alice.publish(each, "third")
        later.wait_for("third", began)
        assert carol.get(data_id) == "third"
        assert [event["data_id"] for event in carol.events("config", began) if event["content"] == "third"] == [marker]

    def test_content_is_published_with_its_type(self, server: str, alice: Client) -> None:
        data_id = unique("typed")
        assert alice.publish_as(data_id, '{"a": 1}', "json")
        assert read_at(server, data_id) == ('{"a": 1}', "json")

    @pytest.mark.needs("publish_beta")
    def test_beta_is_published_for_an_address(self, server: str, alice: Client) -> None:
        data_id = unique("beta")
        assert alice.publish(data_id, "formal")
        assert alice.publish_beta(data_id, "beta", "10.1.2.3,10.1.2.4")
        read = [read_at(server, data_id, client)[0] for client in ("10.1.2.4", "10.1.2.5")]
        assert read == ["beta", "formal"]

    @pytest.mark.needs("publish_cas")
    def test_conditional_publish_compares_the_md5(self, alice: Client, bob: Client) -> None:
        data_id = unique("compared")
        assert alice.publish(data_id, "first")
        assert not succeeds(lambda: alice.publish_cas(data_id, "second", NO_MD5))
        assert bob.get(data_id) == "first"
        assert alice.publish_cas(data_id, "second", md5("first"))
        assert bob.get(data_id) == "second"


class FuzzyWatchesAndLocks(Scenarios):
    """Scenarios for SDKs with fuzzy watches and locks."""

    def test_fuzzy_watch_reports_services(self, alice: Client, bob: Client) -> None:
        stem = unique("pattern")
        assert alice.register(f"{stem}-a", instance(7001))
        watch = bob.watch("services", f"{stem}*")
        assert watch.keys == [f"public@@DEFAULT_GROUP@@{stem}-a"]
        for _ in range(2):
            began = time.monotonic()
            assert alice.register(f"{stem}-b", instance(7002))
            watch.wait_for("ADD_SERVICE", f"{stem}-b", began)
            began = time.monotonic()
            assert alice.deregister(f"{stem}-b", instance(7002))
            watch.wait_for("DELETE_SERVICE", f"{stem}-b", began)

    def test_fuzzy_watch_reports_many_existing_services(self, alice: Client, bob: Client) -> None:
        stem = unique("many")
        for number in range(23):
            assert alice.register(f"{stem}-{number:02}", instance(7001))
        keys = [f"public@@DEFAULT_GROUP@@{stem}-{number:02}" for number in range(23)]
        assert bob.watch("services", f"*{stem}*", "*").keys == keys

    def test_fuzzy_watch_reports_configurations(self, alice: Client, bob: Client) -> None:
        stem = unique("pattern")
        assert alice.publish(f"{stem}-a", "1")
        watch = bob.watch("configs", f"{stem}*")
        assert watch.keys == [f"{stem}-a+DEFAULT_GROUP+public"]
        began = time.monotonic()
        assert alice.publish(f"{stem}-b", "1")
        watch.wait_for("ADD_CONFIG", f"{stem}-b", began)
        began = time.monotonic()
        assert alice.remove(f"{stem}-b")
        watch.wait_for("DELETE_CONFIG", f"{stem}-b", began)

    def test_cancelled_fuzzy_watch_reports_nothing(self, alice: Client, bob: Client) -> None:
        stem = unique("left")
        for what in ("services", "configs"):
            assert bob.watch(what, f"{stem}*").keys == []
            assert bob.unwatch(what, f"{stem}*")
        marker = unique("marker")  # its later changes mark the time at which notifications would have arrived
        services, configs = bob.watch("services", f"{marker}*"), bob.watch("configs", f"{marker}*")
        left = time.monotonic()
        for name in (stem, marker):
            assert alice.register(f"{name}-a", instance(7001))
            assert alice.publish(f"{name}-b", "1")
        services.wait_for("ADD_SERVICE", f"{marker}-a", left)
        configs.wait_for("ADD_CONFIG", f"{marker}-b", left)
        assert [event for event in bob.events("watch", left) if event["name"].startswith(stem)] == []

    def test_lock_has_one_owner_until_it_is_released(self, alice: Client, bob: Client) -> None:
        key = unique("lock")
        assert alice.lock(key)
        assert not bob.lock(key)
        assert alice.unlock(key)
        assert not alice.unlock(key)
        assert bob.lock(key)

    def test_lock_expires(self, alice: Client, bob: Client) -> None:
        key = unique("lock")
        began = time.monotonic()
        assert alice.lock(key, 1000)
        wait_until(lambda: bool(bob.lock(key)), NOTIFY_TIMEOUT_S, "the lock expires")
        assert time.monotonic() - began >= 0.99


def read_at(server: str, data_id: str, address: str = "127.0.0.1") -> tuple[str, str | None]:
    """Return content and type as an HTTP client at this address gets them."""
    url = f"http://{server}/nacos/v1/cs/configs?dataId={data_id}&group={GROUP}"
    with urlopen(Request(url, headers={"X-Forwarded-For": address}), timeout=60) as answer:
        return answer.read().decode(), answer.headers["Config-Type"]


def succeeds(operation: Callable[[], object]) -> bool:
    """Return False if the SDK reports a failure, as a result or as an error."""
    try:
        return bool(operation())
    except ClientError:
        return False
