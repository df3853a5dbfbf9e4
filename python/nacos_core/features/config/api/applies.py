"""Endpoints that apply a set of changes all or nothing, list the applied sets, and take one back (reference/git.md)."""

from functools import partial
from typing import TYPE_CHECKING, Final

import msgspec

from nacos_core.common.names import DEFAULT_GROUP, Key, namespace_of
from nacos_core.errors import DECODING_ERRORS, CasMismatch, ConfigRefused, Denied, NacosCoreError
from nacos_core.features.config import rules
from nacos_core.features.config.api.parameters import AUTHOR, MESSAGE
from nacos_core.features.config.api.value_changes import WantedValue, build_change, check_change, has_right
from nacos_core.features.config.attributes import ATTRIBUTES
from nacos_core.features.config.change_sets import (
    Applied,
    AppliedChange,
    Applies,
    ApplyChanges,
    Change,
    add_values,
    build_undo,
)
from nacos_core.features.config.error_redaction import hide_usage
from nacos_core.features.config.folders import ApplyFolder, records_folders
from nacos_core.features.config.service import ConfigCommands
from nacos_core.features.config.unknown_namespaces import warn_of_namespaces
from nacos_core.features.namespaces.rules import check_id
from nacos_core.features.values.state import Values
from nacos_core.server.authorization import ANY, REFUSED, check, check_administrator, config_reader, may, may_view
from nacos_core.server.call import Call
from nacos_core.server.endpoint import GET, POST, endpoint
from nacos_core.server.numbers import integer
from nacos_core.server.parameters import ALWAYS, Body, Parameters, composed, flag, text
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import CONFLICT, NOT_FOUND, VALIDATION
from nacos_core.server.review_terms import wants_review

if TYPE_CHECKING:
    from nacos_core.features.values.changes import ValueChange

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


class AppliedConfig(msgspec.Struct, rename="camel"):
    """A change of an apply."""

    namespace_id: str
    group_name: str
    data_id: str
    operation: str
    """I (created), U (changed) or D (removed)."""
    event_id: int
    """Its event in the history."""


class AppliedValue(msgspec.Struct, rename="camel"):
    """A change of a named value in an apply."""

    namespace_id: str
    name: str
    operation: str
    """I (created), U (changed) or D (removed)."""


class ApplySummary(msgspec.Struct, rename="camel"):
    """An apply, as far as the user may view its configurations."""

    id: int
    time: int
    user: str | None
    message: str
    namespaces: list[str]
    created_count: int
    changed_count: int
    removed_count: int
    undoes: int | None
    """The apply that this one has taken back."""
    undone_by: int | None
    """The apply that has taken this one back."""
    values_count: int
    warnings: list[str] = []
    """Only in the response to the apply: namespaces of its values that do not exist."""


class ApplyDetails(msgspec.Struct, rename="camel"):
    """An apply with its changes."""

    summary: ApplySummary
    changes: list[AppliedConfig]
    values: list[AppliedValue]


class Apply(Parameters):
    body: bytes = composed(lambda call: call.request.body, body=Body(ChangeSet))
    is_of_folder: bool = flag(
        "folder", "The changes come from a folder, so its next plan does not report them as drift."
    )
    message: str = MESSAGE
    author: str | None = AUTHOR


@endpoint(
    POST("/nacos/v3/admin/cs/apply", "/nacos/v3/console/cs/apply"),
    access="permission",
    response=ApplySummary,
    statuses=(409,),
)
async def apply_changes(call: Call, asked: Apply) -> ApplySummary:
    """Publish and remove configurations all or nothing, unless one has changed since the caller read it."""
    context, request = call.context, call.request
    try:
        wanted = await context.background.run_in_thread(partial(msgspec.json.decode, asked.body, type=ChangeSet))
    except DECODING_ERRORS as error:
        raise RequestError(400, VALIDATION, f"the body is not a set of changes in JSON: {error}") from None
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
        attributes = {field: each.attributes.get(attribute.name) for field, attribute in ATTRIBUTES.items()}
        part = build.build_publish(
            *each.key,
            each.content,
            each.type,
            attributes,
            encrypted_data_key=each.encrypted_data_key,
            source_user=user,
            source_ip=ip,
        )
        command.changes.append(Change(part, each.revision))

    def remove(each: ReadConfig) -> None:
        command.changes.append(Change(build.build_remove(*each.key, source_user=user, source_ip=ip), each.revision))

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
        await context.background.for_each(wanted.values, lambda each: values.append(build_change(call, each)))
    if asked.is_of_folder and records_folders(context.state, context.cluster.founding_version):
        command = ApplyFolder(**msgspec.structs.asdict(command), values=values)
    else:
        command = add_values(command, values)
    return await apply_checked(call, await prepare_apply(call, command))


class OneApply(Parameters):
    id: int = integer("id", "Number of the apply.", required=ALWAYS)


class Undo(OneApply):
    message: str = MESSAGE
    author: str | None = AUTHOR


@endpoint(
    POST("/nacos/v3/admin/cs/apply/undo", "/nacos/v3/console/cs/apply/undo"),
    access="permission",
    response=ApplySummary,
    statuses=(404, 409),
)
async def undo_apply(call: Call, asked: Undo) -> ApplySummary:
    """Take an apply back as a whole, unless one of its configurations has changed since. This is a new apply."""
    context, request = call.context, call.request
    await context.writes.confirm()  # another member may have answered the apply
    record = _find(call, asked.id)
    if not all(may(context, request, action, "config", (ANY, ANY, ANY)) for action in ("r", "w")):

        def check_rights(key: Key) -> None:
            if not (may(context, request, "r", "config", key) and may(context, request, "w", "config", key)):
                raise _deny(call, asked.id, "rw")

        if record is None:
            raise _deny(call, asked.id, "rw")
        await context.background.for_each((each.key for each in record.changes), check_rights)
    if record is None:
        raise _absent(asked.id)
    message = asked.message or f"take back apply {asked.id}"
    applied_values = context.state[Applies].values.get(record.id, ())
    if not all(has_right(call, "w", each.namespace, each.name) for each in applied_values):
        raise _deny(call, asked.id, "rw")
    values = [each.build_undo(context.state[Values], record.id) for each in applied_values]
    command = add_values(build_undo(context.hub, record, message, asked.author, request.client_ip), values)
    return await apply_checked(call, await prepare_apply(call, command))


@endpoint(
    GET("/nacos/v3/admin/cs/apply", "/nacos/v3/console/cs/apply"),
    access="permission",
    response=ApplyDetails,
    statuses=(404,),
)
async def get_apply(call: Call, asked: OneApply) -> ApplyDetails:
    """Return an apply with the changes of the configurations that the user may view."""
    record = _find(call, asked.id)
    found = record and await _describe(call, record)
    if found and (found.changes or found.values):
        return found
    if not may_view(call.context, call.request, (ANY, ANY, ANY)):
        raise _deny(call, asked.id, "r")
    if not found:
        raise _absent(asked.id)
    return found


class FindApplies(Parameters):
    namespace: str = text("namespaceId", "Only applies that changed this namespace (default: all).")
    group: str = text("groupName", "Only applies that changed this group (default: all).")


@endpoint(
    GET("/nacos/v3/admin/cs/apply/list", "/nacos/v3/console/cs/apply/list"),
    access="identity",
    response=list[ApplySummary],
)
async def list_applies(call: Call, asked: FindApplies) -> list[ApplySummary]:
    """Return the latest applies that changed configurations which the user may view, the newest first."""
    found = []
    for record in call.context.state[Applies].records[::-1]:
        details = await _describe(call, record)
        places = {(each.namespace_id, each.group_name) for each in details.changes}
        places |= {(each.namespace_id, "") for each in details.values}
        if any(asked.namespace in ("", ANY, namespace) and asked.group in ("", group) for namespace, group in places):
            found.append(details.summary)
    return found


async def prepare_apply(call: Call, command: ApplyChanges) -> ApplyChanges:
    """Check the rights, limits, revisions and templates of an apply, and return the command to propose."""
    context, request = call.context, call.request
    command.check_limits()
    old_sizes: list[int] = []

    def check_rights(change: Change) -> None:
        check(context, request, "w", "config", change.command.key)
        check(context, request, "r", "config", change.command.key)  # the result confirms a guess of the revision

    def measure(change: Change) -> None:
        if old := context.hub.configs.get(*change.command.key):
            old_sizes.append(len(old.content) + len(old.schema or ""))

    await context.background.for_each(command.changes, check_rights)
    # The checks read the current versions, so this member must have those that the caller has read.
    await context.writes.confirm()
    await context.background.for_each(command.values, partial(check_change, call))
    command = msgspec.structs.replace(command, compared_event_id=context.hub.configs.last_event_id)
    await _refuse_conflicts(call, command)
    await context.background.for_each(command.changes, measure)
    command.check_counts(0, 0, 0 if command.undoes else sum(old_sizes), "bytes of old versions to keep for an undo")
    await context.background.for_each(command.fill_all(context.state), lambda _: None)
    return command


async def apply_checked(call: Call, command: ApplyChanges) -> ApplySummary:
    """Make an apply of ``prepare_apply``, or store it for review."""
    context, request = call.context, call.request
    if wants_review(request):
        if command.values:
            await context.writes.check([command])
        # A request waits, while others work on.
        command = msgspec.structs.replace(command, guards=[], counts={}, compared_event_id=None)
    auditor = context.auditor if request.user is not None else None
    notes = [auditor.watch(request, each) for each in command.edits()] if auditor is not None else []
    (result,) = await context.writes.apply_all([command], request, 1)
    if isinstance(result, CasMismatch):
        await _refuse_conflicts(call, command)
        raise RequestError(409, CONFLICT, "nothing was applied: a configuration has changed since it was read")
    if isinstance(result, NacosCoreError):
        namespaces = command.namespaces()
        raise hide_usage(config_reader(context, request), namespaces[0] if len(namespaces) == 1 else ANY, result)
    await context.background.for_each(filter(None, notes), lambda note: note(None))
    for each in command.values:
        action = "value.remove" if each.text is None else "value.set"
        call.note(
            action, f"{each.namespace}:*:value/{each.name}", f"apply {result}: {command.message}".removesuffix(": ")
        )
    assert isinstance(result, int), "the outcome is the id of the record"
    record = _find(call, result) or Applied(result, context.wall_clock(), command.source_user, command.message, [])
    summary = (await _describe(call, record)).summary
    summary.warnings = warn_of_namespaces(context.state, command)
    return summary


async def _refuse_conflicts(call: Call, command: ApplyChanges) -> None:
    compared: list[str] = []
    await call.context.background.for_each(command.compare(call.context.hub), compared.append)
    if names := [*command.find_outdated_values(call.context.state), *filter(None, compared)]:
        more = f" and {len(names) - _NAMED_CONFLICTS_COUNT} more" if len(names) > _NAMED_CONFLICTS_COUNT else ""
        since = f"apply {command.undoes}" if command.undoes else "it was read"
        changed = f"{', '.join(names[:_NAMED_CONFLICTS_COUNT])}{more}"
        raise RequestError(409, CONFLICT, f"nothing was applied, because this has changed since {since}: {changed}")


def _find(call: Call, id: int) -> Applied | None:
    return call.context.state[Applies].get(id)


def _absent(id: int) -> RequestError:
    return RequestError(404, NOT_FOUND, f"there is no apply {id}, or it is too old")


def _deny(call: Call, id: int, action: str) -> Denied:
    needs = f"needs the right '{action}' on the configurations of apply {id}, and it must exist"
    return Denied(f"{REFUSED} User '{call.request.user}' {needs}.")


async def _describe(call: Call, record: Applied) -> ApplyDetails:
    changes: list[AppliedConfig] = []

    def add(each: AppliedChange) -> None:
        if may_view(call.context, call.request, each.key):
            changes.append(AppliedConfig(*each.key, each.operation, each.event_id))

    await call.context.background.for_each(record.changes, add)
    values = [
        AppliedValue(each.namespace, each.name, each.operation)
        for each in call.context.state[Applies].values.get(record.id, ())
        if has_right(call, "v", each.namespace, each.name) or has_right(call, "w", each.namespace, each.name)
    ]
    created, changed, removed = (sum(each.operation == letter for each in changes) for letter in "IUD")
    later = (each.id for each in call.context.state[Applies].records[::-1] if each.undoes == record.id)
    summary = ApplySummary(
        record.id,
        time=record.applied_ms,
        user=record.user,
        message=record.message,
        namespaces=sorted({each.namespace_id for each in changes} | {each.namespace_id for each in values}),
        created_count=created,
        changed_count=changed,
        removed_count=removed,
        undoes=record.undoes or None,
        undone_by=next(later, None),
        values_count=len(values),
    )
    return ApplyDetails(summary, changes, values)
