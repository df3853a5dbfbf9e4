"""Objections: the reasons to take a write for a mistake (docs/reference/objections.md).

This is not among the results, because every client imports it with its errors.
"""

from collections.abc import Collection, Iterable, Sequence
from typing import Final, Literal

from nacos_core.common.diagnostics import Diagnostic, Severity, refusal
from nacos_core.common.wording import Message, Parameter, join

type ObjectionCode = Literal[
    "invalid-syntax",
    "conflict-marks",
    "unfilled-reference",
    "replaces-content",
    "unencrypted",
    "schema-unenforced",
    "unknown-namespace",
    "type-changes",
    "still-used",
    "empties",
    "text-unfit",
    "plain-secret",
    "undoes-change",
    "published-version",
    "ends-change",
    "omits-files",
    "not-atomic",
    "cuts-off",
    "unchecked",
    "other-namespace",
    "has-listeners",
]
type Typed = Literal["text", "path"]
"""A content that a person has typed as an argument. ``path``: a file of that person has this name."""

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


def list_lines(objections: Sequence[Objection]) -> list[Message]:
    """Return a line for each of the first objections, and the number of the others."""
    lines, rest_count = list[Message](objections[:_NAMED_COUNT_MAX]), len(objections) - _NAMED_COUNT_MAX
    return [*lines, f"there are {rest_count} more objections"] if rest_count > 0 else lines


def name_confirmation(codes: Iterable[str]) -> Parameter:
    """Return the parameter that confirms exactly these codes."""
    named = tuple(sorted(set(codes)))
    return Parameter("force", named, query=f"force={','.join(named)}")


def explain_objections(objections: Sequence[Objection], confirmed: Iterable[str] = ()) -> Diagnostic:
    """Return the message of the error. A repeated write must also name the codes that it has ``confirmed`` so far."""
    force = name_confirmation((*confirmed, *(each.code for each in objections)))
    text = t"{join('; ', list_lines(objections))}. Nothing was written. If it is no mistake, repeat it with {force}"
    return refusal("objected", text)
