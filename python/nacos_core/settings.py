"""The settings of a node. Precedence: command line, environment, file, default."""

import logging
import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, fields
from datetime import timedelta
from pathlib import Path
from typing import Any, Final, Literal, TypeAlias

from nacos_core import limits
from nacos_core.config.validation import Strictness
from nacos_core.errors import SettingsError
from nacos_core.peers.secret import load_secret
from nacos_core.system.processors import usable_processors
from nacos_core.text_files import NotText, decode

_logger = logging.getLogger(__name__)

Auth: TypeAlias = bool | Literal["console"]
"""Who must log in: everyone, nobody, or only people."""

ENVIRONMENT_PREFIX: Final = "NACOS_CORE_"
LOG_LEVELS: Final = ("debug", "info", "warning", "error")
LOG_FORMATS: Final = ("text", "json")
PORT_MAX: Final = 64_535
"""The gRPC port is the HTTP port + 1000 and must be valid, too."""
_FOR_COMMANDS: Final = ("CA_FILE", "CERT_FILE", "KEY_FILE", "PASSWORD", "SERVER", "USERNAME")
"""Environment variables of the commands that connect to a server."""
SECRETS: Final = ("ADMIN_PASSWORD", "OIDC_CLIENT_SECRET", "LDAP_PASSWORD")
"""Environment variables with settings that cannot be given otherwise, because all users can read command lines."""
OTHER_VARIABLES: Final = (*SECRETS, "CLUSTER_SECRET", "CONFIG", *_FOR_COMMANDS)
"""Environment variables beside the options."""
LOOPBACK: Final = "127.0.0.1,::1"
"""Default listen addresses. Clients try both for ``localhost``."""
_ORIGIN: Final = re.compile(r"https?://[^/\s]+")
_SECRET: Final = re.compile("(password|secret|token|key)$")
"""Options with secrets. The secret of a cluster is in a file, whose name may be shown."""
_CREDENTIALS: Final = re.compile(r"//[^/@\s]*@")
_UNITS: Final = {
    "s": timedelta(seconds=1),
    "m": timedelta(minutes=1),
    "h": timedelta(hours=1),
    "d": timedelta(days=1),
}
_SERVICE_LINK: Final = re.compile(r"(.*_)?(SERVICE_HOST|SERVICE_PORT(_.*)?|PORT(_\d+_(TCP|UDP).*)?)")
"""Variables that Kubernetes sets in every pod for services whose names begin with nacos-core."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Settings:
    """Settings of a node."""

    host: str = "127.0.0.1"
    """Listen address or name; several are separated by commas. The node announces the first one to clients and
    peers."""
    port: int | None = 8848
    """HTTP port; gRPC uses ``port`` + 1000. 0: a free pair of ports. None (only when embedded): no ports for clients,
    and a peer port only if ``advertise`` is set."""
    data: Path | None = Path("nacos-data")
    """None (only when embedded): a temporary folder that is deleted when the node stops."""
    auth: Auth = False
    """True: everyone must log in. ``console``: people must, applications need not."""
    insecure: bool = False
    threads: int = 1
    """Number of threads that serve clients. With 1, the main thread does."""
    console: bool = True
    """Serve the web console."""
    log_level: str = "info"
    log_format: str = "text"
    """text or json: one object for each log record."""
    slow_request_ms: int = 1000
    """Log requests that take at least this long. 0: none."""
    otlp_endpoint: str = ""
    """URL of an OpenTelemetry collector that gets traces over OTLP and HTTP. Empty: no traces."""
    dns_port: int | None = None
    """UDP and TCP port for DNS queries, on the first address of ``host``. 0: a free port. None: DNS is off."""
    push_merge_ms: int = 100
    tls_cert: Path | None = None
    """PEM file with the certificate of this node and the chain to its authority. None: clients cannot use TLS."""
    tls_key: Path | None = None
    tls_client_ca: Path | None = None
    """PEM file with authorities. Clients that use TLS need a certificate of one of them."""
    tls: str = "required"
    """With a certificate: accept only TLS (``required``), or also plain text (``optional``)."""
    cluster_tls: str = "optional"
    """``required``: accept only encrypted connections of members, even within one machine."""
    config_validation: Strictness = Strictness.OFF
    """Handling of configurations whose content does not match their type."""
    config_history_days: int = limits.HISTORY_DAYS
    """Retention of configuration history. The leader's value applies in the whole cluster."""
    config_history_count: int = limits.HISTORY_KEEP_COUNT
    """Minimum number of history events kept per existing configuration, regardless of age."""
    config_quota: bool = False
    """Enforce quotas of configurations. For this and the next three settings, the leader's values apply."""
    config_quota_cluster: int = limits.QUOTA_CLUSTER_COUNT
    """Maximum number of configurations in all namespaces together."""
    config_quota_namespace: int = limits.QUOTA_NAMESPACE_COUNT
    """Maximum number of configurations in a namespace without its own quota."""
    config_quota_bytes: int = limits.QUOTA_CONTENT_BYTES
    """Maximum size of a configuration, unless its namespace or group has its own limit."""
    cluster: str | None = None
    """Initial members of the cluster, this node included: ``host:port`` of each, separated by commas."""
    join: str | None = None
    """``host:port`` of a member of the cluster to join."""
    advertise: str | None = None
    """``host:port`` that peers use to reach this node. None: ``host`` and ``port``."""
    peer_port: int | None = None
    """Port for connections of peers. None: ``port`` + 1001 if the node is part of a cluster."""
    cluster_secret_file: Path | None = None
    cluster_secret: bytes | None = field(default=None, repr=False)
    empty_service_ms: int = limits.EMPTY_SERVICE_UNCHANGED_MS
    """Lifetime of a service without instances. Services that were created explicitly stay."""
    health_check_networks: str = ""
    """Networks in which persistent instances are checked, in the format of ``naming.health_targets``; empty: no
    checks."""
    election_timeout_ms: int = 500
    """Minimum election timeout. Each timeout is chosen randomly between this value and twice this value."""
    heartbeat_ms: int = 50
    distro_connection_grace_ms: int = round(limits.DISTRO_CONNECTION_GRACE_SECONDS * 1000)
    """Time after the loss of a node until the instances of its gRPC connections are removed."""
    distro_address_grace_ms: int = round(limits.DISTRO_ADDRESS_GRACE_SECONDS * 1000)
    """Time without beats that is allowed for an address taken over from another node."""
    distro_load_timeout_ms: int = round(limits.DISTRO_LOAD_SECONDS * 1000)
    """Start serving after this time even if no peer could supply the instances."""
    snapshot_log_bytes: int | None = None
    """None: the value of ``limits``. This and the next setting are available only when embedded."""
    trailing_entries_count: int | None = None
    api_compatibility_client: bool = True
    """Serve the API of 1.x clients (``server.compatibility``)."""
    api_compatibility_admin: bool = True
    """Serve the v1 and v2 API for administrators."""
    api_compatibility_console: bool = True
    """Serve the v1 and v2 API for consoles."""
    allowed_origins: str = ""
    """Additional origins of web pages that may send changes, separated by commas: for proxies that change ``Host``."""
    console_url: str = ""
    """Address of this node or its proxy in browsers: the provider sends them back there."""
    group_roles: tuple[tuple[str, str], ...] = ()
    """Pairs of a group and its local role, for OpenID Connect and LDAP. Other groups give no access."""
    oidc_issuer: str = ""
    """Empty: no sign-in with OpenID Connect."""
    oidc_client_id: str = ""
    oidc_client_secret: str | None = field(default=None, repr=False)
    oidc_scope: str = "openid profile email"
    oidc_user_claim: str = "preferred_username"
    oidc_groups_claim: str = "groups"
    oidc_ca_file: Path | None = None
    ldap_url: str = ""
    """Empty: no logins with a directory."""
    ldap_bind_dn: str = ""
    """User that searches the directory, with ``ldap_password``. Empty: nobody."""
    ldap_password: str | None = field(default=None, repr=False)
    ldap_user_base: str = ""
    ldap_user_attribute: str = "uid"
    ldap_group_base: str = ""
    ldap_ca_file: Path | None = None
    backup_every: timedelta | None = None
    """Interval of scheduled backups, which the leader writes to ``backup_folder``. None: no such backups."""
    backup_keep: int = 24
    """Number of scheduled backups to keep."""
    backup_folder: Path | None = None
    admin_password: str | None = field(default=None, repr=False)

    @property
    def hosts(self) -> tuple[str, ...]:
        """Return the addresses and names of ``host``."""
        return tuple(self.host.split(","))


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


def _switch(value: object) -> bool:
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
        return _switch(value)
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
    for pair in _items(value):
        group, _, role = pair.rpartition("=")
        if not group.strip() or not role.strip():
            raise ValueError("must be pairs GROUP=ROLE, separated by commas")
        roles[group.strip()] = role.strip()
    return tuple(roles.items())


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
    from nacos_core.naming.health_targets import parse_networks

    text = _text(value)
    parse_networks(text)
    return text


def _need(value: object) -> str:
    if value not in ("optional", "required"):
        raise ValueError("must be optional or required")
    return str(value)


def _folder(value: object) -> Path:
    return Path(_text(value))


OPTIONS: Final = (
    Option("host", _hosts, "listen addresses, separated by commas (127.0.0.1,::1)", "ADDRESS", is_list=True),
    Option("port", _number(0, PORT_MAX), "HTTP port; gRPC uses this port + 1000; 0 picks a free pair (8848)", "PORT"),
    Option("data", _folder, "data folder (./nacos-data)", "DIR"),
    Option("auth", _auth, "who must log in: everyone, nobody or only people (off)", "on|off|console"),
    Option("insecure", _switch, "allow non-loopback addresses without authentication", is_flag=True),
    Option("threads", _number(1, limits.THREADS_COUNT_MAX), "threads that serve clients (processors, at most 8)", "N"),
    Option("tls_cert", _folder, "PEM file with the certificate for clients and its chain (no TLS)", "FILE"),
    Option("tls_key", _folder, "PEM file with the private key of the certificate", "FILE"),
    Option("tls_client_ca", _folder, "PEM file with authorities; clients need a certificate of one of them", "FILE"),
    Option("tls", _need, "with a certificate, accept only TLS, or also plain text (required)", "optional|required"),
    Option("dns_port", _number(0, 65_535), "port for DNS queries; 0 picks a free port (default: DNS is off)", "PORT"),
    Option("console", _switch, "serve the web console (on)", "on|off"),
    Option(
        "allowed_origins",
        _origins,
        "additional origins of web pages that may send changes, for proxies that change Host (none)",
        "LIST",
        is_list=True,
    ),
    Option(
        "log_level", _one_of(LOG_LEVELS), "minimum level of log lines: debug, info, warning or error (info)", "LEVEL"
    ),
    Option("log_format", _one_of(LOG_FORMATS), "text or json: one JSON object for each log record (text)", "FORMAT"),
    Option("slow_request_ms", _number(0, 3_600_000), "log requests that take longer; 0 logs none (1000)", "MS"),
    Option("otlp_endpoint", _url, "collector that gets traces over OTLP, http://HOST:4318 (no traces)", "URL"),
    Option("cluster", _text, "initial members of a new cluster: host:port of each, separated by commas", "LIST"),
    Option("join", _text, "join an existing cluster through this member", "HOST:PORT"),
    Option("advertise", _text, "address that other members use to reach this node (host and port)", "HOST:PORT"),
    Option("peer_port", _number(1, 65_535), "port for connections of other members (HTTP port + 1001)", "PORT"),
    Option(
        "cluster_secret_file",
        _folder,
        "file with the secret shared by all members; also NACOS_CORE_CLUSTER_SECRET",
        "FILE",
    ),
    Option("cluster_tls", _need, "encryption between members (optional)", "optional|required"),
    Option("election_timeout_ms", _number(10, 60_000), "minimum time without a leader before an election (500)", "MS"),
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
    Option(
        "config_validation",
        _strictness,
        "check that content matches its type: off, warn or error (off)",
        "off|warn|error",
    ),
    Option("config_history_days", _number(1, 36_500), "retention of configuration history (30)", "DAYS"),
    Option(
        "config_history_count",
        _number(1, 10_000),
        "minimum number of events kept per configuration, regardless of age (10)",
        "COUNT",
    ),
    Option("config_quota", _switch, "enforce configuration quotas (off); the leader's value applies", "on|off"),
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
    Option(
        "empty_service_ms",
        _number(1000, 86_400_000),
        "remove a service that has had no instances for this time (60000)",
        "MS",
    ),
    Option(
        "health_check_networks",
        _networks,
        "networks in which persistent instances are checked, separated by commas, or any (none); list loopback, too",
        "LIST",
    ),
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
    Option("oidc_scope", _text, "requested scopes (openid profile email)", "TEXT"),
    Option("oidc_user_claim", _text, "claim with the user name (preferred_username)", "NAME"),
    Option("oidc_groups_claim", _text, "claim with the groups of the user (groups)", "NAME"),
    Option("oidc_ca_file", _folder, "certificates that the provider's must descend from (the system's)", "FILE"),
    Option("ldap_url", _address("ldaps", "ldap"), "let people log in with this LDAP directory", "URL"),
    Option("ldap_bind_dn", _text, "user that searches the directory (none)", "DN"),
    Option("ldap_user_base", _text, "entry above all users", "DN"),
    Option("ldap_user_attribute", _text, "attribute with the user name (uid)", "NAME"),
    Option("ldap_group_base", _text, "entry above all groups that give roles", "DN"),
    Option("ldap_ca_file", _folder, "certificates that the directory's must descend from (the system's)", "FILE"),
    Option("backup_every", _interval, "save backups at this interval, such as 1h (default: none)", "INTERVAL"),
    Option("backup_keep", _number(1, 100_000), "number of these backups to keep (24)", "COUNT"),
    Option("backup_folder", _folder, "folder for these backups; only the leader writes them", "DIR"),
    Option("api_compatibility_client", _switch, "enable the v1 API for clients (on); off: HTTP 410", "on|off"),
    Option("api_compatibility_admin", _switch, "enable the v1 and v2 API for administrators (on)", "on|off"),
    Option("api_compatibility_console", _switch, "enable the v1 and v2 API for consoles (on)", "on|off"),
    Option(
        "push_merge_ms", _number(0, 60_000), "merge changes of a service within this time into one push (100)", "MS"
    ),
)


def load(flags: Mapping[str, object], environment: Mapping[str, str]) -> Settings:
    """Merge the three sources of settings.

    Args:
        flags: options of the command line, with ``config``.

    Raises:
        SettingsError: the error names the option, variable or key with the invalid value.
    """
    chosen: dict[str, Any] = _command_defaults()
    config = flags.get("config") or environment.get(ENVIRONMENT_PREFIX + "CONFIG")
    in_file = _read_file(Path(str(config))) if config else {}
    for option in OPTIONS:
        variable = ENVIRONMENT_PREFIX + option.name.upper()
        if flags.get(option.name) is not None:
            source, value = "--" + option.name.replace("_", "-"), flags[option.name]
        elif variable in environment and not _is_service_link(environment[variable]):
            source, value = variable, environment[variable]
        elif option.name in in_file:
            source, value = f"{config}: {option.name}", in_file[option.name]
        else:
            continue
        try:
            chosen[option.name] = option.parse(value)
        except ValueError as error:
            raise SettingsError(f"{source} = {value!r}: {error}") from None
    _warn_of_unknown(environment)
    chosen |= {name.lower(): environment.get(ENVIRONMENT_PREFIX + name) or None for name in SECRETS}
    secret = load_secret(chosen.get("cluster_secret_file"), environment, _logger.warning)
    return Settings(**chosen, cluster_secret=secret)


def _command_defaults() -> dict[str, Any]:
    """Return the defaults that differ from those of an embedded node."""
    return {"host": LOOPBACK, "threads": min(usable_processors(), limits.THREADS_COUNT_DEFAULT_MAX)}


def _warn_of_unknown(environment: Mapping[str, str]) -> None:
    known = {option.name.upper() for option in OPTIONS} | {*OTHER_VARIABLES}
    for variable in sorted(environment):
        name = variable.removeprefix(ENVIRONMENT_PREFIX)
        if name != variable and name not in known and not _SERVICE_LINK.fullmatch(name):
            _logger.warning("ignoring unknown environment variable %s", variable)


def _is_service_link(value: str) -> bool:
    # Kubernetes sets NACOS_CORE_PORT=tcp://10.0.0.1:8848 in every pod if there is a service named nacos-core.
    return value.startswith(("tcp://", "udp://"))


def _read_file(path: Path) -> dict[str, object]:
    import tomllib

    try:
        text, note = decode(path.read_bytes())
        values = tomllib.loads(text.replace("\r\n", "\n").replace("\r", "\n"))
    except OSError as error:
        raise SettingsError(f"cannot read the settings file {path}: {error.strerror}") from None
    except NotText as error:
        raise SettingsError(f"the settings file {path} is {error}") from None
    except tomllib.TOMLDecodeError as error:
        spaces = text.partition("\N{NO-BREAK SPACE}")
        hint = (
            f"; line {spaces[0].count(chr(10)) + 1} contains a no-break space: replace it with a space"
            if spaces[1]
            else ""
        )
        raise SettingsError(f"the settings file {path} is not valid TOML: {error}{hint}") from None
    if note:
        _logger.warning("settings file %s: %s", path, note)
    unknown = sorted(values.keys() - {option.name for option in OPTIONS})
    if unknown:
        known = ", ".join(option.name for option in OPTIONS)
        raise SettingsError(f"{path}: unknown key {', '.join(unknown)} (known: {known})")
    return values


def changed_options(settings: Settings) -> dict[str, str]:
    """Return the options that differ from the defaults of the command line, for logs. Secrets are never included."""
    defaults = {each.name: each.default for each in fields(Settings)} | _command_defaults()
    changed = {}
    for option in OPTIONS:
        value = getattr(settings, option.name)
        if value != defaults[option.name] and not _SECRET.search(option.name):
            shown = {True: "on", False: "off"}[value] if isinstance(value, bool) else getattr(value, "value", value)
            changed[option.name] = _CREDENTIALS.sub("//***@", str(shown))
    return changed


def check(settings: Settings, addresses: list[str]) -> None:
    """Check rules that involve several settings. ``addresses`` are the resolved addresses of ``host``.

    Raises:
        SettingsError: the node would be open to the network, a setting of TLS is missing, or heartbeats are too slow
            for the election timeout.
    """
    exposed = [address for address in addresses if not is_loopback(address)]
    if exposed and settings.auth is not True and not settings.insecure:
        risk = (
            "applications need no login with --auth console: anyone who can reach it could read and change all "
            "configurations and services"
            if settings.auth
            else "authentication is off: anyone who can reach it could read and change everything"
        )
        raise SettingsError(
            f"{exposed[0]} is not a loopback address and {risk}. Enable authentication with --auth on, or accept the "
            "risk with --insecure."
        )
    if (settings.tls_cert is None) != (settings.tls_key is None):
        raise SettingsError("--tls-cert and --tls-key belong together: give both or none")
    if settings.tls_cert is None and settings.tls_client_ca is not None:
        raise SettingsError("--tls-client-ca has no effect without --tls-cert and --tls-key")
    _check_external(settings)
    if settings.heartbeat_ms * 2 > settings.election_timeout_ms:
        raise SettingsError(
            f"--heartbeat-ms {settings.heartbeat_ms} must be at most half of --election-timeout-ms "
            f"{settings.election_timeout_ms}, so that one lost heartbeat does not start an election"
        )


def _check_external(settings: Settings) -> None:
    """Raise ``SettingsError`` for an incomplete sign-in with a provider or a directory."""
    needed = {
        "oidc_issuer": ("auth", "console_url", "oidc_client_id", "group_roles"),
        "ldap_url": ("auth", "ldap_user_base", "ldap_group_base", "group_roles"),
    }
    for chosen, others in needed.items():
        missing = [f"--{each.replace('_', '-')}" for each in others if not getattr(settings, each)]
        if getattr(settings, chosen) and missing:
            raise SettingsError(f"--{chosen.replace('_', '-')} also needs {', '.join(missing)}")


def is_loopback(address: str) -> bool:
    """Return whether a numeric address is reachable from this machine only."""
    return address.startswith("127.") or address in ("::1", "::ffff:127.0.0.1")


_NAMES = {field.name for field in fields(Settings)}
assert {option.name for option in OPTIONS} <= _NAMES, "every option is a setting"
