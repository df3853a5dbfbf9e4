"""Objections: the reasons to take a write for a mistake (docs/reference/objections.md).

This is not among the results, because every client imports it with its errors.
"""

from collections.abc import Collection, Sequence
from typing import Final, Literal

from nacos_core.common.diagnostics import Diagnostic, Severity

type ObjectionCode = Literal[
    "invalid-syntax",
    "unchecked",
    "loses-keys",
    "conflict-marks",
    "unfilled-reference",
    "replaces-content",
    "file-name",
    "stray-file",
    "unencrypted",
    "schema-unenforced",
    "unknown-namespace",
    "other-namespace",
    "text-unfit",
    "plain-secret",
    "doubtful-secret",
    "copies-secret",
    "type-changes",
    "stays-text",
    "loses-digits",
    "unlike-before",
    "other-spelling",
    "still-used",
    "filled-in",
    "empties",
    "undoes-change",
    "published-version",
    "ends-change",
    "revives-change",
    "overtaken",
    "has-listeners",
    "has-clients",
    "cuts-off",
    "last-serving",
    "is-registered",
    "omits-files",
    "not-atomic",
    "loses-attributes",
]

OBJECTED: Final = 20422
"""The result code of a write that has objections. Nothing was written."""
ALL: Final = "true"
"""Among the confirmed codes, it stands for all."""
_NAMED_COUNT_MAX: Final = 10


class Objection(Diagnostic, frozen=True):
    """Why a write is not made until somebody confirms it. Its code may be one that only another release knows."""

    severity: Severity = "objection"


def is_confirmed(code: str, confirmed: Collection[str]) -> bool:
    """Return whether the confirmed codes of a write cover this one."""
    return code in confirmed or ALL in confirmed


def list_lines(objections: Sequence[Objection]) -> list[str]:
    """Return a line for each of the first objections, and the number of the others."""
    lines, rest_count = list(map(str, objections[:_NAMED_COUNT_MAX])), len(objections) - _NAMED_COUNT_MAX
    return [*lines, f"there are {rest_count} more objections"] if rest_count > 0 else lines


def explain_objections(objections: Sequence[Objection], confirmation: str) -> str:
    """Return the text of the error. ``confirmation`` is how its reader confirms a write."""
    return (
        f"{'; '.join(list_lines(objections))}. Nothing was written. If it is no mistake, repeat it with {confirmation}"
    )
