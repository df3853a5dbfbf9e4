"""Settings for the Nacos image, translated to settings of this server.

An existing compose file for Nacos then starts with only the name of the image changed, or is refused with the reason.
"""

import re
import tomllib
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

from nacos_core import limits
from nacos_core.common.text_files import decode
from nacos_core.container.authentication import translate_authentication
from nacos_core.container.members import translate_members
from nacos_core.container.sources import Rank, Sources, describe, is_service_link
from nacos_core.errors import SettingsError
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
_PLATFORMS: Final = ("spring.datasource.platform", "spring.sql.init.platform")
_DATABASE_URLS: Final = ("db.url", "db.url.0", "nacos.plugin.datasource.db.url.0")
FIXED: Final = {
    "FUNCTION_MODE": (("", "all"), "the server always has all functions"),
    "NACOS_AUTH_TOKEN_EXPIRE_SECONDS": (("", "18000"), "logins are always valid for 18000 s"),
    "NACOS_CONSOLE_PORT": (("",), "the web console is on the same port as the API"),
    "NACOS_CONSOLE_CONTEXTPATH": (("", "/"), "the web console is always at /"),
    "NACOS_DEPLOYMENT_TYPE": (("", "merged", "console"), "server and console always run together"),
    "NACOS_AI_REGISTRY_ENABLED": (("", "false"), "there is no separate registry for AI clients"),
    "NACOS_AI_REGISTRY_PORT": (("",), "there is no separate registry for AI clients"),
    "NACOS_AUTH_ALLOW_ANONYMOUS_AI_ENABLE": (("", "false"), "there is no separate registry for AI clients"),
}
"""Variables for which the server has only one value: the values that need no message, and an explanation."""
TRANSLATED: Final = (
    *("NACOS_AUTH_ENABLE", "NACOS_AUTH_ADMIN_ENABLE", "NACOS_AUTH_CONSOLE_ENABLE", "NACOS_AUTH_SYSTEM_TYPE"),
    *("MODE", "NACOS_SERVERS", "MEMBER_LIST", "PREFER_HOST_MODE", "NACOS_SERVER_IP", "NACOS_APPLICATION_PORT"),
    *("NACOS_AUTH_TOKEN", "NACOS_AUTH_IDENTITY_KEY", "NACOS_AUTH_IDENTITY_VALUE"),
    *("EMBEDDED_STORAGE", "NACOS_CONSOLE_UI_ENABLED", "SERVER_SERVLET_CONTEXTPATH"),
)
_OF_THE_IMAGE: Final = {*NO_EFFECT, *DATABASE, *FIXED, *TRANSLATED}
_SWITCHES: Final = {
    "nacos.console.ui.enabled": "CONSOLE",
    "nacos.core.api.compatibility.client.enabled": "API_COMPATIBILITY_CLIENT",
    "nacos.core.api.compatibility.admin.enabled": "API_COMPATIBILITY_ADMIN",
    "nacos.core.api.compatibility.console.enabled": "API_COMPATIBILITY_CONSOLE",
}
_STRENGTHS: Final = {"console": 1, "observe": 1, **dict.fromkeys(("on", "true", "yes", "1"), 2)}
_UNDECIDED: Final = (
    "these variables are for the Nacos image, where applications need no login by default. Choose: "
    "NACOS_AUTH_ENABLE=true requires a login of everyone; with NACOS_AUTH_ENABLE=false, anyone who can reach this "
    "server can read and change all configurations and services"
)
_ACCESS_NOTES: Final = {
    "console": "only people log in: anyone who can reach this server can read and change configurations and services "
    "as an application. NACOS_AUTH_ENABLE=true requires a login of applications, too",
    "off": "authentication is off, as in the image of Nacos 2: anyone who can reach this server can read and change "
    "everything. NACOS_AUTH_ENABLE=true turns it on",
}


@dataclass(frozen=True, slots=True)
class Translation:
    """Settings as variables of this server, and messages about settings that cannot be translated."""

    settings: dict[str, str] = field(default_factory=dict)
    notes: list[str] = field(default_factory=list)
    removed: list[str] = field(default_factory=list)
    """Variables of Spring that have the prefix of this server. The node must not see them: it would refuse them."""
    database: list[str] = field(default_factory=list)
    """Settings with which Nacos would keep its data in a database, outside the container."""


def translate(
    environment: Mapping[str, str],
    is_own_host: Callable[[str], bool],
    homes: Iterable[Path] = (),
    arguments: Sequence[str] = (),
) -> Translation:
    """Translate the settings for the Nacos image. Variables of this server take precedence.

    Args:
        is_own_host: returns whether a host name or address belongs to this container.
        homes: folders that may contain ``conf`` and ``init.d``, as /home/nacos does.
        arguments: the command line of the node.

    Raises:
        SettingsError: a value is invalid, a setting about authentication or members is not understood, or variables
            for Nacos leave open whether applications must log in.
    """
    sources, own = Sources(environment, homes), read_own(environment, arguments)
    notes: list[str] = []
    given = {name: value.strip() for name, value in environment.items() if name in _OF_THE_IMAGE and value.strip()}
    _explain(sources, given, notes)
    database = _find_database(sources, given)
    sources.find(*NO_EFFECT, *DATABASE, *FIXED)
    _refuse_console(sources)
    chosen = _translate_plain(sources) | _translate_limits(sources, notes)
    is_pod = "STATEFULSET_NAME" in environment  # the chart sets authentication, and the pod has found the members
    may_open = given.get("NACOS_AUTH_ENABLE", "").lower() in ("false", "off", "no", "0") and not is_pod
    asked = translate_authentication(sources, own, notes, may_open=may_open)
    if given and asked != "on" and not (may_open or is_pod or "AUTH" in own):
        raise SettingsError(f"{', '.join(sorted(given))}: {_UNDECIDED}")
    if asked == "console" and not (may_open or is_pod or ENVIRONMENT_PREFIX + "AUTH" in environment):
        notes.append("applications must log in as well, unless NACOS_AUTH_ENABLE=false is set")
        asked = "on"
    if asked is not None or not is_pod:
        chosen |= _translate_access(asked, environment, own, notes)
    if not is_pod:
        chosen |= translate_members(
            sources,
            own,
            notes,
            port=own.get("PORT", chosen.get("PORT", "8848")),
            is_own_host=is_own_host,
            has_authentication=chosen.get("AUTH", own.get("AUTH", "off")).lower() in _STRENGTHS,
        )
    _name_unused(sources, notes)
    settings = {
        variable: value
        for name, value in chosen.items()
        if (variable := ENVIRONMENT_PREFIX + name) not in environment or is_service_link("", environment[variable])
    }
    removed = sorted(name for name in sources.used_variables() if name.startswith(ENVIRONMENT_PREFIX))
    return Translation(settings, notes, removed, database)


def find_homes(environment: Mapping[str, str]) -> list[Path]:
    """Return the folders in which files for Nacos may be mounted. In the image, all of them are /home/nacos."""
    data = Path(environment.get(ENVIRONMENT_PREFIX + "DATA", "nacos-data"))
    return [Path("/home/nacos"), data.absolute().parent, Path.cwd()]


def find_port(environment: Mapping[str, str]) -> str:
    """Return the HTTP port of the node that starts with these variables.

    Raises:
        SettingsError: a setting is invalid.
    """
    own = read_own(environment, ()).get("PORT")
    return own or _translate_plain(Sources(environment, find_homes(environment))).get("PORT", "8848")


def read_own(environment: Mapping[str, str], arguments: Sequence[str]) -> dict[str, str]:
    """Return the given settings of this server, by the names of their variables without the prefix."""
    own = {
        name.removeprefix(ENVIRONMENT_PREFIX): value
        for name, value in environment.items()
        if name.startswith(ENVIRONMENT_PREFIX) and not is_service_link("", value)
    }
    for argument, following in zip(arguments, [*arguments[1:], ""], strict=False):
        if found := re.fullmatch(r"--([a-z-]+)(?:=(.*))?", argument):
            own[found[1].replace("-", "_").upper()] = found[2] or following
    if own.get("CONFIG"):
        with suppress(OSError, ValueError):  # the node reports these errors
            in_file = tomllib.loads(decode(Path(own["CONFIG"]).read_bytes()).text)
            own = {name.upper(): str(value) for name, value in in_file.items()} | own
    return own


def _explain(sources: Sources, given: Mapping[str, str], notes: list[str]) -> None:
    unused = [name for name in NO_EFFECT if name in given and not re.search(r"(-D|--)nacos\.", given[name])]
    if unused:
        notes.append(f"{', '.join(unused)}: not needed, this server is no Java program")
    database = [name for name in DATABASE if name in given]
    database += map(str, sources.find(*_DATABASE_URLS))
    if database:
        notes.append(
            f"{', '.join(database)}: not used, this server stores its data itself, in its volume, and reads no "
            "database. `nacos-core migrate` copies the data (docs/guides/move-from-nacos.md)"
        )
    for name, (same, explanation) in FIXED.items():
        if given.get(name, "") not in same:
            notes.append(f"{name}={given[name]}: not supported, {explanation}")


def _find_database(sources: Sources, given: Mapping[str, str]) -> list[str]:
    """Return the settings that name a database. The file of the Nacos image has placeholders for one in any case."""
    found = [name for name in DATABASE if name in given and name.startswith("MYSQL")]
    for each in sources.find(*_PLATFORMS, *_DATABASE_URLS):
        with suppress(SettingsError):  # a placeholder without a value
            if not re.match(r"$|derby$|embedded$|jdbc:(derby|\w+://[:/])", sources.value(each).lower()):
                found.append(str(each))
    return found


def _refuse_console(sources: Sources) -> None:
    setting = sources.first("nacos.deployment.type")
    if setting is not None and sources.value(setting).lower() == "console":
        raise SettingsError(
            f"{setting} asks for a console without a server, but this container would be a second server with other "
            "data. Remove it: every node serves the web console on its HTTP port"
        )


def _translate_plain(sources: Sources) -> dict[str, str]:
    chosen = {}
    if port := sources.first("nacos.server.main.port") or sources.first("server.port"):
        chosen["PORT"] = sources.value(port)
    if paths := sources.find("nacos.server.contextPath", "server.servlet.contextPath"):
        chosen["CONTEXT_PATH"] = "/" + sources.value(paths[0]).strip("/")
    for name, variable in _SWITCHES.items():
        if switch := sources.first(name):
            chosen[variable] = "on" if sources.is_on(switch) else "off"
    return chosen


def _translate_limits(sources: Sources, notes: list[str]) -> dict[str, str]:
    check, length = (
        sources.first("nacos.core.param.check.enabled"),
        sources.first("nacos.naming.service.metadata.length"),
    )
    highest = limits.METADATA_CHARACTERS_MAX
    if check and not sources.is_on(check):
        notes.append(
            f"{check}: metadata may have {highest} characters, but names are checked (docs/reference/differences.md)"
        )
        return {"METADATA_MAX_LENGTH": str(highest)}
    if not length:
        return {}
    if not re.fullmatch("[0-9]{1,10}", text := sources.value(length)):
        raise SettingsError(f"{length} must be a number of characters, not {text!r}")
    if (count := min(max(int(text), 1024), highest)) != int(text):
        notes.append(f"{length}: {text} is not supported, metadata may have {count} characters")
    return {"METADATA_MAX_LENGTH": str(count)}


def _translate_access(
    asked: str | None, environment: Mapping[str, str], own: Mapping[str, str], notes: list[str]
) -> dict[str, str]:
    """Return the settings for the access that Nacos would give. Without any wish, everyone must log in."""
    strength, own_strength = _STRENGTHS.get(asked or "", 0), _STRENGTHS.get(own.get("AUTH", "").lower(), 0)
    if ENVIRONMENT_PREFIX + "AUTH" in environment:
        if strength > own_strength:
            raise SettingsError(
                f"NACOS_CORE_AUTH={own['AUTH']} contradicts settings for Nacos that ask for more authentication: "
                "remove one of them"
            )
        return {}
    if asked is not None and own_strength >= max(strength, 1):  # a variable would override the settings file
        asked = own["AUTH"].lower() if own_strength == 1 else "on"
    if asked in _STRENGTHS and "ADMIN_PASSWORD" not in own:
        notes.append(
            "with authentication, the first start generates the password of nacos, and scripts cannot set it through "
            "the API. NACOS_CORE_ADMIN_PASSWORD sets it"
        )
    if asked is None or asked == "on":
        return {"AUTH": "on"}
    notes.append(_ACCESS_NOTES["off" if asked == "off" else "console"])
    return {"INSECURE": "on", "AUTH": asked}


def _name_unused(sources: Sources, notes: list[str]) -> None:
    properties = []
    for each in sources.unused():
        if each.rank is Rank.FILE or (not each.is_variable and each.key.startswith("nacos")):
            properties.append(each)
        elif re.match("NACOS_(?!CORE_)", each.origin) and each.origin not in _OF_THE_IMAGE:
            notes.append(f"{each.origin}: unknown variable, ignored")
    if properties:
        notes.append(f"{describe(properties)}: no effect")
