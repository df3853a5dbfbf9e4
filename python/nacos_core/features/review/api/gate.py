"""The gate that the commands of all requests pass: it refuses them, lets them through, or stores them for review.

``Reviews`` checks the protections again when a command is applied. Only a ``Permit`` of this gate passes that check.
"""

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Final
from urllib.parse import parse_qsl

from nacos_core._core import HttpRequest
from nacos_core.errors import Coded, ConfigRefused, Denied, NacosCoreError
from nacos_core.features.accounts.commands import AddToken
from nacos_core.features.accounts.state import Accounts
from nacos_core.features.ai.commands import ChangeResource
from nacos_core.features.clocks.rules import TROUBLE_MS_MIN
from nacos_core.features.config.commands import ConfigEdit, find_config_edits
from nacos_core.features.config.protections import check_protections
from nacos_core.features.config.rules import read_message
from nacos_core.features.namespaces.commands import RemoveNamespace
from nacos_core.features.review.commands import (
    REQUEST_CHANGES_COUNT_MAX,
    Override,
    Permit,
    SaveRequest,
    SaveResourceRequest,
)
from nacos_core.features.review.edits import find_edits, find_plain, permission_key
from nacos_core.features.review.state import RESOURCES_VERSION, Reach, Reviews, explain_protection
from nacos_core.replication.commands import Command, encode
from nacos_core.replication.versions import VersionState
from nacos_core.server import audit
from nacos_core.server.authorization import REFUSED, check, is_administrator

if TYPE_CHECKING:
    from nacos_core.server.context import Context, Request

REQUEST_BYTES_MAX: Final = 16 * 1024 * 1024
"""Commands that one call adds to a request."""
SCHEDULE_MS_MAX: Final = 366 * 86_400_000
"""How far in the future a request can be scheduled."""

NO_AUTHENTICATION: Final = "a review needs two people, and this server does not know its users: start it with --auth on"

_HEADER: Final = "nacos-review"
"""Carries the parameters as a query, for gRPC and for clients that cannot add parameters."""
_NAMES: Final = frozenset({"review", "reviewAt", "reviewId"})


class ReviewNeeded(NacosCoreError, Coded):
    """A direct write to a protected namespace. Nothing was written."""

    status = 403
    code = (20403, "namespace is protected")


class ReviewGate:
    """Implements the server's ``Gate``."""

    def __init__(self, context: "Context") -> None:
        self._context = context
        self._reviews = context.state[Reviews]

    def concerns(self, request: "Request") -> bool:
        """Return whether the commands of a request need the methods below."""
        if self._reviews.protections:
            return True
        if type(request) is HttpRequest:
            return _HEADER in request.headers or not request.parameters.keys().isdisjoint(_NAMES)
        return _HEADER in map(str.lower, request.headers)

    def is_for_review(self, request: "Request") -> bool:
        """Return whether the sender wants a review. A mistake in that wish must not turn into a direct write."""
        terms = _read_terms(request)
        return bool(terms) and (terms.get("review") != "override" or "reviewAt" in terms or "reviewId" in terms)

    def admit(self, request: "Request", command: Command) -> Command:
        """Return the command for the log.

        Raises:
            ReviewNeeded: the command needs a review.
            Denied, ConfigRefused: an override lacks the right or the reason.
        """
        context, user = self._context, request.user
        if isinstance(command, AddToken) and user is not None and self._reviews.protections:
            return Permit(user, command)
        # Until the upgrade is finished, a change of a label could not be requested, so it stays free as in 0.2.0.
        reach = Reach.RESOURCES if reviews_resources(context) else Reach.LATEST_PROMPTS
        blocking = self._reviews.find_blocking(command, reach)
        if not blocking:
            return command
        if user is not None and not isinstance(command, RemoveNamespace):
            blocking = [each for each in blocking if not context.state[Accounts].has_any_role(user, each.roles)]
            if not blocking:
                return Permit(user, command)
            if terms := _read_terms(request):
                if not is_administrator(context, request):
                    raise Denied(f"{REFUSED} Only an administrator can override the protection of a namespace.")
                return Override(user, command, _require_message(terms, "the reason of the override"))
        namespace = blocking[0].namespace
        if isinstance(command, RemoveNamespace):
            raise ConfigRefused(explain_protection(namespace, command))
        if context.authenticator is None:
            remedy = f"or run `nacos-core namespace unprotect {namespace}`"
            raise ConfigRefused(f"namespace {namespace} is protected; {NO_AUTHENTICATION}, {remedy}")
        raise ReviewNeeded(explain_protection(namespace, command))

    def admit_consequence(self, command: Command) -> Command:
        """Return the command for the log that completes an applied change, and so needs no review of its own."""
        return Permit("", command) if self._reviews.find_blocking(command) else command

    async def submit(self, request: "Request", commands: Sequence[Command]) -> NacosCoreError:
        """Store commands for review, and return ``Submitted`` or the error that refuses them."""
        try:
            return await self._submit(request, commands)
        except NacosCoreError as error:
            return error.with_traceback(None)

    async def _submit(self, request: "Request", commands: Sequence[Command]) -> audit.Submitted:
        context, terms = self._context, _read_terms(request)
        stage = terms.get("review", "")
        if stage not in ("open", "draft"):
            allowed = "open or draft, or override without reviewAt and reviewId"
            raise ConfigRefused(f"parameter 'review' is {stage[:40]!r}, it must be {allowed}")
        user = require_user(context, request)
        id, at_ms = _read_number(terms, "reviewId") or 0, _read_number(terms, "reviewAt")
        check_time(context, at_ms)
        message = read_message(terms.get("changeMessage")) if id else _require_message(terms, "why it is needed")
        changes: list[Command] = []

        def add(command: Command) -> None:
            if isinstance(command, ChangeResource):
                key = permission_key(command.namespace, command.kind, command.name)
                check(context, request, "r", "config", key)
                changes.append(command)
                return
            parts = find_plain(context.state, command)
            if not parts:
                raise ConfigRefused("there is nothing to review: this operation changes no configuration")
            for part in parts:  # the author is shown the difference, and whether there is one
                check(context, request, "r", "config", part.key)
            if id or not isinstance(command, ConfigEdit) or not find_edits(context.state, [command])[0].is_empty:
                changes.append(command)

        await context.background.proposer.confirm()
        await context.background.for_each(commands, add)
        encoded = list(map(encode, changes[: REQUEST_CHANGES_COUNT_MAX + 1]))
        if len(encoded) > REQUEST_CHANGES_COUNT_MAX or sum(map(len, encoded)) > REQUEST_BYTES_MAX:
            limits = f"{REQUEST_CHANGES_COUNT_MAX} configurations and {REQUEST_BYTES_MAX // 1024**2} MiB"
            raise ConfigRefused(f"a request has at most {limits}: split the change")
        await validate(context, changes)
        save = SaveResourceRequest if changes and isinstance(changes[0], ChangeResource) else SaveRequest
        saved = await context.background.proposer.apply(save(id, user, message, at_ms, stage == "draft", encoded))
        assert isinstance(saved, int), "refusals are raised"
        audit.note(context, request, "review.save", f"request {saved}", f"{stage}: {message}" if message else stage)
        if stage == "draft":
            news = f"is a draft; `nacos-core review submit {saved}` asks for its review"
        else:
            news = f"waits for a second person: nacos-core review show {saved}"
        return audit.Submitted(saved, stage, f"request {saved} {news}")


def reviews_resources(context: "Context") -> bool:
    """Return whether the cluster may store requests that show resources of the AI registry."""
    return context.state[VersionState].allows(RESOURCES_VERSION, context.cluster.founding_version)


def require_user(context: "Context", request: "Request") -> str:
    """Return the authenticated user.

    Raises:
        ConfigRefused, Denied: authentication is off, or the request has no login.
    """
    if context.authenticator is None:
        raise ConfigRefused(NO_AUTHENTICATION)
    if request.user is None:
        raise Denied(f"{REFUSED} A review needs a login. With --auth console, only the API for people has one.")
    return request.user


def check_time(context: "Context", at_ms: int | None) -> None:
    """Raise ``ConfigRefused`` unless the time of a request is in the next year, 0 or None."""
    if at_ms and not 0 < at_ms - context.log_clock.agreed_ms() <= SCHEDULE_MS_MAX:
        raise ConfigRefused(f"the time {at_ms} (milliseconds since 1970) must be in the future, within a year")


def check_not_early(context: "Context", at_ms: int) -> None:
    """Raise ``ConfigRefused`` if an approval would apply a request at once, although its time may not have come."""
    clock = context.log_clock
    is_doubted = clock() - clock.schedule_ms() > TROUBLE_MS_MIN
    if is_doubted and clock.schedule_ms() < at_ms <= clock():
        raise ConfigRefused(
            "a clock was ahead or has jumped, so this request might be applied before its time: follow the advice of "
            "`nacos-core doctor`, or approve it again in 10 minutes"
        )


async def validate(context: "Context", commands: Sequence[Command]) -> None:
    """Raise the error that a direct write of these commands would get from the validation."""
    for each in commands:
        for edit in find_config_edits(each, context.state):
            if lost := check_protections(context.hub, edit):
                raise lost
    assert context.validate is not None, "the feature of configurations sets it"
    await context.validate(commands)


def _read_terms(request: "Request") -> Mapping[str, str]:
    """Return the parameters of a request if it mentions a review."""
    if isinstance(request, HttpRequest):
        parameters, query = request.parameters, request.headers.get(_HEADER)
    else:  # the payload of gRPC keeps the case of names
        parameters, query = {}, next((it for name, it in request.headers.items() if name.lower() == _HEADER), None)
    if query is not None:
        return {"review": "", **parameters, **dict(parse_qsl(query))}
    return {} if parameters.keys().isdisjoint(_NAMES) else parameters


def _require_message(terms: Mapping[str, str], meaning: str) -> str:
    if message := read_message(terms.get("changeMessage")):
        return message
    raise ConfigRefused(f"the change needs a message (parameter 'changeMessage') that says {meaning}")


def _read_number(terms: Mapping[str, str], name: str) -> int | None:
    text = terms.get(name)
    if text and not (text.isascii() and text.isdecimal() and len(text) <= 18):  # it fits into 64 bits
        raise ConfigRefused(f"parameter '{name}' is {text[:40]!r}, it must be a whole number")
    return int(text) if text else None
