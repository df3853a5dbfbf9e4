"""Namespaces: commands of the log, and rules for names."""

import re

import msgspec
import pytest

from nacos_core import _core
from nacos_core.domain.namespaces import NamespaceAbsent, NamespaceExists, NamespaceRefused
from nacos_core.errors import InvalidParameter
from nacos_core.features.namespaces.commands import CreateNamespace, RemoveNamespace, UpdateNamespace
from nacos_core.features.namespaces.service import NamespaceService
from nacos_core.features.namespaces.state import Namespace, Namespaces
from nacos_core.node.features import make_state_machine
from nacos_core.replication import commands
from nacos_core.replication.commands import Command, Outcome, read_outcome
from nacos_core.replication.state_machine import StateMachine


def a_machine() -> StateMachine:
    hub = _core.Hub(digest_key=bytes(16), abilities={}, require_tokens=False)
    return make_state_machine(hub, lambda: 1000)


@pytest.fixture
def machine() -> StateMachine:
    return a_machine()


@pytest.fixture
def service(machine: StateMachine) -> NamespaceService:
    return NamespaceService(machine[Namespaces], lambda count: bytes([0xFF] * count))


def apply(machine: StateMachine, command: Command) -> Outcome:
    (raw,) = machine.apply([(1, 1000, msgspec.Raw(commands.encode(command)))])
    return read_outcome(raw)


def test_namespace_is_created_updated_and_removed(machine: StateMachine) -> None:
    assert apply(machine, CreateNamespace("dev", "Development", "for all")) is True
    assert apply(machine, CreateNamespace("prod", "Production")) is True
    assert list(machine[Namespaces]) == [
        Namespace("dev", "Development", "for all"),
        Namespace("prod", "Production", None),
    ]
    assert apply(machine, UpdateNamespace("dev", "Dev", None)) is True
    assert machine[Namespaces].get("dev") == Namespace("dev", "Dev", None)
    assert [each.namespace for each in machine[Namespaces]] == ["dev", "prod"], "an update keeps the order"
    assert apply(machine, RemoveNamespace("dev")) is True
    assert apply(machine, RemoveNamespace("dev")) is False
    assert apply(machine, UpdateNamespace("dev", "Dev", None)) is False
    assert [each.namespace for each in machine[Namespaces]] == ["prod"]


def test_second_creation_with_the_same_id_is_refused(machine: StateMachine) -> None:
    assert apply(machine, CreateNamespace("dev", "first")) is True
    assert apply(machine, CreateNamespace("dev", "second")) is False
    assert apply(machine, CreateNamespace("public", "mine")) is False
    assert [each.name for each in machine[Namespaces]] == ["first"]


def test_snapshot_keeps_the_order(machine: StateMachine) -> None:
    for name in ("b", "a", "c"):
        apply(machine, CreateNamespace(name, name))
    frozen = machine.freeze()
    apply(machine, RemoveNamespace("a"))
    other = a_machine()
    apply(other, CreateNamespace("stale", "stale"))
    restored_into = other[Namespaces]
    other.restore(frozen.encode())
    assert [each.namespace for each in restored_into] == ["b", "a", "c"], "the same object is updated"
    assert other.freeze().encode() == frozen.encode() != machine.freeze().encode()


def test_snapshot_of_an_older_version_is_refused(machine: StateMachine) -> None:
    version, *rest = msgspec.msgpack.decode(machine.freeze().encode())
    with pytest.raises(ValueError, match="version 1"):
        machine.restore(msgspec.msgpack.encode([version - 1, *rest]))


def test_default_namespace_is_first_and_cannot_be_changed(machine: StateMachine, service: NamespaceService) -> None:
    apply(machine, CreateNamespace("dev", "Development"))
    assert [each.namespace for each in service.all()] == ["public", "dev"]
    assert service.find("public") == Namespace("public", "public", "Default Namespace")
    assert service.find(" ").name == "public"
    assert not service.is_created("public")
    with pytest.raises(NamespaceExists, match=re.escape("namespaceId [public] is default namespace id")):
        service.build_create("public", "mine", None)
    with pytest.raises(NamespaceRefused):
        service.build_update("public", "mine", None)
    with pytest.raises(NamespaceRefused):
        service.build_remove("public")


def test_existing_and_unknown_ids_are_refused_before_the_log(machine: StateMachine, service: NamespaceService) -> None:
    apply(machine, CreateNamespace("dev", "Development"))
    with pytest.raises(NamespaceExists, match=re.escape("namespaceId [dev] already exist.")):
        service.build_create(" dev ", "again", None)
    with pytest.raises(NamespaceAbsent, match=re.escape("namespaceId [ none ] not exist")):
        service.find("none")


def test_missing_id_is_generated(service: NamespaceService) -> None:
    for given in (None, "", "  "):
        assert service.build_create(given, "a", None).namespace == "ffffffff-ffff-4fff-bfff-ffffffffffff"


@pytest.mark.parametrize("id", ["a b", "ä", "a/b", "a.b", "a" * 65, "a\n"])
def test_invalid_id_is_refused(service: NamespaceService, id: str) -> None:
    with pytest.raises(NamespaceRefused, match=r"mismatch the pattern|over 64"):
        service.build_create(f"x{id}x" if id == "a\n" else id, "a", None)


def test_valid_id_is_accepted(service: NamespaceService) -> None:
    for id in ("a", "A-b_9", "a" * 64):
        assert service.build_create(id, "a", None).namespace == id


@pytest.mark.parametrize("name", ["", *(f"a{sign}" for sign in "@#$%^&*"), "a" * 257])
def test_invalid_name_is_refused(service: NamespaceService, name: str) -> None:
    for make in (service.build_create, service.build_update):
        with pytest.raises(InvalidParameter, match="namespaceName"):
            make("dev", name, None)


def test_description_length_is_limited(service: NamespaceService) -> None:
    assert service.build_create("dev", "Ä b!", "x" * 256).description == "x" * 256
    with pytest.raises(InvalidParameter, match="too long namespaceDesc, over 256"):
        service.build_create("dev", "a", "x" * 257)
