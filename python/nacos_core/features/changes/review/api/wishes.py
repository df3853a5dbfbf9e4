"""Reads the review or the time that the sender of a write asks for (docs/reference/review.md)."""

from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple, cast

import msgspec

from nacos_core.common.diagnostics import refusal
from nacos_core.domain.config.rules import read_message
from nacos_core.errors import ConfigRefused, Denied
from nacos_core.features.changes.review.api.base_guard import find_bases
from nacos_core.features.changes.review.commands.authoring import (
    find_own,
)
from nacos_core.features.changes.review.state import Keyed, Reviews
from nacos_core.features.changes.review.state import Request as StoredRequest
from nacos_core.results.reviews import Stage
from nacos_core.server.authorization import REFUSED, author_of
from nacos_core.server.context import Context, Request
from nacos_core.server.review_terms import read_number, read_terms
from nacos_core.server.steps import Write
from nacos_core.system.clock import timestamp

SCHEDULE_MS_MAX: Final = 366 * 86_400_000
"""How far in the future a request can be scheduled."""
_DATE_MS_MAX: Final = 32_503_680_000_000
"""The year 3000. Not every platform can write a later time as a date."""

NO_AUTHENTICATION: Final = "a review needs two people, and this server does not know its users: start it with --auth on"


class Wish(NamedTuple):
    """The request that the sender of a write asks for."""

    stage: str
    user: str
    id: int
    """Of the request that gets the write. 0: a new one."""
    at_ms: int | None
    """None keeps the time of an existing request."""
    message: str


def read_wish(context: Context, request: Request) -> Wish:
    """Return the wish of a request. Raise ``ConfigRefused`` if it is invalid, and ``Denied`` without a login."""
    terms = read_terms(request)
    stage = terms.get("review", "")
    if stage not in ("open", "draft", "scheduled"):
        allowed = "open or draft, scheduled with reviewAt, or override without reviewAt and reviewId"
        raise ConfigRefused(f"parameter 'review' is {stage[:40]!r}, it must be {allowed}")
    if stage == "scheduled" and context.authenticator is None:  # a schedule needs no second person
        user = author_of(context, request, terms.get("srcUser") or terms.get("src_user")) or ""
    else:
        user = require_user(context, request)
    id, at_ms = read_number(terms, "reviewId") or 0, read_number(terms, "reviewAt")
    if stage == "scheduled" and not at_ms:
        raise ConfigRefused("a scheduled change needs its time: parameter 'reviewAt', in milliseconds since 1970")
    check_time(context, at_ms)
    message = read_message(terms.get("changeMessage")) if id else require_message(terms, "why it is needed")
    return Wish(stage, user, id, at_ms, message)


def find_later(context: Context, wish: Wish, keyed: tuple[Keyed, ...]) -> StoredRequest:
    """Return the request that is to get a write, with its new time. Raise ``CommandRefused`` as the members do."""
    now_ms, stage = context.log_clock.agreed_ms(), cast("Stage", wish.stage)
    request = StoredRequest(context.state[Reviews].last_id + 1, wish.user, "", now_ms, now_ms, stage=stage, keyed=keyed)
    if wish.id:
        request = find_own(context.state, wish.id, wish.user)
    return request if wish.at_ms is None else msgspec.structs.replace(request, at_ms=wish.at_ms)


def list_keyed(writes: Sequence[Write]) -> tuple[Keyed, ...]:
    """Return the edits of keys from which the contents of writes were computed."""
    return tuple(Keyed(find_bases(each)[0].key, each.key_edits) for each in writes if each.key_edits)


def require_user(context: Context, request: Request) -> str:
    """Return the authenticated user.

    Raises:
        ConfigRefused, Denied: authentication is off, or the request has no login.
    """
    if context.authenticator is None:
        raise ConfigRefused(NO_AUTHENTICATION)
    if request.user is None:
        raise Denied(f"{REFUSED} A review needs a login. With --auth console, only the API for people has one.")
    return request.user


def check_time(context: Context, at_ms: int | None) -> None:
    """Raise ``ConfigRefused`` unless the time of a request is in the next year, 0 or None."""
    if at_ms and not 0 < at_ms - context.log_clock.agreed_ms() <= SCHEDULE_MS_MAX:
        rule = f"must be in the future, within a year: it is {timestamp(context.log_clock.agreed_ms())} now"
        shown = timestamp(at_ms) if 0 < at_ms < _DATE_MS_MAX else f"{at_ms} (milliseconds since 1970)"
        raise ConfigRefused(refusal("time-unfit", f"the time {shown} {rule}"))


def require_message(terms: Mapping[str, str], meaning: str) -> str:
    """Return the message among the terms. Raise ``ConfigRefused`` if there is none."""
    if message := read_message(terms.get("changeMessage")):
        return message
    raise ConfigRefused(f"the change needs a message (parameter 'changeMessage') that says {meaning}")
