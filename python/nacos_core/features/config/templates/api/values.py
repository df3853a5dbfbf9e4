"""Endpoints that show and change named values, and preview templates (docs/reference/values.md)."""

from functools import partial
from typing import Final, cast
from urllib.parse import quote

import msgspec

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.common.names import namespace_of
from nacos_core.domain.config import rules
from nacos_core.domain.values.rules import check_name
from nacos_core.errors import CommandRefused
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.config.api.applies import apply_checked, prepare_apply
from nacos_core.features.config.api.parameters import AUTHOR, MESSAGE, NAMESPACE_INPUT, read_namespace
from nacos_core.features.config.change_sets import ApplyWithValues
from nacos_core.features.config.releases import find_unchanged
from nacos_core.features.config.templates.api.value_changes import WantedValue, build_change, check_right, has_right
from nacos_core.features.values.changes import ValueChange, check_limits
from nacos_core.features.values.filling import Filler, parse
from nacos_core.features.values.state import Value, Values, reference_of
from nacos_core.formats.content_types import format_of
from nacos_core.formats.masking import hiding
from nacos_core.replication.applied_requests import AppliedRequest
from nacos_core.replication.proposals import Unapplied
from nacos_core.results.applies import ApplySummary
from nacos_core.results.values import (
    ChangedValue,
    NamedValue,
    Preview,
    Reference,
    ValueDetails,
    ValueUser,
    ValueVersion,
)
from nacos_core.server.applications import needs_no_login
from nacos_core.server.authorization import ANY, Action, Kind, check_namespace, may_view
from nacos_core.server.call import Call
from nacos_core.server.endpoint import DELETE, GET, POST, endpoint
from nacos_core.server.forecasts import is_forecast
from nacos_core.server.numbers import integer
from nacos_core.server.parameters import ALWAYS, Body, Input, Parameters, composed, flag, optional_text
from nacos_core.server.response_styles import MissingParameter, RequestError
from nacos_core.server.responses import NOT_FOUND, VALIDATION
from nacos_core.server.review_terms import read_terms
from nacos_core.server.steps import Findings

_PREVIEW_NAME: Final = "preview"


def _paths(end: str = "") -> tuple[str, str]:
    return f"/nacos/v3/admin/cs/value{end}", f"/nacos/v3/console/cs/value{end}"


def _read_namespace(call: Call, text: str | None) -> str:
    namespace = read_namespace(call, text)
    rules.check_key(namespace, "", "")
    return namespace


def _read_name(call: Call, text: str | None) -> str:
    if not text:
        raise MissingParameter("name")
    check_name(text)
    return text


_AGENT_WITHOUT_REVEAL: Final = "nacos-core/0.8.0"
"""It cannot ask for the texts, and its exports would store the masks."""


class InNamespace(Parameters):
    namespace: str = composed(_read_namespace, NAMESPACE_INPUT)


class ShownValues(InNamespace):
    reveals: bool = flag("reveal", "Show the passwords in plain values. The audit log records this.")


class OneValue(InNamespace):
    name: str = composed(_read_name, Input("name", "Name of the value.", required=ALWAYS))


@endpoint(GET(*_paths("/list")), access="permission", response=list[NamedValue])
async def list_values(call: Call, asked: ShownValues) -> list[NamedValue]:
    """Return the values of a namespace and those that are shared with it, as far as the user may see them."""
    if not _has_any(call, asked.namespace, "v", "value") and not _edits_in(call, asked.namespace):
        check_right(call, "r", asked.namespace, ANY)
    counts, found = call.context.hub.configs.count_users(), list[Value]()

    def add(value: Value) -> None:
        if value.is_known_in(asked.namespace) and _may_see(call, value):
            found.append(value)

    await call.context.background.for_each(call.context.state[Values], add)
    found.sort(key=lambda each: (each.namespace != asked.namespace, each.namespace, each.name))
    described = [await _describe(call, each, counts.get(each.reference, 0), asked.reveals) for each in found]
    if any(user[3] for user in call.context.hub.configs.find_users({each.reference for each in found})):
        await call.context.background.for_each(described, partial(_count_configs, call))
    return described


@endpoint(GET(*_paths()), access="permission", response=ValueDetails, statuses=(404,))
async def get_value(call: Call, asked: OneValue) -> ValueDetails:
    """Return a value with its users and earlier versions. Secrets have no text."""
    value = call.context.state[Values].get(reference_of(asked.namespace, asked.name))
    if value is None or not _may_see(call, value):
        if not _may_see_in(call, asked.namespace, asked.name):
            check_right(call, "r", asked.namespace, asked.name)
        raise _absent(asked)
    users, users_count = await _find_users(call, value.reference)
    history = [
        ValueVersion(
            each.revision,
            change_id=_find_change_id(call, each.revision),
            text=await _show_text(call, value, each.text, reveals=False),
            time=each.changed_ms,
            user=each.user,
            message=each.message,
            is_removal=each.text is None,
        )
        for each in value.versions[1:]
    ]
    described = await _describe(call, value, users_count, reveals=False)
    _count_configs(call, described)
    return ValueDetails(described, users, history)


@endpoint(POST(*_paths("/reveal")), access="permission", response=str, statuses=(404,))
def reveal_value(call: Call, asked: OneValue) -> str:
    """Return the text of a value. A secret needs the rights `r` and `u`. The audit log records this."""
    value = call.context.state[Values].get(reference_of(asked.namespace, asked.name))
    if value is None or value.is_secret or not _may_read(call, value):
        check_right(call, "r", asked.namespace, asked.name)
        check_right(call, "u", asked.namespace, asked.name)
    if value is None:
        raise _absent(asked)
    _note_reveal(call, value)
    return value.current.text or ""


class ChangeOfValue(OneValue):
    revision: int | None = integer(
        "revision", "Change it only if it has this revision; 0: if it does not exist.", default=None
    )
    is_dry_run: bool = flag("dryRun", "Only check the change, and return the users of the value.")
    message: str = MESSAGE
    author: str | None = AUTHOR


class SetValue(ChangeOfValue):
    text: str | None = optional_text(
        Input("value", "The new text (default: unchanged). Send a secret in the body.", is_document=True)
    )
    is_secret: bool = flag("secret", "Make it a secret. A secret stays one.")
    shared_with: str | None = optional_text(
        Input("sharedWith", "Other namespaces that may refer to it, separated by commas (default: unchanged).")
    )
    restored: int = integer("restore", "Revision of an earlier version, whose text it gets again.")


async def _recall(call: Call, first: AppliedRequest) -> ChangedValue:
    get = call.request.parameters.get
    users, users_count = await _find_users(call, reference_of(namespace_of(get("namespaceId")), get("name", "")))
    return ChangedValue(cast("int", first.outcome), users, users_count, change_id=first.change_id or None)


@endpoint(
    POST(*_paths()), access="permission", response=ChangedValue, statuses=(404, 409), has_forecast=True, recall=_recall
)
async def set_value(call: Call, asked: SetValue) -> ChangedValue | Unapplied:
    """Create or change a value, and fill in all configurations that refer to it. This is an apply."""
    check_right(call, "w", asked.namespace, asked.name)
    await call.context.writes.confirm()
    old = call.context.state[Values].get(reference_of(asked.namespace, asked.name))
    shared_with = None if asked.shared_with is None else [each for each in asked.shared_with.split(",") if each]
    wanted = WantedValue(
        asked.name,
        revision=asked.revision,
        value=_choose_text(asked, old),
        namespace_id=asked.namespace,
        secret=asked.is_secret,
        shared_with=shared_with,
        restore=asked.restored,
    )
    return await _change(call, asked, build_change(call, wanted))


@endpoint(
    DELETE(*_paths()),
    access="permission",
    response=ChangedValue,
    statuses=(404, 409),
    has_forecast=True,
    recall=_recall,
)
async def remove_value(call: Call, asked: ChangeOfValue) -> ChangedValue | Unapplied:
    """Remove a value that no configuration refers to. This is an apply."""
    check_right(call, "w", asked.namespace, asked.name)
    await call.context.writes.confirm()
    if call.context.state[Values].get(reference_of(asked.namespace, asked.name)) is None:
        raise _absent(asked)
    wanted = WantedValue(asked.name, asked.revision, value=None, namespace_id=asked.namespace)
    return await _change(call, asked, build_change(call, wanted))


def _choose_text(asked: SetValue, old: Value | None) -> str | msgspec.UnsetType:
    if asked.text is not None:
        if asked.restored:
            raise RequestError(400, VALIDATION, "Parameters 'value' and 'restore' exclude each other")
        return asked.text
    if old is None:
        raise _absent(asked)
    return msgspec.UNSET


async def _change(call: Call, asked: ChangeOfValue, change: ValueChange) -> ChangedValue | Unapplied:
    command = await prepare_apply(call, ApplyWithValues([], asked.message, asked.author, values=[change]))
    users, users_count = await _find_users(call, change.reference)
    request = call.request
    skips_unchanged = not read_terms(request).get("reviewAt")  # review refuses a schedule that changes nothing
    applied: ApplySummary | Unapplied
    if asked.is_dry_run:
        applied = await call.context.writes.dry_run([command], request, skips_unchanged=skips_unchanged)
        applied.require_passed()
    else:
        applied = await apply_checked(call, command, skips_unchanged=skips_unchanged)
    if isinstance(applied, Findings) and not is_forecast(request):
        is_unchanged = asked.is_dry_run and applied.is_unchanged
        return ChangedValue(None, users, users_count, None, applied.meetings, is_unchanged, applied.protection)
    if isinstance(applied, Unapplied):
        return applied
    return ChangedValue(applied.id, users, users_count, change_id=applied.change_id)


class PreviewedTemplate(msgspec.Struct, rename="camel", forbid_unknown_fields=True):
    """A template that is not stored."""

    content: str
    type: str = ""
    data_id: str = ""
    """Its file extension gives the format of a content with the type text."""
    namespace_id: str = ""
    values: dict[str, str] = {}
    """Texts that replace or add plain values, by their references."""


class ShowPreview(Parameters):
    body: bytes = composed(lambda call: call.request.body, body=Body(PreviewedTemplate))


@endpoint(POST(*_paths("/preview")), access="permission", response=Preview)
async def preview_template(call: Call, asked: ShowPreview) -> Preview:
    """Fill in a template without storing it. Secrets, and values that the user may not read, are masks."""
    context = call.context
    try:
        given = await context.background.run_in_thread(partial(msgspec.json.decode, asked.body, type=PreviewedTemplate))
    except DECODING_ERRORS as error:
        raise RequestError(400, VALIDATION, f"the body is not a template in JSON: {error}") from None
    namespace = namespace_of(given.namespace_id)
    check_namespace(context, call.request, namespace)
    key, content = (namespace, "", _PREVIEW_NAME), given.content.encode()
    type = format_of(given.data_id, rules.known_type(given.type))
    stored, shown = Filler(context.state[Values]), list[Value]()
    preview = Preview(None, "", [])

    def add(reference: tuple[str, str]) -> None:
        owner, name = reference[0] or namespace, reference[1]
        value = stored.find(reference_of(owner, name), namespace)
        value = value if value is not None and _may_see(call, value) else None
        is_secret = value is not None and value.is_secret
        text = given.values.get(reference_of(owner, name), given.values.get(name) if owner == namespace else None)
        if value is not None and (is_secret or text is None):
            text = value.current.text if not is_secret and _may_read(call, value) else hiding.MASK
        if text is not None:
            check_limits(change := ValueChange(owner, name, text, is_secret, (namespace,), 0))
            shown.append(change.build_value(Values()))
        may_use = not is_secret or has_right(call, "u", owner, name)
        preview.references.append(Reference(owner, name, secret=is_secret, is_missing=text is None, may_use=may_use))

    try:
        await context.background.for_each(parse(key, content, type).references, add)
        filled = Filler(Values(), shown).fill(key, content, type).content.decode()
        preview.content = filled.replace(quote(hiding.MASK), hiding.MASK)  # as ``| url`` has encoded it
    except CommandRefused as error:
        preview.error = str(error)
    return preview


def _absent(asked: OneValue) -> RequestError:
    return RequestError(404, NOT_FOUND, f"namespace {asked.namespace} has no value {asked.name}")


def _has_any(call: Call, namespace: str, action: Action, kind: Kind) -> bool:
    if needs_no_login(call.context, call.request):
        return True
    return call.context.hub.access.has_permission_in(call.request.asker, namespace, (action, kind))


def _edits_in(call: Call, namespace: str) -> bool:
    """Return whether the user may write and read a template there, and so get every plain value that it knows."""
    return _has_any(call, namespace, "w", "config") and _has_any(call, namespace, "r", "config")


def _may_see_in(call: Call, namespace: str, name: str) -> bool:
    return has_right(call, "v", namespace, name) or _edits_in(call, namespace)


def _may_see(call: Call, value: Value) -> bool:
    return any(_may_see_in(call, each, value.name) for each in (value.namespace, *value.current.shared_with))


def _may_read(call: Call, value: Value) -> bool:
    namespaces = (value.namespace, *value.current.shared_with)
    return any(has_right(call, "r", each, value.name) or _edits_in(call, each) for each in namespaces)


async def _show_text(call: Call, value: Value, text: str | None, *, reveals: bool) -> str | None:
    """Return a text as the user may see it. Readers get a text that only looks random, such as a commit."""
    if value.is_secret or text is None:
        return None
    known = call.context.state[Values].secret_texts(value.namespace)
    if not _may_read(call, value):
        return await call.compute(len(text), hiding.hide_value, value.name, text, known)
    if call.request.headers.get("user-agent") == _AGENT_WITHOUT_REVEAL:
        return text
    if not await call.compute(len(text), hiding.is_evident_secret, value.name, text, known):
        return text
    if reveals:
        _note_reveal(call, value)
    return text if reveals else hiding.MASK


def _note_reveal(call: Call, value: Value) -> None:
    call.note("value.reveal", f"{value.namespace}:*:value/{value.name}")


async def _describe(call: Call, value: Value, users_count: int, reveals: bool) -> NamedValue:
    current = value.current
    text = await _show_text(call, value, current.text, reveals=reveals)
    return NamedValue(
        value.namespace,
        value.name,
        secret=value.is_secret,
        text=text,
        is_hidden=text is not None and text != current.text,
        shared_with=list(current.shared_with),
        revision=current.revision,
        change_id=_find_change_id(call, current.revision),
        time=current.changed_ms,
        user=current.user,
        message=current.message,
        users_count=users_count,
        configs_count=users_count,
        may_use=not value.is_secret or has_right(call, "u", value.namespace, value.name),
    )


def _find_change_id(call: Call, revision: int) -> str:
    return call.context.state[ChangeStore].find_id(f"apply-{revision}")


def _count_configs(call: Call, value: NamedValue) -> None:
    """Correct ``configs_count`` for gray releases. This scans all configurations."""
    users = call.context.hub.configs.find_users({reference_of(value.namespace, value.name)})
    value.configs_count = len({each[:3] for each in users})


async def _find_users(call: Call, reference: str) -> tuple[list[ValueUser], int]:
    """Return the users of a value that the caller may view, and the number of all."""
    found, visible = call.context.hub.configs.find_users({reference}), list[ValueUser]()
    releases = {(each[:3], each[3]) for each in found if each[3]}

    def add(user: tuple[str, str, str, str]) -> None:
        if may_view(call.context, call.request, user[:3]):
            hiding_releases = [] if user[3] else find_unchanged(call.context.hub.configs, user[:3], releases)
            visible.append(ValueUser(*user, hiding_releases))

    await call.context.background.for_each(found, add)
    return visible, len(found)
