"""Reads the settings of a node. Precedence: command line, environment, file, default."""

import logging
import re
from collections.abc import Mapping
from dataclasses import fields, replace
from datetime import timedelta
from os import PathLike, fspath
from typing import Any, Final

from nacos_core.common.strictness import Strictness
from nacos_core.common.suggestions import guess_of, most_similar
from nacos_core.errors import SettingsError
from nacos_core.settings.declaration import Option, show
from nacos_core.settings.parsers import parse_path, parse_switch
from nacos_core.settings.table import OPTIONS, Settings
from nacos_core.system.platforms import PLATFORM
from nacos_core.system.secret import load_old_secret, load_secret, parse_secret
from nacos_core.system.settings_file import read_file

THREADS_COUNT_DEFAULT_MAX: Final = 8


_logger = logging.getLogger("nacos_core.settings")

ENVIRONMENT_PREFIX: Final = "NACOS_CORE_"
_FOR_COMMANDS: Final = (
    "CACHE",
    "CA_FILE",
    "CERT_FILE",
    "CONTEXT",
    "INSTANCE_IP",
    "INSTANCE_PORT",
    "KEY_FILE",
    "NAMESPACE",
    "NEW_PASSWORD",
    "OFFLINE_FOLDER",
    "PASSWORD",
    "SERVER",
    "SOURCE_PASSWORD",
    "TEST_CACHE",
    "USERNAME",
)
"""Environment variables of clients, and of the commands that connect to a server."""
SECRETS: Final = ("ADMIN_PASSWORD", "OIDC_CLIENT_SECRET", "LDAP_PASSWORD")
"""Environment variables with settings that cannot be given otherwise, because all users can read command lines."""
_ALL_SECRETS: Final = (*SECRETS, "CLUSTER_SECRET", "OLD_CLUSTER_SECRET")
OTHER_VARIABLES: Final = (*_ALL_SECRETS, "CONFIG", *_FOR_COMMANDS)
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
    (re.compile("(DATA_?)?(KEY|ENCRYPT)"), "with its data in plain text", ("data_key_file",)),
)
"""Names that an unknown variable may begin with; how the node would start if none of these settings is given."""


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
            source, value = option.flag, flags[option.name]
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
    old_secret = load_old_secret(chosen.get("old_cluster_secret_file"), environment, _logger.warning)
    return Settings(**chosen, cluster_secret=secret, old_cluster_secret=old_secret)


def from_arguments(plain: Settings, given: Mapping[str, object]) -> Settings:
    """Return settings with the named arguments of a program, which are checked like the values of the TOML file."""
    parsers, known = {each.name: each.parse for each in OPTIONS}, Settings.__dataclass_fields__
    chosen: dict[str, Any] = {}
    for name, value in given.items():
        if name not in known:
            raise SettingsError(f"unknown setting {name}{guess_of(name, known)}")
        if name not in parsers or isinstance(value, timedelta | Strictness) or (value is None and name == "data"):
            chosen[name] = value
        elif value is not None:
            written = fspath(value) if isinstance(value, PathLike) else value
            try:
                chosen[name] = parsers[name](list(value) if isinstance(value, tuple) else written)
            except ValueError as error:
                raise SettingsError(f"{name} = {value!r}: {error}") from None
    for name in ("cluster_secret", "old_cluster_secret"):
        if (secret := chosen.get(name)) is None:
            chosen[name] = load_secret(chosen.get(f"{name}_file"), {}, _logger.warning)
        else:
            chosen[name] = parse_secret(secret.encode() if isinstance(secret, str) else secret, name, _logger.warning)
    return replace(plain, **chosen)


def _command_defaults() -> dict[str, Any]:
    """Return the defaults that differ from those of an embedded node."""
    return {"host": LOOPBACK, "threads": min(PLATFORM.processors_count(), THREADS_COUNT_DEFAULT_MAX)}


def _check_unknown(environment: Mapping[str, str], chosen: Mapping[str, object]) -> None:
    """Log unknown variables. Raise ``SettingsError`` for one that seems to ask for a protection that is off."""
    known = {option.name.upper() for option in OPTIONS} | {*OTHER_VARIABLES}
    for variable, value in sorted(environment.items()):
        plain = re.sub("[.-]", "_", variable.upper())
        name = plain.removeprefix(ENVIRONMENT_PREFIX)
        if name == plain or (plain == variable and name in known) or _SERVICE_LINK.fullmatch(name):
            continue
        similar = most_similar(name, known, 0.7)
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


def _is_service_link(option: Option, value: str) -> bool:
    # Kubernetes sets NACOS_CORE_PORT=tcp://10.0.0.1:8848 in every pod if there is a service named nacos-core.
    return option.name.endswith("port") and value.startswith(("tcp://", "udp://"))


def _read_file(name: str) -> dict[str, object]:
    try:
        path = parse_path(name)
    except ValueError as error:
        raise SettingsError(f"cannot read the settings file {name}: {error}") from None
    return read_file(path, {option.name for option in OPTIONS}, ENVIRONMENT_PREFIX, _ALL_SECRETS)


def changed_options(settings: Settings) -> dict[str, str]:
    """Return the options that differ from the defaults of the command line, for logs. Secrets are never included."""
    defaults = {each.name: each.default for each in fields(Settings)} | _command_defaults()
    changed = {}
    for option in OPTIONS:
        value = getattr(settings, option.name)
        if value != defaults[option.name] and not _SECRET.search(option.name):
            changed[option.name] = _CREDENTIALS.sub("//***@", show(value))
    return changed
