"""The requests that carry events: the Standard Webhooks format, and messages for chats."""

import hmac
from base64 import b64decode, b64encode
from collections import Counter
from collections.abc import Collection, Sequence
from typing import Final, NamedTuple
from urllib.parse import urlencode

import msgspec
from msgspec.structs import replace

from nacos_core.common.printable import to_line, to_lines
from nacos_core.features.webhooks.events import ConfigEvent, Event
from nacos_core.features.webhooks.rules import SECRET_PREFIX
from nacos_core.features.webhooks.state import Target
from nacos_core.formats.masking.prose import hide_prose
from nacos_core.system.clock import timestamp

CHAT_LINES_COUNT: Final = 5
"""Events that one chat message spells out."""
_CHAT_BYTES_MAX: Final = 2000
"""WeCom takes the least: 2,048 bytes."""
_LINE_BYTES_MAX: Final = 360
_COUNTED: Final = {
    "config.changed": "changes of configurations",
    "service.down": "services without a serving instance",
    "service.recovered": "recovered services",
    "service.state": "services with a new state",
}
_SENTENCES: Final = ("message", "reason")
_FREE_TEXTS: Final = ("difference", *_SENTENCES)
"""Details that may contain anything, such as a link or a word that a filter refuses."""
_SLACK: Final = str.maketrans({"&": "&amp;", "<": "&lt;", ">": "&gt;"})
# These chats have no escapes. Similar characters keep mentions and links with a false label from forming.
_LOOKALIKES: Final = str.maketrans({"<": "\N{FULLWIDTH LESS-THAN SIGN}", "@": "\N{FULLWIDTH COMMERCIAL AT}"})


class Request(NamedTuple):
    """A POST request."""

    url: str
    headers: dict[str, str]
    body: bytes


def build(
    target: Target, id: str, events: Sequence[Event], now_ms: int, cluster_id: str = "", link: str = ""
) -> Request:
    """Return the signed request. Only chats get several events at once. A repeated request keeps its ``id``."""
    if events[0].details.get("isShortened"):  # a filter may have refused the link
        link = ""
    url, seconds = target.url.partition("#")[0], str(now_ms // 1000)
    body: dict[str, object]
    match target.format:
        case "standard":
            (event,) = events
            data: dict[str, object] = {"namespaceId": event.namespace, "summary": event.summary, **event.details}
            data |= {"keys": event.keys} if isinstance(event, ConfigEvent) else {}
            data |= {"url": link} if link else {}
            body = {"type": event.type, "timestamp": timestamp(event.time_ms), "clusterId": cluster_id, "data": data}
        case "slack":
            text = _write(events, {}, cluster_id, link).translate(_SLACK)
            if link:  # without parsing, only this form is a link
                before, escaped, after = text.rpartition(link.translate(_SLACK))
                text = f"{before}<{escaped}>{after}"
            body = {"text": text, "mrkdwn": False, "parse": "none", "link_names": False, "unfurl_links": False}
        case "dingtalk" | "wecom":
            body = {"msgtype": "text", "text": {"content": _write(events, _LOOKALIKES, cluster_id, link)}}
            if secret := target.robot_secret:
                sign = _sign(secret.encode(), f"{now_ms}\n{secret}".encode())
                url += ("&" if "?" in url else "?") + urlencode({"timestamp": now_ms, "sign": sign})
        case "feishu":  # its plain messages interpret markup; the elements of a post do not
            lines = [
                [{"tag": "a", "text": line, "href": line} if link and line == link else {"tag": "text", "text": line}]
                for line in _write(events, _LOOKALIKES, cluster_id, link).split("\n")
            ]
            body = {"msg_type": "post", "content": {"post": {"en_us": {"title": "", "content": lines}}}}
            if secret := target.robot_secret:
                body |= {"timestamp": seconds, "sign": _sign(f"{seconds}\n{secret}".encode(), b"")}
    encoded = msgspec.json.encode(body)
    signature = _sign(b64decode(target.secret.removeprefix(SECRET_PREFIX)), f"{id}.{seconds}.".encode() + encoded)
    headers = {"webhook-id": id, "webhook-timestamp": seconds, "webhook-signature": f"v1,{signature}"}
    return Request(url, headers | {"content-type": "application/json"}, encoded)


def hide(event: Event, known: Collection[str]) -> Event:
    """Return an event with masks for the secrets in its sentences. A difference has its masks already."""
    details = {
        name: hide_prose(each, known) if isinstance(each, str) and name in _SENTENCES else each
        for name, each in event.details.items()
    }
    return replace(event, summary=hide_prose(event.summary, known), details=details)


def shorten(target: Target, events: Sequence[Event]) -> list[list[Event]]:
    """Return what to try instead of events that the receiver refuses: without free texts; for chats, only counted."""
    versions = []
    if any(each.details.get(name) for each in events for name in (*_FREE_TEXTS, "keysCount")):
        versions.append([_remove_texts(each) for each in events])
    if target.format != "standard":
        counted = ", ".join(f"{type}: {count}" for type, count in Counter(each.type for each in events).items())
        last = _remove_texts(events[-1])
        versions.append([replace(last, summary=f"Events of the type {counted}.", details={"isShortened": True})])
    return versions


def _remove_texts(event: Event) -> Event:
    summary, details = event.summary, event.details | {"isShortened": True}
    for name in _FREE_TEXTS:
        if text := details.get(name):
            summary, details[name] = summary.replace(f": {text}", ""), ""
    if isinstance(event, ConfigEvent):
        event = replace(event, keys=())
    return replace(event, summary=summary, details=details)


def _summarize(event: Event) -> str:
    if not (isinstance(event, ConfigEvent) and event.keys):
        return event.summary
    rest_count = int(event.details["keysCount"]) - len(event.keys)
    return f"{event.summary} (keys: {', '.join(event.keys)}{f' and {rest_count} more' if rest_count else ''})"


def _write(events: Sequence[Event], replaced: dict[int, str], cluster_id: str, link: str) -> str:
    lines = [_cut(to_line(_summarize(each)).translate(replaced), _LINE_BYTES_MAX) for each in events[:CHAT_LINES_COUNT]]
    if len(events) > CHAT_LINES_COUNT:
        counted = Counter(each.type for each in events[CHAT_LINES_COUNT:])
        lines += [f"Further {_COUNTED[type]}: {count}" for type, count in counted.items()]
    if len(events) == 1 and (difference := events[0].details.get("difference")):
        lines += [f"| {each}" for each in to_lines(str(difference)).translate(replaced).splitlines()[2:]]
    is_shortened = events[0].details.get("isShortened")
    start = "nacos-core (shortened, because this chat refused the full text): " if is_shortened else "nacos-core: "
    end = (f"\n{link}" if link else "") + (f"\nCluster {cluster_id}" if cluster_id else "")
    return _cut(start + "\n".join(lines), _CHAT_BYTES_MAX - len(end.encode())) + end


def _cut(text: str, bytes_max: int) -> str:
    encoded = text.encode()
    return text if len(encoded) <= bytes_max else encoded[: bytes_max - 3].decode(errors="ignore") + "…"


def _sign(key: bytes, message: bytes) -> str:
    return b64encode(hmac.digest(key, message, "sha256")).decode()
