"""Agent cards of the protocol A2A as a kind of resources, and the endpoints that running agents register."""

import re
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final, TypeAlias
from urllib.parse import urlsplit

import msgspec

from nacos_core.common.addresses import join_address, strip_brackets
from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.domain.ai.files import Files
from nacos_core.domain.ai.rules import Reason, Refused
from nacos_core.domain.naming.model import Instance
from nacos_core.features.ai import a2a
from nacos_core.features.ai.kind import Content, Kind
from nacos_core.features.ai.state import Resource, ResourceVersion
from nacos_core.formats.spaces import add_hint
from nacos_core.old_data.ai_documents import repair_card

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine

AGENT_CARD_BYTES_MAX: Final = 1024 * 1024
AGENT_CARD_VALUES_COUNT_MAX: Final = 20_000
"""Commas and opening brackets, because the time for a card depends on the number of its values."""

CARD: Final = "card.json"
ENDPOINTS_GROUP: Final = "agent-endpoints"
URL: Final = "URL"
SERVICE: Final = "SERVICE"
"""Types of registration: clients get the addresses in the card, or those of the registered endpoints."""

Card: TypeAlias = dict[str, Any]

_OPEN_FIELDS: Final = frozenset({"params", "header"})
"""Objects with any content, in which null has a meaning."""
_UNITED: Final = {"form": "united"}
"""Attribute of a version whose card needs no repair."""
_METADATA: Final = "__nacos.agent.endpoint.{}__"
_is_plain = re.compile(r"[A-Za-z.:-]*").fullmatch


class _Card(msgspec.Struct, rename="camel"):
    """The fields that the registry reads before it checks the others."""

    name: str | None = None
    version: str | None = None
    registration_type: str | None = None


class AgentEndpoint(msgspec.Struct, rename="camel"):
    """An address of a running agent."""

    address: str | None = None
    port: int | None = None
    version: str | None = None
    transport: str | None = None
    path: str | None = None
    support_tls: bool | None = None
    protocol: str | None = None
    query: str | None = None
    protocol_version: str | None = None
    tenant: str | None = None

    def to_instance(self) -> Instance:
        """Return the instance that stands for it in the service of its version."""
        fields = {"path": self.path, "transport": self.transport or a2a.JSONRPC, "protocol": self.protocol}
        fields |= {"supportTls": "true" if self.support_tls else "false", "query": self.query}
        fields |= {"protocolVersion": self.protocol_version, "tenant": self.tenant}
        metadata = {_METADATA.format(name): value for name, value in fields.items() if value}
        return Instance(ip=self.address or "", port=self.port or 0, metadata=metadata)


class AgentKind(Kind):
    """Agent cards."""

    name, title = "agent", "Agent"
    default_scope = "PUBLIC"
    absent, version_absent = Reason.AGENT_ABSENT, Reason.AGENT_VERSION_ABSENT
    version_exists = Reason.AGENT_VERSION_EXISTS

    def refuse_version(self, resource: Resource, version: str) -> Refused:
        missing = "latest version not found" if version == "latest" else f"version {version} not found."
        return Refused(self.version_absent, f"Agent {resource.name} {missing}")

    def read_version(self, files: Files) -> str:
        return str(parse_card(files.get(CARD, b"{}")).get("version", ""))

    def prepare(self, resource: Resource, version: str, files: Files) -> Content:
        if files.keys() != {CARD}:
            raise Refused(Reason.INVALID, f"an agent has one file, {CARD}")
        card = parse_card(files[CARD]) | {"name": resource.name, "version": version}
        card.pop("latestVersion", None)
        card["registrationType"] = read_registration(card.get("registrationType")) or URL
        card = a2a.unite(card)
        return Content({CARD: msgspec.json.encode(card)}, card["description"], _UNITED)

    def list_capabilities(self, state: StateMachine, resource: Resource) -> list[str]:
        card = read_card(state, resource, resource.latest) if resource.latest else {}
        return [name for name, value in card.get("capabilities", {}).items() if value is True]


AGENT: Final = AgentKind()


def parse_card(content: bytes) -> Card:
    """Return a card without its null values, which the Python client refuses. Raise ``Refused`` if it is invalid."""
    if len(content) > AGENT_CARD_BYTES_MAX:
        raise Refused(
            Reason.INVALID, f"`agentCard` has {len(content)} bytes, at most {AGENT_CARD_BYTES_MAX} are allowed"
        )
    if sum(map(content.count, b",[{")) > AGENT_CARD_VALUES_COUNT_MAX:
        raise Refused(Reason.INVALID, f"`agentCard` has more than {AGENT_CARD_VALUES_COUNT_MAX} commas and brackets")
    try:
        msgspec.json.decode(content, type=_Card)
        card: Card = _without_nulls(msgspec.json.decode(content))
    except (*DECODING_ERRORS, RecursionError) as error:
        raise Refused(Reason.INVALID, f"agentCard is invalid. Can't be parsed. {add_hint(error, content)}") from None
    return card


def read_card(state: StateMachine, agent: Resource, version: ResourceVersion) -> Card:
    """Return a stored card in the form that all clients decode."""
    card = msgspec.json.decode(AGENT.read_files(state, agent, version)[CARD], type=Card)
    return a2a.for_clients(card if version.attributes.items() >= _UNITED.items() else repair_card(card))


def read_registration(text: str | None) -> str:
    """Return ``URL`` or ``SERVICE``; empty for an empty text."""
    if (text or "").upper() not in ("", URL, SERVICE):
        raise Refused(Reason.INVALID, f"parameter `registrationType` should be {URL} or {SERVICE}")
    return (text or "").upper()


def service_name(name: str, version: str) -> str:
    """Return the service in ``ENDPOINTS_GROUP``, with the name encoded as Nacos does."""
    if not _is_plain(name):
        name = "____:" + "".join(each if _is_plain(each) else f"_{ord(each):03d}" for each in name)
    return f"{name}::{version}"


def show_card(
    state: StateMachine, agent: Resource, version: ResourceVersion, registration: str, *, is_for_calls: bool = False
) -> Card:
    """Return a card for clients. With the registration ``SERVICE``, registered endpoints replace its addresses.

    Args:
        is_for_calls: raise ``Refused`` if the only address left is that of an endpoint which must get no calls.
    """
    card = read_card(state, agent, version)
    if agent.latest == version:
        card["latestVersion"] = True
    hosts: list[Instance] = []
    if (registration or card["registrationType"]) == SERVICE:
        with suppress(ValueError):  # the name is not valid for a service
            key = (agent.namespace, ENDPOINTS_GROUP, service_name(agent.name, version.name))
            hosts = msgspec.json.decode(state.hub.naming.all_instances(*key), type=list[Instance])
    # Keep a stable order: clients compare the card with the previous one.
    hosts.sort(key=lambda each: (not each.healthy, each.ip, each.port))
    interfaces = [_interface_of(each, card) for each in hosts if each.enabled and each.weight > 0]
    if not interfaces:
        if is_for_calls and any(_is_at(each, card["url"]) for each in hosts):
            text = f"Agent {agent.name} version {version.name} has no address"
            raise Refused(AGENT.version_absent, f"{text}: all its endpoints are offline or have weight 0")
        return card
    interfaces.sort(key=lambda each: each["transport"].upper() != card["preferredTransport"].upper())
    is_old = a2a.is_old(card["protocolVersion"])
    first = next((each for each in interfaces if a2a.is_old(each["protocolVersion"]) == is_old), interfaces[0])
    card |= {"url": first["url"], "preferredTransport": first["transport"], "protocolVersion": first["protocolVersion"]}
    return card | {"additionalInterfaces": interfaces, "supportedInterfaces": interfaces}


def _is_at(instance: Instance, url: str) -> bool:
    with suppress(ValueError):  # it is no URL
        parts = urlsplit(url if "//" in url else f"//{url}")
        port = parts.port or (443 if parts.scheme in ("https", "wss") else 80)
        return (parts.hostname, port) == (strip_brackets(instance.ip).lower(), instance.port)
    return False


def _interface_of(instance: Instance, card: Card) -> Card:
    def read(name: str) -> str:
        return instance.metadata.get(_METADATA.format(name), "")

    scheme, path, transport = read("protocol").lower() or "http", read("path"), read("transport") or a2a.JSONRPC
    scheme += "s" if scheme in ("http", "ws") and read("supportTls") == "true" else ""
    path = (path and f"/{path.removeprefix('/')}") + (read("query") and f"?{read('query')}")
    url = f"{scheme}://{join_address(instance.ip, instance.port)}{path}"
    fields = {"url": url, "transport": transport, "protocolBinding": transport, "tenant": read("tenant")}
    fields["protocolVersion"] = read("protocolVersion") or card["protocolVersion"]
    return {name: value for name, value in fields.items() if value}


def _without_nulls(value: Any) -> Any:
    if isinstance(value, dict):
        kept = ((name, each) for name, each in value.items() if each is not None)
        return {name: each if name in _OPEN_FIELDS else _without_nulls(each) for name, each in kept}
    return [_without_nulls(each) for each in value] if isinstance(value, list) else value
