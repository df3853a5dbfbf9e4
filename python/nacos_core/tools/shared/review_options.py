"""The options with which every command that writes asks for a review or a time, or overrides a review."""

import argparse
import re
from datetime import datetime
from typing import TYPE_CHECKING, Any, Final
from urllib.parse import urlencode

from nacos_core.client.errors import NotFound, ServerRefused
from nacos_core.errors import SettingsError
from nacos_core.features.config.rules import MESSAGE_CHARACTERS_MAX
from nacos_core.system.clock import system_wall_clock

if TYPE_CHECKING:
    from nacos_core.client.login import Login
    from nacos_core.client.servers import ServerAddress
    from nacos_core.client.tls import Tls

CHANGE_PATH: Final = "/nacos/v3/admin/change"
PROTECTIONS_PATH: Final = "/nacos/v3/admin/review/protection"
TIME_HELP: Final = (
    "apply it at this time, after its review if it has one, as in 2027-03-01T02:00+08:00 (default zone: local)"
)
_UNITS_MS: Final = {"s": 1000, "m": 60_000, "h": 3_600_000, "d": 86_400_000}


def add(parser: argparse.ArgumentParser) -> None:
    """Add the options to the parser of a command that writes."""
    group = parser.add_argument_group("review and time (docs/reference/review.md)")
    either = group.add_mutually_exclusive_group().add_argument
    either("--review", metavar="MESSAGE", help="change nothing yet: request the approval of a second person")
    either("--override", metavar="REASON", help="change a protected namespace without a review; needs the right o")
    group.add_argument("--draft", action="store_true", help="save the request without asking for its review")
    group.add_argument("--at", metavar="TIME", type=read_time, help=TIME_HELP)
    group.add_argument("--request", metavar="ID", help="put the change into this pending change of yours")


def read_time(text: str) -> int:
    """Return a time of ISO 8601 in milliseconds since 1970."""
    try:
        return round(datetime.fromisoformat(text).timestamp() * 1000) or 1  # 0 would mean "at once"
    except (ValueError, OverflowError, OSError):
        raise argparse.ArgumentTypeError(f"{text!r} is not a time such as 2027-03-01T02:00+08:00") from None


def read_past_time(text: str) -> int:
    """Return an age or a date in milliseconds since 1970."""
    if age := re.fullmatch(r"([0-9]{1,9})([smhd])", text):
        return max(0, system_wall_clock() - int(age[1]) * _UNITS_MS[age[2]])
    try:
        return max(0, read_time(text))
    except argparse.ArgumentTypeError:
        examples = "an age such as 30m, 1h or 7d, nor a time such as 2027-03-01T02:00+08:00"
        raise argparse.ArgumentTypeError(f"{text!r} is neither {examples}") from None


def read_terms(args: argparse.Namespace) -> dict[str, str]:
    """Return the parameters that the options stand for; none for a direct write.

    Raises:
        SettingsError: the options do not fit together.
    """
    if not hasattr(args, "override"):
        return {}
    numbers = {name: str(it) for name, it in (("reviewAt", args.at), ("reviewId", args.request)) if it is not None}
    if args.override is not None and (numbers or args.draft):
        raise SettingsError("--override changes at once: it takes neither --draft, --at nor --request")
    is_reviewed = args.review is not None or args.request is not None
    if args.draft and not is_reviewed:
        raise SettingsError("--draft belongs to --review MESSAGE")
    if args.override is not None:
        terms = {"review": "override", "changeMessage": args.override}
    elif is_reviewed:
        terms = {"review": "draft" if args.draft else "open", "changeMessage": args.review or "", **numbers}
    elif numbers:
        return {"review": "scheduled", "changeMessage": getattr(args, "message", "") or "scheduled", **numbers}
    else:
        return {}
    if args.username is None:
        raise SettingsError("a review needs a server with --auth on, and a login: give --username")
    return terms


def number_of(change: dict[str, Any], kind: str) -> int | None:
    """Return the number of the "request" or the "rollout" of a change; None if it has none."""
    number: int | None = change.get(f"{kind}Id", change["number"] if change["kind"] == kind else None)
    return number


def require_request(change: dict[str, Any]) -> int:
    """Return the number of the request of a change. Raise ``ServerRefused`` if it has none."""
    if (number := number_of(change, "request")) is None:
        raise ServerRefused(f"this change has no review and no time: its state is {change['state']}")
    return number


def add_reason(message: str, reason: str) -> str:
    """Return the message of a change with the reason of its override, for the history."""
    if reason in message:
        return message
    note = f" (override: {reason})"
    room_count = MESSAGE_CHARACTERS_MAX - len(note)
    return message[:room_count] + note if message and room_count > 0 else reason


def add_terms(login: "Login", terms: dict[str, str], tls: "Tls | None", timeout_seconds: float) -> "Login":
    """Return a login whose requests carry the terms of a review in a header.

    Its requests raise ServerRefused if their server would ignore that header, and make the change at once.
    """
    from nacos_core.client.admin import Admin  # httpx takes long to import

    checked: set[ServerAddress] = set()

    async def find_headers(server: "ServerAddress") -> dict[str, str]:
        if server not in checked:
            async with Admin([server], "", login, timeout_seconds=timeout_seconds, tls=tls) as admin:
                try:
                    await admin.request("GET", f"{PROTECTIONS_PATH}/list", {})
                except NotFound:
                    raise ServerRefused(f"{server} has no reviews: it is Nacos, or an older version") from None
                if not (id := terms.get("reviewId", "0")).isdecimal():
                    terms["reviewId"] = str(
                        require_request((await admin.request("GET", CHANGE_PATH, {"id": id}))["change"])
                    )
            checked.add(server)
        return {"nacos-review": urlencode(terms)}

    return login.with_headers(find_headers)
