"""The options of a node: their names, their help, and how their values are read."""

import logging
import os
import re
from collections.abc import Callable
from dataclasses import dataclass
from datetime import timedelta
from enum import Enum
from pathlib import Path
from typing import Any, Final, Literal, TypeAlias

from nacos_core import _core, limits
from nacos_core.system.networks import parse_networks

THREADS_COUNT_MAX: Final = _core.THREADS_COUNT_MAX
"""Threads that serve clients."""


_logger = logging.getLogger(__name__)

Auth: TypeAlias = bool | Literal["console"]
"""Who must log in: everyone, nobody, or only people."""

LOG_LEVELS: Final = ("debug", "info", "warning", "error")
LOG_FORMATS: Final = ("text", "json")
PORT_MAX: Final = 64_535
"""The gRPC port is the HTTP port + 1000 and must be valid, too."""
_ORIGIN: Final = re.compile(r"https?://[^/\s]+")
_UNITS: Final = {
    "s": timedelta(seconds=1),
    "m": timedelta(minutes=1),
    "h": timedelta(hours=1),
    "d": timedelta(days=1),
}
_NAME_COMPONENT: Final = re.compile(r"\s*(cn|ou|dc|o|c|l|st|uid)=[^=]*", re.IGNORECASE)
"""A part of a distinguished name (RFC 4514)."""


class Strictness(Enum):
    """Reaction to a content that does not match its type or its JSON Schema."""

    OFF = "off"
    """Do not validate."""
    WARN = "warn"
    """Publish the content, and log a warning."""
    ERROR = "error"
    """Refuse the content."""


@dataclass(frozen=True, slots=True)
class Option:
    """One option of the command line, the environment and the file."""

    name: str
    parse: Callable[[object], Any]
    help: str
    metavar: str = ""
    is_flag: bool = False
    is_list: bool = False
    """The option may be repeated on the command line and may be a list in the file."""
    is_common: bool = False
    """``--help`` shows the option; ``--help-all`` also shows the others."""


def _text(value: object) -> str:
    if not isinstance(value, str) or not value:
        raise ValueError("must be a non-empty string")
    return value


def _hosts(value: object) -> str:
    hosts = [host.strip().removeprefix("[").removesuffix("]") for host in _items(value)]
    if not all(hosts):
        raise ValueError("must be one or more addresses, separated by commas")
    return ",".join(dict.fromkeys(hosts))


def _origins(value: object) -> str:
    origins = [origin.strip().rstrip("/").lower() for origin in _items(value)]
    for origin in origins:
        if not _ORIGIN.fullmatch(origin):
            raise ValueError(f"{origin!r} is not an origin such as https://nacos.example.com")
    return ",".join(origins)


def _url(value: object) -> str:
    text = _text(value).rstrip("/")
    if not re.fullmatch(r"https?://[^/\s]+(/\S*)?", text):
        raise ValueError("must be a URL such as http://127.0.0.1:4318")
    return text


def _items(value: object) -> list[str]:
    return [item for text in (value if isinstance(value, list) else [value]) for item in _text(text).split(",")]


def _list(value: object) -> str:
    if value == []:
        raise ValueError("must not be empty")
    return ",".join(_items(value))


def _words(value: object) -> str:
    return _text(" ".join(map(_text, value)) if isinstance(value, list) else value)


def _number(lowest: int, highest: int) -> Callable[[object], int]:
    def parse(value: object) -> int:
        wrong = ValueError(f"must be a whole number from {lowest} to {highest}")
        if isinstance(value, bool) or not isinstance(value, str | int):
            raise wrong
        try:
            number = int(value)
        except ValueError:
            raise wrong from None
        if not lowest <= number <= highest:
            raise wrong
        return number

    return parse


def parse_switch(value: object) -> bool:
    if isinstance(value, bool):
        return value
    if isinstance(value, str) and value.lower() in ("on", "true", "1", "yes"):
        return True
    if isinstance(value, str) and value.lower() in ("off", "false", "0", "no"):
        return False
    raise ValueError("must be on or off")


def _auth(value: object) -> Auth:
    if isinstance(value, str) and value.lower() == "console":
        return "console"
    try:
        return parse_switch(value)
    except ValueError:
        raise ValueError("must be on, off or console") from None


def _address(*schemes: str) -> Callable[[object], str]:
    def parse(value: object) -> str:
        text = _text(value).rstrip("/")
        if not text.startswith(tuple(f"{scheme}://" for scheme in schemes)):
            raise ValueError(f"must be an address that begins with {' or '.join(f'{each}://' for each in schemes)}")
        return text

    return parse


def _group_roles(value: object) -> tuple[tuple[str, str], ...]:
    roles = {}
    for text in value if isinstance(value, list) else [value]:
        for pair in _pairs(_text(text), is_list_item=isinstance(value, list)):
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
    raise ValueError(
        "a comma seems to be part of a group's name: write it as \\, or give each pair as its own --group-roles or "
        "list item"
    )


def _context_path(value: object) -> str:
    """Return the path without a slash at its end, so the root is empty."""
    if not isinstance(value, str):
        raise ValueError("must be a path such as /registry, or / for the root")
    names = [name for name in value.strip().split("/") if name]
    if not all(re.fullmatch(r"[A-Za-z0-9._~-]+", name) and name.strip(".") for name in names):
        raise ValueError("must be a path of letters, digits and . _ ~ -, such as /registry, or / for the root")
    if names[:1] in (["health"], ["v3"]) or (names[:1] == ["nacos"] and names[1:]):
        raise ValueError(f"the server has its own routes below /{names[0]}: choose another path")
    return "".join(f"/{name}" for name in names)


def _interval(value: object) -> timedelta:
    found = re.fullmatch(r"(\d{1,6})([smhd])", value) if isinstance(value, str) else None
    if found is None or int(found[1]) == 0:
        raise ValueError("must be a number of seconds, minutes, hours or days, such as 30m, 1h or 1d")
    return int(found[1]) * _UNITS[found[2]]


def _one_of(words: tuple[str, ...]) -> Callable[[object], str]:
    def parse(value: object) -> str:
        if not isinstance(value, str) or value.lower() not in words:
            raise ValueError(f"must be one of {', '.join(words)}")
        return value.lower()

    return parse


def _strictness(value: object) -> Strictness:
    try:
        return Strictness(value.lower() if isinstance(value, str) else value)
    except ValueError:
        raise ValueError(f"must be one of {', '.join(each.value for each in Strictness)}") from None


def _networks(value: object) -> str:
    text = _list(value)
    parse_networks(text)
    return text


def _need(value: object) -> str:
    if value not in ("optional", "required"):
        raise ValueError("must be optional or required")
    return str(value)


def parse_path(value: object) -> Path:
    """Return a path, with ``~`` replaced by the home folder. No shell does that in a settings file."""
    path = Path(text := _text(value))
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


GROUPS: Final = {
    "server": (
        Option(
            "host",
            _hosts,
            "listen addresses, separated by commas (127.0.0.1,::1)",
            "ADDRESS",
            is_list=True,
            is_common=True,
        ),
        Option(
            "port",
            _number(0, PORT_MAX),
            "HTTP port; gRPC uses this port + 1000; 0 picks a free pair (8848)",
            "PORT",
            is_common=True,
        ),
        Option("data", parse_path, "data folder (./nacos-data)", "DIR", is_common=True),
        Option(
            "context_path",
            _context_path,
            "path in front of all routes; /nacos always works, too (/nacos)",
            "PATH",
            is_common=True,
        ),
        Option("threads", _number(1, THREADS_COUNT_MAX), "threads that serve clients (processors, at most 8)", "N"),
        Option("console", parse_switch, "serve the web console (on)", "on|off"),
        Option(
            "allowed_origins",
            _origins,
            "origins of other web pages that may send changes (none)",
            "LIST",
            is_list=True,
        ),
        Option(
            "dns_port", _number(0, 65_535), "port for DNS queries; 0 picks a free port (default: DNS is off)", "PORT"
        ),
        Option("api_compatibility_client", parse_switch, "enable the v1 API for clients (on); off: HTTP 410", "on|off"),
        Option("api_compatibility_admin", parse_switch, "enable the v1 and v2 API for administrators (on)", "on|off"),
        Option("api_compatibility_console", parse_switch, "enable the v1 and v2 API for consoles (on)", "on|off"),
    ),
    "security": (
        Option(
            "auth", _auth, "who must log in: everyone, nobody or only people (off)", "on|off|console", is_common=True
        ),
        Option(
            "insecure",
            parse_switch,
            "allow non-loopback addresses without authentication",
            is_flag=True,
            is_common=True,
        ),
        Option(
            "tls_cert",
            parse_path,
            "PEM file with the certificate for clients and its chain (no TLS)",
            "FILE",
            is_common=True,
        ),
        Option("tls_key", parse_path, "PEM file with the private key of the certificate", "FILE", is_common=True),
        Option(
            "tls_client_ca", parse_path, "PEM file with authorities; clients need a certificate of one of them", "FILE"
        ),
        Option("tls", _need, "with a certificate, accept only TLS, or also plain text (required)", "optional|required"),
    ),
    "cluster": (
        Option(
            "cluster",
            _list,
            "initial members of a new cluster: host:port of each, separated by commas",
            "LIST",
            is_list=True,
            is_common=True,
        ),
        Option("join", _text, "join an existing cluster through this member", "HOST:PORT", is_common=True),
        Option(
            "advertise",
            _text,
            "address that other members use to reach this node (host and port)",
            "HOST:PORT",
            is_common=True,
        ),
        Option(
            "cluster_secret_file",
            parse_path,
            "file with the secret shared by all members; also NACOS_CORE_CLUSTER_SECRET",
            "FILE",
            is_common=True,
        ),
        Option("peer_port", _number(1, 65_535), "port for connections of other members (HTTP port + 1001)", "PORT"),
        Option("cluster_tls", _need, "encryption between members (optional)", "optional|required"),
        Option(
            "election_timeout_ms", _number(10, 60_000), "minimum time without a leader before an election (500)", "MS"
        ),
        Option("heartbeat_ms", _number(1, 30_000), "interval between heartbeats of the leader (50)", "MS"),
        Option(
            "distro_connection_grace_ms",
            _number(0, 3_600_000),
            "remove instances registered over gRPC this long after their node has failed (15000)",
            "MS",
        ),
        Option(
            "distro_address_grace_ms",
            _number(0, 3_600_000),
            "time allowed without beats after another node has taken over an instance registered over HTTP (30000)",
            "MS",
        ),
        Option(
            "distro_load_timeout_ms",
            _number(0, 3_600_000),
            "start serving after this time even if no peer could supply the instances (10000)",
            "MS",
        ),
    ),
    "request limits": (
        Option(
            "request_limit_address", _number(0, 10**9), "requests per second from one address; 0: no limit (0)", "N"
        ),
        Option("request_limit_user", _number(0, 10**9), "requests per second of one user; 0: no limit (0)", "N"),
        Option(
            "request_limit_mode",
            _one_of(("enforce", "report")),
            "refuse requests beyond these limits, or only log and count them (enforce)",
            "enforce|report",
        ),
    ),
    "logs and traces": (
        Option(
            "log_level",
            _one_of(LOG_LEVELS),
            "minimum level of log lines: debug, info, warning or error (info)",
            "LEVEL",
            is_common=True,
        ),
        Option(
            "log_format",
            _one_of(LOG_FORMATS),
            "text or json: one JSON object for each log record (text)",
            "FORMAT",
            is_common=True,
        ),
        Option("slow_request_ms", _number(0, 3_600_000), "log requests that take longer; 0 logs none (1000)", "MS"),
        Option("otlp_endpoint", _url, "collector that gets traces over OTLP, http://HOST:4318 (no traces)", "URL"),
    ),
    "backups": (
        Option(
            "backup_every",
            _interval,
            "save backups at this interval, such as 1h (default: none)",
            "INTERVAL",
            is_common=True,
        ),
        Option(
            "backup_folder", parse_path, "folder for these backups; only the leader writes them", "DIR", is_common=True
        ),
        Option("backup_keep", _number(1, 100_000), "number of these backups to keep (24)", "COUNT"),
    ),
    "configurations": (
        Option(
            "config_validation",
            _strictness,
            "check that content matches its type: off, warn or error (off)",
            "off|warn|error",
        ),
        Option("config_history_days", _number(1, 36_500), "retention of configuration history (30)", "DAYS"),
        Option(
            "config_history_count",
            _number(1, limits.HISTORY_EVENTS_PER_KEY_MAX),
            "events per configuration that do not expire with age, at most 100 (10)",
            "COUNT",
        ),
        Option(
            "config_quota", parse_switch, "enforce configuration quotas (off); the leader's value applies", "on|off"
        ),
        Option(
            "config_quota_cluster",
            _number(1, limits.QUOTA_COUNT_MAX),
            "maximum number of configurations in all namespaces together (100000)",
            "COUNT",
        ),
        Option(
            "config_quota_namespace",
            _number(1, limits.QUOTA_COUNT_MAX),
            "maximum number of configurations in a namespace without its own quota (200)",
            "COUNT",
        ),
        Option(
            "config_quota_bytes",
            _number(1, limits.QUOTA_COUNT_MAX),
            "maximum size of a configuration, unless its namespace or group has its own limit (102400)",
            "BYTES",
        ),
    ),
    "services": (
        Option(
            "push_merge_ms", _number(0, 60_000), "merge changes of a service within this time into one push (100)", "MS"
        ),
        Option(
            "empty_service_ms",
            _number(1000, 86_400_000),
            "remove a service that has had no instances for this time (60000)",
            "MS",
        ),
        Option(
            "health_check_networks",
            _networks,
            "networks in which persistent instances are checked, or any (none); list loopback, too",
            "LIST",
            is_list=True,
        ),
    ),
    "sign-in with OpenID Connect or LDAP": (
        Option("console_url", _address("https", "http"), "address of this node in browsers, for --oidc-issuer", "URL"),
        Option(
            "group_roles",
            _group_roles,
            "local roles of groups from OpenID Connect or LDAP: GROUP=ROLE, separated by commas (none)",
            "LIST",
            is_list=True,
        ),
        Option("oidc_issuer", _address("https", "http"), "let people sign in with this OpenID Connect provider", "URL"),
        Option("oidc_client_id", _text, "id of this server at the provider", "ID"),
        Option("oidc_scope", _words, "requested scopes (openid profile email)", "TEXT"),
        Option("oidc_user_claim", _text, "claim with the user name (preferred_username)", "NAME"),
        Option("oidc_groups_claim", _text, "claim with the groups of the user (groups)", "NAME"),
        Option("oidc_ca_file", parse_path, "authorities of the provider's certificate (the system's)", "FILE"),
        Option("ldap_url", _address("ldaps", "ldap"), "let people log in with this LDAP directory", "URL"),
        Option("ldap_bind_dn", _text, "user that searches the directory (none)", "DN"),
        Option("ldap_user_base", _text, "entry above all users", "DN"),
        Option("ldap_user_attribute", _text, "attribute with the user name (uid)", "NAME"),
        Option("ldap_group_base", _text, "entry above all groups that give roles", "DN"),
        Option("ldap_ca_file", parse_path, "authorities of the directory's certificate (the system's)", "FILE"),
    ),
}
"""The options by the headings of ``--help``."""
OPTIONS: Final = tuple(option for group in GROUPS.values() for option in group)
