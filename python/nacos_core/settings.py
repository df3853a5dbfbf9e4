"""The settings of a node. Precedence: command line, environment, file, default."""

import logging
import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, fields
from datetime import timedelta
from pathlib import Path
from typing import Any, Final

from nacos_core import limits
from nacos_core.errors import SettingsError
from nacos_core.options import LOG_FORMATS as LOG_FORMATS
from nacos_core.options import LOG_LEVELS as LOG_LEVELS
from nacos_core.options import OPTIONS as OPTIONS
from nacos_core.options import PORT_MAX as PORT_MAX
from nacos_core.options import Auth as Auth
from nacos_core.options import Option as Option
from nacos_core.options import Strictness, parse_path, parse_switch
from nacos_core.system.processors import usable_processors
from nacos_core.system.secret import load_secret
from nacos_core.text_files import NotText, decode

THREADS_COUNT_DEFAULT_MAX: Final = 8


_logger = logging.getLogger(__name__)

ENVIRONMENT_PREFIX: Final = "NACOS_CORE_"
_FOR_COMMANDS: Final = ("CA_FILE", "CERT_FILE", "KEY_FILE", "PASSWORD", "SERVER", "USERNAME")
"""Environment variables of the commands that connect to a server."""
SECRETS: Final = ("ADMIN_PASSWORD", "OIDC_CLIENT_SECRET", "LDAP_PASSWORD")
"""Environment variables with settings that cannot be given otherwise, because all users can read command lines."""
OTHER_VARIABLES: Final = (*SECRETS, "CLUSTER_SECRET", "CONFIG", *_FOR_COMMANDS)
"""Environment variables beside the options."""
LOOPBACK: Final = "127.0.0.1,::1"
"""Default listen addresses. Clients try both for ``localhost``."""
_SECRET: Final = re.compile("(password|secret|token|key)$")
"""Options with secrets. The secret of a cluster is in a file, whose name may be shown."""
_CREDENTIALS: Final = re.compile(r"//[^/@\s]*@")
_SERVICE_LINK: Final = re.compile(r"(.*_)?(SERVICE_HOST|SERVICE_PORT(_.*)?|PORT(_\d+_(TCP|UDP).*)?)")
"""Variables that Kubernetes sets in every pod for services whose names begin with nacos-core."""
_PROTECTIONS: Final = (
    (re.compile("AUTH|SECURITY|LOGIN"), "without authentication", ("auth",)),
    (re.compile("CLUSTER|MEMBER|JOIN|PEERS|SERVERS|NODES|SEEDS"), "alone", ("cluster", "join")),
    (re.compile("TLS|SSL|HTTPS"), "without encryption", ("tls_cert",)),
)
"""Names that an unknown variable may begin with; how the node would start if none of these settings is given."""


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
    context_path: str = "/nacos"
    """Path in front of all routes, without a slash at its end; empty for the root. ``/nacos`` always works, too."""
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
    request_limit_address: int = 0
    """Requests per second from one address. 0: no limit."""
    request_limit_user: int = 0
    request_limit_mode: str = "enforce"
    """``report``: requests beyond these limits are served, and only logged and counted."""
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
    """Number of history events per existing configuration that do not expire with age."""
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
    """Origins of other web pages that may send changes, separated by commas."""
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


def load(flags: Mapping[str, object], environment: Mapping[str, str]) -> Settings:
    """Merge the three sources of settings.

    Args:
        flags: options of the command line, with ``config``.

    Raises:
        SettingsError: the error names the option, variable or key with the invalid value.
    """
    chosen: dict[str, Any] = _command_defaults()
    config = flags.get("config") or environment.get(ENVIRONMENT_PREFIX + "CONFIG")
    in_file = _read_file(str(config)) if config else {}
    for option in OPTIONS:
        variable = ENVIRONMENT_PREFIX + option.name.upper()
        if flags.get(option.name) is not None:
            source, value = "--" + option.name.replace("_", "-"), flags[option.name]
        elif variable in environment and not _is_service_link(option, environment[variable]):
            source, value = variable, environment[variable]
        elif option.name in in_file:
            source, value = f"{config}: {option.name}", in_file[option.name]
        else:
            continue
        try:
            chosen[option.name] = option.parse(value)
        except ValueError as error:
            raise SettingsError(f"{source} = {value!r}: {error}") from None
    _check_unknown(environment, chosen)
    chosen |= {name.lower(): environment.get(ENVIRONMENT_PREFIX + name) or None for name in SECRETS}
    secret = load_secret(chosen.get("cluster_secret_file"), environment, _logger.warning)
    return Settings(**chosen, cluster_secret=secret)


def _command_defaults() -> dict[str, Any]:
    """Return the defaults that differ from those of an embedded node."""
    return {"host": LOOPBACK, "threads": min(usable_processors(), THREADS_COUNT_DEFAULT_MAX)}


def _check_unknown(environment: Mapping[str, str], chosen: Mapping[str, object]) -> None:
    """Log unknown variables. Raise ``SettingsError`` for one that seems to ask for a protection that is off."""
    known = {option.name.upper() for option in OPTIONS} | {*OTHER_VARIABLES}
    for variable, value in sorted(environment.items()):
        plain = re.sub("[.-]", "_", variable.upper())
        name = plain.removeprefix(ENVIRONMENT_PREFIX)
        if name == plain or (plain == variable and name in known) or _SERVICE_LINK.fullmatch(name):
            continue
        similar = _most_similar(name, known)
        guess = f"; did you mean {ENVIRONMENT_PREFIX}{similar}?" if similar else ""
        for pattern, outcome, settings in _PROTECTIONS:
            is_meant = pattern.match(name) or similar.lower() in settings
            if is_meant and not _is_off(value) and not any(map(chosen.get, settings)):
                raise SettingsError(
                    f"unknown environment variable {variable}: the node would start {outcome}. Set "
                    f"{ENVIRONMENT_PREFIX}{settings[0].upper()} instead, or remove the variable"
                )
        _logger.warning("ignoring unknown environment variable %s%s", variable, guess)


def _is_off(value: str) -> bool:
    try:
        return not value or not parse_switch(value)
    except ValueError:
        return False


def _most_similar(name: str, known: Iterable[str]) -> str:
    """Return the known name that ``name`` may be a misspelling of; empty if there is none."""
    from difflib import get_close_matches  # only mistakes need it

    return next(iter(get_close_matches(name, known, n=1, cutoff=0.7)), "")


def _is_service_link(option: Option, value: str) -> bool:
    # Kubernetes sets NACOS_CORE_PORT=tcp://10.0.0.1:8848 in every pod if there is a service named nacos-core.
    return option.name.endswith("port") and value.startswith(("tcp://", "udp://"))


def _read_file(name: str) -> dict[str, object]:
    import tomllib

    try:
        path = parse_path(name)
    except ValueError as error:
        raise SettingsError(f"cannot read the settings file {name}: {error}") from None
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
    known = {option.name for option in OPTIONS}
    if unknown := [_explain_key(key, value, known) for key, value in values.items() if key not in known]:
        raise SettingsError(f"{path}: {'. '.join(unknown)}")
    return values


def _explain_key(key: str, value: object, known: set[str]) -> str:
    """Return the error for an unknown key of the settings file, with the remedy."""
    name = key.lower().replace("-", "_").strip("_").removeprefix(ENVIRONMENT_PREFIX.lower())
    if isinstance(value, dict):
        return f"unknown key {key}: the file has no sections; write all keys at its top, without dots"
    if name.upper() in (*SECRETS, "CLUSTER_SECRET"):
        return f"unknown key {key}: set {ENVIRONMENT_PREFIX}{name.upper()} in the environment"
    similar = _most_similar(name, known)
    return f"unknown key {key}; " + (
        f"did you mean {similar}?" if similar else "nacos-core --help-all lists the options"
    )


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
    if settings.config_history_count > limits.HISTORY_EVENTS_PER_KEY_MAX:
        raise SettingsError(
            f"--config-history-count {settings.config_history_count} is above the limit of "
            f"{limits.HISTORY_EVENTS_PER_KEY_MAX} events per configuration"
        )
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
