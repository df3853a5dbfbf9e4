"""Environment variables of the Nacos image, translated to settings of this server.

An existing compose file for Nacos then starts with only the name of the image changed.
"""

import hashlib
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Final

from nacos_core.errors import SettingsError
from nacos_core.peers.addresses import Member, parse_member
from nacos_core.settings import ENVIRONMENT_PREFIX

NO_EFFECT: Final = (
    *("JVM_XMS", "JVM_XMX", "JVM_XMN", "JVM_MS", "JVM_MMS", "JAVA_OPT", "JAVA_OPT_EXT", "NACOS_DEBUG"),
    *("TOMCAT_ACCESSLOG_ENABLED", "DB_POOL_CONNECTION_TIMEOUT", "NACOS_AUTH_CACHE_ENABLE", "NACOS_EXT_PLUGIN_DIRS"),
    *("USE_ONLY_SITE_INTERFACES", "PREFERRED_NETWORKS", "IGNORED_INTERFACES"),
)
"""Variables about the Java process and about things that this server finds out itself."""
DATABASE: Final = (
    *("SPRING_DATASOURCE_PLATFORM", "MYSQL_SERVICE_HOST", "MYSQL_SERVICE_PORT", "MYSQL_SERVICE_DB_NAME"),
    *("MYSQL_SERVICE_USER", "MYSQL_SERVICE_PASSWORD", "MYSQL_SERVICE_DB_PARAM", "MYSQL_DATABASE_NUM"),
)
FIXED: Final = {
    "SERVER_SERVLET_CONTEXTPATH": (("", "/nacos"), "the API is always under /nacos"),
    "FUNCTION_MODE": (("", "all"), "the server always has all functions"),
    "NACOS_AUTH_SYSTEM_TYPE": (("", "nacos"), "set NACOS_CORE_LDAP_URL or NACOS_CORE_OIDC_ISSUER instead"),
    "NACOS_AUTH_TOKEN_EXPIRE_SECONDS": (("", "18000"), "logins are always valid for 18000 s"),
    "NACOS_CONSOLE_PORT": (("",), "the web console is on the same port as the API"),
    "NACOS_CONSOLE_CONTEXTPATH": (("", "/"), "the web console is always at /"),
    "NACOS_DEPLOYMENT_TYPE": (("", "merged"), "server and console always run together"),
    "NACOS_AI_REGISTRY_ENABLED": (("", "false"), "there is no separate registry for AI clients"),
    "NACOS_AI_REGISTRY_PORT": (("",), "there is no separate registry for AI clients"),
    "NACOS_AUTH_ALLOW_ANONYMOUS_AI_ENABLE": (("", "false"), "there is no separate registry for AI clients"),
}
"""Variables for which the server has only one value: the values that mean the same, and an explanation."""
_AUTH_SWITCHES: Final = ("NACOS_AUTH_ENABLE", "NACOS_AUTH_ADMIN_ENABLE", "NACOS_AUTH_CONSOLE_ENABLE")
TRANSLATED: Final = (
    *_AUTH_SWITCHES,
    *("MODE", "NACOS_SERVERS", "MEMBER_LIST", "PREFER_HOST_MODE", "NACOS_SERVER_IP", "NACOS_APPLICATION_PORT"),
    *("NACOS_AUTH_TOKEN", "NACOS_AUTH_IDENTITY_KEY", "NACOS_AUTH_IDENTITY_VALUE"),
    *("EMBEDDED_STORAGE", "NACOS_CONSOLE_UI_ENABLED"),
)
_KNOWN: Final = {*NO_EFFECT, *DATABASE, *FIXED, *TRANSLATED}
_PUBLISHED: Final = ("SecretKey0123456789", "VGhpc0lzTXlDdXN0b21TZWNyZXRLZXkwMTIzNDU2Nzg=")
"""Beginnings of tokens in the documentation of Nacos, which are no secrets."""


@dataclass(frozen=True, slots=True)
class Translation:
    """Settings as variables of this server, and messages about variables that cannot be translated."""

    settings: dict[str, str] = field(default_factory=dict)
    notes: list[str] = field(default_factory=list)


def translate(environment: Mapping[str, str], is_own_host: Callable[[str], bool]) -> Translation:
    """Translate the variables of the Nacos image. Variables of this server take precedence.

    Args:
        is_own_host: returns whether a host name or address belongs to this container.

    Raises:
        SettingsError: a value is invalid.
    """
    result = Translation()
    given = {name: value.strip() for name, value in environment.items() if name in _KNOWN and value.strip()}
    _explain(environment, given, result.notes)
    chosen = result.settings
    if "NACOS_APPLICATION_PORT" in given:
        chosen["PORT"] = given["NACOS_APPLICATION_PORT"]
    if given.get("NACOS_CONSOLE_UI_ENABLED", "").lower() == "false":
        chosen["CONSOLE"] = "off"
    _translate_authentication(environment, given, result)
    _translate_members(environment, given, result, is_own_host)
    for name in list(chosen):
        variable = ENVIRONMENT_PREFIX + name
        value = chosen.pop(name)
        if variable not in environment:
            chosen[variable] = value
    return result


def _explain(environment: Mapping[str, str], given: Mapping[str, str], notes: list[str]) -> None:
    unused = [name for name in NO_EFFECT if name in given]
    if unused:
        notes.append(f"{', '.join(unused)}: not needed, this server is no Java program")
    database = [name for name in DATABASE if name in given]
    if database:
        notes.append(f"{', '.join(database)}: not used, this server stores its data itself and reads no database")
    for name, (same, explanation) in FIXED.items():
        if given.get(name, "") not in same:
            notes.append(f"{name}={given[name]}: not supported, {explanation}")
    for name in sorted(environment):
        is_other = name.startswith("NACOS_") and not name.startswith(ENVIRONMENT_PREFIX) and name not in _KNOWN
        if is_other and not _is_service_link(name, environment[name]):
            notes.append(f"{name}: unknown variable, ignored")


def _is_service_link(name: str, value: str) -> bool:
    """Return whether Kubernetes or Docker has set this variable for a service whose name begins with nacos."""
    return value.startswith(("tcp://", "udp://")) or "_SERVICE_" in name or "_PORT_" in name or name.endswith("_NAME")


def _translate_authentication(environment: Mapping[str, str], given: Mapping[str, str], result: Translation) -> None:
    """Follow the Nacos image, where authentication is off by default, only if its variables are used."""
    switches = {name: given.get(name, "false").lower() for name in _AUTH_SWITCHES}
    for name, switch in switches.items():
        if switch not in ("true", "false"):
            raise SettingsError(f"{name} = {switch!r}: must be true or false")
    if ENVIRONMENT_PREFIX + "AUTH" in environment:
        return
    if not given or switches["NACOS_AUTH_ENABLE"] == "true":
        result.settings["AUTH"] = "on"
        return
    result.settings["INSECURE"] = "on"
    if "true" in switches.values():
        result.settings["AUTH"] = "console"
        result.notes.append(
            "only people log in: anyone who can reach this server can read and change configurations and services as "
            "an application. NACOS_AUTH_ENABLE=true requires a login of applications, too"
        )
        return
    result.notes.append(
        "authentication is off, as in the image of Nacos: anyone who can reach this server can read and change "
        "everything. NACOS_AUTH_ENABLE=true turns it on"
    )


def _translate_members(
    environment: Mapping[str, str], given: Mapping[str, str], result: Translation, is_own_host: Callable[[str], bool]
) -> None:
    mode = given.get("MODE", "cluster").lower()
    if mode not in ("standalone", "cluster"):
        raise SettingsError(f"MODE = {mode!r}: must be standalone or cluster")
    source = next((name for name in ("NACOS_SERVERS", "MEMBER_LIST") if name in given), "")
    if mode == "standalone" or not source or ENVIRONMENT_PREFIX + "CLUSTER" in environment:
        return
    port = environment.get(ENVIRONMENT_PREFIX + "PORT", given.get("NACOS_APPLICATION_PORT", "8848"))
    members = [_parse(text, port, source) for text in given[source].replace(",", " ").split()]
    own_name = given.get("NACOS_SERVER_IP")
    own = [each for each in members if (each.host == own_name if own_name else is_own_host(each.host))]
    own = own if len(own) <= 1 else [each for each in own if str(each.port) == port]
    listed = ",".join(str(each) for each in members)
    if len(own) != 1 and ENVIRONMENT_PREFIX + "ADVERTISE" not in environment:
        place = f"NACOS_SERVER_IP={own_name}" if own_name else "this container"
        raise SettingsError(f"{source}: {len(own)} of the members {listed} are {place}; exactly one must be")
    result.settings["CLUSTER"] = listed
    if own:
        result.settings["ADVERTISE"] = own[0].name
    if not {ENVIRONMENT_PREFIX + "CLUSTER_SECRET", ENVIRONMENT_PREFIX + "CLUSTER_SECRET_FILE"} & environment.keys():
        has_authentication = environment.get(ENVIRONMENT_PREFIX + "AUTH", result.settings.get("AUTH", "off")) != "off"
        result.settings["CLUSTER_SECRET"] = _derive_secret(given, has_authentication=has_authentication)


def _parse(text: str, port: str, source: str) -> Member:
    """Parse ``host``, ``host:port`` or ``host:port?raft_port=...``."""
    address = text.partition("?")[0]
    try:
        return parse_member(address if ":" in address else f"{address}:{port}")
    except SettingsError as error:
        raise SettingsError(f"{source}: {error}") from None


def _derive_secret(given: Mapping[str, str], *, has_authentication: bool) -> str:
    """Derive the secret of the members from the values that all servers of a Nacos cluster share.

    The member list is not one of these values: it differs between members while the cluster grows.
    Without authentication, every client can change everything anyway, so the secret need not be strong there.
    """
    token = given.get("NACOS_AUTH_TOKEN", "")
    if has_authentication and (not token or token.startswith(_PUBLISHED)):
        problem = "is published in the documentation of Nacos" if token else "is missing"
        raise SettingsError(
            f"NACOS_AUTH_TOKEN {problem}, so any host could join the cluster: give all members the same random value, "
            "or NACOS_CORE_CLUSTER_SECRET"
        )
    shared = (token, *(given.get(f"NACOS_AUTH_IDENTITY_{part}", "") for part in ("KEY", "VALUE")))
    return hashlib.sha256("\n".join(shared).encode()).hexdigest()
