"""Converts a ``server.json`` of the official MCP registry, in any revision of its schema, to a specification of Nacos.

Its first usable remote becomes the protocol and the address. Without one, its first usable package becomes a command.
"""

import re
from collections.abc import Mapping
from typing import Final, NamedTuple
from urllib.parse import urlsplit

import msgspec

from nacos_core.common.addresses import join_address, strip_brackets
from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.domain.ai import launchers
from nacos_core.domain.ai.rules import Reason, Refused, spell_version
from nacos_core.domain.ai.shapes import (
    Default,
    Entries,
    Object,
    Required,
    Shape,
    Then,
    conform,
    refuse,
    to_snake_case,
)
from nacos_core.formats.spaces import add_hint

SERVER_JSON_VALUES_COUNT_MAX: Final = 20_000
"""Commas and opening brackets, because the time of a conversion depends on the number of values."""

_ROOT: Final = "server"
_PROTOCOLS: Final = {"streamable-http": "mcp-streamable", "sse": "mcp-sse"}
_SPELLINGS: Final = {"http": "streamable-http", "streamable": "streamable-http", "docker": "oci"}
"""Names of transports and registries in early files."""
_DEFAULT_PORTS: Final = {"http": 80, "https": 443}
_REPLACED: Final = ("remotes", "packages", "icons", "remoteServerConfig", "localServerConfig")
"""An update removes these fields unless the new file gives them."""
_NULL: Final = msgspec.Raw(b"null")

_find_placeholders = re.compile(r"\$\{[^{}]+\}").findall


class Converted(NamedTuple):
    """The parameters ``serverSpecification`` and ``endpointSpecification``."""

    specification: Object
    endpoint: Object | None = None


class _Signs(msgspec.Struct, rename="camel"):
    """The fields that tell the two formats apart."""

    schema: msgspec.Raw = msgspec.field(default=_NULL, name="$schema")
    old_version: msgspec.Raw = msgspec.field(default=_NULL, name="version_detail")
    server: msgspec.Raw = _NULL
    remotes: msgspec.Raw = _NULL
    packages: msgspec.Raw = _NULL
    protocol: str | None = None
    remote_server_config: msgspec.Raw = _NULL
    local_server_config: msgspec.Raw = _NULL


def _spell_both(fields: Mapping[str, Shape], found: Object) -> Object:
    """Add the names of Nacos 3.1.0 and of the Python client, which are in snake_case."""
    if "default" in found:
        found["defaultValue"] = found["default"]
    return found | {to_snake_case(name): found[name] for name in (*fields, "defaultValue") if name in found}


def _in_both_spellings(fields: Mapping[str, Shape]) -> Then:
    return Then(fields, lambda found, _: _spell_both(fields, found))


def _complete_argument(argument: Object, path: str) -> Object:
    kind = argument.get("type") or ("named" if argument.get("name") else "positional")
    conform(kind, frozenset({"named", "positional"}), f"{path}.type")
    if kind == "named":
        conform(argument, {"name": Required(str)}, path)
    return _spell_both(_ARGUMENT, argument | {"type": kind})


def _complete_package(package: Object, path: str) -> Object:
    """Give a package of the first revision the later names of its fields."""
    kind = package.get("registryType") or package.get("registryName", "")
    package |= {
        "registryType": _SPELLINGS.get(kind, kind),
        "identifier": package.get("identifier", package.get("name")),
    }
    conform(package, {"registryType": Required(str), "identifier": Required(str)}, path)
    return _spell_both(_PACKAGE, package)


def _complete_transport(transport: Object, path: str) -> Object:
    kind = (transport.get("type") or transport.get("transportType", "")).lower()
    return transport | {"type": _SPELLINGS.get(kind, kind)}


def _check_local_transport(transport: Object, path: str) -> Object:
    transport = _complete_transport(transport, path)
    conform(transport["type"], frozenset({"stdio", *_PROTOCOLS}), f"{path}.type")  # the Java client knows no others
    return transport


_INPUT: Final[dict[str, Shape]] = {
    **dict.fromkeys(("description", "format", "value", "default", "placeholder"), str),
    "isRequired": bool,
    "isSecret": bool,
    "choices": [str],
}
_VARIABLES: Final = Entries(_in_both_spellings(_INPUT))
_NAMED_INPUT: Final = _in_both_spellings({**_INPUT, "name": Default(str, ""), "variables": _VARIABLES})
_ARGUMENT: Final[dict[str, Shape]] = {
    **_INPUT,
    **dict.fromkeys(("type", "name", "valueHint"), str),
    "isRepeated": bool,
    "variables": _VARIABLES,
}
_TRANSPORT: Final[dict[str, Shape]] = {
    **dict.fromkeys(("type", "transportType", "url"), str),
    "headers": [_NAMED_INPUT],
    "variables": _VARIABLES,
}
_PACKAGE: Final[dict[str, Shape]] = {
    **dict.fromkeys(("registryType", "registryName", "registryBaseUrl", "identifier", "name", "version"), str),
    "fileSha256": str,
    "runtimeHint": str,
    "runtimeArguments": [Then(_ARGUMENT, _complete_argument)],
    "packageArguments": [Then(_ARGUMENT, _complete_argument)],
    "environmentVariables": [_NAMED_INPUT],
    "transport": Default(Then(_TRANSPORT, _check_local_transport), {"type": "stdio"}),
}
_SERVER: Final[dict[str, Shape]] = {
    **dict.fromkeys(("name", "description", "version", "websiteUrl", "status"), str),
    "versionDetail": {"version": str, "isLatest": bool},
    "repository": dict.fromkeys(("url", "source", "id", "subfolder"), str),
    "remotes": [Then(_TRANSPORT, _complete_transport)],
    "packages": [Then(_PACKAGE, _complete_package)],
}
_ICON: Final[dict[str, Shape]] = {
    "src": Required(str),
    "mimeType": frozenset(f"image/{each}" for each in ("png", "jpeg", "jpg", "svg+xml", "webp")),
    "sizes": [str],
    "theme": frozenset({"light", "dark"}),
}


def is_standard(specification: bytes, *, has_endpoint: bool = False) -> bool:
    """Return whether a document has the format of the MCP registry, rather than that of Nacos."""
    try:
        signs = msgspec.json.decode(specification, type=_Signs)
    except DECODING_ERRORS:
        return False
    is_connected = has_endpoint or signs.remote_server_config != _NULL or signs.local_server_config != _NULL
    if signs.protocol:
        return signs.remotes != _NULL and not is_connected
    own = (signs.remotes, signs.schema, signs.old_version, signs.server)
    return any(each != _NULL for each in own) or (signs.packages != _NULL and not is_connected)


def convert(specification: bytes) -> Converted:
    """Convert a document for which ``is_standard`` holds. Raise ``Refused``, with the field, if it is unusable."""
    server = _read(specification)
    problems: list[str] = []
    if converted := _convert_remotes(server, problems) or _convert_packages(server, problems):
        return converted
    if not problems:
        raise Refused(Reason.MISSING, f"`{_ROOT}.remotes` or `{_ROOT}.packages` is required: clients need one of them")
    raise Refused(Reason.INVALID, f"clients would get no address and no command: {'; '.join(problems[:3])}")


def read_version(specification: bytes) -> str:
    """Return the version of such a document, as it is stored; empty if it has none."""
    return str(_read(specification)["version"])


def list_warnings(specification: bytes, *, has_endpoint: bool) -> list[str]:
    """Return the warnings about the conversion of a document, for its publisher."""
    if not is_standard(specification, has_endpoint=has_endpoint):
        return []
    try:
        local = convert(specification).specification["localServerConfig"]
    except Refused as error:  # 0.2.0 has stored it without a check
        return [str(error)]
    names = ", ".join(dict.fromkeys(_find_placeholders(msgspec.json.encode(local).decode())))
    return [f"its command needs values for {names}: give each a `value`, or let clients fill them in"] if names else []


def _read(specification: bytes) -> Object:
    if sum(map(specification.count, b",[{")) > SERVER_JSON_VALUES_COUNT_MAX:
        raise refuse(_ROOT, f"has more than {SERVER_JSON_VALUES_COUNT_MAX} commas and brackets")
    try:
        given = msgspec.json.decode(specification)
    except (*DECODING_ERRORS, RecursionError) as error:
        raise refuse(_ROOT, f"is not valid JSON: {add_hint(error, specification)}") from None
    if isinstance(given.get("server"), dict):  # an answer of the registry's API
        given = given["server"] | {name: given[name] for name in ("name", "versionDetail") if name in given}
    server: Object = conform(given, _SERVER, _ROOT)
    server = conform(server, {"icons": [_ICON]}, _ROOT, drops=True)  # an odd icon is no reason to refuse a server
    detail = server.get("versionDetail", {})
    version = spell_version(detail.get("version") or server.get("version", ""))
    server.pop("id", None)  # that of the other registry
    return {
        **dict.fromkeys(_REPLACED),
        **server,
        "remoteServerConfig": None,
        "localServerConfig": None,
        "version": version,
        "versionDetail": {"version": version, "is_latest": detail.get("isLatest", True)},
    }


def _convert_remotes(server: Object, problems: list[str]) -> Converted | None:
    usable: list[Object] = []
    for place, remote in enumerate(server["remotes"] or ()):
        try:
            usable.append(_to_frontend(remote, f"{_ROOT}.remotes[{place}]"))
        except Refused as error:
            problems.append(str(error))
    if not usable:
        return None
    first = usable[0]
    host, _, port = first["endpointData"].rpartition(":")
    address = {"address": strip_brackets(host), "port": port, "transportProtocol": first["protocol"]}
    frontends = [each for each in usable if each["type"] == first["type"]]  # an endpoint does not tell its transport
    server |= dict.fromkeys(("protocol", "frontProtocol"), _PROTOCOLS[first["type"]])
    server["remoteServerConfig"] = {"exportPath": first["path"], "frontEndpointConfigList": frontends}
    return Converted(server, {"type": "DIRECT", "data": address})


def _to_frontend(remote: Object, path: str) -> Object:
    conform(remote, {"type": Required(frozenset(_PROTOCOLS)), "url": Required(str)}, path)
    url, _ = launchers.fill_in(remote["url"].strip(), remote.get("variables", {}))
    if "{" in url:
        text = f"has a variable without a value ({remote['url'][:120]}): give it a `default` in `variables`"
        raise refuse(f"{path}.url", text)
    try:
        parts = urlsplit(url)
        host, port = parts.hostname, parts.port or _DEFAULT_PORTS.get(parts.scheme)
    except ValueError as error:
        raise refuse(f"{path}.url", f"is no URL: {error}") from None
    if parts.username is not None:
        raise refuse(f"{path}.url", "has a login, which an endpoint cannot hold: move it to `headers`")
    if not host or parts.scheme not in _DEFAULT_PORTS or any(each.isspace() for each in url):
        raise refuse(f"{path}.url", f"must be a URL with http or https and a host, got {url[:120]!r}")
    return {
        "type": remote["type"],
        "protocol": parts.scheme,
        "endpointType": "DIRECT",
        "endpointData": join_address(host, str(port)),
        "path": (parts.path or "/") + (parts.query and f"?{parts.query}"),
        "headers": [_fill_header(each) for each in remote.get("headers", ()) if each["name"]],
    }


def _fill_header(header: Object) -> Object:
    """Put the defaults of its variables into the value of a header, if all have one."""
    value, missing = launchers.fill_in(header.get("value", ""), header.get("variables", {}))
    return header if missing or not value else header | {"value": value}


def _convert_packages(server: Object, problems: list[str]) -> Converted | None:
    for place, package in enumerate(server["packages"] or ()):
        try:
            command = launchers.build_command(package, f"{_ROOT}.packages[{place}]")
        except Refused as error:
            problems.append(str(error))
        else:
            local = {"mcpServers": {server.get("name", ""): command}}
            return Converted(server | {"protocol": "stdio", "frontProtocol": "stdio", "localServerConfig": local})
    return None
