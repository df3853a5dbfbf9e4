"""Judges the answers of receivers. Only the known success of a format counts as a delivery."""

import math
import re
from email.utils import mktime_tz, parsedate_tz
from typing import Any, Final, NamedTuple

import msgspec

from nacos_core.features.webhooks.state import Format

RETRY_AFTER_SECONDS_MAX: Final = 3600.0
_GONE: Final = 410
_OBJECTING_STATUSES: Final = (400, 403, 406, 413, 422, 451)
"""Receivers and their firewalls answer these for the body of one request."""
_TOO_MANY_REQUESTS: Final = 429
_BUSY_CODES: Final = (
    *(-1, 90002, 90018, 90030, 130101, 410100, 660026),
    *(45009, 45011, 45033),
    *(11232, 11233, 11247, 230020, 99991400),
)
"""The chat is busy or limits the rate: DingTalk, WeCom, Feishu."""
_names_rate_limit = re.compile(
    r"too many (?:request|message|call)|too (?:fast|frequent)|frequency|freq out of|rate.?limit"
    r"|限流|频繁|频率|太快|过快",
    re.IGNORECASE,
).search
"""Chats add codes without notice, and Feishu has 9499 both for its limit and for a bad request."""


class Answer(NamedTuple):
    """An HTTP response."""

    status: int
    body: bytes
    retry_after: str = ""


class NotDelivered(Exception):
    """An attempt has failed. The message never contains the path of the URL or a text of the receiver."""

    def __init__(
        self, reason: str, *, is_about_event: bool = False, is_busy: bool = False, pause_seconds: float = 0.0
    ) -> None:
        super().__init__(reason)
        self.is_busy = is_busy
        """The receiver would have refused any request now, so this says nothing about the message."""
        self.is_about_event = is_about_event
        """The receiver works, and objects to this request."""
        self.pause_seconds = pause_seconds
        """How long the receiver wants no request at all."""


def check(format: Format, answer: Answer, now_ms: int) -> None:
    """Raise ``NotDelivered`` unless the answer confirms the delivery. Chats also refuse with status 200."""
    status = answer.status
    if status == _GONE:
        reason = f"it answers with status {status}, so nothing is sent until the webhook is changed"
        raise NotDelivered(reason, pause_seconds=math.inf)
    if status // 100 == 2:
        reason, is_about_event = _judge_body(format, answer.body)
    else:
        reason = f"it answers with status {status}" + (", and redirects are not followed" if status // 100 == 3 else "")
        is_about_event = status in _OBJECTING_STATUSES
    if not reason:
        return
    pause_seconds, is_busy = _read_pause(answer.retry_after, now_ms), _is_busy(format, answer)
    raise NotDelivered(
        reason, is_about_event=is_about_event and not is_busy, is_busy=is_busy, pause_seconds=pause_seconds
    )


def _is_busy(format: Format, answer: Answer) -> bool:
    """Return whether a refusal is about the rate. Chats send that with any status."""
    if answer.status == _TOO_MANY_REQUESTS:
        return True
    if format == "standard":
        return False
    fields = _read_object(answer.body)
    texts = [str(fields.get(each)) for each in ("errmsg", "msg", "message", "error")]
    has_code = any(_read_code(fields, each) in _BUSY_CODES for each in ("errcode", "code"))
    return has_code or any(map(_names_rate_limit, texts if fields else [answer.body[:200].decode(errors="replace")]))


def _judge_body(format: Format, body: bytes) -> tuple[str, bool]:
    """Return why a body is no success, and whether the receiver objects to the message."""
    fields = _read_object(body)
    if format == "standard":
        return _find_robot(fields), False
    if format == "slack":  # workflows of Slack, and chats that take its format, answer with JSON
        is_confirmed = body.strip() == b"ok" or fields.get("ok") is True or fields.get("success") is True
    elif code := _read_code(fields, "errcode") or _read_code(fields, "code"):
        return f"it refuses the message with code {code}", True
    else:
        names = ("code", "StatusCode") if format == "feishu" else ("errcode",)
        is_confirmed = any(_read_code(fields, name) == 0 for name in names)
    return "" if is_confirmed else f"its answer is not the confirmation of {format}", False


def _find_robot(fields: dict[str, Any]) -> str:
    """Recognize the refusal of a chat whose format was forgotten. Programs use other codes for a success."""
    if "errmsg" in fields and (code := _read_code(fields, "errcode") or 0) >= 40000:
        return f"it refuses the message with code {code}, like a robot: set the format dingtalk or wecom"
    if "msg" in fields and ((code := _read_code(fields, "code") or 0) == 9499 or code // 1000 == 19):
        return f"it refuses the message with code {code}, like a robot: set the format feishu"
    return ""


def _read_object(body: bytes) -> dict[str, Any]:
    try:
        return msgspec.json.decode(body, type=dict[str, Any])
    except msgspec.DecodeError, UnicodeDecodeError, RecursionError:
        return {}


def _read_code(fields: dict[str, Any], name: str) -> int | None:
    text = str(fields.get(name))
    return int(text) if text.removeprefix("-").isdecimal() and len(text) <= 20 else None


def _read_pause(retry_after: str, now_ms: int) -> float:
    """Return the seconds that ``Retry-After`` asks for, as a number or as a date."""
    try:
        date = parsedate_tz(retry_after)
        seconds = float(retry_after) if date is None else mktime_tz(date) - now_ms / 1000
    except ValueError, OverflowError:
        return 0.0
    return min(seconds, RETRY_AFTER_SECONDS_MAX) if seconds > 0 else 0.0
