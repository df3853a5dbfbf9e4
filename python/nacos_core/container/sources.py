"""Collects the settings that the Nacos image would get, from all places and with the precedence of Spring."""

import os
import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from enum import IntEnum, auto
from pathlib import Path
from typing import Final

from nacos_core.container.documents import SUFFIXES, Document, parse_json, read_documents, unreadable
from nacos_core.errors import SettingsError
from nacos_core.settings import ENVIRONMENT_PREFIX, OPTIONS, OTHER_VARIABLES


class Rank(IntEnum):
    """Places of settings. Earlier ones override later ones."""

    ARGUMENT = auto()
    JSON = auto()
    LAST_JAVA_OPTION = auto()
    START_SCRIPT = auto()
    JAVA_OPTION = auto()
    LAUNCHER_OPTION = auto()
    TOOL_OPTION = auto()
    VARIABLE = auto()
    FILE = auto()
    IMAGE_FILE = auto()


_OF_START_SCRIPT: Final = {
    "NACOS_AUTH_ENABLE": "nacos.core.auth.enabled",
    "NACOS_AUTH_ADMIN_ENABLE": "nacos.core.auth.admin.enabled",
    "NACOS_AUTH_CONSOLE_ENABLE": "nacos.core.auth.console.enabled",
    "NACOS_SERVER_IP": "nacos.server.ip",
    "MEMBER_LIST": "nacos.member.list",
    "NACOS_DEPLOYMENT_TYPE": "nacos.deployment.type",
}
"""Variables that the start script of the image passes to Java, and their properties."""
_OF_IMAGE_FILE: Final = {
    "NACOS_APPLICATION_PORT": "server.port",
    "NACOS_AUTH_SYSTEM_TYPE": "nacos.core.auth.system.type",
    "NACOS_AUTH_TOKEN": "nacos.core.auth.plugin.nacos.token.secret.key",
    "NACOS_AUTH_IDENTITY_KEY": "nacos.core.auth.server.identity.key",
    "NACOS_AUTH_IDENTITY_VALUE": "nacos.core.auth.server.identity.value",
}
"""Variables that the application.properties of the image refers to, and their properties."""
_JAVA_OPTIONS: Final = {
    "_JAVA_OPTIONS": Rank.LAST_JAVA_OPTION,
    "JAVA_OPT": Rank.JAVA_OPTION,
    "JDK_JAVA_OPTIONS": Rank.LAUNCHER_OPTION,
    "JAVA_TOOL_OPTIONS": Rank.TOOL_OPTION,
}
"""Variables whose -D options reach Java. JAVA_OPT_EXT follows the name of the program, so only its -- options count."""
_HAS_OPTIONS: Final = re.compile(r"""(?:^|[\s"',;])(?:-D|--)(?:nacos|spring)\.""")
_WRONG_SEPARATOR: Final = re.compile(r"[,;]+(?=-[-DX])|(?<=\w)(?=-D(?:nacos|spring)\.)")
"""Java does not split options here, but their author meant it to."""
_OPTIONS_FILE: Final = re.compile(r"@|-XX:(?:VMOptionsFile|Flags)=")
_PLACEHOLDER: Final = re.compile(r"\$\{([^${}:]*)(?::-?([^{}]*))?\}")
"""An innermost placeholder. Some versions of the image write defaults as a shell does, with :-."""
_NESTING_COUNT_MAX: Final = 10
_FILES_COUNT_MAX: Final = 100
_SWITCH_VALUES: Final = {
    **dict.fromkeys(("true", "on", "yes", "1"), True),
    **dict.fromkeys(("false", "off", "no", "0"), False),
}
_OWN_VARIABLES: Final = {ENVIRONMENT_PREFIX + name.upper() for name in (*(o.name for o in OPTIONS), *OTHER_VARIABLES)}


def to_key(name: str) -> str:
    """Return the form that all spellings of a name share: its letters and digits in lower case."""
    return re.sub(r"[^a-z0-9]", "", name.lower())


@dataclass(frozen=True, slots=True)
class Setting:
    """A value for a property of Nacos, and its origin."""

    name: str
    """Name of the property. Variables have dots instead of underscores here."""
    text: str
    """The value, with its placeholders."""
    rank: Rank
    origin: str
    """Name of the variable, or path of the file."""
    is_certain: bool = True
    """False: some or all versions of Nacos ignore this place."""

    @property
    def key(self) -> str:
        """Return the form that all spellings of the name share."""
        return to_key(self.name)

    @property
    def is_variable(self) -> bool:
        """Return whether the setting is a variable of its own."""
        return self.rank in (Rank.START_SCRIPT, Rank.VARIABLE, Rank.IMAGE_FILE)

    def __str__(self) -> str:
        return describe([self])


def describe(settings: Iterable[Setting]) -> str:
    """Return the names and origins of settings, for a message."""
    variables: list[str] = []
    names: dict[str, list[str]] = {}
    for each in settings:
        if each.is_variable:
            variables.append(each.origin)
        else:  # with a mistyped separator, the name includes the value, which may be secret
            names.setdefault(each.origin, []).append(re.split(r"[^\w.\[\]-]", each.name, maxsplit=1)[0])
    return ", ".join([*variables, *(f"{', '.join(found)} in {origin}" for origin, found in names.items())])


class Sources:
    """All settings for Nacos in a container. It remembers which of them were asked for.

    Args:
        homes: folders that may contain ``conf`` and ``init.d``, as /home/nacos does.

    Raises:
        SettingsError: a place with settings cannot be read.
    """

    def __init__(self, environment: Mapping[str, str], homes: Iterable[Path] = ()) -> None:
        self.environment = environment
        self._used: set[Setting] = set()
        self._settings = [*_read_variables(environment), *_read_options(environment)]
        for each in self.find("spring.application.json"):
            document = parse_json(each.text, str(each)) if each.text else {}
            self._settings += _to_settings(document, Rank.JSON, str(each), is_certain=each.is_certain)
        named = [self.value(each) for each in self.find("nacos.home")] + [environment.get("BASE_DIR", "")]
        self.homes = list(dict.fromkeys(home.absolute() for home in (*(Path(n) for n in named if n), *homes)))
        self._read_files()

    def find(self, *names: str) -> list[Setting]:
        """Return the settings of these properties in any spelling, the one with the highest precedence first."""
        keys = {to_key(name) for name in names}
        found = sorted((each for each in self._settings if each.key in keys), key=lambda each: each.rank)
        self._used.update(found)
        return found

    def first(self, *names: str) -> Setting | None:
        """Return the setting that applies, unless its value is empty."""
        found = self.find(*names)
        return found[0] if found and self.value(found[0]) else None

    def matching(self, pattern: re.Pattern[str]) -> list[Setting]:
        """Return the settings that nothing has asked for yet and whose keys begin with the pattern."""
        found = [each for each in self.unused() if pattern.match(each.key)]
        self._used.update(found)
        return found

    def unused(self) -> list[Setting]:
        """Return the settings that nothing has asked for, also not a placeholder."""
        named = {to_key(name) for each in self._settings for name in re.findall(r"\$\{([^${}:]*)", each.text)}
        return [
            each for each in self._settings if each not in self._used and not (each.is_variable and each.key in named)
        ]

    def used_variables(self) -> set[str]:
        """Return the names of the variables that were asked for."""
        return {each.origin for each in self._used if each.is_variable}

    def value(self, setting: Setting) -> str:
        """Return the value with all placeholders ``${NAME}`` and ``${NAME:default}`` replaced.

        Raises:
            SettingsError: a placeholder has no value.
        """

        def replace(found: re.Match[str]) -> str:
            name, default = found.groups()
            known = [each.text for each in self.find(name) if each.text and each is not setting]
            text = self.environment.get(name, "").strip() or (known[0] if known else default)
            if text is None:
                raise SettingsError(f"{setting} refers to {name}, which is not set")
            return str(text)

        text = setting.text
        for _ in range(_NESTING_COUNT_MAX):
            text, count = _PLACEHOLDER.subn(replace, text)
            if not count:
                return text.strip()
        raise SettingsError(f"the placeholders of {setting} refer to each other")

    def is_on(self, setting: Setting) -> bool:
        """Return the value of a switch.

        Raises:
            SettingsError: Spring would not accept the value.
        """
        value = self.value(setting)
        if value.lower() not in _SWITCH_VALUES:
            raise SettingsError(f"{setting} = {value!r}: must be true or false")
        return _SWITCH_VALUES[value.lower()]

    def _read_files(self) -> None:
        """Read files until they name no further ones. A file overrides those that were read before it."""
        read: set[Path] = set()
        while path := next((each for each in self._files() if each not in read), None):
            if len(read) == _FILES_COUNT_MAX:
                raise SettingsError(f"more than {_FILES_COUNT_MAX} files have settings for Nacos, among them {path}")
            read.add(path)
            # Whether Nacos reads any other file depends on its version and its profiles.
            is_main = any(path == home / "conf" / "application.properties" for home in self.homes)
            for document in read_documents(path):
                has_condition = any(re.match(r"springconfigactivate|springprofiles$", to_key(n)) for n in document)
                is_certain = is_main and not has_condition
                self._settings[:0] = _to_settings(document, Rank.FILE, str(path), is_certain=is_certain)

    def _files(self) -> Iterator[Path]:
        stems = ["application", "custom", *self._listed("springconfigname")]
        profiles = ["default", "standalone", *self._listed("springprofiles(active|include|default|group.*)")]
        names = [
            f"{stem}{profile}{suffix}"
            for profile in ("", *(f"-{each}" for each in profiles))
            for stem in stems
            for suffix in reversed(SUFFIXES)
        ]
        for home in self.homes:
            for folder in ("conf", ".", "config", "init.d"):
                yield from existing(home / folder, names)
        for location in self._listed("springconfig(location|additionallocation|import)"):
            text = location.removeprefix("optional:")
            if text.startswith("classpath:"):  # the program of Nacos, and conf
                continue
            text = re.sub(r"^file:(//)?", "", text)
            if re.search(r"^\w+:|[*\[]", text):
                kind = text.partition("//")[0]
                raise SettingsError(f"cannot read the settings at {kind}: name a file or folder in spring.config")
            path = Path(text).absolute()
            if text.endswith("/") or os.path.isdir(path):
                yield from existing(path, names)
            else:
                yield from [path] if not location.startswith("optional:") else existing(path.parent, [path.name])
                yield from existing(path.parent, [f"{path.stem}-{each}{path.suffix}" for each in profiles])

    def _listed(self, pattern: str) -> list[str]:
        """Return the items of all lists whose keys match. Items may also have keys of their own, with an index."""
        found = [each for each in self._settings if re.fullmatch(rf"{pattern}\d*", each.key)]
        self._used.update(found)
        return [item.strip() for each in found for item in re.split("[,;]", self.value(each)) if item.strip()]


def existing(folder: Path, names: list[str]) -> list[Path]:
    """Return the entries of a folder that have one of these names.

    Raises:
        SettingsError: the folder exists, but cannot be read.
    """
    try:
        present = set(os.listdir(folder))
    except FileNotFoundError, NotADirectoryError:
        return []
    except OSError as error:
        raise unreadable(folder, error) from None
    return [folder / name for name in names if name in present]


def is_service_link(name: str, value: str) -> bool:
    """Return whether Kubernetes or Docker has set this variable for a service or a linked container."""
    return value.startswith(("tcp://", "udp://")) or bool(
        re.search(r"_SERVICE_(HOST$|PORT)|_PORT_\d|^NACOS\w*_(NAME$|ENV_)", name)
    )


def _read_variables(environment: Mapping[str, str]) -> Iterator[Setting]:
    for name, given in sorted(environment.items()):
        text = given.strip()
        if name in _OWN_VARIABLES or is_service_link(name, text):
            continue
        if name not in _OF_START_SCRIPT | _OF_IMAGE_FILE:
            yield Setting(name.replace("_", "."), text, Rank.VARIABLE, name)
        elif text and name in _OF_START_SCRIPT:
            yield Setting(_OF_START_SCRIPT[name], text, Rank.START_SCRIPT, name)
        elif text:
            yield Setting(_OF_IMAGE_FILE[name], text, Rank.IMAGE_FILE, name)


def _read_options(environment: Mapping[str, str]) -> Iterator[Setting]:
    """Yield the options of Java and Spring, also from variables that Nacos does not read, such as JAVA_OPTS."""
    for variable, text in sorted(environment.items()):
        if not (re.search("(JAVA|JVM).*OPT", variable) or _HAS_OPTIONS.search(text)):
            continue
        found: dict[str, Setting] = {}
        words = text.split()
        for word in _WRONG_SEPARATOR.sub(" ", text).split():
            if _OPTIONS_FILE.match(word):
                raise SettingsError(f"{variable} names a file of options, {word}: put its options into the variable")
            option, _, value = (part.strip("\"'") for part in word.partition("="))
            is_plain = word in words and word in (option, f"{option}={value}")
            if option.startswith("--"):
                yield Setting(option[2:], value, Rank.ARGUMENT, variable, is_plain and variable == "JAVA_OPT_EXT")
            elif not option.startswith("-X"):
                name = option.removeprefix("-D")
                rank = Rank.LAST_JAVA_OPTION if variable == "JAVA_OPT_EXT" else _JAVA_OPTIONS.get(variable)
                is_certain = is_plain and name != option and variable in _JAVA_OPTIONS
                found[name] = Setting(name, value, rank or Rank.JAVA_OPTION, variable, is_certain)
        yield from found.values()


def _to_settings(document: Document, rank: Rank, origin: str, *, is_certain: bool) -> list[Setting]:
    return [Setting(name, text, rank, origin, is_certain) for name, text in document.items()]
