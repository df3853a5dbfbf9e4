"""Endpoints that apply a set of changes all or nothing: at once, or in steps (docs/reference/git.md)."""

from functools import partial
from typing import Final, Unpack, cast

import msgspec

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.common.diagnostics import refusal
from nacos_core.common.names import DEFAULT_GROUP, Key, namespace_of
from nacos_core.common.rollout_defaults import RolloutPlan
from nacos_core.domain.config import rules
from nacos_core.domain.config.attributes import ATTRIBUTES
from nacos_core.domain.namespaces import check_id
from nacos_core.errors import CasMismatch, CommandRefused, ConfigRefused, NacosCoreError
from nacos_core.features.changes.store.records import Record
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.config.api.parameters import AUTHOR, MESSAGE
from nacos_core.features.config.change_sets import ApplyChanges, ConfigChange, add_values, describe_items, rebase_apply
from nacos_core.features.config.error_redaction import hide_usage
from nacos_core.features.config.folders import ApplyFolder
from nacos_core.features.config.service import ConfigCommands
from nacos_core.features.config.templates.api.value_changes import WantedValue, build_change, check_change, has_right
from nacos_core.features.values.changes import ValueChange
from nacos_core.replication.proposals import Unapplied
from nacos_core.results.applies import ApplySummary
from nacos_core.results.meetings import Forecast
from nacos_core.results.rollouts import StartedChange
from nacos_core.server.authorization import ANY, Action, check, check_administrator, config_reader, may
from nacos_core.server.call import Call
from nacos_core.server.endpoint import POST, endpoint
from nacos_core.server.parameters import Body, Parameters, composed, flag, optional_flag
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import CONFLICT, VALIDATION
from nacos_core.server.review_terms import wants_review
from nacos_core.server.writes import WriteOptions

_NAMED_CONFLICTS_COUNT: Final = 10
_ATTRIBUTE_NAMES: Final = frozenset(each.name for each in ATTRIBUTES.values())


class ReadConfig(msgspec.Struct, rename="camel", forbid_unknown_fields=True):
    """A configuration as the caller has read it."""

    data_id: str
    revision: str
    """As `/console/cs/config/version` returns it; empty if the configuration did not exist."""
    group_name: str = DEFAULT_GROUP
    namespace_id: str = ""

    @property
    def key(self) -> Key:
        """Namespace, group and data id."""
        return namespace_of(self.namespace_id), self.group_name, self.data_id


class WantedConfig(ReadConfig, rename="camel", forbid_unknown_fields=True, kw_only=True):
    """The new version of a configuration. Omitted attributes keep their values."""

    content: str
    type: str = ""
    encrypted_data_key: str = ""
    attributes: dict[str, str] = {}
    """By the names of the parameters of a publication."""
    cas_md5: str = ""
    """Only with a review or a time: the MD5 of the planned content from which this one was computed."""


class ChangeSet(msgspec.Struct, rename="camel", forbid_unknown_fields=True):
    """Changes that take effect all or nothing."""

    publish: list[WantedConfig] = []
    remove: list[ReadConfig] = []
    unchanged: list[ReadConfig] = []
    """Further configurations that must be as they were read."""
    counts: dict[str, int] = {}
    """Namespaces with the number of configurations that they must still have."""
    new_namespaces: list[str] = []
    """Ids of namespaces to create. Only for administrators."""
    values: list[WantedValue] = []
    """Named values to set or remove."""


class PlannedChangeSet(ChangeSet, rename="camel", forbid_unknown_fields=True):
    """Changes that reach the clients in steps."""

    plan: RolloutPlan = RolloutPlan()


class Apply(Parameters):
    body: bytes = composed(lambda call: call.request.body, body=Body(ChangeSet))
    is_of_folder: bool = flag(
        "folder", "The changes come from a folder, so its next plan does not report them as drift."
    )
    keeps_base: bool | None = optional_flag(
        "keepBase", "The contents were computed from the present ones: refuse them if they would revert an open change."
    )
    message: str = MESSAGE
    author: str | None = AUTHOR


@endpoint(
    POST("/nacos/v3/admin/cs/apply", "/nacos/v3/console/cs/apply"),
    access="permission",
    response=ApplySummary,
    statuses=(409,),
    has_forecast=True,
    recall=lambda call, first: _summarize(call, Record((f"apply-{first.outcome}",), "apply", first.time_ms)),
)
async def apply_changes(call: Call, asked: Apply) -> ApplySummary | Unapplied:
    """Publish and remove configurations all or nothing, unless one has changed since the caller read it."""
    command = await _build_apply(call, asked, await _read_set(call, asked, ChangeSet))
    return await apply_checked(call, await prepare_apply(call, command))


class ForeseenApply(Apply):
    has_steps: bool = flag("inSteps", "The changes would be rolled out.")
    is_checked: bool = flag("check", "Answer with the refusal of the apply as an error.")


@endpoint(
    POST("/nacos/v3/admin/change/forecast", "/nacos/v3/console/change/forecast"), access="permission", response=Forecast
)
async def foresee_changes(call: Call, asked: ForeseenApply) -> Forecast:
    """Return the dry run of an apply: its refusal, objections and effects on open changes. It needs the right `r`.

    The revisions are ignored, and so is the protection of a namespace, because a plan precedes the review. With
    the parameters of a review or a time, the answer is that for such an apply.
    """
    context, request = call.context, call.request
    await context.writes.confirm()
    command = await _build_apply(call, asked, await _read_set(call, asked, ChangeSet), right="r")
    command.check_limits()
    await context.background.for_each(command.edits(), lambda each: check(context, request, "r", "config", each.key))
    command = rebase_apply(context.state, command)
    may_write = all(may(context, request, "w", "config", each.key) for each in command.edits())
    may_write &= all(has_right(call, "w", each.namespace, each.name) for each in command.values)
    plan = RolloutPlan() if asked.has_steps else None
    found = await context.writes.dry_run([command], request, plan=plan, skips_unchanged=True)
    # The refusal of a content may tell of templates and secrets that only their writers can try out.
    if found.obstacle is None or not (may_write or isinstance(found.obstacle, CommandRefused)):
        return found.show()
    refusal = _hide_usage(call, command, found.obstacle)
    if asked.is_checked:
        raise refusal
    return found.show(refusal)


class ApplyInSteps(Apply):
    body: bytes = composed(lambda call: call.request.body, body=Body(PlannedChangeSet))


@endpoint(
    POST("/nacos/v3/admin/change/rollout", "/nacos/v3/console/change/rollout"),
    access="permission",
    response=StartedChange,
    statuses=(409,),
    has_forecast=True,
    recall=lambda call, first: StartedChange(first.change_id, cast("int", first.outcome), []),
)
async def roll_out_changes(call: Call, asked: ApplyInSteps) -> StartedChange | Unapplied:
    """Give a set of changes to the clients in steps, all items together, and take it back if they fail."""
    wanted = await _read_set(call, asked, PlannedChangeSet)
    warnings: list[str] = []
    command = await prepare_apply(call, await _build_apply(call, asked, wanted))
    if isinstance(number := await write_apply(call, command, warnings, plan=wanted.plan), Unapplied):
        return number
    return StartedChange(call.context.state[ChangeStore].find_id(f"rollout-{number}"), number, warnings)


async def _read_set[AnySet: ChangeSet](call: Call, asked: Apply, kind: type[AnySet]) -> AnySet:
    try:
        return await call.context.background.run_in_thread(msgspec.json.Decoder(kind).decode, asked.body)
    except DECODING_ERRORS as error:
        raise RequestError(400, VALIDATION, f"the body is not a set of changes in JSON: {error}") from None


async def _build_apply(call: Call, asked: Apply, wanted: ChangeSet, right: Action = "w") -> ApplyChanges:
    context, request = call.context, call.request
    command = ApplyChanges(
        changes=[],
        message=asked.message,
        source_user=asked.author,
        guards=[],
        counts={},
        new_namespaces=wanted.new_namespaces,
    )
    changes_count = len(wanted.publish) + len(wanted.remove) + len(wanted.values)
    command.check_counts(changes_count, len(wanted.unchanged) + len(wanted.counts))
    command.counts.update((namespace_of(name), count) for name, count in wanted.counts.items())
    for namespace in command.counts:
        check(context, request, "r", "config", (namespace, ANY, ANY))
    for namespace in wanted.new_namespaces:
        check_administrator(context, request, f"creating the namespace {namespace}")
        check_id(namespace)
        if namespace_of(namespace) != namespace:
            raise ConfigRefused(f"{namespace!r} is not the id of a namespace")
    build, user, ip = context.own(ConfigCommands), asked.author, request.client_ip

    def publish(each: WantedConfig) -> None:
        if unknown := sorted(each.attributes.keys() - _ATTRIBUTE_NAMES):
            raise ConfigRefused(f"unknown attribute {unknown[0]!r}: use {', '.join(sorted(_ATTRIBUTE_NAMES))}")
        if each.cas_md5 and not wants_review(request):
            raise ConfigRefused("'casMd5' needs a review or a time: the condition of a direct apply is 'revision'")
        attributes = {field: each.attributes.get(attribute.name) for field, attribute in ATTRIBUTES.items()}
        part = build.build_publish(
            *each.key,
            each.content,
            each.type,
            attributes,
            cas_md5=each.cas_md5,
            encrypted_data_key=each.encrypted_data_key,
            source_user=user,
            source_ip=ip,
        )
        command.changes.append(ConfigChange(part, each.revision))

    def remove(each: ReadConfig) -> None:
        command.changes.append(
            ConfigChange(build.build_remove(*each.key, source_user=user, source_ip=ip), each.revision)
        )

    def guard(each: ReadConfig) -> None:
        rules.check_key(*each.key)
        check(context, request, "r", "config", each.key)
        command.guards.append((each.key, each.revision))

    await context.background.for_each(wanted.publish, publish)
    await context.background.for_each(wanted.remove, remove)
    await context.background.for_each(wanted.unchanged, guard)
    values: list[ValueChange] = []
    if wanted.values:
        await context.writes.confirm()  # a change keeps what it omits
        await context.background.for_each(wanted.values, lambda each: values.append(build_change(call, each, right)))
    if asked.is_of_folder:
        return ApplyFolder(**msgspec.structs.asdict(command), values=values)
    return add_values(command, values)


async def prepare_apply(call: Call, command: ApplyChanges) -> ApplyChanges:
    """Check the rights, limits, revisions and templates of an apply, and return the command to propose."""
    context, request = call.context, call.request
    command.check_limits()
    old_sizes: list[int] = []

    def check_rights(change: ConfigChange) -> None:
        check(context, request, "w", "config", change.command.key)
        check(context, request, "r", "config", change.command.key)  # the result confirms a guess of the revision

    def measure(change: ConfigChange) -> None:
        if old := context.hub.configs.get(*change.command.key):
            old_sizes.append(len(old.content) + len(old.schema or ""))

    await context.background.for_each(command.changes, check_rights)
    # The checks read the current versions, so this member must have those that the caller has read.
    await context.writes.confirm()
    await context.background.for_each(command.values, partial(check_change, call))
    command = msgspec.structs.replace(command, compared_event_id=context.hub.configs.last_event_id)
    await _refuse_conflicts(call, command)
    await context.background.for_each(command.changes, measure)
    command.check_counts(0, 0, sum(old_sizes), "bytes of old versions to keep for an undo")
    await context.background.run_steps(command.fill_all(context.state))
    return command


async def apply_checked(call: Call, command: ApplyChanges, **options: Unpack[WriteOptions]) -> ApplySummary | Unapplied:
    """Make an apply of ``prepare_apply``, or store it for review."""
    if isinstance(number := await write_apply(call, command, **options), Unapplied):
        return number
    made = Record((f"apply-{number}",), "apply", call.context.wall_clock(), command.source_user, command.message)
    return _summarize(call, made)


def _summarize(call: Call, made: Record) -> ApplySummary:
    """Return the answer to an apply. ``made`` stands for its record if that is gone."""
    record = call.context.state[ChangeStore].find(made.key) or made
    created, changed, removed = (sum(each.operation == letter for each in record.configs) for letter in "IUD")
    return ApplySummary(
        record.apply_number,
        time=record.time_ms,
        user=record.user,
        message=record.message,
        namespaces=sorted({each.key[0] for each in record.configs} | {each.namespace for each in record.values}),
        created_count=created,
        changed_count=changed,
        removed_count=removed,
        values_count=len(record.values),
        change_id=record.id,
    )


async def write_apply(
    call: Call, command: ApplyChanges, warnings: list[str] | None = None, **options: Unpack[WriteOptions]
) -> int | Unapplied:
    """Make a checked apply, and return its number or that of its rollout. See ``Writes.apply_all``."""
    context, request, plan = call.context, call.request, options.get("plan")
    if wants_review(request):
        # A request waits, while others work on.
        command = msgspec.structs.replace(command, guards=[], counts={}, compared_event_id=None)
    auditor = context.auditor if request.user is not None and plan is None else None
    notes = [auditor.watch(request, each) for each in command.edits()] if auditor is not None else []
    results = await context.writes.apply_all([command], request, 1, warnings=warnings, **options)
    if isinstance(results, Unapplied):
        return results
    (result,) = results
    if isinstance(result, CasMismatch):
        await _refuse_conflicts(call, command)
        raise RequestError(409, CONFLICT, "nothing was applied: a configuration has changed since it was read")
    if isinstance(result, NacosCoreError):
        raise _hide_usage(call, command, result)
    await context.background.for_each(filter(None, notes), lambda note: note(None, f"apply-{result}"))
    for each in describe_items(command, result, is_rollout=plan is not None):
        call.note(*each)
    assert isinstance(result, int), "the outcome is a number"
    return result


def _hide_usage(call: Call, command: ApplyChanges, error: NacosCoreError) -> Exception:
    namespaces = command.namespaces()
    return hide_usage(config_reader(call.context, call.request), namespaces[0] if len(namespaces) == 1 else ANY, error)


async def _refuse_conflicts(call: Call, command: ApplyChanges) -> None:
    compared: list[str] = []
    await call.context.background.for_each(command.compare(call.context.hub), compared.append)
    if names := [*command.find_outdated_values(call.context.state), *filter(None, compared)]:
        more = f" and {len(names) - _NAMED_CONFLICTS_COUNT} more" if len(names) > _NAMED_CONFLICTS_COUNT else ""
        changed = f"{', '.join(names[:_NAMED_CONFLICTS_COUNT])}{more}"
        text = f"nothing was applied, because this has changed since it was read: {changed}"
        raise RequestError(409, CONFLICT, refusal("changed", text, names=changed))
