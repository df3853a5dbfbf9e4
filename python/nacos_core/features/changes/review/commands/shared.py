"""The steps that the commands of authors and those of reviewers have in common."""

from typing import TYPE_CHECKING, Final

from nacos_core.errors import CommandRefused
from nacos_core.features.accounts.state import Accounts
from nacos_core.features.changes.review.state import Request, Reviews
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.config import commands as config
from nacos_core.features.config.edits import ConfigEdit, check_fillings
from nacos_core.features.config.gray_commands import WithGray
from nacos_core.features.webhooks.events import Event, EventType
from nacos_core.features.webhooks.state import Webhooks
from nacos_core.replication.commands import Command, Parts, Refusal, ResourceKey

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine

REQUESTS: Final = ResourceKey("request")


def find_request(state: StateMachine, id: int, allowed: tuple[str, ...]) -> Request:
    """Return a request. Raise ``CommandRefused`` unless it has one of the ``allowed`` stages."""
    request = state[Reviews].get(id)
    if request is None:
        raise CommandRefused(f"there is no request {id}")
    if request.stage not in allowed:
        stage = "a draft" if request.stage == "draft" else request.stage
        raise CommandRefused(f"{state[Reviews].show_id(id)} is {stage}")
    return request


def check_revision(state: StateMachine, request: Request, seen: int) -> None:
    """Raise ``CommandRefused`` if a request has changed since its user has read it."""
    if seen != request.revision:
        name = state[Reviews].show_id(request.id)
        raise CommandRefused(f"{name} has revision {request.revision}, not {seen}: read it again")


def find_person(state: StateMachine, user: str) -> str:
    """Return the user, or the creator of an access token; empty if that is unknown."""
    token = next((each for each in state[Accounts].tokens if each.user == user), None)
    if token is None:
        return user
    created_ms, creator = state[Reviews].token_creators.get(user, (0, ""))
    return creator if created_ms == token.created_ms else ""


def find_stored_parts(state: StateMachine, id: int) -> Parts:
    """Return the parts of a command that may apply the commands of a request."""
    request = state[Reviews].get(id)
    return (REQUESTS,) if request is None else (REQUESTS, *state[Reviews].decode(request))


def find_protected(state: StateMachine, parts: Parts, exempt_namespaces: list[str]) -> str:
    """Return a namespace whose protection demands a review of these commands; empty if there is none."""
    blocking = (it for each in parts if isinstance(each, Command) for it in state[Reviews].find_blocking(each))
    return next((each.namespace for each in blocking if each.namespace not in exempt_namespaces), "")


def find_refusal(state: StateMachine, commands: list[Command]) -> Refusal | None:
    """Return the refusal that one of the commands would get for a quota or for its values."""
    edits = [each.release if isinstance(each, WithGray) else each for each in commands]
    try:
        check_fillings((each for each in edits if isinstance(each, ConfigEdit)), state)
    except CommandRefused as error:
        return Refusal.of(error)
    publications = [(*each.key, each.content) for each in commands if isinstance(each, config.PublishConfig)]
    refusal = state.hub.configs.check_quotas(publications)
    return None if refusal is None else Refusal(*refusal)


def publish_request(state: StateMachine, request: Request, type: EventType, news: str, now_ms: int) -> None:
    """Store a request and announce that."""
    state[Reviews].store(request)
    details: dict[str, str | int] = {
        "id": request.id,
        "revision": request.revision,
        "state": request.stage,
        "author": request.author,
        "reviewer": request.reviewer,
        "message": request.message,
    }
    if state[ChangeStore].is_numbering:
        details["changeId"] = state[ChangeStore].identify()
    for namespace in request.namespaces:
        author = request.author and f" of {request.author}"
        text = f"Request {request.id}{author} for namespace {namespace} {news}: {request.message}"
        state[Webhooks].announce(Event(type, now_ms, namespace, text, details))
