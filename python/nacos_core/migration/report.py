"""The result of a migration: counts of each kind, and names with reasons."""

from collections import Counter, defaultdict
from typing import Any, Final

SHOWN_COUNT: Final = 1000
"""Names that a report lists for each kind and result. Counts are always complete."""

KINDS: Final = (
    "tables",
    "namespaces",
    "configurations",
    "gray releases",
    "AI resources",
    "quotas",
    "services",
    "instances",
    "users",
    "roles",
    "permissions",
)
RESULTS: Final = ("new", "changed", "equal", "refused", "removed")


class Report:
    """The counts of new, changed, equal, refused and removed objects."""

    def __init__(self) -> None:
        self.counts: Final[defaultdict[str, Counter[str]]] = defaultdict(Counter)
        self.names: Final[defaultdict[tuple[str, str], list[dict[str, str]]]] = defaultdict(list)
        self.notes: Final[list[str]] = []
        """Data that cannot be carried over, or needs another step."""

    def add(self, kind: str, result: str, name: str, reason: str = "") -> None:
        """Count one object."""
        self.counts[kind][result] += 1
        names = self.names[kind, result]
        if result != "equal" and len(names) < SHOWN_COUNT:
            names.append({"name": name} | ({"reason": reason} if reason else {}))

    def note(self, text: str) -> None:
        """Add a note, once."""
        if text not in self.notes and len(self.notes) < SHOWN_COUNT:
            self.notes.append(text)

    def has_refusals(self) -> bool:
        """Return whether anything was not copied or not removed."""
        return any(counts["refused"] for counts in self.counts.values())

    def to_builtins(self) -> dict[str, Any]:
        """Return the report for JSON."""
        found: dict[str, Any] = {}
        for kind in KINDS:
            counts = self.counts[kind]
            found[kind] = {result: counts[result] for result in RESULTS}
            for result in RESULTS:
                if names := self.names.get((kind, result)):
                    found[kind][f"{result}Items"] = names
        return found | {"notes": self.notes}
