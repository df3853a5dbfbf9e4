"""The named values of all namespaces, with their earlier versions."""

from collections.abc import Callable, Iterable, Iterator, Mapping
from copy import copy
from typing import TYPE_CHECKING, Final

import msgspec

from nacos_core.old_data.rules import rules_at
from nacos_core.replication.versions import VersionState

if TYPE_CHECKING:
    from nacos_core.replication.commands import Command

VERSIONS_COUNT_MAX: Final = 100
"""Versions of one value, the current one included. Masking searches for each text of a secret."""
VERSIONS_KEPT_COUNT: Final = 10
REMOVED_KEPT_COUNT: Final = 1000
"""Versions of one value, and removed values, that outlast the retention time. Before ``Rules.history_lasts``, no others
are kept."""
TRIED_KEPT_COUNT: Final = 100
"""Texts of secrets that rollouts have given to some clients."""


def reference_of(namespace: str, name: str) -> str:
    """Return the full name of a value, as another namespace refers to it."""
    return f"{namespace}/{name}"


class ValueRevision(msgspec.Struct, frozen=True, array_like=True):
    """A value after one change."""

    revision: int
    """Id of the apply that made the change."""
    text: str | None
    """None: the change removed the value."""
    shared_with: tuple[str, ...]
    """Other namespaces whose templates may refer to it."""
    changed_ms: int
    user: str | None
    message: str

    def __repr__(self) -> str:
        return f"ValueRevision({self.revision})"  # the text may be a secret


class Value(msgspec.Struct, frozen=True, array_like=True):
    """A value with its versions, the newest first."""

    namespace: str
    name: str
    is_secret: bool
    """It covers all versions."""
    versions: tuple[ValueRevision, ...]

    @property
    def reference(self) -> str:
        """Its full name."""
        return reference_of(self.namespace, self.name)

    @property
    def current(self) -> ValueRevision:
        """The newest version."""
        return self.versions[0]

    @property
    def is_removed(self) -> bool:
        """Whether it is only kept for an undo."""
        return self.current.text is None

    def is_known_in(self, namespace: str) -> bool:
        """Return whether the templates of a namespace may refer to it."""
        return not self.is_removed and (namespace == self.namespace or namespace in self.current.shared_with)

    def find_version(self, revision: int) -> ValueRevision | None:
        """Return the version with a revision, if it is kept."""
        return next((each for each in self.versions if each.revision == revision), None)


type Observer = Callable[[Value, Mapping[str, int]], None]
"""Gets a changed value, and the number of templates that the change has filled in, by namespace."""

type Schedule = Callable[[], list[tuple[str, Command]]]
"""Returns waiting commands, each with a name for messages."""


class SavedValues(msgspec.Struct):
    """The pieces of a snapshot."""

    values: list[Value] = []
    tried_secrets: list[Value] = []
    former_secrets: list[Value] = []


class Values:
    """The values by their full names."""

    saved_type = SavedValues

    def __init__(self, versions: VersionState | None = None) -> None:
        self._versions = versions
        self._present: dict[str, Value] = {}
        self._removed: dict[str, Value] = {}
        self._former: dict[str, Value] = {}
        """Removed secrets whose names plain values have taken. Only masking and undos see them."""
        self._tried: list[Value] = []
        self._secret_texts: dict[str | None, frozenset[str]] = {}
        """A cache, by namespace."""
        self._observers: list[Observer] = []
        self._schedules: list[Schedule] = []

    @property
    def _is_lasting(self) -> bool:
        return self._versions is not None and rules_at(self._versions.used).history_lasts

    @property
    def versions_count_max(self) -> int:
        """How many versions a value may have."""
        return VERSIONS_COUNT_MAX if self._is_lasting else VERSIONS_KEPT_COUNT

    def add_schedule(self, schedule: Schedule) -> None:
        """Register writes that will be applied without further checks. Changes of values must suit their templates."""
        self._schedules.append(schedule)

    def list_scheduled(self) -> list[tuple[str, Command]]:
        """Return those writes."""
        return [each for schedule in self._schedules for each in schedule()]

    def when_changed(self, observer: Observer) -> None:
        """Call ``observer`` for each value that a command changes, while that is applied."""
        self._observers.append(observer)

    def announce(self, value: Value, users_counts: Mapping[str, int]) -> None:
        """Pass a change to the observers."""
        for observer in self._observers:
            observer(value, users_counts)

    def __len__(self) -> int:
        return len(self._present)

    def __iter__(self) -> Iterator[Value]:
        return iter(list(self._present.values()))

    def get(self, reference: str) -> Value | None:
        """Return a value that exists."""
        return self._present.get(reference)

    def find_revision(self, reference: str) -> int:
        """Return the revision of a value, or 0 if it is missing. Each change gives it one that it never had."""
        value = self._present.get(reference)
        return 0 if value is None else value.current.revision

    def remembered(self, reference: str) -> Value | None:
        """Return a value that exists, or was removed lately."""
        return self._present.get(reference) or self._removed.get(reference)

    def list_remembered(self, reference: str) -> list[Value]:
        """Return the result of ``remembered``, and the secret that had its name before a plain value."""
        return [each for each in (self.remembered(reference), self._former.get(reference)) if each is not None]

    def find_by_revision(self, reference: str, revision: int) -> Value | None:
        """Return the one of ``list_remembered`` that has a revision."""
        return next((each for each in self.list_remembered(reference) if each.find_version(revision)), None)

    def put(self, values: list[Value]) -> None:
        """Store changed values."""
        for value in values:
            self._present.pop(value.reference, None)
            removed = self._removed.pop(value.reference, None)
            if removed is not None and removed.is_secret and not value.is_secret:
                self._keep_former(removed)
            (self._removed if value.is_removed else self._present)[value.reference] = value
        if len(self._removed) > REMOVED_KEPT_COUNT and not self._is_lasting:
            by_age = sorted(self._removed.values(), key=lambda each: (each.current.revision, each.reference))
            self._removed = {each.reference: each for each in by_age[-REMOVED_KEPT_COUNT:]}
        self._secret_texts = {}

    def copy_with(self, values: list[Value]) -> Values:
        """Return a copy that has these changed values."""
        other = copy(self)
        other._present, other._removed, other._former = dict(self._present), dict(self._removed), dict(self._former)
        other.put(values)
        return other

    def _keep_former(self, secret: Value) -> None:
        if self._versions is not None and rules_at(self._versions.used).keeps_former_secrets:
            earlier = self._former.get(secret.reference)
            versions = secret.versions + (earlier.versions if earlier else ())
            self._former[secret.reference] = msgspec.structs.replace(secret, versions=versions[:VERSIONS_COUNT_MAX])

    def forget(self, reference: str, revision: int) -> ValueRevision | None:
        """Delete an old version, or a value with the revision of its removal. Return the change that needed it."""
        if reference in self._former and self._former[reference].current.revision == revision:
            self._secret_texts = {}
            return self._former.pop(reference).current
        value = self.remembered(reference)
        if value is None or (old := value.find_version(revision)) is None:
            return None
        if at := value.versions.index(old):
            self.put([msgspec.structs.replace(value, versions=value.versions[:at] + value.versions[at + 1 :])])
            return value.versions[at - 1]
        self._secret_texts = {}
        return old if self._removed.pop(reference, None) else None

    def note_tried(self, values: Iterable[Value]) -> None:
        """Remember secrets that a rollout begins to give out, so that they are masked even if it is taken back."""
        tried = [msgspec.structs.replace(each, versions=each.versions[:1]) for each in values if each.is_secret]
        self._tried = (self._tried + tried)[-max(TRIED_KEPT_COUNT, len(tried)) :]
        self._secret_texts = {}

    def list_tried(self) -> list[Value]:
        """Return the secrets of ``note_tried``, each with that one version."""
        return list(self._tried)

    def secret_texts(self, namespace: str | None) -> frozenset[str]:
        """Return the present and earlier texts of the secrets that a namespace has or gets.

        Those of other namespaces are left out: hiding them would let a writer here test guesses of them. None returns
        those of all, for texts that only administrators read.
        """
        if namespace not in self._secret_texts:
            known = (*self._present.values(), *self._removed.values(), *self._former.values(), *self._tried)
            secrets = (each for each in known if each.is_secret)
            texts = frozenset(
                version.text
                for each in secrets
                for version in each.versions
                if version.text and (namespace in (None, each.namespace) or namespace in version.shared_with)
            )
            if not texts and namespace is not None:
                return texts  # requests can name any namespace, so the cache has only those with secrets
            self._secret_texts[namespace] = texts
        return self._secret_texts[namespace]

    def save(self) -> SavedValues:
        """See ``snapshot.Stored``."""
        return SavedValues([*self._present.values(), *self._removed.values()], self._tried, [*self._former.values()])

    def restore(self, saved: SavedValues) -> None:
        """See ``snapshot.Stored``."""
        self._present, self._removed, self._tried = {}, {}, saved.tried_secrets
        self._former = {each.reference: each for each in saved.former_secrets}
        self.put(saved.values)
