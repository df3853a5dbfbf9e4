"""A view of the state with the edits of a write laid over it, so that the rules can be asked before it is made.

The view only reads. It has those methods of the store that ``is_stale`` and ``find_interference`` call.
"""

from collections.abc import Container, Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple, cast

from nacos_core.common.names import Key
from nacos_core.domain.config.attributes import ATTRIBUTES
from nacos_core.features.changes.review.edits import Edit
from nacos_core.features.changes.review.state import Reviews
from nacos_core.features.changes.rollouts.state import Rollouts
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.config.templates.value_uses import list_stored_references
from nacos_core.features.config.versions import DATA_KEY, Version
from nacos_core.features.values.changes import ValueChange
from nacos_core.features.values.state import Values
from nacos_core.replication.commands import md5

if TYPE_CHECKING:
    from nacos_core._core import Configs, ConfigView, GrayView
    from nacos_core.replication.state_machine import StateMachine


def lay_over(state: StateMachine, edits: Sequence[Edit], changes: Iterable[ValueChange]) -> StateMachine:
    """Return the state as it would be after these edits of configurations and changes of values."""
    revision = state[ChangeStore].last_number("apply") + 1
    values = state[Values].copy_with([each.build_value(state[Values], revision) for each in changes])
    return _build(state, cast("Configs", _Configs(state.hub.configs, edits)), {Values: values})


def without_rollouts(state: StateMachine, ids: Container[int]) -> StateMachine:
    """Return the state as it will be when these rollouts are aborted."""
    return _build(state, state.hub.configs, {Rollouts: state[Rollouts].copy_without(ids)})


def _build(state: StateMachine, configs: Configs, parts: dict[type, object]) -> StateMachine:
    view = cast("StateMachine", _State(state, _Hub(state.hub, configs), parts))
    parts[Reviews] = state[Reviews].copy_into(view)
    return view


class _View:
    """Passes on all that a subclass does not define."""

    def __init__(self, real: Any) -> None:
        self._real = real

    def __getattr__(self, name: str) -> Any:
        return getattr(self._real, name)


class _Hub(_View):
    def __init__(self, real: object, configs: Configs) -> None:
        super().__init__(real)
        self.configs = configs


class _State(_View):
    def __init__(self, real: StateMachine, hub: _Hub, parts: Mapping[type, object]) -> None:
        super().__init__(real)
        self.hub, self._parts = hub, parts

    def __getitem__(self, kind: type) -> object:
        return self._parts[kind] if kind in self._parts else self._real[kind]


class _Config:
    """A version in the form of ``ConfigView``."""

    def __init__(self, version: Version, old: ConfigView | None) -> None:
        self.content, self.md5 = version.content, md5(version.content)
        self.type, self.encrypted_data_key = version.fields.get("type", ""), version.fields.get(DATA_KEY, "")
        self._attributes: dict[str, str | None] = dict.fromkeys(ATTRIBUTES) if old is None else old.attributes()
        for field, attribute in ATTRIBUTES.items():
            # The store tells an empty attribute from a missing one, and so do the digests of a rollout.
            if version.fields.get(attribute.name, "") != (self._attributes[field] or ""):
                self._attributes[field] = version.fields.get(attribute.name)
        self.schema, self.values = self._attributes["schema"], self._attributes["values"]
        self.application = version.fields.get("grayAppName", "")

    def attributes(self) -> dict[str, str | None]:
        return dict(self._attributes)


class _Release(NamedTuple):
    """A version in the form of ``GrayView``."""

    name: str
    priority: int
    kind: str
    rule: str
    config: _Config


class _Configs(_View):
    def __init__(self, real: Configs, edits: Sequence[Edit]) -> None:
        super().__init__(real)
        self._formal: dict[Key, ConfigView | None] = {}
        self._releases: dict[Key, dict[str, GrayView]] = {}
        for each in edits:
            if each.action != "value.fill" and not each.is_of_value:
                self._add(each)

    def _add(self, edit: Edit) -> None:
        key, after = edit.key, edit.after
        releases = self._releases[key] = {each.name: each for each in self.grays(*key)}
        releases.pop(edit.release, None)
        if edit.action == "gray.publish" and after is not None:
            kind, _, rule = after.fields["grayRule"].partition(" ")
            release = _Release(edit.release, int(after.fields["grayPriority"]), kind, rule, _Config(after, None))
            releases[edit.release] = cast("GrayView", release)
        elif after is None and not edit.release:
            self._formal[key] = None
            releases.clear()  # they end with their configuration
        elif after is not None and edit.action != "gray.remove" and not edit.is_empty:
            self._formal[key] = cast("ConfigView", _Config(after, self.get(*key)))

    def get(self, namespace: str, group: str, data_id: str) -> ConfigView | None:
        key = namespace, group, data_id
        return self._formal[key] if key in self._formal else cast("Configs", self._real).get(*key)

    def md5(self, namespace: str, group: str, data_id: str) -> str:
        return "" if (config := self.get(namespace, group, data_id)) is None else config.md5

    def grays(self, namespace: str, group: str, data_id: str) -> list[GrayView]:
        key = namespace, group, data_id
        return list(self._releases[key].values() if key in self._releases else self._real.grays(*key))

    def find_users(self, references: set[str]) -> list[tuple[str, str, str, str]]:
        edited = [user for key in self._releases for user in self._find_users_in(key, references)]
        return sorted(edited + [each for each in self._real.find_users(references) if each[:3] not in self._releases])

    def _find_users_in(self, key: Key, references: set[str]) -> list[tuple[str, str, str, str]]:
        formal = self.get(*key)
        versions = {"": formal} | {each.name: each.config for each in self.grays(*key)}
        return [
            (*key, release)
            for release, each in versions.items()
            if each and not references.isdisjoint(list_stored_references(key, each, formal.type if formal else ""))
        ]
