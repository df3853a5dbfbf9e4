"""Commands declare what they contain and change, and the safeguards follow that through any wrapping."""

from collections.abc import Callable, Iterator

import msgspec
import pytest

from nacos_core.features.ai.commands import AI_RESOURCE
from nacos_core.features.changes.review.commands.decisions import ApproveRequest, RunDueRequest
from nacos_core.features.changes.review.commands.protections import Override, Permit, Protect
from nacos_core.features.changes.review.state import Reviews
from nacos_core.features.changes.rollouts.commands import StartRollout
from nacos_core.features.config import commands as config
from nacos_core.features.config.change_sets import ApplyChanges, ConfigChange
from nacos_core.features.config.edits import CONFIGURATION, ConfigEdit, find_config_edits
from nacos_core.features.config.transactions import Transaction
from nacos_core.features.namespaces.commands import NAMESPACE
from nacos_core.node.features import FEATURES
from nacos_core.replication.commands import Command, ResourceKey, encode, find_needed_version, find_resources
from nacos_core.replication.state_machine import StateMachine, make_decoder
from support.sample_commands import Log, change_prompt, publish, release, request, tell_story, transact

COMMANDS = {each for feature in FEATURES for each in feature.commands}
PIECES = {
    "service": "persistent_instances service_metadata nearest_minimums service_shares",
    "record": "applies applied_values undone_changes bulk_writes instance_records applied_requests",
    "condition": "service_conditions",
    "folder": "folder_marks",
    "value": "values tried_secrets",
    "history": "history_setbacks history_losses history_lost_ms",
    "quota": "quotas quota_defaults",
    "switch": "switches",
    "user": (
        "administrator disabled_users ended_sessions old_passwords former_administrator_passwords "
        "old_signing_key lapsed_signing_keys is_administrator_only_prepared is_signing_key_exposed"
    ),
    "role": "role_networks",
    "enforcement": "enforced_namespaces",
    "lock": "locks claimed_locks lock_waiters",
    "rollout": "rollouts ended_rollouts rollout_evidence staged_changes rollout_additions",
    "protection": "protections protected_registries",
    "request": "review_requests last_review_id",
    "token": "token_creators",
    "webhook": "webhook_targets webhook_groups webhook_differences "
    "webhook_events webhook_last_number webhook_down_services",
    "time": "time_shift_ms time_leaps",
    "version": "used_version",
}
"""The pieces of a snapshot by kind of resource. ``observe`` takes the others apart, and fails for an unknown one."""
KINDS = {piece: kind for kind, pieces in PIECES.items() for piece in pieces.split()}


def observe(state: StateMachine) -> dict[ResourceKey, object]:
    """Return the whole state by resource, without the help of any declaration."""
    frozen, configs = state.freeze(), state.hub.configs
    digests, accounts = frozen.digests(), frozen.pieces["accounts"]
    found: dict[ResourceKey, object] = {ResourceKey("store"): digests["configurations"]}
    for name in digests.keys() - {"configurations", "accounts", "namespaces", "ai_resources", "ai_files"}:
        found[ResourceKey(KINDS[name], name=name)] = digests[name]
    found[ResourceKey("user")] = dict(accounts.password_hashes)
    found[ResourceKey("role")] = sorted(accounts.bindings), accounts.permissions
    found[ResourceKey("token")] = accounts.tokens
    found |= {ResourceKey(NAMESPACE, each.namespace): each for each in frozen.pieces["namespaces"]}
    found |= {ResourceKey(AI_RESOURCE, *each.key): each for each in frozen.pieces.get("ai_resources", ())}
    for event in configs.events_before(configs.last_event_id + 1, 1000)[::-1]:
        found[ResourceKey(CONFIGURATION, event.namespace, event.group, event.data_id)] = event.id
    for key in [each for each in found if each.kind == CONFIGURATION]:  # a changed value leaves no event
        served = configs.served(key.namespace, key.group, key.name)
        rules = [each.rule for each in configs.grays(key.namespace, key.group, key.name)]  # nor does a step
        found[key] = found[key], served and served.md5, rules
    return found


def find_changes(before: dict[ResourceKey, object], after: dict[ResourceKey, object]) -> set[ResourceKey]:
    changed = {each for each in before.keys() | after.keys() if before.get(each) != after.get(each)}
    trimmed = {each for each in changed if each.kind == CONFIGURATION and each not in after}
    changed -= trimmed
    if ResourceKey("store") in changed and not any(each.kind == CONFIGURATION for each in changed):
        changed.add(ResourceKey("history"))
    return changed - {ResourceKey("store")}


def check_story() -> set[type[Command]]:
    """Compare what each command changes with what it declares. Return the commands that have changed something."""
    log, effective = Log(), set()
    for command in tell_story(log.state):
        declared, before = set(find_resources(command, log.state)), observe(log.state)
        assert not isinstance(log.apply(command), list), command
        for changed in find_changes(before, observe(log.state)):
            if changed.kind in (CONFIGURATION, AI_RESOURCE, NAMESPACE):
                assert changed in declared, f"{command} does not declare {changed}"
            elif changed.kind != "record":  # any command may leave a record of its change
                assert changed.kind in {each.kind for each in declared}, f"{command} does not declare {changed}"
            effective.add(type(command))
    return effective


def test_every_command_changes_only_what_it_declares() -> None:
    assert [each.__struct_config__.tag for each in COMMANDS - check_story()] == ["upgrade.finish"]


@pytest.mark.thorough
@pytest.mark.parametrize(
    "kind", [config.PublishConfig, Transaction, ApplyChanges, StartRollout, Permit, ApproveRequest]
)
def test_omitted_part_is_noticed(kind: type[Command], monkeypatch: pytest.MonkeyPatch) -> None:
    parts = kind.parts
    monkeypatch.setattr(kind, "parts", lambda self, state: parts(self, state)[:-1])
    with pytest.raises(AssertionError, match="does not declare"):
        check_story()


def find_in_fields(value: object) -> Iterator[Command]:
    fields = msgspec.structs.astuple(value) if isinstance(value, msgspec.Struct) else value
    if not isinstance(fields, list | tuple):
        return
    for each in fields:
        if isinstance(each, Command):
            yield each
        else:
            yield from find_in_fields(each)


def test_every_command_in_a_field_is_a_part() -> None:
    log = Log()
    for command in tell_story(log.state):
        assert [each for each in find_in_fields(command) if each not in command.parts(log.state)] == []
        log.apply(command)


def test_command_without_a_declaration_prevents_the_start() -> None:
    class Future(Command, frozen=True, tag="future"):
        namespace: str

    with pytest.raises(TypeError, match="these do not: Future"):
        make_decoder((config.PublishConfig, Future))
    log = Log()
    log.apply(Protect("dev"))
    with pytest.raises(TypeError, match="Future must declare its parts"):
        log.state[Reviews].find_blocking(Future("dev"))


def test_every_edit_declares_its_new_version() -> None:
    edits = [each for each in COMMANDS if issubclass(each, ConfigEdit)]
    assert len(edits) >= 7
    assert [each for each in edits if each.new_version is ConfigEdit.new_version] == []


CARRIERS: dict[str, Callable[[bytes], Command]] = {
    "plain": lambda content: publish("a", content),
    "transaction": lambda content: transact(publish("a", content)),
    "apply": lambda content: ApplyChanges([ConfigChange(publish("a", content), "")]),
    "prompt": lambda content: change_prompt("p", transact(publish("a", content))),
    "rollout": lambda content: StartRollout(release("a", content), [100], 1, 0),
}
WRAPPERS: dict[str, Callable[[Command], Command]] = {
    "bare": lambda command: command,
    "permit": lambda command: Permit("ann", command),
    "override in permit": lambda command: Permit("ann", Override("nacos", command, "urgent")),
    "request": request,
    "request in permit": lambda command: Permit("ann", request(command)),
}
for_all_carriers = pytest.mark.parametrize("carry", CARRIERS.values(), ids=CARRIERS)


@for_all_carriers
@pytest.mark.parametrize("wrap", WRAPPERS.values(), ids=WRAPPERS)
def test_forwarded_edit_is_seen_at_any_depth(carry: Callable, wrap: Callable, monkeypatch: pytest.MonkeyPatch) -> None:
    state, content = Log().state, b"x" * 100_000
    command = state.decode_command(encode(wrap(carry(content))))
    assert [each.new_version(state.hub.configs).content for each in find_config_edits(command, state)] == [content]
    assert command.growth(state).bytes_count > len(content)
    monkeypatch.setattr(ConfigEdit, "needed_version", lambda self: 7)
    assert find_needed_version(command, state) == 7


@for_all_carriers
def test_protection_holds_until_a_request_is_approved(carry: Callable) -> None:
    log, command = Log(), carry(b"x" * 100_000)
    log.apply(Protect("dev"))
    assert log.apply(command)[1].startswith("namespace dev is protected")
    approval = ApproveRequest(log.apply(request(command)), "bob", 1, "")
    assert approval.growth(log.state).bytes_count > 100_000
    assert len(find_config_edits(approval, log.state)) == 1
    assert find_config_edits(RunDueRequest(approval.id), log.state) == [], "its approval was checked"
    assert log.apply(approval) == "applied"


def test_protection_ignores_the_module_of_a_command(monkeypatch: pytest.MonkeyPatch) -> None:
    for each in COMMANDS:
        monkeypatch.setattr(each, "__module__", "elsewhere")
    log = Log()
    log.apply(Protect("prod"))
    assert [each for each in tell_story(log.state) if isinstance(log.apply(each), list)] == []
