"""The functions that read the values of settings. They raise ``ValueError``."""

import logging
import os
import re
from collections.abc import Callable
from datetime import timedelta
from pathlib import Path
from typing import Final, Literal, TypeAlias

from nacos_core.common.addresses import strip_brackets
from nacos_core.common.durations import read_duration
from nacos_core.common.strictness import Strictness
from nacos_core.system.networks import parse_networks

_logger = logging.getLogger(__name__)

Auth: TypeAlias = bool | Literal["console", "observe"]
"""Who must log in: True for all clients, else only people. ``"observe"`` also reports who would be refused."""

LOG_LEVELS: Final = ("debug", "info", "warning", "error")
LOG_FORMATS: Final = ("text", "json")
PORT_MAX: Final = 64_535
"""The gRPC port is the HTTP port + 1000 and must be valid, too."""
_ORIGIN: Final = re.compile(r"https?://[^/\s]+")
_NAME_COMPONENT: Final = re.compile(r"\s*(cn|ou|dc|o|c|l|st|uid)=[^=]*", re.IGNORECASE)
"""A part of a distinguished name (RFC 4514)."""
_INTERVAL_SECONDS_MAX: Final = 999_999 * 86_400


def parse_text(value: object) -> str:
    if not isinstance(value, str) or not value:
        raise ValueError("must be a non-empty string")
    return value


def parse_hosts(value: object) -> str:
    hosts = [strip_brackets(host.strip()) for host in _items(value)]
    if not all(hosts):
        raise ValueError("must be one or more addresses, separated by commas")
    return ",".join(dict.fromkeys(hosts))


def parse_origins(value: object) -> str:
    origins = [origin.strip().rstrip("/").lower() for origin in _items(value)]
    for origin in origins:
        if not _ORIGIN.fullmatch(origin):
            raise ValueError(f"{origin!r} is not an origin such as https://nacos.example.com")
    return ",".join(origins)


def parse_url(value: object) -> str:
    text = parse_text(value).rstrip("/")
    if not re.fullmatch(r"https?://[^/\s]+(/\S*)?", text):
        raise ValueError("must be a URL such as http://127.0.0.1:4318")
    return text


def _as_list(value: object) -> list[object]:
    return value if isinstance(value, list) else [value]


def _items(value: object) -> list[str]:
    return [item for text in _as_list(value) for item in parse_text(text).split(",")]


def parse_listed(value: object) -> str:
    if value == []:
        raise ValueError("must not be empty")
    return ",".join(_items(value))


def parse_words(value: object) -> str:
    return parse_text(" ".join(map(parse_text, value)) if isinstance(value, list) else value)


class Number:
    """The parser of a whole number within bounds."""

    def __init__(self, lowest: int, highest: int) -> None:
        self.lowest, self.highest = lowest, highest

    def __call__(self, value: object) -> int:
        """Return the number."""
        wrong = ValueError(f"must be a whole number from {self.lowest} to {self.highest}")
        if isinstance(value, bool) or not isinstance(value, str | int):
            raise wrong
        try:
            number = int(value)
        except ValueError:
            raise wrong from None
        if not self.lowest <= number <= self.highest:
            raise wrong
        return number


def parse_switch(value: object) -> bool:
    if isinstance(value, bool):
        return value
    if isinstance(value, str) and value.lower() in ("on", "true", "1", "yes"):
        return True
    if isinstance(value, str) and value.lower() in ("off", "false", "0", "no"):
        return False
    raise ValueError("must be on or off")


def parse_auth(value: object) -> Auth:
    if isinstance(value, str) and value.lower() == "console":
        return "console"
    if isinstance(value, str) and value.lower() == "observe":
        return "observe"
    try:
        return parse_switch(value)
    except ValueError:
        raise ValueError("must be on, off, console or observe") from None


def address(*schemes: str) -> Callable[[object], str]:
    def parse(value: object) -> str:
        text = parse_text(value).rstrip("/")
        if not text.startswith(tuple(f"{scheme}://" for scheme in schemes)):
            raise ValueError(f"must be an address that begins with {' or '.join(f'{each}://' for each in schemes)}")
        return text

    return parse


def parse_group_roles(value: object) -> tuple[tuple[str, str], ...]:
    roles = {}
    for text in _as_list(value):
        for pair in _pairs(parse_text(text), is_list_item=isinstance(value, list)):
            group, _, role = pair.rpartition("=")
            if not group.strip() or not role.strip():
                raise ValueError("must be pairs GROUP=ROLE, separated by commas")
            roles[group.strip()] = role.strip()
    return tuple(roles.items())


def _pairs(text: str, *, is_list_item: bool) -> list[str]:
    """Split a text at the commas that end a pair. Others are part of a group's name, as in ``CN=ops,DC=corp=ROLE``."""
    pieces = re.split(r"(?<!\\),", text)
    goes_on = ["=" not in piece or bool(_NAME_COMPONENT.fullmatch(piece)) for piece in pieces[:-1]]
    if not any(goes_on):
        return [piece.replace("\\,", ",") for piece in pieces]
    if all(goes_on) and is_list_item:
        return [text]
    raise ValueError("a comma seems to be part of a group's name: write it as \\, or give each pair on its own")


def parse_context_path(value: object) -> str:
    """Return the path without a slash at its end, so the root is empty."""
    if not isinstance(value, str):
        raise ValueError("must be a path such as /registry, or / for the root")
    names = [name for name in value.strip().split("/") if name]
    if not all(re.fullmatch(r"[A-Za-z0-9._~-]+", name) and name.strip(".") for name in names):
        raise ValueError("must be a path of letters, digits and . _ ~ -, such as /registry, or / for the root")
    if names[:1] in (["health"], ["v3"]) or (names[:1] == ["nacos"] and names[1:]):
        raise ValueError(f"the server has its own routes below /{names[0]}: choose another path")
    return "".join(f"/{name}" for name in names)


def parse_site(value: object) -> str:
    if not isinstance(value, str) or not re.fullmatch(r"[A-Za-z0-9][A-Za-z0-9._-]{0,62}", value):
        raise ValueError("must be a name of up to 63 letters, digits and . _ -, such as frankfurt")
    return value


def parse_interval(value: object) -> timedelta:
    seconds = read_duration(value) if isinstance(value, str) else None
    if seconds is None or not 1 <= seconds <= _INTERVAL_SECONDS_MAX:
        raise ValueError("must be a number of seconds, minutes, hours or days, such as 30m, 1h or 1d")
    return timedelta(seconds=seconds)


class OneOf:
    """The parser of an option with a few choices."""

    def __init__(self, words: tuple[str, ...]) -> None:
        self.words = words

    def __call__(self, value: object) -> str:
        """Return the choice in lower case."""
        if not isinstance(value, str) or value.lower() not in self.words:
            raise ValueError(f"must be one of {', '.join(self.words)}")
        return value.lower()


def parse_strictness(value: object) -> Strictness:
    try:
        return Strictness(value.lower() if isinstance(value, str) else value)
    except ValueError:
        raise ValueError(f"must be one of {', '.join(each.value for each in Strictness)}") from None


def parse_network_list(value: object) -> str:
    text = parse_listed(value)
    parse_networks(text)
    return text


def parse_proxies(value: object) -> str:
    text = parse_listed(value)
    if any(each.prefixlen == 0 for each in parse_networks(text).allowed):
        raise ValueError("must name only the proxies: otherwise every client could choose its address")
    return text


def parse_need(value: object) -> str:
    if value not in ("optional", "required"):
        raise ValueError("must be optional or required")
    return str(value)


def parse_path(value: object) -> Path:
    """Return a path, with ``~`` replaced by the home folder. No shell does that in a settings file."""
    path = Path(text := parse_text(value))
    if not text.startswith(("~", "$")):
        return path
    if os.path.lexists(path):  # version 0.1 took such a name literally, so the data is there
        _logger.warning("using %s, which exists: move it, or write ./%s to keep it", path.absolute(), path)
        return path
    if text.startswith("$"):
        raise ValueError("variables in paths are not replaced: write the path itself, or begin it with ~")
    try:
        return path.expanduser()
    except RuntimeError:
        raise ValueError(f"the home folder {path.parts[0]} is not known: write the path itself") from None
