"""Gives the found secrets their names, as the options of an extraction select and rename them."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from typing import NamedTuple, Self

from nacos_core.client.administration.extraction.names import propose_name
from nacos_core.client.administration.extraction.places import Place
from nacos_core.common.wording import Message, Parameter
from nacos_core.errors import SettingsError


class Reference(NamedTuple):
    """Names a value."""

    namespace: str
    """In a template it is empty for the own namespace."""
    name: str


@dataclass(slots=True)
class Proposal:
    """A secret with the places that will refer to it."""

    reference: Reference
    is_new: bool
    places: list[Place] = field(default_factory=list)

    @property
    def name(self) -> str:
        """As a template has it."""
        return "/".join(filter(None, self.reference))


class Choice(NamedTuple):
    """The patterns that select and rename secrets."""

    only: Sequence[str]
    skip: Sequence[str]
    rename: dict[str, Reference]

    @classmethod
    def of(cls, only: Sequence[str], skip: Sequence[str], rename: Mapping[str, str]) -> Self:
        """Read the arguments of ``values.extract``."""
        if isinstance(only, str) or isinstance(skip, str):  # the letter * would match everything
            raise SettingsError("only and skip must be lists of patterns")
        references = {}
        for pattern, new in rename.items():
            namespace, _, name = new.rpartition("/")
            references[pattern] = Reference(namespace, name)
        return cls(only, skip, references)


class Selection(NamedTuple):
    """The secrets that an extraction moves, and the places that it leaves."""

    proposals: list[Proposal]
    left: list[Place]
    skipped_count: int


def select(places: list[Place], choice: Choice, existing: dict[str, Reference], taken: set[str]) -> Selection:
    """Return the proposals as the options change them.

    Args:
        existing: the named secrets, by their texts.
        taken: the names of all values of the namespace.

    Raises:
        SettingsError: a pattern matches nothing, or a new name is impossible.
    """
    proposed, selector = _propose(places, existing, taken), _Selector(choice, existing, taken)
    for proposal in proposed:
        for place in proposal.places:
            selector.add(proposal, place)
    # After a run, its options match nothing. Before it, a mistake in them must not move a secret that should stay.
    unused = selector.unused
    if (unused and selector.chosen) or (unused.intersection(choice.only) and proposed):
        remedy = t"use a name or a place as {Parameter('dry_run', True)} shows it"
        raise SettingsError(t"{min(unused)} matches no secret: {remedy}")
    return Selection(list(selector.chosen.values()), selector.left, selector.skipped_count)


def _propose(places: list[Place], existing: dict[str, Reference], taken: set[str]) -> list[Proposal]:
    """Merge the places of equal texts. The names do not depend on options, so those can refer to an earlier plan."""
    by_text = defaultdict[str, list[Place]](list)
    for place in places:
        by_text[place.text].append(place)
    proposals, names = [], set(taken)
    # Frequent secrets get the names without numbers.
    for text, group in sorted(by_text.items(), key=lambda item: -sum(not each.obstacle for each in item[1])):
        votes = dict.fromkeys((each.key, each.setting) for each in group if not each.is_doubtful)
        settings = [setting for _, setting in votes]  # one long configuration must not decide the name
        reference = existing.get(text) or Reference("", propose_name(settings, names))
        names.add(reference.name)
        proposals.append(Proposal(reference, text not in existing, group))
    return proposals


class _Selector:
    """Sorts the places into chosen, left and skipped ones."""

    def __init__(self, choice: Choice, existing: dict[str, Reference], taken: set[str]) -> None:
        self._choice, self._existing, self._taken = choice, existing, taken
        self.chosen: dict[Reference, Proposal] = {}
        self.left: list[Place] = []
        self.skipped_count = 0
        self.unused = {*choice.only, *choice.skip, *choice.rename}
        """The patterns that have matched no place."""

    def add(self, proposal: Proposal, place: Place) -> None:
        choice, matching = self._choice, self._match(proposal, place)
        if not matching.isdisjoint(choice.skip) or (choice.only and matching.isdisjoint(choice.only)):
            self.skipped_count += 1
            return
        renames = [pattern for pattern in choice.rename if pattern in matching]
        if place.is_doubtful and place.label not in renames:  # only a rename of this very place confirms it
            place.obstacle = _explain_doubt(proposal, place)
        if place.obstacle:
            self.left.append(place)
        else:
            self._refer(place, choice.rename[renames[-1]] if renames else proposal.reference)

    def _match(self, proposal: Proposal, place: Place) -> set[str]:
        """Return the patterns that match the proposed name, the place, or its configuration."""
        names = (proposal.name, place.label, place.label.rpartition(":")[0])
        matching = set[str]()
        for pattern in (*self._choice.only, *self._choice.skip, *self._choice.rename):
            if any(fnmatchcase(each, pattern) for each in names):
                matching.add(pattern)
        self.unused -= matching
        return matching

    def _refer(self, place: Place, reference: Reference) -> None:
        is_new = self._existing.get(place.text) != reference
        target = self.chosen.setdefault(reference, Proposal(reference, is_new))
        if is_new and (reference.namespace or reference.name in self._taken):  # it creates only own values
            rename = Parameter("rename")
            raise SettingsError(t"{rename} cannot give {place.label} the name {target.name}, which is taken")
        if target.places and target.places[0].text != place.text:
            raise SettingsError(f"{target.places[0].label} and {place.label} differ: both cannot be {target.name}")
        target.places.append(place)


def _explain_doubt(proposal: Proposal, place: Place) -> Message:
    rename = Parameter("rename", option=f"--rename GROUP/DATA_ID:LINE={proposal.name}")
    remedy = place.obstacle or t"{rename} moves it"
    return t"it has the text of {proposal.name}, but a harmless key; {remedy}"
