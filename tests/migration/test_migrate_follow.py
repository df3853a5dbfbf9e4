"""``nacos-core migrate --follow`` between two nodes. The old one is limited to the routes of Nacos."""

import threading
from collections.abc import Callable
from contextlib import AbstractContextManager
from pathlib import Path
from typing import TYPE_CHECKING, Any

import anyio
import pytest

from migration.test_migrate import new, node, old, other_server, server  # noqa: F401 - fixtures
from nacos_core.client.any_server import services
from nacos_core.client.any_server.model import Namespace
from nacos_core.client.any_server.server import AnyServer
from nacos_core.client.errors import ServerRefused
from nacos_core.client.http.api import AdminApi
from nacos_core.migration import follow, registry_bridge
from support.migration_sides import Bridge, Side, named, open_bridge, run, treat_as_nacos
from support.patience import PATIENCE_S

if TYPE_CHECKING:
    import nacos_core.testing

# ruff: noqa: F811 - the fixtures are imported


class Pair:
    """Both servers with their state file."""

    def __init__(self, old: Side, new: Side, state: Path) -> None:
        self.old, self.new, self.state = old, new, state

    def follow(self, *namespaces: str) -> AbstractContextManager[Bridge]:
        return open_bridge(self.old, self.new, self.state, *namespaces)

    def migrate(self, code: int = 0) -> Any:
        return run(self.old, self.new, "--state", str(self.state), code=code)

    def ports(self, service: str = "web") -> tuple[list[int], list[int]]:
        return sorted(self.old.instances(service)), sorted(self.new.instances(service))

    def text(self, data_id: str) -> tuple[str | None, str | None]:
        return self.old.text(data_id), self.new.text(data_id)


@pytest.fixture
def pair(old: Side, new: Side, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Pair:
    treat_as_nacos(monkeypatch, old.url)
    old.namespace = new.namespace = "public"
    return Pair(old, new, tmp_path / "state.db")


def intercept(monkeypatch: pytest.MonkeyPatch, side: Side, look: Callable[[str, Any], None]) -> None:
    """Show `look` the path and the parameters of each request to a server. It may raise an error."""
    request = AdminApi.request

    async def send(admin: AdminApi, method: str, path: str, parameters: Any, *more: Any) -> Any:
        if admin.servers[0].url == side.url:
            look(path, parameters)
        return await request(admin, method, path, parameters, *more)

    monkeypatch.setattr(AdminApi, "request", send)


@pytest.mark.parametrize("version", [1, 3])
def test_consumers_find_providers_of_both_servers(pair: Pair, monkeypatch: pytest.MonkeyPatch, version: int) -> None:
    treat_as_nacos(monkeypatch, pair.old.url, version)
    with pair.follow() as bridge:
        pair.old.instance("POST", 1, "web")
        pair.new.instance("POST", 2, "web", weight="3")
        bridge.sync()
        assert pair.old.weights("web") == pair.new.weights("web") == {1: 1, 2: 3}
        assert bridge.sync() == [], "copies are not copied back"
        pair.new.instance("DELETE", 2, "web")
        bridge.sync()
        assert pair.ports() == ([1], [1])


def test_copies_outlive_the_bridge_and_its_successor_removes_them(
    pair: Pair, other_server: nacos_core.testing.Server
) -> None:
    pair.old.instance("POST", 1, "web")
    pair.new.instance("POST", 2, "web")
    with pair.follow() as bridge:
        bridge.sync()
        for _ in range(2):
            other_server.advance(seconds=200)
            bridge.beat("public")
    pair.new.instance("DELETE", 2, "web")
    assert pair.ports()[0] == [1, 2], "nobody follows"
    with pair.follow() as bridge:
        bridge.sync()
    assert pair.ports()[0] == [1]


def test_restart_of_a_server_does_not_remove_copies(pair: Pair, monkeypatch: pytest.MonkeyPatch) -> None:
    def send_all(method: str) -> None:
        for port in range(1, 6):
            pair.old.instance(method, port, "web")

    def fail(*_: object) -> None:
        raise ServerRefused("starting", 503)

    with pair.follow() as bridge:
        for method in ("POST", "DELETE", "POST"):
            send_all(method)
            bridge.sync()
            assert len(pair.ports()[1]) == 5
        with monkeypatch.context() as failing:
            intercept(failing, pair.old, fail)
            with pytest.raises(ServerRefused):
                bridge.sync()
        assert len(pair.ports()[1]) == 5
        send_all("DELETE")
        monkeypatch.setattr(registry_bridge, "_LOSS_SECONDS", 0.0)
        bridge.sync()
        assert pair.ports()[1] == []


def test_configurations_follow_in_both_directions(pair: Pair, monkeypatch: pytest.MonkeyPatch) -> None:
    pair.old.publish("a")
    pair.new.publish("b")
    with pair.follow() as bridge:
        bridge.sync()
        assert (pair.text("a"), pair.text("b")) == (("1", "1"), ("1", "1"))
        pair.new.publish("a", "2")
        pair.old.publish("b", "2")
        bridge.sync()
        assert (pair.text("a"), pair.text("b")) == (("2", "2"), ("2", "2"))

        bridge.sync()
        pair.new.publish("a", "here")
        pair.old.publish("a", "there")
        pair.old.remove("b")
        bridge.sync()
        assert pair.text("a") == ("there", "here"), "nobody knows which one is right"
        assert "refused" in {each.change for each in bridge.events if each.name == "public/G/a"}
        assert pair.text("b") == (None, None)

        pair.old.publish("c")
        bridge.sync()
        read_list = AnyServer.read_list

        async def lose_rows(server: AnyServer, *arguments: Any) -> list[Any]:
            return await read_list(server, *arguments) if server.is_own else []

        monkeypatch.setattr(AnyServer, "read_list", lose_rows)
        bridge.sync()
        assert pair.text("c") == ("1", "1"), "the list was incomplete"


def test_follower_removes_only_unchanged_copies(pair: Pair) -> None:
    for name in ("own", "edited", "tried"):
        pair.old.publish(name)
    pair.new.publish("own")
    with pair.follow() as bridge:
        bridge.sync(2)
        pair.new.publish("edited", "2")
        pair.new.publish("tried", "2", is_beta=True)
        pair.old.remove("own", "edited", "tried")
        assert bridge.sync(3) == ["refused configuration"] * 3
    assert [pair.text(name) for name in ("own", "edited", "tried")] == [(None, "1"), (None, "2"), (None, "1")]


@pytest.mark.thorough
def test_many_lost_configurations_stay_on_the_other_server(pair: Pair, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(follow, "_LOSS_COUNT_MIN", 3)
    for name in "abcde":
        pair.old.publish(name)
    with pair.follow() as bridge:
        bridge.sync()
        pair.old.remove(*"abcd")
        bridge.sync(2)
        assert "disappeared at once" in bridge.events[-1].reason
    assert len(named(pair.migrate(code=1), "refused")["configurations"]) == 4
    assert [pair.text(name) for name in "abcd"] == [(None, "1")] * 4


def test_refusals_do_not_stop_the_bridge(pair: Pair, monkeypatch: pytest.MonkeyPatch) -> None:
    namespaces = AnyServer.namespaces

    async def add_invalid(server: AnyServer, **options: bool) -> list[Namespace]:
        return await namespaces(server, **options) + [Namespace("not valid!", "invalid")] * (not server.is_own)

    def refuse_first(_: str, parameters: Any) -> None:
        if parameters.get("port") == "1":
            raise ServerRefused("invalid", 400)

    monkeypatch.setattr(AnyServer, "namespaces", add_invalid)
    intercept(monkeypatch, pair.new, refuse_first)
    for port in (1, 2):
        pair.old.instance("POST", port, "web")
    pair.old.publish("a")
    with pair.follow() as bridge:
        bridge.sync(2)
        assert (pair.ports()[1], pair.text("a")) == ([2], ("1", "1"))
        assert [each.kind for each in bridge.events if each.change == "refused"] == ["namespace", "instance"]


def test_unhealthy_persistent_instance_loses_its_copy(pair: Pair) -> None:
    pair.old.create_service()
    pair.old.instance("POST", 1)
    with pair.follow() as bridge:
        for is_healthy in (True, False, True):
            place = {"serviceName": "db", "ip": "127.0.0.1", "port": "1", "clusterName": "DEFAULT"}
            pair.old.call("PUT", "ns/health/instance", None, healthy=str(is_healthy).lower(), **place)
            bridge.sync()
            assert pair.ports("db")[1] == [1] * is_healthy


def test_removed_namespace_is_not_created_again(pair: Pair) -> None:
    pair.old.call("POST", "core/namespace", namespaceId="dev", namespaceName="dev")
    with pair.follow() as bridge:
        bridge.sync()
        pair.old.call("DELETE", "core/namespace", namespaceId="dev")
        bridge.sync()
    with pair.follow() as bridge:
        assert bridge.sync(2) == ["refused namespace"]
    assert list(pair.old.namespaces()) == ["public"]


def test_unchanged_registry_of_nacos_2_takes_one_request(pair: Pair, monkeypatch: pytest.MonkeyPatch) -> None:
    treat_as_nacos(monkeypatch, pair.old.url, 1)
    for service in ("web", "db"):
        pair.old.instance("POST", 1, service)
    paths: list[str] = []
    with pair.follow() as bridge:
        assert bridge.sync() == ["copied instance"] * 2
        intercept(monkeypatch, pair.old, lambda path, _: paths.append(path))
        assert bridge.sync() == []
    assert [each for each in paths if "/ns/" in each] == ["/nacos/v1/ns/catalog/services"]


def test_cluster_that_disappears_while_listed_is_empty(pair: Pair, monkeypatch: pytest.MonkeyPatch) -> None:
    def remove_last(path: str, _: object) -> None:
        if path.endswith("/catalog/instances"):
            pair.old.instance("DELETE", 1, "web")

    treat_as_nacos(monkeypatch, pair.old.url, 1)
    pair.old.instance("POST", 1, "web")
    intercept(monkeypatch, pair.old, remove_last)
    with pair.follow() as bridge:
        bridge.sync()
    assert pair.ports() == ([], [])


def test_slow_configurations_do_not_delay_instances(pair: Pair, monkeypatch: pytest.MonkeyPatch) -> None:
    listing = threading.Event()

    async def list_forever(*_: object) -> None:
        listing.set()
        await anyio.sleep_forever()

    monkeypatch.setattr("nacos_core.migration.copying.ConfigCopier.list_target", list_forever)
    with pair.follow() as bridge:
        copied = threading.Event()
        monkeypatch.setattr(bridge.follower, "_notify", lambda _: copied.set())
        running = bridge.portal.start_task_soon(bridge.follower.run)
        try:
            assert listing.wait(PATIENCE_S)
            pair.old.instance("POST", 1, "web")
            assert (copied.wait(PATIENCE_S), pair.ports()) == (True, ([1], [1]))
        finally:
            running.cancel()


def test_follower_copies_a_namespace_that_no_server_lists(pair: Pair) -> None:
    pair.old.instance("POST", 1, "web", namespaceId="dev")
    pair.old.publish("a", namespaceId="dev")
    with pair.follow("dev") as bridge:
        bridge.sync()
        assert [each.name for each in bridge.events] == ["dev/G/web 127.0.0.1:1", "dev/G/a"]


def test_empty_server_at_an_old_address_removes_nothing(pair: Pair) -> None:
    pair.old.publish("a")
    with pair.follow() as bridge:
        bridge.sync()
    pair.old.remove("a")
    with pair.follow() as bridge:
        assert (bridge.sync(), pair.text("a")) == (["refused configuration"], (None, "1"))


def copy_instances(pair: Pair, count: int = 2) -> None:
    pair.old.create_service()
    for port in range(1, count + 1):
        pair.old.instance("POST", port)
    pair.migrate()


def test_retired_instance_loses_the_copy_of_a_plain_run(pair: Pair) -> None:
    copy_instances(pair)
    with pair.follow() as bridge:
        bridge.sync()
        pair.old.instance("DELETE", 1)
        assert (bridge.sync(3), pair.ports("db")) == (["removed instance"], ([2], [2]))
        pair.new.instance("POST", 1)
        assert (bridge.sync(3), pair.ports("db")) == (["copied instance"], ([1, 2], [1, 2])), "it has moved"


@pytest.mark.thorough
@pytest.mark.parametrize("cause", ["lost state", "changed copy", "removed copy"])
def test_instance_in_doubt_is_named_once_and_not_copied(pair: Pair, cause: str) -> None:
    copy_instances(pair)
    if cause == "lost state":
        pair.state.unlink()
    with pair.follow() as bridge:
        bridge.sync()
        if cause == "changed copy":
            pair.new.instance("PUT", 1, weight="2")
        (pair.new if cause == "removed copy" else pair.old).instance("DELETE", 1)
        assert bridge.sync(3) == ["refused instance"]
    assert pair.ports("db") == (([1, 2], [2]) if cause == "removed copy" else ([2], [1, 2]))


@pytest.mark.thorough
@pytest.mark.parametrize("count", [1, services.LOSS_COUNT_MIN])
def test_emptied_server_keeps_its_persistent_copies(
    pair: Pair, other_server: nacos_core.testing.Server, count: int
) -> None:
    copy_instances(pair, count)
    with pair.follow() as bridge:
        bridge.sync()
        other_server.reset()
        if count > 1:
            pair.old.create_service()
        assert bridge.sync(2) == ["refused instance"] * count
    assert pair.ports("db") == ([], list(range(1, count + 1)))


@pytest.mark.thorough
def test_weights_of_persistent_instances_follow(pair: Pair) -> None:
    copy_instances(pair, 3)
    with pair.follow() as bridge:
        for side, port, weight in ((pair.old, 1, "2"), (pair.new, 2, "3"), (pair.old, 3, "4"), (pair.new, 3, "5")):
            side.instance("PUT", port, weight=weight)
        assert bridge.sync(3) == ["copied instance"] * 2 + ["refused instance"] * 2
    assert (pair.old.weights(), pair.new.weights()) == ({1: 2, 2: 3, 3: 4}, {1: 2, 2: 3, 3: 5})


@pytest.mark.thorough
def test_plain_run_after_the_follower_knows_its_copies(pair: Pair) -> None:
    pair.old.publish("a")
    for side, ports in ((pair.old, (1, 2)), (pair.new, (3, 4))):
        for port in ports:
            side.instance("POST", port)
    with pair.follow() as bridge:
        bridge.sync(2)
    for port in (1, 3):  # an original and a copy
        pair.old.instance("DELETE", port)
    report = pair.migrate()
    assert named(report, "removed") == {"instances": ["public/G/db 127.0.0.1:1"]}
    assert {port: each["metadata"] for port, each in pair.new.instances().items()} == {2: {}, 3: {}, 4: {}}


@pytest.mark.thorough
def test_new_follower_reports_a_weight_of_an_operator_once(pair: Pair) -> None:
    pair.old.instance("POST", 1, "web")
    with pair.follow() as bridge:
        bridge.sync()
    pair.new.instance("PUT", 1, "web", weight="7")
    with pair.follow() as bridge:
        assert bridge.sync(registry_bridge._SETTLE_COUNT + 4) == ["copied instance", "refused instance"]
