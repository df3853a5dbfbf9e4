"""Listeners that stay behind are reminded, clients that do not listen again are woken, and the rest is named."""

import hashlib
from contextlib import ExitStack
from unittest.mock import patch

import pytest

import nacos_core
from nacos_core.server.push import cancellations, recent_changes, reconnections, reminders
from support import stopped
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts
from support.node_thread import NodeThread
from support.wire import phrases
from support.wire.client import GrpcConnection, call_http

GO, OLD_GO = "Nacos-Go-Client:v2.3.5", "Nacos-Go-Client:v2.2.7"
JAVA, RUST, PYTHON = "Nacos-Java-Client:v3.1.1", "Nacos-Rust-Client:0.8.3", "Nacos-Python-Client:v3.2.0"


class Go2(GrpcConnection):
    """It acknowledges no configuration that it does not have."""

    def _take_push(self, push):
        if push.body.get("dataId") != reconnections.DECOY[1]:
            super()._take_push(push)


class Site:
    """A node on which the configurations a and b have had the content "old" for a minute."""

    def __init__(self, node, stack, accounts=None):
        self.node, self.accounts, self._stack = node, accounts, stack
        self._headers = {"accessToken": accounts.token} if accounts else {}
        self.publish("a", "b", content="old")
        node.advance(seconds=60)

    def publish(self, *names, content="new", tenant="", **headers):
        for name in names:
            form = {"dataId": name, "group": phrases.GROUP, "content": content, "tenant": tenant}
            answer = call_http(self.node.port, "POST", phrases.V1_CONFIG, form=form, headers=self._headers | headers)
            assert answer.text == "true"

    def connect(self, version, module="config", *, application="shop", tenant="", kind=Go2):
        client = self._stack.enter_context(kind(self.node.grpc_port))
        client.set_up(version=version, tenant=tenant, labels={"module": module, "AppName": application})
        return client

    def take_pushes(self, client, seconds):
        """Let time pass, and return the pushes, which the client acknowledges."""
        for _ in range(round(seconds / reminders.SCAN_SECONDS)):
            self.node.advance(seconds=reminders.SCAN_SECONDS)
            client.call("HealthCheckRequest", {})  # its response follows the pushes
            client.call("HealthCheckRequest", {})  # and this request follows their acknowledgements
        pushes, client.pushes = client.pushes, []
        return pushes

    def hear(self, client, seconds):
        """Let time pass, and return the names in the notifications."""
        pushes = self.take_pushes(client, seconds)
        return [each.body["dataId"] for each in pushes if each.kind == "ConfigChangeNotifyRequest"]

    def open_client(self, user="nacos"):
        password = ADMINISTRATOR_PASSWORD if user == "nacos" else f"password of {user}"
        return nacos_core.connect(
            self.node.address, **({"username": user, "password": password} if self.accounts else {})
        )

    def named(self, user="nacos"):
        with self.open_client(user) as client:
            found = client.cluster.overview()
        assert found.is_well == all(each.cause in ("maybe-not-listening", "not-woken") for each in found.stale_clients)
        return [(each.cause, *(name for _, name in each.names)) for each in found.stale_clients]


def listen(client, token="", **contents):
    """Report contents, and return the names that have changed."""
    md5s = [(name, text and hashlib.md5(text.encode()).hexdigest()) for name, text in contents.items()]
    answer = client.call("ConfigBatchListenRequest", phrases.listen(*md5s), {"accessToken": token} if token else {})
    return [each["dataId"] for each in answer.body["changedConfigs"]]


@pytest.fixture
def site(new_node):
    with ExitStack() as stack:
        yield Site(new_node, stack)


@pytest.fixture
def locked(tmp_path):
    with NodeThread(tmp_path, "--auth", "on", admin_password=ADMINISTRATOR_PASSWORD) as node, ExitStack() as stack:
        yield Site(node, stack, Accounts(node.port))


def test_listener_is_reminded_until_it_reports(site):
    listen(client := site.connect(GO), a="old")
    site.publish("a")
    assert site.hear(client, 1.25) == ["a", "a"]
    listen(client, a="new")
    assert site.hear(client, 10) == site.named() == []


@pytest.mark.thorough
def test_reminders_slow_down_and_end_and_the_client_is_named(site):
    listen(client := site.connect(JAVA), a="old", b="old")
    site.publish("a")
    assert [len(site.hear(client, seconds)) for seconds in (10, 10, 20, 30, 80)] == [5, 1, 1, 1, 0]
    assert site.named() == [("not-loading", "a")]
    site.hear(client, 1)
    site.publish("a", content="newer")
    assert site.hear(client, 1.25) == ["a", "a"], "the next change has its own reminders"


def test_listener_that_begins_behind_is_reminded(site):
    site.hear(client := site.connect("any client"), 5)
    assert listen(client, a="older") == ["a"]
    assert site.hear(client, 4.5)[0] == "a"


def test_reminders_share_the_budget_of_the_node(site, monkeypatch):
    monkeypatch.setattr(reminders, "REMINDERS_PER_SECOND", 8)
    names = [f"file-{number}" for number in range(20)]
    listen(client := site.connect("any client"), **dict.fromkeys(names, ""))
    site.publish(*names)
    assert len(site.hear(client, 0.25)) == 20
    heard = site.hear(client, 4)
    assert len(heard) <= 32
    assert set(heard[:20]) == set(names), "each gets its first reminder before any gets its second"


def test_gray_release_for_others_causes_no_reminder(site):
    listen(client := site.connect(JAVA), a="old")
    site.publish("a", betaIps="10.0.0.9")
    assert site.hear(client, 10) == site.named() == []


def test_listener_without_its_right_is_named_and_not_reminded(locked):
    token = locked.accounts.add("ann", public="r")
    listen(client := locked.connect(GO), token, a="old", b="old")
    locked.accounts.permit("ann", "public:DEFAULT_GROUP:config/b", "r")
    locked.accounts.forbid("ann", "public:*:*", "r")
    locked.publish("a")
    assert locked.hear(client, 10) == listen(client, token, b="old") == []
    assert (locked.named(), locked.named("ann")) == ([("not-permitted", "a")], [])


@pytest.mark.parametrize(("version", "changed"), [(GO, ["a", "b"]), (JAVA, ["a"])])
def test_only_go_learns_of_changes_that_it_has_not_asked_for(site, version, changed):
    listen(client := site.connect(version), a="old", b="old", absent="")
    site.publish("a", "b")
    assert listen(client, a="old") == changed


@pytest.mark.parametrize(("version", "name", "heard"), [(RUST, "a", []), (RUST, "c", ["c"]), (GO, "a", ["a"])])
def test_read_is_a_report_only_for_a_later_content_in_rust(site, version, name, heard):
    listen(client := site.connect(version), a="old", b="old", c="")
    site.publish(name)
    assert site.hear(client, 0.25) == [name]
    client.call("ConfigQueryRequest", phrases.config(name))
    assert site.hear(client, 1) == heard


@pytest.mark.parametrize(("version", "named"), [(JAVA, [("not-answering", "a")]), (GO, [])])
def test_missing_acknowledgement_is_named_unless_go_has_cancelled(site, version, named):
    listen(client := site.connect(version), a="old", b="old")
    client.acknowledges = False
    site.publish("a")
    site.hear(client, 10)
    assert site.named() == named


def test_subscriber_that_acknowledges_no_list_is_named(site):
    (client := site.connect(JAVA, "naming")).acknowledges = False
    client.call("SubscribeServiceRequest", phrases.subscribe("orders"))
    site.hear(client, 10)
    assert site.named() == [("not-answering", "orders")]


@pytest.mark.parametrize(
    ("version", "unanswered_s", "spellings"),
    [(OLD_GO, 3, ["Subscribe", "Subscribe"]), (OLD_GO, 9, ["Subscriber", "Subscriber"]), (GO, 3, ["Subscriber"] * 2)],
)
def test_lists_keep_the_spelling_that_old_go_acknowledges(site, version, unanswered_s, spellings):
    """Go 2.2.9 ignores the first push. A sound client of the same version has only hung, and ignores the second."""

    def take_spellings(seconds):
        return [each.kind for each in site.take_pushes(client, seconds) if each.kind.startswith("Notify")]

    (client := site.connect(version, "naming")).acknowledges = False
    client.call("SubscribeServiceRequest", phrases.subscribe("orders"))
    assert take_spellings(unanswered_s)[0] == "NotifySubscriberRequest"
    client.acknowledges = True
    retried = take_spellings(6)
    with site.open_client() as provider:
        provider.naming.register("orders", "10.0.0.1", 80, ephemeral=False)
    assert retried + take_spellings(1) == [f"Notify{each}Request" for each in spellings]


def test_poll_that_keeps_its_old_version_is_named(site):
    form, headers = phrases.listening(("a", phrases.GROUP, "0" * 32)), {"Long-Pulling-Timeout": "30000"}
    for _ in range(4):
        assert site.named() == []
        call_http(site.node.port, "POST", f"{phrases.V1_CONFIG}/listener", form=form, headers=headers)
        site.node.advance(seconds=3)
    assert site.named() == [("not-loading", "a")]


def test_old_go_is_woken_and_reminded_of_what_it_acknowledges(site):
    client = site.connect(OLD_GO)
    assert sorted(site.hear(client, 3)) == 3 * ["a"] + 3 * ["b"], "woken, again after the decoy, and reminded"
    listen(client, a="old", b="old")
    assert site.hear(client, 10) == site.named() == []


def test_rust_hears_of_all_changes_until_its_own_timer(site):
    assert site.hear(client := site.connect(RUST), 3) == ["a", "b"]
    site.publish("b")
    assert site.hear(client, 65) == ["b"]
    site.publish("a")
    assert site.hear(client, 1) == []


@pytest.mark.parametrize(("contents", "heard"), [({"a": "new"}, ["c"]), ({"a": "new", "b": "old"}, [])])
def test_client_with_only_the_changed_listeners_is_woken(site, contents, heard):
    site.publish("a")
    listen(client := site.connect(JAVA), **contents)
    site.hear(client, 3)
    site.publish("c")
    assert site.hear(client, 3) == heard


def test_go_is_woken_for_listeners_that_it_lost_at_its_start(site):
    listen(client := site.connect(GO), a="old")
    site.hear(client, 3)
    site.publish("b")
    assert site.hear(client, 1.25) == 3 * ["b"], "its acknowledgement after the decoy reveals the listener"
    site.hear(client, 9)
    assert site.named() == [("not-loading", "b")]


@pytest.mark.parametrize("version", [GO, "Nacos-Go-Client:v3.0.0"])
def test_client_that_acknowledges_everything_is_no_listener(site, version):
    listen(client := site.connect(version, kind=GrpcConnection), a="old")
    site.hear(client, 3)
    site.publish("b")
    assert site.hear(client, 1) == ["b", reconnections.DECOY[1], "b"]
    site.publish("c")
    assert (site.hear(client, 10), site.named()) == (["c"], [])
    with site.open_client() as operator:
        assert operator.config.delivery("b").clients == operator.config.delivery("c").clients == []


def connect_young(site, tenant=""):
    """Return a sound Go client that ignores all notifications."""
    client = site.connect(GO, tenant=tenant)
    client.call("ConfigQueryRequest", phrases.config("a"))
    client.acknowledges = False
    return client


def name_files(count):
    return [f"file-{number}" for number in range(count)]


@pytest.fixture
def small_budget(monkeypatch):
    """Two notifications for each scan."""
    monkeypatch.setattr(reminders, "WAKINGS_PER_SECOND", 8)


@pytest.mark.parametrize("has_clients", [False, True])
def test_waking_does_not_depend_on_other_namespaces(site, small_budget, monkeypatch, has_clients):
    monkeypatch.setattr(recent_changes, "WAKING_KEYS_COUNT_MAX", 30)
    for _ in range(6 * has_clients):
        connect_young(site, "other")
    site.hear(client := connect_young(site), 3)
    site.publish("first", tenant="other")
    site.publish("b")
    site.publish(*name_files(60), tenant="other")
    assert site.hear(client, 0.5) == ["b"]


def test_waking_spends_nothing_on_known_listeners(site, small_budget):
    listen(client := connect_young(site), b="old", **dict.fromkeys(name_files(30), ""))
    site.hear(client, 3)
    site.publish(*name_files(30), "c")
    assert "c" in site.hear(client, 0.25)


def test_reminders_do_not_use_up_the_waking(site, monkeypatch):
    monkeypatch.setattr(reminders, "REMINDERS_PER_SECOND", 8)
    listen(site.connect("any client"), **dict.fromkeys(name_files(40), ""))
    site.publish(*name_files(40))
    assert {"a", "b"} <= set(site.hear(site.connect(RUST), 2))


def test_idle_connections_cost_no_work_for_foreign_changes(site):
    for _ in range(5):
        listen(connect_young(site), a="old")
    site.node.advance(seconds=3)
    original = reconnections.Reconnections._take_keys
    with patch.object(reconnections.Reconnections, "_take_keys", autospec=True, side_effect=original) as turns:
        site.publish("c", tenant="other")
        site.node.advance(seconds=3)
        assert turns.call_count == 0
        site.publish("a")
        site.node.advance(seconds=3)
        assert turns.call_count == 5


def test_connection_with_a_backlog_is_named_until_it_is_woken(site, small_budget):
    site.hear(client := connect_young(site), 3)
    site.publish(*name_files(80))
    heard = site.hear(client, 7)
    assert site.named() == []
    heard += site.hear(client, 1.5)
    assert site.named() == [("not-woken",)]
    assert (heard + site.hear(client, 2), site.named()) == (name_files(80), [])


def test_connection_that_has_lost_its_backlog_is_named(site, monkeypatch):
    monkeypatch.setattr(recent_changes, "WAKING_KEYS_COUNT_MAX", 1)
    site.hear(client := connect_young(site), 3)
    site.publish("c", "d")
    assert (site.hear(client, 8), site.named()) == (["d"], [("not-woken",)])


def listen_once(site, **options):
    """Let a Python client listen, and end its connection."""
    listen(client := site.connect(PYTHON, **options), site.accounts.token if site.accounts else "", a="old")
    site.hear(client, 1)
    client.close()


@pytest.mark.parametrize("name", ["site", "locked"])
def test_python_that_has_cancelled_its_listening_is_named(request, name):
    listen_once(site := request.getfixturevalue(name))
    site.hear(client := site.connect(PYTHON), 8)
    assert site.named() == [("stopped-listening",)]
    site.node.advance(seconds=5)
    listen(client, site.accounts.token if site.accounts else "", a="old")
    assert site.named() == []


def test_cancelled_python_is_named_after_restarts_and_its_own_timer(site):
    listen_once(site)
    for _ in range(2):
        site.node.stop()
        site.node.start()
    client = site.connect(PYTHON)
    for _ in range(32):
        site.node.advance(seconds=10)
        site.hear(client, 0.25)
    assert site.named() == [("stopped-listening",)]


def test_cancelled_python_is_named_by_another_member():
    with stopped.cluster() as cluster, ExitStack() as stack:

        def connect(number):
            client = stack.enter_context(GrpcConnection(int(cluster[number].address.rpartition(":")[2])))
            client.set_up(version=PYTHON, labels={"module": "config", "AppName": "shop"})
            client.call("HealthCheckRequest", {})
            return client

        cluster.kill(2)  # it has to ask later
        listen(connect(0), a="")
        cluster.advance(seconds=1)
        cluster.restart(2)
        cluster.kill(0)
        client = connect(2)
        for _ in range(9):
            cluster.advance(seconds=1)
            client.call("HealthCheckRequest", {})
        with nacos_core.connect(cluster[1].address) as operator:
            assert [each.cause for each in operator.cluster.overview().stale_clients] == ["stopped-listening"]


def test_cancelled_python_that_still_reads_is_named(site):
    listen(first := site.connect(PYTHON), a="old")
    site.hear(first, 1)
    (second := site.connect(PYTHON)).call("ConfigQueryRequest", phrases.config("a"))
    first.close()
    site.hear(second, 8)
    assert site.named() == [("stopped-listening",)]


def test_python_without_listeners_is_not_named(site):
    listen_once(site)
    site.hear(reconnected := site.connect(PYTHON, application="reader"), 1)
    site.connect(PYTHON).call("ConfigQueryRequest", phrases.config("a"))  # a new process beside the one that listened
    assert site.hear(reconnected, 10) == site.named() == []


@pytest.mark.parametrize("name", ["site", "locked"])
def test_abandoned_connection_of_python_is_not_named(request, name):
    """A sound client leaves it behind if it connects twice. It responds to pushes, and sends no health checks."""
    listen_once(site := request.getfixturevalue(name))
    site.node.clock.on_skip = lambda _: None  # it would move the time of each last message
    (abandoned := site.connect(PYTHON)).acknowledges = False  # which would also keep it alive
    for _ in range(4):
        site.node.advance(seconds=3)
        abandoned.send("NotifySubscriberResponse", {"resultCode": 200, "requestId": "1"})
        assert site.named() == []  # after which the node has read the response
    site.hear(abandoned, 1)
    assert site.named() == [("stopped-listening",)]


def test_silent_python_gets_a_chance_to_prove_that_it_listens(site):
    """A sound client is silent if it was loading its only configuration. It answers a notification of that."""
    listen_once(site)
    client = site.connect(PYTHON)
    assert site.hear(client, 3) == ["a", "b"]
    listen(client, a="old")
    assert site.hear(client, 8) == site.named() == []


def test_origin_is_forgotten_after_a_week():
    origins = cancellations.ListeningOrigins()
    origins.note("shop", began_ms := 10**12)
    ages_ms = (cancellations.REMEMBERED_MS - 1, cancellations.REMEMBERED_MS)
    assert [origins.has_listened("shop", began_ms + each) for each in ages_ms] == [True, False]


@pytest.mark.parametrize("others", [{}, {"b": "old"}], ids=["alone", "beside-another"])
def test_python_is_woken_for_the_listener_that_it_was_loading(site, others):
    """It repeats the read on its new connection, and then listens only to its other configurations."""
    (client := site.connect(PYTHON)).call("ConfigQueryRequest", phrases.config("a"))
    if others:
        listen(client, **others)
    assert site.hear(client, 10) == site.named() == []
    site.publish("a")
    assert (site.hear(client, 1), site.named()) == (["a"], [])


def test_new_process_that_only_reads_is_left_alone(site):
    (client := site.connect(JAVA)).call("ConfigQueryRequest", phrases.config("a"))
    site.publish("a")
    assert site.hear(client, 10) == site.named() == []


def test_client_in_a_namespace_beyond_the_limit_is_named(site, monkeypatch):
    monkeypatch.setattr(recent_changes, "WAKING_KEYS_COUNT_MAX", 1)
    assert site.hear(site.connect(RUST), 3) == ["a"]
    assert site.named() == [("not-listening",)]


@pytest.mark.parametrize(("version", "cause"), [(OLD_GO, "not-listening"), (JAVA, "maybe-not-listening")])
def test_connection_without_a_login_learns_no_name_and_is_named(locked, version, cause):
    token, client = locked.accounts.add("ann"), locked.connect(version)
    locked.publish("a", "b")
    assert locked.hear(client, 10) == locked.named("ann") == []
    assert locked.named() == [(cause,)]
    with locked.open_client() as operator:
        assert [each.application for each in operator.config.delivery("a").not_listening] == ["shop"]
    locked.accounts.permit("ann", "public:DEFAULT_GROUP:config/b", "r")
    client.call("ConfigQueryRequest", phrases.config("b"), {"accessToken": token})
    assert set(locked.hear(client, 4)) == {"b"}


def count_resets(site, client, seconds):
    return [each.kind for each in site.take_pushes(client, seconds)].count("ConnectResetRequest")


def test_client_that_cannot_be_woken_is_asked_to_reconnect_once(locked):
    first, twin = locked.connect(JAVA), locked.connect(JAVA)
    assert [count_resets(locked, first, seconds) for seconds in (6, 1, 8)] == [0, 1, 0]
    assert count_resets(locked, twin, 1) == 1, "another process of the same application"
    assert count_resets(locked, locked.connect(JAVA), 8) == 0, "a client without listeners is left in peace"
    locked.node.advance(seconds=300)
    assert count_resets(locked, locked.connect(JAVA), 8) == 1


@pytest.mark.thorough
def test_no_client_is_asked_to_reconnect_in_vain(locked):
    slow, others = locked.connect(JAVA), [locked.connect(OLD_GO), locked.connect(RUST), locked.connect(JAVA, "naming")]
    assert count_resets(locked, slow, 5) == 0
    listen(slow, locked.accounts.token, a="old")
    assert [count_resets(locked, each, 3) for each in (slow, *others)] == [0, 0, 0, 0]


def test_python_is_named_until_it_subscribes_again(site):
    site.hear(client := site.connect(PYTHON, "naming"), 3)
    assert site.named() == [("not-subscribed",)]
    client.call("SubscribeServiceRequest", phrases.subscribe("orders"))
    assert site.named() == []
