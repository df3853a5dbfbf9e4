"""Commands that protect namespaces, and those that let a write pass a protection."""

from typing import TYPE_CHECKING, Any, Final

from nacos_core.features.accounts.commands import AddToken
from nacos_core.features.accounts.state import Accounts
from nacos_core.features.changes.review.commands.shared import find_person
from nacos_core.features.changes.review.edits import ReviewCommand
from nacos_core.features.changes.review.state import Protection, Reviews
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.webhooks.events import Event
from nacos_core.features.webhooks.state import Webhooks
from nacos_core.replication.commands import Command, NotApplied, Parts, RawOutcome, ResourceKey, digest_of, encode

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine


class Protect(ReviewCommand, frozen=True, tag="namespace.protect"):
    """Protect a namespace, or change its exemptions. None keeps a list."""

    need = "reserve"

    namespace: str
    roles: list[str] | None = None
    groups: list[str] | None = None

    def parts(self, state: StateMachine) -> Parts:
        return (ResourceKey("protection", self.namespace),)

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        old = state[Reviews].protections.get(self.namespace) or Protection(self.namespace, [], [])
        roles, groups = (
            old.roles if self.roles is None else self.roles,
            old.groups if self.groups is None else self.groups,
        )
        state[Reviews].protect(Protection(self.namespace, roles, groups))
        return None

    def describe(self) -> tuple[str, str]:
        lists = (("roles", self.roles), ("groups", self.groups))
        named = [f"exempt {kind}: {', '.join(names) or 'none'}" for kind, names in lists if names is not None]
        return f"namespace {self.namespace}", "; ".join(named)

    def digest(self, state: StateMachine, now_ms: int) -> str | None:
        protection = state[Reviews].protections.get(self.namespace)
        return digest_of((protection, "ai") if self.namespace in state[Reviews].protected_registries else protection)


class ProtectWithAi(Protect, frozen=True, tag="namespace.protect.ai"):
    """Protect a namespace, and set whether that covers all resources of its AI registry."""

    covers_ai: bool = True

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        super().apply(state, index, now_ms)
        if self.covers_ai:
            state[Reviews].protected_registries.add(self.namespace)
        else:
            state[Reviews].protected_registries.discard(self.namespace)
        return None

    def describe(self) -> tuple[str, str]:
        object, exemptions = super().describe()
        return object, "; ".join(filter(None, (f"AI registry: {'on' if self.covers_ai else 'off'}", exemptions)))


class Unprotect(ReviewCommand, frozen=True, tag="namespace.unprotect"):
    """End the protection of a namespace."""

    need = "nothing"

    namespace: str

    def parts(self, state: StateMachine) -> Parts:
        return (ResourceKey("protection", self.namespace),)

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        return state[Reviews].unprotect(self.namespace)

    def describe(self) -> tuple[str, str]:
        return f"namespace {self.namespace}", ""


class UnprotectAndAnnounce(ReviewCommand, frozen=True, tag="namespace.unprotect.announced"):
    """End the protection of a namespace, and report that to webhooks."""

    need = "nothing"

    change: Unprotect
    user: str

    def parts(self, state: StateMachine) -> Parts:
        return (self.change,)

    def unwrap(self) -> Command:
        return self.change

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        if outcome := self.change.apply(state, index, now_ms):
            namespace = self.change.namespace
            text = f"{self.user or 'Somebody'} ended the protection of namespace {namespace}: changes need no review."
            state[Webhooks].announce(Event("review.unprotected", now_ms, namespace, text, {"user": self.user}))
        return outcome


class Permit(ReviewCommand, frozen=True, tag="review.permit"):
    """Apply a command of a user who needs no review for it. Of an access token it records the creator."""

    user: str
    change: Any
    """A command; after decoding, the list of its fields."""

    def parts(self, state: StateMachine) -> Parts:
        return (self._decode(state),)

    def _decode(self, state: StateMachine) -> Command:
        return self.change if isinstance(self.change, Command) else state.decode_command(encode(self.change))

    def unwrap(self) -> Command:
        return self.change  # type: ignore[no-any-return]

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        command = self._decode(state)
        creator = find_person(state, self.user) if isinstance(command, AddToken) else ""
        outcome = state.apply_command(command, index, now_ms)
        if isinstance(command, AddToken) and outcome is None:
            known, creators = state[Reviews].token_creators, {}
            for each in state[Accounts].tokens:  # removed ones are forgotten
                if each.name == command.name or each.user in known:
                    creators[each.user] = (now_ms, creator) if each.name == command.name else known[each.user]
            state[Reviews].token_creators = creators
        return outcome


class Override(Permit, frozen=True, tag="review.override"):
    """Apply a command without the review that it needs, for a user who may override the protection."""

    reason: str

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        blocking = state[Reviews].find_blocking(self._decode(state))
        outcome = super().apply(state, index, now_ms)
        if isinstance(outcome, NotApplied):
            return outcome
        if blocking and state[ChangeStore].is_numbering:
            state[ChangeStore].note(is_override=True)
        for each in blocking:
            text = f"{self.user} changed namespace {each.namespace} without a review: {self.reason}"
            details: dict[str, str | int] = {"state": "overridden", "author": self.user, "message": self.reason}
            state[Webhooks].announce(Event("review.decided", now_ms, each.namespace, text, details))
        return outcome

    def describe(self) -> tuple[str, str]:
        return (self.unwrap().describe() or ("", ""))[0], self.reason


COMMANDS: Final = (
    Protect,
    ProtectWithAi,
    Unprotect,
    UnprotectAndAnnounce,
    Permit,
    Override,
)
