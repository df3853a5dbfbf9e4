"""Persistent instances are replicated by the log, and do not depend on the ephemeral instances of a node."""

from collections.abc import Callable
from types import SimpleNamespace
from typing import Any

import msgspec
import pytest

from nacos_core import _core
from nacos_core.errors import CommandRefused, NacosCoreError, NotReady, OutcomeUnknown
from nacos_core.features.naming.api import persistent
from nacos_core.features.naming.commands import DeregisterPersistent
from nacos_core.node.features import make_state_machine
from nacos_core.replication import commands
from nacos_core.replication.commands import Command, read_outcome

SERVICE = ("public", "DEFAULT_GROUP", "orders")
REGISTER = (
    b"POST /nacos/v1/ns/instance?serviceName=orders&ip=10.0.0.1&port=80&ephemeral=false HTTP/1.1\r\nHost: a\r\n\r\n"
)


def a_hub() -> _core.Hub:
    hub = _core.Hub(digest_key=bytes(16), abilities={}, require_tokens=False)
    hub.set_ready(True)
    return hub


def hosts(hub: _core.Hub) -> list[Any]:
    found: list[Any] = msgspec.json.decode(hub.naming.service_info(*SERVICE, "", False, 1))["hosts"]
    return found


class Log:
    """A log with one voter and no disk. It applies each proposal at once."""

    def __init__(self, hub: _core.Hub) -> None:
        self.machine = make_state_machine(hub, lambda: 1)
        self.commands: list[Command] = []

    def propose_as(self, origin: str, command: Command, complete: Callable[[Any], None]) -> None:
        self.commands.append(command)
        (raw,) = self.machine.apply([(1, 1, msgspec.Raw(commands.encode(command)))])
        complete(read_outcome(raw))


class World:
    """A hub, its log, and one registration that the core has delegated."""

    def __init__(self) -> None:
        self.hub = a_hub()
        self.log = Log(self.hub)
        self.context = SimpleNamespace(hub=self.hub, writes=self.log)
        self.connection = self.hub.connections.open("127.0.0.1", 1, grpc=False, now_ms=1)
        (event,) = self.hub.connections.feed(self.connection, REGISTER, 1)
        assert isinstance(event, _core.PersistentInstance), "the core must delegate the request"
        self.event = event

    def answer(self) -> bytes:
        persistent.handle(self.context, self.event)
        return self.hub.connections.take_output(self.connection)

    def after_a_restart(self) -> list[Any]:
        hub = a_hub()
        machine = make_state_machine(hub, lambda: 1)
        machine.apply(
            [(at, 1, msgspec.Raw(commands.encode(command))) for at, command in enumerate(self.log.commands, 1)]
        )
        return hosts(hub)


EPHEMERAL = b'[{"ip":"10.0.0.2","port":80}]'


def test_persistent_instance_is_applied_beside_an_ephemeral_one() -> None:
    """Nodes have different ephemeral instances, but their replicated state must be the same."""
    world = World()
    world.hub.naming.register(world.hub.naming.open_publisher(), *SERVICE, EPHEMERAL, 1)
    assert world.answer().endswith(b"\r\n\r\nok")
    assert [(host["ip"], host["ephemeral"]) for host in hosts(world.hub)] == [("10.0.0.1", False), ("10.0.0.2", True)]
    assert [host["ip"] for host in world.after_a_restart()] == ["10.0.0.1"]
    assert world.hub.naming.take_changed() == [SERVICE]


def test_ephemeral_service_refuses_persistent_instance() -> None:
    hub = a_hub()
    hub.naming.register(hub.naming.open_publisher(), *SERVICE, EPHEMERAL, 1)
    connection = hub.connections.open("127.0.0.1", 1, grpc=False, now_ms=1)
    assert hub.connections.feed(connection, REGISTER, 1) == []
    answer = hub.connections.take_output(connection)
    assert answer.startswith(b"HTTP/1.1 400 ")
    assert b"is ephemeral service, can't register persistent instance." in answer


def test_persistent_service_refuses_new_ephemeral_instances() -> None:
    world = World()
    publisher = world.hub.naming.open_publisher()
    world.hub.naming.register(publisher, *SERVICE, EPHEMERAL, 1)
    world.answer()
    with pytest.raises(_core.KindConflict, match="is persistent service, can't register ephemeral instance"):
        world.hub.naming.register(world.hub.naming.open_publisher(), *SERVICE, EPHEMERAL, 1)
    world.log.propose_as("client", DeregisterPersistent(*SERVICE, world.event.instance), lambda result: None)
    world.hub.naming.register(publisher, *SERVICE, EPHEMERAL, 1)
    assert [host["ip"] for host in hosts(world.hub)] == ["10.0.0.2"]


def test_snapshot_is_restored_beside_ephemeral_instances() -> None:
    world, other = World(), a_hub()
    world.answer()
    other.naming.register(other.naming.open_publisher(), *SERVICE, EPHEMERAL, 1)
    data = world.hub.freeze().encode()
    other.restore_snapshot(data, 1)
    assert [host["ip"] for host in hosts(other)] == ["10.0.0.1", "10.0.0.2"]
    assert other.freeze().encode() == data


@pytest.mark.parametrize(
    ("error", "status"),
    [
        (NotReady("there is no leader"), 503),
        (OutcomeUnknown("it is not known"), 504),
        (CommandRefused("it is invalid"), 400),
    ],
)
def test_failed_write_is_reported_with_its_reason(error: NacosCoreError, status: int) -> None:
    world = World()
    world.context.writes = SimpleNamespace(propose_as=lambda origin, command, complete: complete(error))
    answer = world.answer()
    assert answer.startswith(f"HTTP/1.1 {status} ".encode())
    assert str(error).encode() in answer.partition(b"\r\n\r\n")[2]


def test_acknowledged_instance_survives_a_restart() -> None:
    world = World()
    assert world.answer().endswith(b"\r\n\r\nok")
    assert [host["ip"] for host in world.after_a_restart()] == ["10.0.0.1"]
