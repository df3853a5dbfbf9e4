"""Endpoints for agent cards (A2A): HTTP for administrators, gRPC for applications."""

from functools import partial
from typing import Final

import msgspec

from nacos_core.common.names import namespace_of
from nacos_core.domain.ai.files import Files
from nacos_core.domain.ai.rules import Reason, Refused
from nacos_core.domain.naming.model import write_instances
from nacos_core.errors import NacosCoreError
from nacos_core.features.ai import a2a, cards, lifecycle
from nacos_core.features.ai.api.access import Target
from nacos_core.features.ai.api.parameters import IS_EXACT, VERSION, Paged, any_of, both, named
from nacos_core.features.ai.cards import AGENT, CARD, ENDPOINTS_GROUP, SERVICE, URL, AgentEndpoint, Card
from nacos_core.features.ai.kind import Actor, format_date
from nacos_core.features.ai.state import Resource
from nacos_core.server.authorization import Action, check
from nacos_core.server.call import Call, Deferred
from nacos_core.server.endpoint import DELETE, GET, POST, PUT, endpoint
from nacos_core.server.grpc_endpoint import GrpcCall, GrpcParameters, grpc_endpoint
from nacos_core.server.parameters import ALWAYS, NAMESPACE_ID_INPUT, Input, Parameters, composed, flag, text
from nacos_core.server.responses import Page, to_json

_LISTED: Final = ("protocolVersion", "description", "version", "iconUrl", "capabilities", "skills", "registrationType")
_REGISTRATION: Final = text("registrationType", "URL: the addresses in the card; SERVICE: the registered endpoints.")


def _read_card(call: Call | GrpcCall, namespace: str | None, content: bytes, name: str | None) -> tuple[Target, Card]:
    """Return the agent and its card. The name in the card counts."""
    find = partial(Target, call.context, call.request, "w", AGENT, namespace_of(namespace))
    try:
        if content.strip() in (b"", b"null"):
            raise Refused(Reason.MISSING, "Required parameter `agentCard` not present")
        card = cards.parse_card(content)
        for field in ("name", "version"):
            if not card.get(field, "").strip():
                raise Refused(Reason.MISSING, f"Required parameter `agentCard.{field}` not present")
    except Refused:
        find(name or "")  # a missing permission is reported first
        raise
    return find(card["name"].strip()), card


def _files(card: Card, registration: str) -> Files:
    return {CARD: to_json(card | {"registrationType": registration})}


def _list_versions(agent: Resource) -> list[Card]:
    times = ((each.name, format_date(each.created_ms), format_date(each.updated_ms)) for each in agent.online)
    latest = agent.labels.get(lifecycle.LATEST)
    return [
        {"version": name, "createdAt": first, "updatedAt": last, "latest": name == latest}
        for name, first, last in times
    ]


# --- for administrators


class OneAgent(Parameters):
    target: Target = named(AGENT, "agentName")


class OneVersion(OneAgent):
    version: str = VERSION


class ShownVersion(OneVersion):
    registration: str = _REGISTRATION


@endpoint(GET(*both("/a2a")), access="permission", response=dict[str, object], statuses=(404,))
def get_card(call: Call, asked: ShownVersion) -> Card:
    """Return a version of an agent card, by default the latest."""
    agent, registration = asked.target.get(), cards.read_registration(asked.registration)
    version = lifecycle.select(AGENT, agent, asked.version)
    return cards.show_card(call.context.state, agent, version, registration)


class NewCard(Parameters):
    card: tuple[Target, Card] = composed(
        lambda call, namespace, card, name: _read_card(call, namespace, (card or "").encode(), name),
        NAMESPACE_ID_INPUT,
        Input(
            "agentCard", "The card: a JSON object with `name`, `version` and its addresses.", "json", required=ALWAYS
        ),
        Input("agentName", "Name of the agent. That in the card counts."),
    )
    registration: str = _REGISTRATION


@endpoint(POST(*both("/a2a")), access="permission", response=str, statuses=(409,))
def create_card(call: Call, asked: NewCard) -> Deferred:
    """Create an agent with its first card."""
    target, card = asked.card

    def edit(before: Resource, actor: Actor) -> Resource:
        if before.versions:
            raise Refused(Reason.EXISTS, f"AgentCard name {before.name} already exist")
        return lifecycle.add_version(AGENT, before, actor, _files(card, asked.registration), status="online")

    return target.answer_change(call, "create", edit, creates=True)


class ChangedCard(NewCard):
    is_latest: bool = flag("setAsLatest", "Make this version the latest.")


@endpoint(PUT(*both("/a2a")), access="permission", response=str, statuses=(404, 409))
def update_card(call: Call, asked: ChangedCard) -> Deferred:
    """Add or replace a version of an agent card, and put it online."""
    target, card = asked.card

    def edit(before: Resource, actor: Actor) -> Resource:
        version = before.find(card["version"])
        known = version or before.latest
        stored = cards.read_card(call.context.state, before, known)["registrationType"] if known else URL
        files = _files(card, asked.registration or stored)
        if version is None:
            return lifecycle.add_version(AGENT, before, actor, files, status="online", is_latest=asked.is_latest)
        after = lifecycle.change_version(AGENT, before, actor, files, version.name)
        return lifecycle.publish(AGENT, after, version.name, is_latest=asked.is_latest)

    return target.answer_change(call, "update", edit)


@endpoint(DELETE(*both("/a2a")), access="permission", response=str)
def delete_card(call: Call, asked: OneVersion) -> Deferred:
    """Delete a version of an agent card, or the whole agent. This also succeeds if it does not exist."""

    def edit(before: Resource, actor: Actor) -> Resource | None:
        is_absent = asked.version and before.find(asked.version) is None
        return before if is_absent else lifecycle.remove(AGENT, before, asked.version)

    return asked.target.answer_change(call, "delete", edit, creates=True)


class ListedAgents(Paged):
    target: Target = any_of(AGENT, "agentName")
    is_exact: bool = IS_EXACT


@endpoint(GET(*both("/a2a/list")), access="permission", response=Page)
async def list_cards(call: Call, asked: ListedAgents) -> Deferred:
    """Return a page of the agents of a namespace that have a version online, by name."""

    def show(listed: Resource) -> Card:
        found = asked.target.find(listed.name)  # it may have changed while the page was sent
        card = cards.read_card(call.context.state, found, found.latest) if found and found.latest else {}
        agent = found or listed
        own = {"name": agent.name, "latestPublishedVersion": agent.labels.get(lifecycle.LATEST)}
        return {name: card[name] for name in _LISTED if name in card} | own | {"versionDetails": _list_versions(agent)}

    return await asked.stream(call, await asked.target.search(asked.is_exact, lambda each: bool(each.latest)), show)


@endpoint(GET(*both("/a2a/version/list")), access="permission", response=list[dict[str, object]], statuses=(404,))
def list_card_versions(call: Call, asked: OneAgent) -> list[Card]:
    """Return the online versions of an agent card."""
    return _list_versions(asked.target.get())


# --- for applications


class OfAgent(GrpcParameters):
    namespace_id: str | None = None
    agent_name: str | None = None
    registration_type: str | None = None

    def read_target(self, call: GrpcCall, action: Action) -> Target:
        """Return the agent that the request names."""
        name = (self.agent_name or "").strip()
        target = Target(
            call.context, call.request, action, kind=AGENT, namespace=namespace_of(self.namespace_id), name=name
        )
        if not name:
            raise Refused(Reason.MISSING, "parameters `agentName` can't be empty or null")
        return target


class QueriedCard(OfAgent):
    version: str | None = None


@grpc_endpoint("QueryAgentCardRequest", "QueryAgentCardResponse", access="permission")
def query_card(call: GrpcCall, asked: QueriedCard) -> None:
    """Return an online version of an agent card, by default the latest."""
    target = asked.read_target(call, "r")
    version, registration = asked.version or "", asked.registration_type or ""
    if registration.upper() not in ("", URL, SERVICE) or (version in (URL, SERVICE) and not registration):
        version, registration = registration, version  # the Python client 3.2.0 swaps them
    agent, registration = target.get(), cards.read_registration(registration)
    found = lifecycle.resolve(AGENT, agent, version)
    card = cards.show_card(call.context.state, agent, found, registration, is_for_calls=True)
    client = msgspec.json.decode(call.context.hub.naming.client_summary(call.request.connection_id) or b"{}")
    call.answer(agentCardDetailInfo=a2a.for_version(card, client.get("version", "")))


class ReleasedCard(OfAgent):
    agent_card: msgspec.Raw = msgspec.Raw(b"")
    set_as_latest: bool | None = None


@grpc_endpoint("ReleaseAgentCardRequest", "ReleaseAgentCardResponse", access="permission")
def release_card(call: GrpcCall, asked: ReleasedCard) -> None:
    """Release a version of an agent card. An existing version stays as it is: each replica of an agent sends it."""
    target, card = _read_card(call, asked.namespace_id, bytes(asked.agent_card), asked.agent_name)
    files, is_latest = _files(card, asked.registration_type or SERVICE), bool(asked.set_as_latest)

    def edit(before: Resource, actor: Actor) -> Resource:
        if before.find(card["version"]) is not None:
            return before
        return lifecycle.add_version(AGENT, before, actor, files, status="online", is_latest=is_latest)

    known = target.find()
    if known is not None and known.find(card["version"]) is not None:  # even users other than the owner succeed
        call.answer()
    else:
        target.reply_to_change(call, "release", edit)


class ChangedEndpoints(OfAgent):
    type: str | None = None
    endpoint: AgentEndpoint | None = None
    endpoints: list[AgentEndpoint] | None = None


@grpc_endpoint("AgentEndpointRequest", "AgentEndpointResponse", access="permission")
def change_endpoint(call: GrpcCall, asked: ChangedEndpoints) -> None:
    """Register an endpoint of a version for as long as the connection lasts, or deregister all of that version."""
    target = asked.read_target(call, "w")
    if asked.type not in ("registerEndpoint", "deregisterEndpoint"):
        text = f"parameter `type` should be registerEndpoint or deregisterEndpoint, but was {asked.type}"
        raise Refused(Reason.INVALID, text)
    _register(target, call, [asked.endpoint] if asked.endpoint else [], is_removal=asked.type == "deregisterEndpoint")
    call.answer(type=asked.type)


@grpc_endpoint("BatchAgentEndpointRequest", "AgentEndpointResponse", access="permission")
def change_endpoints(call: GrpcCall, asked: ChangedEndpoints) -> None:
    """Replace the endpoints that this connection has registered for a version."""
    _register(asked.read_target(call, "w"), call, asked.endpoints or [], is_removal=False)
    call.answer(type="batchRegisterEndpoint")


def _register(target: Target, call: GrpcCall, endpoints: list[AgentEndpoint], *, is_removal: bool) -> None:
    if not endpoints:
        raise Refused(Reason.MISSING, "Required parameter `endpoint` can't be null")
    if not all(each.version for each in endpoints):
        raise Refused(Reason.MISSING, "Required parameter `endpoint.version` can't be empty or null")
    if len({each.version for each in endpoints}) > 1:
        raise Refused(Reason.INVALID, "all endpoints of a batch must have the same version")
    key = (target.namespace, ENDPOINTS_GROUP, cards.service_name(target.name, endpoints[0].version or ""))
    check(call.context, call.request, "w", "naming", key)
    if not is_removal and (agent := target.load()) is not None and agent.is_private:
        lifecycle.check_write(AGENT, agent, target.actor)
    naming, connection, now_ms = call.context.hub.naming, call.request.connection, target.actor.now_ms
    try:
        if is_removal:
            naming.deregister(connection, *key, now_ms)
        else:
            naming.register(connection, *key, write_instances([each.to_instance() for each in endpoints]), now_ms)
    except NacosCoreError:
        raise
    except ValueError as error:  # the registry refuses the address, or the service has instances of the other kind
        raise Refused(Reason.INVALID, str(error)) from None
