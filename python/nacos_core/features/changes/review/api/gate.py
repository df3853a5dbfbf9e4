"""The step of the stage ``review``: it refuses the writes of requests, lets them pass, or stores them for review.

``Reviews`` checks the protections again when a command is applied. Only a ``Permit`` of this gate passes that check.
"""

from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import Final

import msgspec

from nacos_core.common.diagnostics import refusal
from nacos_core.common.meetings import Meeting, list_conflicts
from nacos_core.common.names import Key
from nacos_core.common.wording import Message, action, join
from nacos_core.errors import CommandRefused, ConfigRefused, Denied, NothingChanges
from nacos_core.features.accounts.commands import AddToken
from nacos_core.features.accounts.state import Accounts
from nacos_core.features.ai.commands import ChangeResource
from nacos_core.features.changes.review.api.base_guard import find_bases
from nacos_core.features.changes.review.api.dry_runs import check_stored
from nacos_core.features.changes.review.api.following import KeyFollower
from nacos_core.features.changes.review.api.forecasts import Forecaster
from nacos_core.features.changes.review.api.later_rights import find_exempt_namespaces
from nacos_core.features.changes.review.api.wishes import (
    NO_AUTHENTICATION,
    Wish,
    list_keyed,
    read_wish,
    require_message,
)
from nacos_core.features.changes.review.bases import Base, without_planned_md5
from nacos_core.features.changes.review.commands.authoring import (
    SaveRequest,
    SaveResourceRequest,
    ScheduleRequest,
)
from nacos_core.features.changes.review.commands.protections import Override, Permit
from nacos_core.features.changes.review.commands.shared import find_protected
from nacos_core.features.changes.review.edits import find_plain, permission_key
from nacos_core.features.changes.review.meetings import changes_nothing
from nacos_core.features.changes.review.merging import NOTHING_TO_REVIEW, REQUEST_CHANGES_COUNT_MAX
from nacos_core.features.changes.review.state import Keyed, Protection, Reach, Reviews, explain_protection
from nacos_core.features.changes.review.state import Request as StoredRequest
from nacos_core.features.changes.rollouts.state import Rollouts
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.cluster.clocks.rules import TROUBLE_MS_MIN
from nacos_core.features.config.change_sets import ApplyWithValues
from nacos_core.features.config.edits import ConfigEdit
from nacos_core.features.config.refills import Refill
from nacos_core.features.config.templates.value_uses import explain_forbidden, find_forbidden
from nacos_core.features.namespaces.commands import RemoveNamespace
from nacos_core.features.values.state import Value
from nacos_core.replication.commands import Command, Outcome, encode
from nacos_core.results.meetings import Forecast
from nacos_core.server.authorization import ANY, REFUSED, check, may
from nacos_core.server.context import Context, Request
from nacos_core.server.receipts import shorten
from nacos_core.server.review_terms import REVIEW_HEADER, ReviewNeeded, Submitted, read_terms, wants_review
from nacos_core.server.steps import Batch, Pause, Submission, Write
from nacos_core.system.clock import timestamp

REQUEST_BYTES_MAX: Final = 16 * 1024 * 1024
"""Commands that one call adds to a request."""


class ReviewGate:
    """Decides about the changes of protected namespaces (docs/reference/review.md)."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self._reviews = context.state[Reviews]

    def concerns(self, pending: Write | Batch) -> bool:
        """Return whether a write asks for a review, or may need one."""
        protections = self._reviews.protections
        if isinstance(pending, Write):
            return bool(protections) or (pending.request is not None and wants_review(pending.request))
        publications = pending.publications
        is_protected = bool(protections) and not publications.namespaces().isdisjoint(protections)
        return is_protected or publications.has_header(REVIEW_HEADER)

    def check(self, writes: Sequence[Write]) -> Iterator[Pause]:
        """Pass all writes on, with a permit if they need one, or have them stored if their sender wants a review."""
        request = writes[0].request
        if request is not None and wants_review(request):
            yield partial(self._prepare, request, writes)
            return
        for write in writes:
            if request is not None:
                write.command = self.admit(request, write.command)
            elif self._reviews.find_blocking(write.command):  # a consequence needs no review of its own
                write.command = Permit("", write.command)
            yield None

    def admit(self, request: Request, command: Command) -> Command:
        """Return the command for the log.

        Raises:
            ReviewNeeded: the command needs a review.
            Denied, ConfigRefused: an override lacks the right or the reason.
        """
        context, user = self._context, request.user
        if isinstance(command, AddToken) and user is not None and self._reviews.protections:
            return Permit(user, command)
        blocking = self._reviews.find_blocking(command, Reach.RESOURCES)
        if not blocking:
            return command
        if user is not None and not isinstance(command, RemoveNamespace):
            blocking = [each for each in blocking if not context.state[Accounts].has_any_role(user, each.roles)]
            if not blocking:
                return Permit(user, command)
            if terms := read_terms(request):
                return self._override(request, user, command, blocking, terms)
        namespace = blocking[0].namespace
        if isinstance(command, RemoveNamespace):
            raise ConfigRefused(explain_protection(namespace, command))
        if context.authenticator is None:
            remedy = t"or run {action('namespace unprotect', namespace)}"
            raise ConfigRefused(t"namespace {namespace} is protected; {NO_AUTHENTICATION}, {remedy}")
        raise _need_review(namespace, command)

    def _override(
        self, request: Request, user: str, command: Command, blocking: list[Protection], terms: Mapping[str, str]
    ) -> Override:
        for each in blocking:
            if not may(self._context, request, "o", "config", (each.namespace, ANY, ANY)):
                who = f"an administrator, or a role with the right 'o' on {each.namespace}:*:*,"
                raise Denied(f"{REFUSED} Only {who} can override the protection of that namespace.")
        reason = require_message(terms, "the reason of the override")
        if getattr(command, "message", None) == "":  # the history shows it
            command = msgspec.structs.replace(command, message=reason)
        return Override(user, command, reason)

    async def _prepare(self, request: Request, writes: Sequence[Write]) -> None:
        """Give the findings the command that stores writes as a request."""
        context, commands, findings = self._context, [each.command for each in writes], writes[0].findings
        wish = read_wish(context, request)
        await context.writes.confirm()
        if wish.at_ms and self._reviews.list_keyed():  # it may build on them
            await context.own(KeyFollower).follow(
                {it.key for each in commands for it in find_plain(context.state, each)}
            )
        changes = await self._select_changes(request, wish, commands)
        kept = set(map(id, changes))
        changing = [each for each in writes if id(each.command) in kept] or writes[:1]
        forecast = await context.own(Forecaster).foresee(request, changing)
        findings.is_unchanged, findings.meetings = forecast.is_unchanged, forecast.meetings
        findings.objections += forecast.objections
        if forecast.is_unchanged and not wish.id:  # an existing request may still get another message or stage
            raise NothingChanges(refusal("unchanged", _explain_nothing(forecast)))
        bases: list[Base] = []
        await context.background.for_each(writes, lambda each: bases.extend(find_bases(each)))
        keyed = list_keyed(writes)
        await self._check_later(wish, changes, keyed)
        saving = _build_saving(context, wish, changes, bases, keyed)
        if writes[0].is_dry_run:  # the members would refuse these
            if forecast.refusal:
                raise CommandRefused(forecast.refusal)
            if isinstance(saving, ScheduleRequest) and (
                namespace := find_protected(context.state, changes, saving.exempt_namespaces)
            ):
                raise _need_review(namespace, changes[0])
            check_stored(context.state, changes, has_conditions=not wish.at_ms)

        def conclude(saved: Outcome) -> Submitted:
            assert isinstance(saved, int), "refusals are raised"
            details = f"{wish.stage}: {wish.message}" if wish.message else wish.stage
            context.note(request, "review.save", f"request-{saved}", details, forced=writes[0].forced)
            return self._build_answer(saved, wish.stage, forecast.meetings, findings.warnings)

        findings.submission = Submission(saving, conclude)

    async def _select_changes(self, request: Request, wish: Wish, commands: list[Command]) -> list[Command]:
        """Return the commands that the request gets, after checking the rights of the user and the limits."""
        context, changes = self._context, list[Command]()
        planned = self._list_planned(wish.id) if wish.at_ms else {}

        def add(command: Command) -> None:
            _check_reviewable(context, request, command)
            # It may replace an edit of its request, or take back that of a planned change.
            is_needed = wish.id or not isinstance(command, ConfigEdit) or command.key in planned
            if is_needed or not changes_nothing(context.state, command):
                changes.append(command)

        await check_references(context, request, commands)  # again: this member may have lacked a change of a value
        await context.background.for_each(commands, add)
        if len(changes) > REQUEST_CHANGES_COUNT_MAX or sum(len(encode(each)) for each in changes) > REQUEST_BYTES_MAX:
            limits = f"{REQUEST_CHANGES_COUNT_MAX} configurations and {REQUEST_BYTES_MAX // 1024**2} MiB"
            raise ConfigRefused(f"a request has at most {limits}: split the change")
        return changes

    def _build_answer(self, id: int, stage: str, meetings: list[Meeting], warnings: list[str]) -> Submitted:
        change_id = self._context.state[ChangeStore].find_id(f"request-{id}")
        if stage == "draft":
            news = t"{change_id} is a draft; {action('changes submit', change_id)} asks for its review"
        elif stage == "scheduled":
            news = t"{change_id} is scheduled; {action('changes withdraw', change_id)} cancels it"
        else:
            news = t"{change_id} waits for a second person: {action('changes show', change_id)}"
        saved, all_warnings = self._reviews.get(id), shorten([*list_conflicts(meetings), *warnings])
        notes = "".join(f" ({text})" for text in _describe_time(saved.at_ms if saved else 0, meetings))
        return Submitted.of(id, stage, change_id, t"{news}{notes}", meetings).with_warnings(all_warnings)

    async def _check_later(self, wish: Wish, changes: list[Command], keyed: tuple[Keyed, ...]) -> None:
        """Refuse whole contents that would outdate a later change of keys."""
        request = self._reviews.get(wish.id) or StoredRequest(self._reviews.last_id + 1, wish.user, "", 0)
        at_ms = request.at_ms if wish.at_ms is None else wish.at_ms
        if at_ms and not keyed and request.author == wish.user and self._reviews.list_keyed():
            request = msgspec.structs.replace(request, at_ms=at_ms, keyed=())
            request = msgspec.structs.replace(request, edits=self._reviews.project(request, changes)[1])
            await self._context.own(KeyFollower).check_later(request)

    def _list_planned(self, own_id: int) -> dict[Key, str]:
        """Return the configurations and values of the schedules and rollouts, each with the id of such a change."""
        rollouts, find_id = self._context.state[Rollouts], self._context.state[ChangeStore].find_id
        names = {key: each.name for each in rollouts.active.values() for key in rollouts.find_keys(each)}
        others = (each for each in self._reviews if each.is_planned and each.id != own_id)
        names |= {edit.key: each.name for each in others for edit in each.edits if edit.action != "value.fill"}
        return {key: find_id(name) for key, name in names.items()}


def _need_review(namespace: str, command: Command) -> ReviewNeeded:
    return ReviewNeeded(refusal("protected", explain_protection(namespace, command), namespace=namespace))


def _explain_nothing(forecast: Forecast) -> Message:
    if earlier := [each.id for each in forecast.meetings if each.effect == "repeats"]:
        return f"{NOTHING_TO_REVIEW} after {earlier[-1]}. If that is cancelled, repeat this write"
    return join(". ", (NOTHING_TO_REVIEW, *list_conflicts(forecast.meetings)))


def _describe_time(at_ms: int, meetings: list[Meeting]) -> list[str]:
    earlier = [each.id for each in meetings if each.effect in ("builds-on", "overwrites")]
    return [f"due at {timestamp(at_ms)}" + (f"; it builds on {', '.join(earlier)}" if earlier else "")] if at_ms else []


def _check_reviewable(context: Context, request: Request, command: Command) -> None:
    """Refuse a command that no request can show, or whose difference its author may not read."""
    if isinstance(command, ChangeResource):
        check(context, request, "r", "config", permission_key(command.namespace, command.kind, command.name))
        return
    parts = find_plain(context.state, command)
    if not parts and not isinstance(command, ApplyWithValues):
        raise ConfigRefused("there is nothing to review: this operation changes no configuration")
    for part in parts:  # the author is shown the difference, and whether there is one
        if not isinstance(part, Refill):
            check(context, request, "r", "config", part.key)


def _build_saving(
    context: Context, wish: Wish, changes: list[Command], bases: list[Base], keyed: tuple[Keyed, ...]
) -> Command:
    """Return the command that stores the request."""
    encoded = [encode(without_planned_md5(context.state, each)) for each in changes]
    save = SaveResourceRequest if changes and isinstance(changes[0], ChangeResource) else SaveRequest
    saving = save(wish.id, wish.user, wish.message, wish.at_ms, wish.stage != "open", encoded, tuple(bases), keyed)
    return ScheduleRequest(saving, find_exempt_namespaces(context, wish.user)) if wish.stage == "scheduled" else saving


async def check_references(context: Context, request: Request, commands: Sequence[Command]) -> None:
    """Raise ``Denied`` if commands refer to a secret that the sender of a request may not use."""

    def refuse(secret: Value | None) -> None:
        if secret is not None:
            raise Denied(f"{REFUSED} User {explain_forbidden(request.user, secret)}.")

    if context.authenticator is not None:
        rights = partial(may, context, request)
        found = (secret for each in commands for secret in find_forbidden(context.state, each, rights))
        await context.background.for_each(found, refuse)


def check_not_early(context: Context, at_ms: int) -> None:
    """Raise ``ConfigRefused`` if an approval would apply a request at once, although its time may not have come."""
    clock = context.log_clock
    is_doubted = clock() - clock.schedule_ms() > TROUBLE_MS_MIN
    if is_doubted and clock.schedule_ms() < at_ms <= clock():
        raise ConfigRefused(
            t"a clock was ahead or has jumped, so this request might be applied before its time: follow the advice of "
            t"{action('doctor')}, or approve it again in 10 minutes"
        )
