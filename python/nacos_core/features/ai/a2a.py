"""The formats of agent cards in A2A 0.2, 0.3 and 1.0, and the one form that the clients of all of them decode.

The official clients of Nacos decode the types of 0.3. The SDK of 1.0 also reads those, and prefers the fields of 1.0
where a card has both. So a card gets the addresses of both versions, and its security in the form of 0.3.
"""

import re
from typing import Final

from nacos_core.domain.ai.rules import Reason, Refused
from nacos_core.domain.ai.shapes import Default, Entries, Object, Required, Shape, Then, conform, refuse

JSONRPC: Final = "JSONRPC"
"""The default transport."""
_OLD_VERSION, _NEW_VERSION = "0.3.0", "1.0"
"""The defaults for a card with ``url``, and for one with ``supportedInterfaces``."""
_ROOT: Final = "agentCard"
_JAVA_CLIENT: Final = re.compile(r"Nacos-Java-Client:v(\d{1,9})\.(\d{1,9})\.(\d{1,9})")
_STRICT_JAVA_CLIENT: Final = (3, 3, 1)

# The JSON of 1.0 omits empty values, and the Java client omits all that are not set. The Python client needs them.
_TEXT: Final = Default(str, "")
_TEXTS: Final = Default([str], [])
_SCOPES: Final = Default(Entries(str), {})


def _flow(*urls: str) -> dict[str, Shape]:
    return {**dict.fromkeys(urls, Required(str)), "refreshUrl": str, "scopes": _SCOPES, "pkceRequired": bool}


_FLOWS: Final[dict[str, Shape]] = {
    "authorizationCode": _flow("authorizationUrl", "tokenUrl"),
    "clientCredentials": _flow("tokenUrl"),
    "implicit": _flow("authorizationUrl"),
    "password": _flow("tokenUrl"),
    "deviceCode": _flow("deviceAuthorizationUrl", "tokenUrl"),
}
_SCHEMES: Final[dict[str, dict[str, Shape]]] = {
    "oauth2": {"flows": Required(_FLOWS), "oauth2MetadataUrl": str},
    "openIdConnect": {"openIdConnectUrl": Required(str)},
    "http": {"scheme": Required(str), "bearerFormat": str},
    "apiKey": {"in": Required(frozenset({"header", "query", "cookie"})), "name": Required(str)},
    "mutualTLS": {},
}
"""The fields of a security scheme by its ``type``. The first one tells the type of a scheme that names none."""
_WRAPPERS: Final = {
    "oauth2SecurityScheme": "oauth2",
    "openIdConnectSecurityScheme": "openIdConnect",
    "httpAuthSecurityScheme": "http",
    "apiKeySecurityScheme": "apiKey",
    "mtlsSecurityScheme": "mutualTLS",
}
"""1.0 has no ``type``, but puts the fields into one of these objects."""


def _unite_scheme(scheme: Object, path: str) -> Object:
    """Add the fields of 0.3. The Python client takes every scheme that it cannot decode for mutual TLS."""
    if wrappers := [name for name in _WRAPPERS if name in scheme]:
        if len(wrappers) > 1:
            raise refuse(path, f"must have one kind of scheme, but has {' and '.join(wrappers)}")
        inner = dict(scheme[wrappers[0]])
        if "location" in inner:
            inner["in"] = inner.pop("location")
        scheme, path = scheme | inner | {"type": _WRAPPERS[wrappers[0]]}, f"{path}.{wrappers[0]}"
    implied = (name for name, fields in _SCHEMES.items() if next(iter(fields), None) in scheme)
    given = scheme.get("type") or next(implied, "")
    kind = next((name for name in _SCHEMES if name.lower() == given.lower()), None)
    if kind is None:
        raise refuse(f"{path}.type", f"must be one of {', '.join(_SCHEMES)}, got {given[:40]!r}")
    if isinstance(scheme.get("in"), str):
        scheme["in"] = scheme["in"].lower()
    united: Object = conform(scheme | {"type": kind}, {"description": str, **_SCHEMES[kind]}, path)
    return united


def _flatten_requirement(requirement: Object, path: str) -> dict[str, list[str]]:
    """Return the scopes by scheme, as in 0.3. 1.0 writes them as ``{"schemes": {NAME: {"list": SCOPES}}}``."""
    if isinstance(schemes := requirement.get("schemes"), dict):
        requirement = {name: each.get("list", []) if isinstance(each, dict) else each for name, each in schemes.items()}
        path += ".schemes"
    flat: dict[str, list[str]] = conform(requirement, Entries([str]), path)
    return flat


def _check_requirement(requirement: Object, path: str) -> Object:
    _flatten_requirement(requirement, path)
    return requirement


def _unite_requirements(owner: Object) -> None:
    """Give a card or a skill its requirements as ``security``. Those of 1.0 count if it has both."""
    if "securityRequirements" in owner:
        requirements = owner["securityRequirements"] or owner.get("security", [])
        owner["security"] = [_flatten_requirement(each, "") for each in requirements]


def _complete_skill(skill: Object, path: str) -> Object:
    _unite_requirements(skill)
    return skill | {"id": skill.get("id", skill.get("name", "")), "name": skill.get("name", skill.get("id", ""))}


def _complete_interface(interface: Object, path: str) -> Object:
    if not (transport := interface.get("protocolBinding") or interface.get("transport")):
        field = "protocolBinding" if "supportedInterfaces" in path else "transport"
        raise Refused(Reason.MISSING, f"`{path}.{field}` is required")
    return interface | {"transport": transport, "protocolBinding": transport}


_SECURITY: Final[dict[str, Shape]] = {
    "security": [Then({}, _flatten_requirement)],
    "securityRequirements": [Then({}, _check_requirement)],
}
_INTERFACE: Final = Then(
    {"url": Required(str), "transport": str, "protocolBinding": str, "protocolVersion": str, "tenant": str},
    _complete_interface,
)
_SKILL: Final[dict[str, Shape]] = {
    "id": str,
    "name": str,
    "description": _TEXT,
    "tags": _TEXTS,
    **{name: [str] for name in ("examples", "inputModes", "outputModes")},
    **_SECURITY,
}
_CAPABILITIES: Final[dict[str, Shape]] = {
    **dict.fromkeys(("streaming", "pushNotifications", "stateTransitionHistory", "extendedAgentCard"), bool),
    "extensions": [{"uri": _TEXT, "description": str, "required": bool, "params": dict}],
}
_SCHEME: Final[dict[str, Shape]] = {"type": str, "openIdConnectUrl": str, **dict.fromkeys(_WRAPPERS, dict)}
_CARD: Final[dict[str, Shape]] = {
    **dict.fromkeys(("url", "preferredTransport", "protocolVersion", "iconUrl", "documentationUrl"), str),
    "description": _TEXT,
    "additionalInterfaces": [_INTERFACE],
    "supportedInterfaces": [_INTERFACE],
    "provider": {"organization": _TEXT, "url": _TEXT},
    "capabilities": Default(_CAPABILITIES, {}),
    "supportsAuthenticatedExtendedCard": bool,
    "defaultInputModes": _TEXTS,
    "defaultOutputModes": _TEXTS,
    "skills": Default([Then(_SKILL, _complete_skill)], []),
    "securitySchemes": Entries(Then(_SCHEME, _unite_scheme)),
    **_SECURITY,
    "signatures": [{"protected": Required(str), "signature": Required(str), "header": dict}],
}


def unite(card: Object) -> Object:
    """Return a new card with the fields of all versions. Raise ``Refused``, with the field, if it is unusable."""
    return _unite(conform(card, _CARD, _ROOT))


def drop_unreadable(card: Object) -> Object:
    """Return a card without the fields that no client could decode."""
    readable: Object = conform(card, _CARD, _ROOT, drops=True)
    return readable


def for_clients(card: Object) -> Object:
    """Return a united card without its own requirements of 1.0: Java clients before 3.3.1 expect the old form there."""
    card = card | {"skills": [_spell_out_requirements(each) for each in card["skills"]]}
    if all(not isinstance(each.get("schemes"), dict) for each in card.get("securityRequirements", ())):
        return card
    return {name: each for name, each in card.items() if name != "securityRequirements"}


def for_version(card: Object, client_version: str) -> Object:
    """Adapt the result of ``for_clients``: Java clients since 3.3.1 refuse the old form, and read ``security``."""
    found = _JAVA_CLIENT.match(client_version)
    if found is None or tuple(map(int, found.groups())) < _STRICT_JAVA_CLIENT:
        return card
    return {name: each for name, each in card.items() if name != "securityRequirements"}


def _spell_out_requirements(skill: Object) -> Object:
    """Give each requirement its ``schemes``, even an empty one. Otherwise the Java client 3.3.1 refuses the card."""
    if "securityRequirements" not in skill:
        return skill
    return skill | {"securityRequirements": [_to_new_form(each) for each in skill["securityRequirements"]]}


def _to_new_form(requirement: Object) -> Object:
    schemes = requirement.get("schemes")
    if isinstance(schemes, dict) and all(isinstance(each, dict) for each in schemes.values()):
        return requirement  # unchanged, because a signature may cover it
    return {"schemes": {name: {"list": scopes} for name, scopes in _flatten_requirement(requirement, "").items()}}


def is_old(protocol_version: str) -> bool:
    """Return whether a version of the protocol is older than 1.0."""
    return protocol_version.removeprefix("v").startswith("0.")


def _unite(card: Object) -> Object:
    _unite_requirements(card)
    capabilities = card["capabilities"]
    is_extended = capabilities.get("extendedAgentCard", card.get("supportsAuthenticatedExtendedCard"))
    if is_extended is not None:
        capabilities["extendedAgentCard"] = card["supportsAuthenticatedExtendedCard"] = is_extended
    if card.get("supportedInterfaces"):
        return card | _derive_old_addresses(card)
    if not card.get("url"):
        raise Refused(Reason.MISSING, f"`{_ROOT}.url` (A2A 0.x) or `{_ROOT}.supportedInterfaces` (1.0) is required")
    transport, version = card.get("preferredTransport") or JSONRPC, card.get("protocolVersion") or _OLD_VERSION
    main = {"url": card["url"], "transport": transport, "protocolBinding": transport}
    interfaces = [main, *card.get("additionalInterfaces", ())]
    for each in interfaces:
        each["protocolVersion"] = each.get("protocolVersion") or version
    return card | {"preferredTransport": transport, "protocolVersion": version, "supportedInterfaces": interfaces}


def _derive_old_addresses(card: Object) -> Object:
    """Return the address fields of 0.x for a card of 1.0. Given ones stay: 0.x may have another address."""
    interfaces, default = card["supportedInterfaces"], card.get("protocolVersion") or _NEW_VERSION
    versioned = [each | {"protocolVersion": each.get("protocolVersion") or default} for each in interfaces]
    usable = [each for each in versioned if is_old(each["protocolVersion"])] or versioned
    found: Object = {} if card.get("signatures") else {"supportedInterfaces": versioned}  # a signature covers them
    if url := card.get("url"):
        same: Object = next((each for each in (*usable, *versioned) if each["url"] == url), {})
        transport = card.get("preferredTransport") or same.get("transport", JSONRPC)
        version = card.get("protocolVersion") or same.get("protocolVersion", _OLD_VERSION)
        return found | {"preferredTransport": transport, "protocolVersion": version}
    first, *others = usable
    found |= {"url": first["url"], "preferredTransport": first["transport"], "additionalInterfaces": others}
    return found | {"protocolVersion": first["protocolVersion"]}
