"""Finds the open changes that concern the items of a write, and asks the rules how each of them stands."""

from collections.abc import Iterable
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

from nacos_core.common.names import Key
from nacos_core.domain.rollouts.plan import RELEASE
from nacos_core.errors import CommandRefused
from nacos_core.features.changes.review.commands.authoring import ReviseRequest
from nacos_core.features.changes.review.commands.decisions import RejectRequest, WithdrawRequest
from nacos_core.features.changes.review.overlay import without_rollouts
from nacos_core.features.changes.review.planned import key_of_value, list_used_keys
from nacos_core.features.changes.review.state import PENDING, Behind, Request, Reviews
from nacos_core.features.changes.rollouts.commands import StartChangeRollout
from nacos_core.features.changes.rollouts.state import Rollout, Rollouts, find_interference
from nacos_core.features.config.change_sets import ApplyChanges
from nacos_core.features.config.commands import PublishConfig, RemoveConfig, RollbackConfig
from nacos_core.features.config.edits import CONFIGURATION, ConfigEdit
from nacos_core.features.config.gray_commands import PromoteGray, PublishGray, WithGray
from nacos_core.features.config.refills import Refill
from nacos_core.features.config.templates.value_uses import list_new_references, list_stored_references
from nacos_core.features.values.changes import ValueChange
from nacos_core.replication.commands import Command, ResourceKey, walk
from nacos_core.results.rollouts import Ending

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine


class Items:
    """The configurations and values that the commands of a write name, whether or not they change. No versions."""

    def __init__(self) -> None:
        self.keys: set[Key] = set()
        """All that it names or refers to. The key of a value has no group."""
        self.written: dict[Key, None] = {}
        """The formal versions and values to which it gives a content, or which it removes, in its order."""
        self.removed: set[Key] = set()
        self.releases: set[tuple[Key, str]] = set()
        """The gray releases that change together with their formal versions."""
        self.released: set[Key] = set()
        """The configurations of which it publishes a gray release."""
        self.values: list[ValueChange] = []
        self.has_steps = False
        self.is_indirect = False
        """Its sender has named a folder, a change or a value instead of a configuration."""

    def add(self, state: StateMachine, command: Command) -> set[Key]:
        """Take in a command before it is applied, and return its keys."""
        keys: set[Key] = set()
        for each in walk(command, state):
            keys.update(_list_keys(state, each))
            self._add_part(each)
        self.keys |= keys
        return keys

    def _add_part(self, part: Command) -> None:
        self.has_steps |= isinstance(part, WithGray | StartChangeRollout)
        if isinstance(part, ApplyChanges):
            self.is_indirect = True
            self.values += part.values
            self.written |= dict.fromkeys(key_of_value(each.reference) for each in part.values)
        elif isinstance(part, Refill) and part.release:
            self.releases.add((part.key, part.release))
        elif isinstance(part, PublishConfig | RollbackConfig | RemoveConfig | PromoteGray | Refill):
            self.written[part.key] = None
            if isinstance(part, RemoveConfig):
                self.removed.add(part.key)
            elif isinstance(part, PromoteGray):
                self.releases.add((part.key, part.name))
        elif isinstance(part, PublishGray) and not self.has_steps:
            self.released.add(part.key)
        elif isinstance(part, WithGray):  # its release becomes the formal version later
            self.written[part.release.key] = None
            self.releases.add((part.release.key, part.release.name))


def _list_keys(state: StateMachine, command: Command) -> set[Key]:
    """Return the keys of a command without those of the commands inside it."""
    resources = (each for each in command.parts(state) if isinstance(each, ResourceKey))
    keys = {(each.namespace, each.group, each.name) for each in resources if each.kind in (CONFIGURATION, "value")}
    if isinstance(command, ConfigEdit):
        # A request for a value shows the templates that it fills in, so it also depends on one that ceases to be one.
        keys.update(map(key_of_value, _list_present_references(state, command.key)))
        with suppress(CommandRefused):  # the write itself is refused for a malformed template
            keys.update(map(key_of_value, list_new_references(state.hub.configs, command)))
    elif isinstance(command, WithdrawRequest | RejectRequest | ReviseRequest) and (
        request := state[Reviews].get(command.id)
    ):
        keys |= list_used_keys(request.edits)  # later ones may build on it
    return keys


def _list_present_references(state: StateMachine, key: Key) -> list[str]:
    formal = state.hub.configs.get(*key)
    versions = filter(None, (formal, *(each.config for each in state.hub.configs.grays(*key))))
    return [it for each in versions for it in list_stored_references(key, each, formal.type if formal else "")]


class RolloutStanding(NamedTuple):
    """An active rollout."""

    rollout: Rollout
    written: set[Key]
    used: set[Key]
    """Also the values that its releases refer to."""
    ending: Ending | None = None
    """How its next command will end it."""


class RequestStanding(NamedTuple):
    """A pending request."""

    request: Request
    used: set[Key]
    is_stale: bool
    behind: list[Behind]

    @property
    def written(self) -> set[Key]:
        """The formal versions and values to which it gives a content, or which it removes."""
        others = ("value.fill", "describe", "gray.publish", "gray.remove")
        return {each.key for each in self.request.edits if each.action not in others}


class Survey:
    """The open changes and gray releases that concern some keys, each as it stood when its first key was added."""

    def __init__(self, state: StateMachine) -> None:
        self._state = state
        self._other_rollouts = [_describe(state, each) for each in state[Rollouts].active.values()]
        pending = (each for each in state[Reviews] if each.stage in PENDING)
        self._other_requests = {each.id: list_used_keys(each.edits) for each in pending}
        self._requested_keys = set[Key]().union(*self._other_requests.values())
        self.rollouts: dict[int, RolloutStanding] = {}
        self.requests: dict[int, RequestStanding] = {}
        self.releases: dict[Key, list[str]] = {}
        """Without those of rollouts."""

    def add(self, keys: set[Key]) -> None:
        """Ask the rules about the open changes of further keys."""
        self._add_releases(keys)
        for each in self._other_rollouts:
            if each.rollout.id not in self.rollouts and not keys.isdisjoint(each.used):
                self._add_rollout(each)
        # A schedule may build on any item of a rollout that ends.
        keys = keys.union(*(each.written for each in self.rollouts.values()))
        if not keys.isdisjoint(self._requested_keys):
            self._add_requests([id for id, used in self._other_requests.items() if not keys.isdisjoint(used)])

    def _add_releases(self, keys: Iterable[Key]) -> None:
        configs, rollouts = self._state.hub.configs, self._state[Rollouts]
        if not configs.gray_count():
            return
        for key in keys:
            names = [each.name for each in configs.grays(*key)]
            if names := [name for name in names if name != RELEASE or rollouts.find_active(key) is None]:
                self.releases.setdefault(key, names)

    def _add_rollout(self, standing: RolloutStanding) -> None:
        rollout = self._state[Rollouts].active.get(standing.rollout.key)
        if rollout is not None and rollout.id == standing.rollout.id:
            interference = find_interference(self._state, rollout)
            self.rollouts[rollout.id] = standing._replace(ending=interference[0] if interference else None)

    def _add_requests(self, ids: list[int]) -> None:
        ending_ids = {id for id, each in self.rollouts.items() if each.ending}
        reviews = without_rollouts(self._state, ending_ids)[Reviews]
        for id in ids:
            used, request = self._other_requests.pop(id), reviews.get(id)
            if request is not None and request.stage in PENDING:
                is_stale, behind = reviews.is_stale(request), reviews.list_behind(request)
                self.requests[id] = RequestStanding(request, used, is_stale, behind)


def _describe(state: StateMachine, rollout: Rollout) -> RolloutStanding:
    written = set(state[Rollouts].find_keys(rollout))
    if (staged := state[Rollouts].staged.get(rollout.id)) is None:
        return RolloutStanding(rollout, written, written)
    written.update(each.key for each in staged.apply.edits())
    written.update(key_of_value(each.reference) for each in staged.apply.values)
    return RolloutStanding(rollout, written, written.union(map(key_of_value, staged.value_revisions)))
