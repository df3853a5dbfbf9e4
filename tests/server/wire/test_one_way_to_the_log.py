"""Every write passes the stages of its origin in order, and no entry reaches the log in another way."""

from collections.abc import AsyncIterator, Callable, Iterable
from contextlib import asynccontextmanager
from functools import partial
from typing import Any

import pytest
import trio

from features.locks.wire.test_locks_over_grpc import operation
from nacos_core import Settings
from nacos_core.consensus.raft.replica import Replica
from nacos_core.errors import ConfigRefused
from nacos_core.node import Node, run_node
from nacos_core.node.features import FEATURES
from nacos_core.node.runtime import Runtime
from nacos_core.server.feature import Feature
from nacos_core.server.steps import HELD, STAGES, Step, Write, always, is_not_plain
from nacos_core.server.writes import Writes
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts
from support.distro_nodes import Nodes, play
from support.patience import PATIENCE_S
from support.reviews import CONFIG, User, upload_of
from support.wire import phrases
from support.wire.client import GrpcConnection

WAYS = {
    "request": "admission objections secrets rollout validation review conclusion orphans memory entry results log",
    "client": "admission secrets validation memory entry results log",
    "embedded": "admission secrets validation orphans memory entry log",
    "node": "admission orphans memory entry log",
    "consequence": "review memory entry log",
    "forwarded": "memory entry",
}


class Observer:
    """Has a step at the end of each stage, and sees each entry that Raft gets."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.ways: dict[Write, list[str]] = {}
        self.strays: list[bytes] = []
        propose, open_writes = Replica.propose, Writes.open

        def watched(replica: Replica, entry: bytes, *more: Any) -> None:
            ways = [way for write, way in self.ways.items() if write.entry is entry and way[-1] != "log"]
            if ways:
                ways[0].append("log")
            else:
                self.strays.append(entry)
            propose(replica, entry, *more)

        def open_with_own(writes: Writes, steps: Iterable[Step]) -> None:
            open_writes(
                writes, [*steps, *(Step(stage, always, partial(self._see, stage)) for stage in reversed(STAGES))]
            )

        monkeypatch.setattr(Replica, "propose", watched)
        monkeypatch.setattr(Writes, "open", open_with_own)

    def _see(self, stage: str, writes: Iterable[Write]) -> None:
        for write in writes:
            self.ways.setdefault(write, []).append(stage)

    def take(self) -> list[tuple[str, str]]:
        """Check the ways of the writes since the last call, and return the origin and command of each."""
        ways, self.ways = self.ways, {}
        assert self.strays == []
        assert [" ".join(way) for way in ways.values()] == [WAYS[write.origin] for write in ways]
        return [(write.origin, type(write.command).__name__) for write in ways]


@pytest.fixture
def observer(monkeypatch: pytest.MonkeyPatch) -> Observer:
    return Observer(monkeypatch)


@asynccontextmanager
async def open_with_user(*more: Feature, **settings: Any) -> AsyncIterator[tuple[Node, User]]:
    runtime = Runtime(features=(*FEATURES, *more))
    own = Settings(data=None, port=0, auth=True, admin_password=ADMINISTRATOR_PASSWORD, **settings)
    async with run_node(own, runtime=runtime) as node:
        assert node.http_port is not None
        accounts = await in_thread(Accounts, node.http_port)
        yield node, User(node.http_port, accounts.token)


async def in_thread[T](call: Callable[..., T], *arguments: object, **fields: object) -> T:
    return await trio.to_thread.run_sync(partial(call, *arguments, **fields))


async def import_files(user: User, files: dict[str, str]) -> Any:
    return await in_thread(user.ask, "POST", f"{CONFIG}/import", upload_of(files), policy="OVERWRITE")


def without_upkeep(writes: list[tuple[str, str]]) -> list[tuple[str, str]]:
    return [each for each in writes if each[0] != "node"]


async def test_writes_of_a_single_node_pass_the_stages_of_their_origin(observer: Observer) -> None:
    async with open_with_user() as (node, admin):
        assert ("node", "SetAdministrator") in observer.take()

        assert (await in_thread(admin.publish, "a: 1")).status == 200
        assert (await import_files(admin, {"a": "1", "b": "2"})).status == 200
        await in_thread(admin.do, "POST", "/nacos/v3/auth/user", username="ann", password="a long password")
        assert without_upkeep(observer.take()) == [*[("request", "PublishConfig")] * 3, ("request", "CreateUser")]

        await node.config.publish("a", "1")
        await node.naming.register("db", "10.0.0.1", 80, ephemeral=False)
        await node.locks.acquire("job")
        commands = ("PublishConfig", "RegisterPersistent", "AcquireLock")
        assert without_upkeep(observer.take()) == [("embedded", each) for each in commands]

        assert (await in_thread(admin.publish, "a: 2", betaIps="10.0.0.1")).status == 200
        await node.config.remove("a.yaml", group="G", namespace="prod")
        assert without_upkeep(observer.take())[1:] == [("embedded", "RemoveConfig"), ("consequence", "PartOf")]


async def test_locks_and_persistent_instances_pass_the_stages_of_clients(observer: Observer) -> None:
    def use(port: int) -> None:
        with GrpcConnection(port) as connection:
            connection.set_up()
            connection.call("LockOperationRequest", operation("ACQUIRE", "job"))
            connection.call("PersistentInstanceRequest", phrases.register("db", ephemeral=False))

    async with run_node(Settings(data=None, port=0)) as node:
        await in_thread(use, node.grpc_port)
        assert without_upkeep(observer.take()) == [("client", "AcquireLock"), ("client", "RegisterPersistent")]


@pytest.mark.thorough
def test_records_of_versions_and_forwarded_writes_pass_their_stages(observer: Observer) -> None:
    async def story(nodes: Nodes) -> None:
        await trio.sleep(5)
        assert ("node", "Encoded") in observer.take()
        follower = next(nodes[name] for name in nodes.machines if not nodes[name].raft.is_leader)
        await follower.config.publish("a", "1")
        assert without_upkeep(observer.take()) == [("embedded", "PublishConfig"), ("forwarded", "Encoded")]

    play(story)


async def test_declared_step_refuses_single_bulk_and_embedded_writes() -> None:
    def refuse_secrets(writes: Iterable[Write]) -> None:
        if any(getattr(each.command, "content", b"") == b"secret" for each in writes):
            raise ConfigRefused("no secrets")

    step = Step("validation", lambda it: is_not_plain(it) or it.publications.contains(b"secret"), refuse_secrets)
    async with open_with_user(Feature(steps=lambda host: [step])) as (node, admin):
        assert "no secrets" in (await in_thread(admin.publish, "secret")).text
        assert "no secrets" in (await import_files(admin, {"a": "secret"})).text
        with pytest.raises(ConfigRefused, match="no secrets"):
            await node.config.publish("a", "secret")
        assert node.hub.configs.count() == 0


async def test_bulk_write_starts_only_after_all_checks() -> None:
    async def refuse(count: int) -> None:
        raise ConfigRefused(f"{count} are too many")

    def is_short(write: Any) -> bool:
        return is_not_plain(write) and len(getattr(write.command, "content", "none")) == 1

    step = Step("conclusion", is_short, lambda writes: [None] * 100 + [partial(refuse, len(writes))])
    async with open_with_user(Feature(steps=lambda host: [step])) as (node, admin):
        assert "2 are too many" in (await import_files(admin, {"a": "1", "b": "long", "c": "3"})).text
        assert node.hub.configs.count() == 0


async def test_held_write_goes_on_at_the_next_step(observer: Observer) -> None:
    add, held = trio.open_memory_channel[tuple[Writes, Write]](2)

    def declare(host: Any) -> list[Step]:
        def hold(writes: Any) -> Any:
            add.send_nowait((host.context.writes, writes[0]))
            yield HELD

        return [Step("memory", lambda it: is_not_plain(it) and it.origin == "embedded", hold)]

    runtime = Runtime(features=(*FEATURES, Feature(steps=declare)))
    async with run_node(Settings(data=None, port=None), runtime=runtime) as node, trio.open_nursery() as nursery:
        nursery.start_soon(node.config.publish, "a", "1")
        with trio.fail_after(PATIENCE_S):
            writes, write = await held.receive()
        assert node.hub.configs.count() == 0
        writes.resume(write)
        node.process_events()
    assert without_upkeep(observer.take()) == [("embedded", "PublishConfig")]


async def test_step_of_an_unknown_stage_stops_the_start() -> None:
    feature = Feature(steps=lambda host: [Step("typo", always, lambda writes: None)])
    with pytest.raises(ValueError, match="typo"):
        async with run_node(Settings(data=None, port=None), runtime=Runtime(features=(*FEATURES, feature))):
            pass
