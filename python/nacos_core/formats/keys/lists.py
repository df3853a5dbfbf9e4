"""Finds the items in which two lists differ, so that all others keep their bytes and comments."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from difflib import SequenceMatcher

from nacos_core.formats.keys.outline import Single, Value
from nacos_core.formats.keys.typed import find_meaning


@dataclass
class ListChange:
    """A change of a list. All indexes are those of the old list."""

    replaced: dict[int, Single] = field(default_factory=dict)
    added: dict[int, list[Value]] = field(default_factory=dict)
    """By the index of the item before which they go."""
    removed: set[int] = field(default_factory=set)

    def list_new(self) -> list[Value]:
        """Return the values that are written."""
        return [*self.replaced.values(), *(each for values in self.added.values() for each in values)]

    def apply(self, old: Sequence[Value]) -> list[Value]:
        """Return the new list."""
        new: list[Value] = []
        for index, item in enumerate(old):
            new += self.added.get(index, ())
            if index not in self.removed:
                new.append(self.replaced.get(index, item))
        return [*new, *self.added.get(len(old), ())]

    def shift_removed(self) -> set[int]:
        """Return the indexes that the removed items have once the new ones are there."""
        return {index + sum(len(it) for at, it in self.added.items() if at <= index) for index in self.removed}


def compare_lists(old: Sequence[Value], new: Sequence[Value]) -> ListChange:
    """Return the change from one list to another. An item that has only moved never takes the place of another."""
    before, after = list(map(find_meaning, old)), list(map(find_meaning, new))
    change, in_both = ListChange(), {*before} & {*after}
    for kind, start, end, new_start, new_end in SequenceMatcher(None, before, after).get_opcodes():
        if kind == "equal":
            continue
        values = list(new[new_start:new_end])
        singles = [each for each in (*values, *old[start:end]) if isinstance(each, Single)]
        has_moved = not in_both.isdisjoint([*before[start:end], *after[new_start:new_end]])
        if len(values) == end - start and len(singles) == 2 * len(values) and not has_moved:
            change.replaced.update(zip(range(start, end), singles, strict=False))
            continue
        change.removed.update(range(start, end))
        if values:
            change.added[end] = values
    return change


def merge_lists(base: Sequence[Value], own: Sequence[Value], present: Sequence[Value]) -> list[Value]:
    """Return the present list with the additions and removals that lead from ``base`` to ``own``."""
    in_base, in_own, in_present = ({*map(find_meaning, each)} for each in (base, own, present))
    gone, known = in_base - in_own, in_base | in_present
    kept = [each for each in present if find_meaning(each) not in gone]
    return [*kept, *(each for each in own if find_meaning(each) not in known)]
