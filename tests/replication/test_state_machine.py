"""Effects of committed commands on the stores. No command can prevent the next ones."""

import hashlib
from uuid import UUID

import msgspec
import pytest

from nacos_core import _core
from nacos_core.consensus.raft import entries
from nacos_core.consensus.raft.entries import Entry
from nacos_core.domain.ai.rules import VERSIONS_GROUP
from nacos_core.domain.config.attributes import Omitted
from nacos_core.errors import AlreadyExists, CasMismatch, CommandRefused, OutcomeUnknown
from nacos_core.features.accounts.commands import SetAdministrator
from nacos_core.features.accounts.state import Accounts, Administrator
from nacos_core.features.ai.index import McpIndex
from nacos_core.features.config.commands import PublishConfig, RemoveConfig, RollbackConfig
from nacos_core.features.namespaces.commands import RemoveNamespace
from nacos_core.features.namespaces.state import Namespaces
from nacos_core.features.naming.commands import DeregisterPersistent, RegisterPersistent
from nacos_core.node.features import decode_command, make_state_machine
from nacos_core.replication import commands
from nacos_core.replication.commands import Outcome, read_outcome
from nacos_core.replication.state_machine import StateMachine

KEY = ("public", "DEFAULT_GROUP", "a.yaml")
MD5_OF_A1 = "270f9e65a80226eccd82c99cdd0dd2fb"  # protocol/answers, "cs get"


def a_hub() -> _core.Hub:
    return _core.Hub(digest_key=bytes(16), abilities={}, require_tokens=False)


@pytest.fixture
def hub() -> _core.Hub:
    return a_hub()


@pytest.fixture
def machine(hub: _core.Hub) -> StateMachine:
    return make_state_machine(hub, lambda: 1000)


def publication(content: str = "a: 1", **more: object) -> PublishConfig:
    return PublishConfig(*KEY, content.encode(), "yaml", **more)  # type: ignore[arg-type]


def apply(machine: StateMachine, command: commands.Command, stamped_ms: int = 1000) -> Outcome:
    (raw,) = machine.apply([(1, stamped_ms, msgspec.Raw(commands.encode(command)))])
    return read_outcome(raw)


def instance(ip: str = "10.0.0.1") -> bytes:
    return msgspec.json.encode({"ip": ip, "port": 80, "ephemeral": False})


def as_run(encoded: list[bytes]) -> _core.EntryRun:
    log = _core.Log.in_memory()
    log.append(
        1, [entries.encode(Entry("a", 1, at, 1, 1000 + at, msgspec.Raw(each))) for at, each in enumerate(encoded, 1)]
    )
    (run,) = log.runs(1, log.last_index, 1 << 24)
    return run


def test_published_configuration_has_its_md5_and_time(machine: StateMachine, hub: _core.Hub) -> None:
    assert apply(machine, publication(description="d", source_ip="10.0.0.9")) == MD5_OF_A1
    view = hub.configs.get(*KEY)
    assert view is not None
    assert (view.content, view.type, view.last_modified_ms) == (b"a: 1", "yaml", 1000)
    assert (view.description, view.source_ip) == ("d", "10.0.0.9")
    assert machine.take_changed_configs() == [KEY]
    assert machine.take_changed_configs() == []


def test_unchanged_content_is_not_reported_as_a_change(machine: StateMachine) -> None:
    apply(machine, publication())
    machine.take_changed_configs()
    assert apply(machine, publication()) == MD5_OF_A1
    assert machine.take_changed_configs() == []


def test_compare_and_set_is_decided_in_log_order(machine: StateMachine, hub: _core.Hub) -> None:
    assert apply(machine, publication("a: 0", cas_md5="anything")) != "", "there was nothing to compare with"
    apply(machine, publication("a: 1"))
    assert isinstance(apply(machine, publication("a: 2", cas_md5="0" * 32)), CasMismatch)
    assert hub.configs.md5(*KEY) == MD5_OF_A1
    assert isinstance(apply(machine, publication("a: 2", cas_md5=MD5_OF_A1)), str)
    assert isinstance(apply(machine, publication("a: 3", cas_md5=MD5_OF_A1)), CasMismatch), "the first one won"


def test_create_only_does_not_replace(machine: StateMachine) -> None:
    assert apply(machine, publication(create_only=True)) == MD5_OF_A1
    assert isinstance(apply(machine, publication("a: 2", create_only=True)), AlreadyExists)


def test_publications_of_a_batch_are_applied_in_order(machine: StateMachine, hub: _core.Hub) -> None:
    run: list[commands.Command] = [
        publication("1"),
        publication("2", create_only=True),
        publication("3", cas_md5=MD5_OF_A1),
        RemoveConfig(*KEY),
        publication("4", create_only=True),
        publication("4"),
        PublishConfig("public", "g", "b", b"5", "text", cas_md5=MD5_OF_A1),
        PublishConfig("public", "g", "c", b"6", "text"),
    ]
    raw = machine.apply([(at, at, msgspec.Raw(commands.encode(command))) for at, command in enumerate(run)])
    kinds = [type(read_outcome(outcome)) for outcome in raw]
    assert kinds == [str, AlreadyExists, CasMismatch, bool, str, str, str, str]
    assert machine.take_changed_configs() == [KEY, ("public", "g", "b"), ("public", "g", "c")]
    view = hub.configs.get(*KEY)
    assert view is not None
    assert (view.content, view.created_ms, view.last_modified_ms) == (b"4", 4, 5)


def test_run_of_the_log_is_applied_like_single_commands() -> None:
    """The core reads publications of a run itself, but leaves unusual ones and all other commands to Python."""
    full = PublishConfig(
        *("public", "g", "full", b"1", "yaml"),
        encrypted_data_key="key",
        description="description",
        application="application",
        tags="tags",
        use="use",
        effect="effect",
        schema="{}",
        source_user="user",
        source_ip="10.0.0.9",
        omitted=Omitted.EFFECT,
    )
    newer = [*msgspec.to_builtins(full, builtin_types=(bytes,)), "a field of a newer version"]
    encoded = [
        *map(commands.encode, (full, publication("1"), publication("2", create_only=True), RemoveConfig(*KEY))),
        *(msgspec.msgpack.encode(each) for each in (["config.publish", *KEY, b"3", "text"], newer)),
        *(msgspec.msgpack.encode(each) for each in (["config.publish", *KEY, "no bytes", "text"], ["unknown"])),
        commands.encode(publication("4")),
    ]
    run = as_run(encoded)
    assert (len(run), run.origin, run.last_index) == (len(encoded), ("a", 1, 1), len(encoded))
    at_once, one_by_one = make_state_machine(a_hub(), lambda: 1000), make_state_machine(a_hub(), lambda: 1000)
    outcomes = at_once.apply(run)
    assert outcomes == [one_by_one.apply([each])[0] for each in run]
    assert [type(outcome) for outcome in outcomes] == [str, str, list, bool, str, str, list, list, str]
    assert at_once.take_changed_configs() == one_by_one.take_changed_configs() == [("public", "g", "full"), KEY]
    assert at_once.freeze().encode() == one_by_one.freeze().encode()


def test_long_run_returns_the_md5_of_each_content(machine: StateMachine) -> None:
    """The run fills several buffers, and several threads hash it."""
    contents = [f"{number:04}" * (100_000 if number == 700 else number) for number in range(1, 1000)]
    outcomes = machine.apply(as_run([commands.encode(publication(content)) for content in contents]))
    assert outcomes == [hashlib.md5(content.encode()).hexdigest() for content in contents]


def test_publication_keeps_all_its_attributes(machine: StateMachine, hub: _core.Hub) -> None:
    attributes = {
        name: f"value of {name}"
        for name in PublishConfig.__struct_fields__[8:]
        if name not in ("omitted", "source_user", "source_ip", "message")
    }
    apply(machine, publication(encrypted_data_key="key", source_user="u", source_ip="i", **attributes))
    view = hub.configs.get(*KEY)
    assert view is not None
    assert view.attributes() == attributes | {"values": None}
    assert (view.encrypted_data_key, view.source_user, view.source_ip) == ("key", "u", "i")


def test_invalid_publication_does_not_affect_its_batch(machine: StateMachine, hub: _core.Hub) -> None:
    run = [(1, stamped_ms, msgspec.Raw(commands.encode(publication(str(stamped_ms))))) for stamped_ms in (1, -1, 3)]
    outcomes = [read_outcome(raw) for raw in machine.apply(run)]
    assert [type(outcome) for outcome in outcomes] == [str, OutcomeUnknown, str]
    view = hub.configs.get(*KEY)
    assert view is not None
    assert view.content == b"3"


def test_frozen_state_does_not_change(machine: StateMachine, hub: _core.Hub) -> None:
    apply(machine, publication("old"))
    apply(machine, PublishConfig("public", "g", "gone", b"1", "text"))
    apply(machine, RegisterPersistent("public", "g", "orders", instance()))
    apply(machine, SetAdministrator("nacos", "hash", b"key"))
    frozen = machine.freeze()
    apply(machine, publication("new"))
    apply(machine, RemoveConfig("public", "g", "gone"))
    apply(machine, PublishConfig("public", "g", "later", b"1", "text"))
    apply(machine, DeregisterPersistent("public", "g", "orders", instance()))
    apply(machine, SetAdministrator("other", "hash", b"key"))
    other_hub = a_hub()
    other = make_state_machine(other_hub, lambda: 1000)
    other.restore(frozen.encode())
    view = other_hub.configs.get(*KEY)
    assert view is not None
    assert (view.content, other_hub.configs.count()) == (b"old", 2)
    assert other_hub.configs.md5("public", "g", "gone")
    assert other_hub.counts()["persistent_publishers"] == 1
    assert other[Accounts].administrator == Administrator("nacos", "hash", b"key")
    assert other.freeze().encode() == frozen.encode() != machine.freeze().encode()


def test_removal_returns_whether_the_configuration_existed(machine: StateMachine, hub: _core.Hub) -> None:
    apply(machine, publication())
    machine.take_changed_configs()
    assert apply(machine, RemoveConfig(*KEY)) is True
    assert machine.take_changed_configs() == [KEY]
    assert apply(machine, RemoveConfig(*KEY)) is False
    assert machine.take_changed_configs() == []
    assert hub.configs.count() == 0


def test_rollback_is_decided_in_log_order(machine: StateMachine, hub: _core.Hub) -> None:
    for content in ("a: 1", "a: 2"):
        apply(machine, publication(content))
    machine.take_changed_configs()
    assert apply(machine, RollbackConfig(*KEY, 2, "ann", "10.0.0.9"), 7) == MD5_OF_A1
    assert machine.take_changed_configs() == [KEY]
    assert apply(machine, RollbackConfig(*KEY, 2, "ann", "10.0.0.9")) == MD5_OF_A1, "the content is already current"
    assert machine.take_changed_configs() == []
    view = hub.configs.get(*KEY)
    assert view is not None
    assert (view.content, view.type, view.source_user, view.source_ip) == (b"a: 1", "yaml", "ann", "10.0.0.9")
    assert apply(machine, RollbackConfig(*KEY, 1)) is True
    assert hub.configs.get(*KEY) is None
    assert machine.take_changed_configs() == [KEY]
    for command in (RollbackConfig(*KEY, 99), RollbackConfig("public", "g", "other", 1)):
        assert isinstance(apply(machine, command), CommandRefused)


def test_persistent_instance_is_registered_and_deregistered(machine: StateMachine, hub: _core.Hub) -> None:
    service = ("public", "DEFAULT_GROUP", "orders")
    assert apply(machine, RegisterPersistent(*service, instance())) is None
    assert b"10.0.0.1" in hub.naming.service_info(*service, "", False, 1000)
    assert apply(machine, DeregisterPersistent(*service, instance())) is None
    assert b"10.0.0.1" not in hub.naming.service_info(*service, "", False, 1000)
    assert apply(machine, DeregisterPersistent(*service, instance())) is None


@pytest.mark.parametrize(
    "command",
    [
        RegisterPersistent("public", "G", "orders", b"{not json"),
        RegisterPersistent("public", "G", "", instance()),
        RegisterPersistent("public", "G", "orders", b'{"port": 1}'),
        DeregisterPersistent("public", "G", "orders", b"[]"),
    ],
)
def test_invalid_command_is_refused_and_the_next_one_applied(machine: StateMachine, command: commands.Command) -> None:
    assert isinstance(apply(machine, command), CommandRefused)
    assert apply(machine, publication()) == MD5_OF_A1


def test_unexpected_error_is_recorded_and_the_next_command_applied(
    machine: StateMachine, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    def fail(namespace: str) -> None:
        raise TypeError(f"broken store for {namespace}")

    monkeypatch.setattr(machine[Namespaces], "remove", fail)
    outcome = apply(machine, RemoveNamespace("dev"))
    assert isinstance(outcome, OutcomeUnknown), "other members may have applied it"
    assert "broken store for dev" in caplog.text
    assert (machine.failures_count, list(machine.failed_indexes)) == (1, [1])
    assert apply(machine, publication()) == MD5_OF_A1


def test_failing_watcher_does_not_stop_a_run_of_publications(machine: StateMachine) -> None:
    machine.watch_group(KEY[1], lambda *key: 1 / 0)
    assert machine.apply(as_run([commands.encode(publication())])) == [MD5_OF_A1]
    assert list(machine.failed_indexes) == [1]


@pytest.mark.parametrize("stamped_ms", [-1, 2**70])
def test_invalid_timestamp_fails_only_its_command(machine: StateMachine, stamped_ms: int) -> None:
    assert isinstance(apply(machine, publication(), stamped_ms), OutcomeUnknown)
    assert apply(machine, publication()) == MD5_OF_A1


@pytest.mark.parametrize("payload", [b"\xc1", b"junk", msgspec.msgpack.encode(["config.unheard", 1]), b"\x91\x01"])
def test_unknown_command_is_recorded_and_the_next_one_applied(machine: StateMachine, payload: bytes) -> None:
    batch = [(1, 1000, msgspec.Raw(payload)), (2, 1000, msgspec.Raw(commands.encode(publication())))]
    failed, published = machine.apply(batch)
    assert isinstance(read_outcome(failed), OutcomeUnknown)
    assert list(machine.failed_indexes) == [1]
    assert published == MD5_OF_A1


def test_commands_survive_encoding() -> None:
    for command in (
        publication(cas_md5="x", tags="a", source_user="me"),
        RemoveConfig(*KEY),
        RegisterPersistent("n", "g", "s", instance()),
        DeregisterPersistent("n", "g", "s", instance()),
        SetAdministrator("nacos", "hash", b"key"),
    ):
        assert decode_command(commands.encode(command)) == command


def test_command_without_newer_fields_is_decoded() -> None:
    old = msgspec.msgpack.encode(["config.publish", "n", "g", "d", b"x", "text"])
    assert decode_command(old) == PublishConfig("n", "g", "d", b"x", "text")


def test_snapshot_contains_all_state(machine: StateMachine) -> None:
    apply(machine, publication(description="d"))
    apply(machine, RegisterPersistent("public", "DEFAULT_GROUP", "orders", instance()))
    apply(machine, SetAdministrator("nacos", "hash", b"key"))
    hub = a_hub()
    restored = make_state_machine(hub, lambda: 2000)
    restored.restore(machine.freeze().encode())
    assert restored[Accounts].administrator == Administrator("nacos", "hash", b"key")
    view = hub.configs.get(*KEY)
    assert view is not None
    assert (view.content, view.md5, view.description) == (b"a: 1", MD5_OF_A1, "d")
    assert b"10.0.0.1" in hub.naming.service_info("public", "DEFAULT_GROUP", "orders", "", False, 1000)
    assert isinstance(apply(restored, publication(cas_md5="0")), CasMismatch)


def test_snapshot_of_another_version_is_refused(machine: StateMachine) -> None:
    unreadable = msgspec.msgpack.encode([99, None, b""])
    with pytest.raises(ValueError, match="cluster version 98"):
        machine.restore(unreadable)


def test_restored_snapshot_reports_changed_configurations(machine: StateMachine) -> None:
    for name, content in (("same", "1"), ("other", "1"), ("gone", "1")):
        apply(machine, PublishConfig("public", "G", name, content.encode(), "text"))
    machine.take_changed_configs()
    leader = make_state_machine(a_hub(), lambda: 2000)
    for name, content in (("same", "1"), ("other", "2"), ("new", "1")):
        apply(leader, PublishConfig("public", "G", name, content.encode(), "text"))
    machine.restore(leader.freeze().encode())
    changed = sorted(name for _, _, name in machine.take_changed_configs())
    assert changed == ["gone", "new", "other"]


def test_restore_without_listeners_still_indexes_mcp_servers() -> None:
    leader, machine, server_id = (
        make_state_machine(a_hub(), lambda: 1),
        make_state_machine(a_hub(), lambda: 1),
        str(UUID(int=1)),
    )
    apply(leader, PublishConfig("public", "G", "other", b"1", "text"))
    apply(leader, PublishConfig("public", VERSIONS_GROUP, f"{server_id}-mcp-versions.json", b'{"name":"a"}', "json"))
    data = leader.freeze().encode()
    with machine.without_listeners():
        machine.restore(data)
    assert machine[McpIndex].find("public", "a") == server_id
    assert machine.take_changed_configs() == []
    machine.restore(make_state_machine(a_hub(), lambda: 1).freeze().encode())
    assert len(machine.take_changed_configs()) == 2


def test_replay_without_listeners_lists_only_mcp_servers(machine: StateMachine) -> None:
    server_id = str(UUID(int=1))
    server = ("public", VERSIONS_GROUP, f"{server_id}-mcp-versions.json")
    run = as_run(
        [commands.encode(each) for each in (publication("1"), PublishConfig(*server, b'{"name":"a"}', "json"))]
    )
    with machine.without_listeners():
        machine.apply(run)
        assert machine.take_changed_configs() == [server]
    assert machine[McpIndex].find("public", "a") == server_id


def test_core_returns_only_changed_keys_of_a_given_group() -> None:
    hub = a_hub()
    for group in ("A", "B"):
        hub.configs.put("public", group, "a", b"1", type="text", now_ms=1)
    assert a_hub().restore_snapshot(hub.freeze().encode(), 1, group="B") == [("public", "B", "a")]


def test_core_restores_only_from_memory_that_cannot_change() -> None:
    hub = a_hub()
    data = hub.freeze().encode()
    assert hub.restore_snapshot(memoryview(b"head" + data)[4:], 1) == []
    for refused in (memoryview(bytearray(data)).toreadonly(), memoryview(data)[::2]):
        with pytest.raises(TypeError, match="contiguous memoryview of bytes"):
            hub.restore_snapshot(refused, 1)
