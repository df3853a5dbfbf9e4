"""Endpoints for the targets of webhooks. Nacos has none."""

from typing import Any, Final
from urllib.parse import urlsplit

from msgspec.structs import replace

from nacos_core.common.diagnostics import refusal
from nacos_core.common.names import DEFAULT_NAMESPACE
from nacos_core.domain.urls import show_url
from nacos_core.errors import CommandRefused, InvalidParameter
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.namespaces.state import Namespaces
from nacos_core.features.webhooks import rules
from nacos_core.features.webhooks.answers import NotDelivered
from nacos_core.features.webhooks.commands import AddTarget, ChangeTarget, RemoveTarget, explain_taken
from nacos_core.features.webhooks.events import Event
from nacos_core.features.webhooks.state import QUEUE_COUNT_MAX, Target, Webhooks
from nacos_core.features.webhooks.tasks.sender import Sender, find_allowed
from nacos_core.replication.proposals import Unapplied
from nacos_core.results.webhooks import AddedWebhook, ListedWebhook, TestedWebhook
from nacos_core.server.call import Call, Deferred
from nacos_core.server.endpoint import DELETE, GET, POST, PUT, endpoint
from nacos_core.server.parameters import ALWAYS, Input, Parameters, flag, optional_flag, optional_text, text
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import NOT_FOUND
from nacos_core.system.outbound import NotReached, resolve

_PATH: Final = "/nacos/v3/admin/core/webhook"
_CHANGED: Final[Any] = bool | AddedWebhook


@endpoint(GET(f"{_PATH}/list"), access="reader", response=list[ListedWebhook])
def list_webhooks(call: Call) -> list[ListedWebhook]:
    """Return the webhooks and the state of their deliveries."""
    webhooks, last_change_id = call.context.state[Webhooks], call.context.hub.configs.last_event_id
    store, listed = call.context.state[ChangeStore], []
    for name, target in sorted(webhooks.targets.items()):
        progress = webhooks.progress[name]
        changes_count = last_change_id - progress.change_id - store.count_reserved(progress.change_id)
        counts = (webhooks.last_number - progress.event_number, changes_count if target.takes("config.changed") else 0)
        listed.append(
            ListedWebhook(
                name,
                address=show_url(target.url),
                format=target.format,
                events=list(target.types),
                namespaces=list(target.namespaces),
                groups=list(webhooks.groups.get(name, ())),
                waiting_count=sum(min(each, QUEUE_COUNT_MAX) for each in counts),
                delivered_count=progress.delivered_count,
                dropped_count=progress.dropped_count,
                error=progress.error,
                differences=name in webhooks.with_differences,
            )
        )
    return listed


class OneWebhook(Parameters):
    name: str = text("name", "Name of the webhook.", required=ALWAYS)


class DescribedWebhook(OneWebhook):
    url: str | None = optional_text(Input("url", "URL of the receiver. A new webhook needs it."))
    format: str | None = optional_text(Input("format", "standard (default), slack, dingtalk, feishu or wecom."))
    events: str | None = optional_text(Input("events", "Types of events, separated by commas (default: all)."))
    namespaces: str | None = optional_text(Input("namespaces", "Namespace ids, separated by commas (default: all)."))
    groups: str | None = optional_text(Input("groups", "Groups, separated by commas; `!dubbo` leaves that one out."))
    robot_secret: str | None = optional_text(Input("robotSecret", "Secret for the signature of DingTalk or Feishu."))
    differences: bool | None = optional_flag("differences", "Send changed lines, not only the names of their keys.")


@endpoint(POST(_PATH), access="administrator", response=AddedWebhook)
async def add_webhook(call: Call, params: DescribedWebhook) -> AddedWebhook:
    """Add a webhook and return its secret. It gets the events from now on."""
    if params.name in call.context.state[Webhooks].targets:
        raise CommandRefused(refusal("name-taken", explain_taken(params.name)))
    secret = call.context.own(rules.Secrets).make()
    target = await _read(call, params, Target(params.name, "", "standard", secret))
    groups = rules.read_groups(params.groups or "")
    await call.context.writes.apply(AddTarget(target, groups, bool(params.differences)), call.request)
    return AddedWebhook(params.name, secret)


class ChangedWebhook(DescribedWebhook):
    replaces_secret: bool = flag("newSecret", "Replace the signing secret, and return the new one instead of true.")


@endpoint(PUT(_PATH), access="administrator", response=_CHANGED, statuses=(404,), has_forecast=True)
async def change_webhook(call: Call, params: ChangedWebhook) -> bool | AddedWebhook | Unapplied:
    """Change a webhook. Omitted parameters, its secret and its waiting events stay."""
    target = await _read(call, params, _find(call, params.name))
    if params.replaces_secret:
        target = replace(target, secret=call.context.own(rules.Secrets).make())
    webhooks = call.context.state[Webhooks]
    differences = params.name in webhooks.with_differences if params.differences is None else params.differences
    groups = webhooks.groups.get(params.name, ()) if params.groups is None else rules.read_groups(params.groups)
    command = ChangeTarget(target, groups, differences, params.replaces_secret)
    if isinstance(outcome := await call.context.writes.apply(command, call.request), Unapplied):
        return outcome
    return AddedWebhook(target.name, target.secret) if params.replaces_secret else True


@endpoint(DELETE(_PATH), access="administrator", response=bool, has_forecast=True)
def remove_webhook(call: Call, params: OneWebhook) -> Deferred:
    """Remove a webhook and its waiting events. Return false if it did not exist."""
    return call.propose(RemoveTarget(params.name), bool)


@endpoint(POST(f"{_PATH}/test"), access="administrator", response=TestedWebhook, statuses=(404,))
async def try_webhook(call: Call, params: OneWebhook) -> TestedWebhook:
    """Send one event of the type webhook.test from this member, and return the result."""
    target = _find(call, params.name)
    event = Event("webhook.test", call.context.wall_clock(), "", f"This is a test of the webhook {target.name}.")
    call.note("webhook.test", f"webhook {target.name}")
    try:
        async with Sender(call.context, target) as sender:
            await sender.send(f"msg_test_{event.time_ms}", [event])
    except NotDelivered as error:
        return TestedWebhook(str(error))
    return TestedWebhook("")


def _find(call: Call, name: str) -> Target:
    target = call.context.state[Webhooks].targets.get(name)
    if target is None:
        raise RequestError(404, NOT_FOUND, f"there is no webhook {name[:64]}")
    return target


async def _read(call: Call, params: DescribedWebhook, old: Target) -> Target:
    """Return the checked target with the given parameters."""
    format = rules.read_format(params.format) if params.format else old.format
    kept_secret = old.robot_secret if format == old.format else ""
    target = Target(
        old.name,
        url=old.url if params.url is None else params.url.strip(),
        format=format,
        secret=old.secret,
        robot_secret=kept_secret if params.robot_secret is None else params.robot_secret,
        types=old.types if params.events is None else rules.read_types(params.events),
        namespaces=old.namespaces if params.namespaces is None else rules.read_list(params.namespaces),
    )
    rules.check(target)
    for each in sorted({*target.namespaces} - {*old.namespaces, DEFAULT_NAMESPACE}):
        if call.context.state[Namespaces].get(each) is None:
            raise InvalidParameter(
                refusal("no-namespace", f"there is no namespace with the id {each[:128]!r}", name=each[:128])
            )
    try:
        await resolve(find_allowed(call.context), urlsplit(target.url).hostname or "")
    except NotReached as error:
        raise InvalidParameter(refusal("not-reached", str(error))) from None
    return target
