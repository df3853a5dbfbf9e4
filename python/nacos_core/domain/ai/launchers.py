"""Builds the command that starts a package of a ``server.json``. The node only stores it, and never runs it."""

import re
from collections.abc import Iterable
from typing import Final, NamedTuple

from nacos_core.domain.ai.shapes import Object, refuse


class _Launcher(NamedTuple):
    programs: tuple[str, ...]
    """The default, and others with the same options."""
    options: tuple[tuple[str, ...], ...]
    """Options that it always needs, each with its other spellings."""
    registry_option: str = ""
    registry_path: str = ""
    """What that option needs after a URL without a path."""


_LAUNCHERS: Final = {
    "npm": _Launcher(("npx",), (("-y", "--yes"),), "--registry"),
    "pypi": _Launcher(("uvx",), (), "--default-index", "/simple"),
    "nuget": _Launcher(("dnx",), (("--yes", "-y"),), "--source", "/v3/index.json"),
    "oci": _Launcher(("docker", "podman"), (("-i", "--interactive", "-it"), ("--rm",))),
}
_SOURCE_OPTIONS: Final = ("--from", "--package", "-p")
"""Options that name the package. The name of its program follows."""
_SIGNS_OF_VALUE: Final = frozenset({"format", "valueHint", "choices", "placeholder", "isSecret"})
FILLED_CHARACTERS_MAX: Final = 64 * 1024
"""Total length of the values in one template. It could repeat a long value thousands of times."""

_find_variables = re.compile(r"\{([^{}]+)\}")
_find_separator = re.compile(r"\[|@|==").search


def fill_in(template: str, variables: Object) -> tuple[str, list[str]]:
    """Replace ``{name}`` by the value or default of a variable. Return the text, and the names that have neither."""
    missing: list[str] = []
    filled_count = 0

    def replace(found: re.Match[str]) -> str:
        nonlocal filled_count
        if (variable := variables.get(found[1])) is None:
            return found[0]
        if value := variable.get("value") or variable.get("default"):
            filled_count += len(str(value))
            if filled_count > FILLED_CHARACTERS_MAX:
                raise refuse("variables", f"put more than {FILLED_CHARACTERS_MAX} characters into {template[:40]!r}")
            return str(value)
        missing.append(found[1])
        return _placeholder(found[1])

    return _find_variables.sub(replace, template), missing


def build_command(package: Object, path: str) -> Object:
    """Return ``command``, ``args`` and ``env``. Values that the user must give are written as ``${NAME}``.

    Raises:
        Refused: no command makes this package a server on standard input and output.
    """
    launcher, kind = _find_launcher(package, path), package["registryType"]
    given = _list_words(package.get("runtimeArguments", ()), is_for_runtime=True)
    program = _choose_program(package, launcher, path, has_arguments=bool(given))
    environment = _build_environment(package)
    if kind == "oci" and given[:1] == ["run"]:  # it comes first, before the options that are added
        given = given[1:]
    options = _list_missing_options(package, launcher, given, environment)
    own = _list_words(package.get("packageArguments", ()), is_for_runtime=False)
    if kind == "nuget" and own:
        own.insert(0, "--")
    words = [*options, *_place_package(given, _build_reference(package), path), *own]
    return {"command": program, "args": words} | ({"env": environment} if environment else {})


def _find_launcher(package: Object, path: str) -> _Launcher:
    kind, identifier, transport = package["registryType"], package["identifier"], package["transport"]["type"]
    if transport != "stdio":
        raise refuse(f"{path}.transport", f"is {transport}: start the package, and add its address to `remotes`")
    if kind not in _LAUNCHERS:
        raise refuse(f"{path}.registryType", f"is {kind[:40]!r}, but only {', '.join(_LAUNCHERS)} have a command")
    if identifier.startswith("-") or any(each.isspace() for each in identifier):
        raise refuse(f"{path}.identifier", f"is no name of a package: {identifier[:80]!r}")
    return _LAUNCHERS[kind]


def _choose_program(package: Object, launcher: _Launcher, path: str, *, has_arguments: bool) -> str:
    """Return the program of the hint if it is a known one. The default replaces another, unless that has arguments."""
    default = launcher.programs[0]
    hint: str = package.get("runtimeHint") or default
    if hint in launcher.programs:
        return hint
    if has_arguments:
        raise refuse(f"{path}.runtimeHint", f"is {hint[:40]!r}, but only {default} installs it")
    return default


def _list_missing_options(
    package: Object, launcher: _Launcher, given: list[str], environment: dict[str, str]
) -> list[str]:
    """Return the words that the launcher needs before the given ones."""
    named = {each.partition("=")[0] for each in given}
    options = [spellings[0] for spellings in launcher.options if named.isdisjoint(spellings)]
    if package["registryType"] == "oci":
        for name in environment:  # a container gets only the variables that its command names
            if name not in named:
                options += ["-e", name]
        return ["run", *options]
    registry, place = _read_registry(package)
    if registry:  # the default registry of a client may have another package with this name
        options.append(f"{launcher.registry_option}={registry}{'' if '/' in place else launcher.registry_path}")
    return options


def _build_reference(package: Object) -> str:
    """Return the identifier with the version, unless it has one. That of an image also names its registry."""
    identifier: str = package["identifier"]
    is_image = package["registryType"] == "oci"
    _, place = _read_registry(package)
    if is_image and place and not identifier.startswith(f"{place}/"):
        identifier = f"{place}/{identifier}"
    without_extras = identifier.partition("[")[0]
    if not package.get("version") or _without_version(without_extras) != without_extras:
        return identifier
    return f"{identifier}{':' if is_image else '@'}{package['version']}"


def _read_registry(package: Object) -> tuple[str, str]:
    """Return the URL of the registry with and without its scheme; empty texts if the package names none."""
    url = package.get("registryBaseUrl", "").rstrip("/")
    return url, url.rpartition("://")[2]


def _list_words(arguments: Iterable[Object], *, is_for_runtime: bool) -> list[str]:
    words = []
    for each in arguments:
        words += _to_words(each, is_for_runtime=is_for_runtime)
    return words


def _place_package(words: list[str], reference: str, path: str) -> list[str]:
    """Return the arguments of a launcher with the package. Many files already name it there."""
    name = _without_version(reference)
    for place, word in enumerate(words):
        before = words[place - 1] if place else ""
        given = _without_version(word)
        if given == name or ("/" in given and name.endswith(f"/{given}")):  # an image, without its registry
            own = name + word.removeprefix(given) if given != word else reference
            words = [*words[:place], own, *words[place + 1 :]]
            return [*words, name] if before in _SOURCE_OPTIONS and place == len(words) - 1 else words
        if not word.startswith("-") and (not before.startswith("-") or before in ("-y", "--yes", "-i", "--rm")):
            text = f"has {word[:40]!r}, which would be started instead of the package: move it to `packageArguments`"
            raise refuse(f"{path}.runtimeArguments", text)
    return [*words, name if "--from" in words else reference]


def _without_version(reference: str) -> str:
    found = _find_separator(reference, 1)
    colon = reference.find(":", max(reference.rfind("/"), 1))  # one before a slash belongs to the port of a registry
    return reference[: min(found.start() if found else len(reference), colon if colon > 0 else len(reference))]


def _build_environment(package: Object) -> dict[str, str]:
    environment = {}
    for each in package.get("environmentVariables", ()):
        value = _read_value(each) or (each.get("isRequired") and f"${{{each['name']}}}")
        if value and each["name"]:  # published files have entries without a name
            environment[each["name"]] = value
    return environment


def _read_value(given: Object) -> str:
    """Return the value or the default of an input. It is empty if an optional input needs an optional variable."""
    variables = given.get("variables", {})
    value, missing = fill_in(given.get("value") or given.get("default", ""), variables)
    is_needed = given.get("isRequired") or any(variables[name].get("isRequired") for name in missing)
    return value if is_needed or not missing else ""


def _to_words(argument: Object, *, is_for_runtime: bool) -> list[str]:
    """Return an argument as words of a command line; none for an optional one without a value."""
    value, name, is_required = _read_value(argument), argument.get("name", ""), argument.get("isRequired", False)
    if argument["type"] == "positional":
        is_needed = is_required or is_for_runtime  # an option before it would take the package as its value
        return [value or _placeholder(argument.get("valueHint") or name)] if value or is_needed else []
    if argument.get("format") == "boolean" and value.lower() in ("", "true", "false"):
        return [name] if value.lower() == "true" or (is_required and not value) else []
    if value:
        return [name, value]
    # The format has no type for flags. A described option of a package usually expects a value from the user.
    is_bare = _SIGNS_OF_VALUE.isdisjoint(argument) and not argument.get("value")
    if is_bare and (is_for_runtime or not argument.get("description")):
        return [name]
    return [name, _placeholder(argument.get("valueHint") or name)] if is_required else []


def _placeholder(name: str) -> str:
    return "${" + (re.sub(r"\W+", "_", name).strip("_").upper() or "VALUE") + "}"
