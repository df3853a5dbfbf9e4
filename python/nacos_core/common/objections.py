"""Objections: the reasons to take a write for a mistake (docs/reference/objections.md).

This is not among the results, because every client imports it with its errors.
"""

from collections.abc import Collection, Iterable, Sequence
from typing import Final, Literal, get_args

from nacos_core.common.diagnostics import Diagnostic, Severity, refusal
from nacos_core.common.suggestions import guess_of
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
]
_FORMER_CODES: Final = (
    *("unchecked", "loses-keys", "file-name", "stray-file", "other-namespace", "doubtful-secret", "copies-secret"),
    *("stays-text", "loses-digits", "unlike-before", "other-spelling", "filled-in", "revives-change", "overtaken"),
    *("has-listeners", "has-clients", "last-serving", "is-registered", "loses-attributes"),
)
"""A node of 0.8.0 still objects with these."""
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


def explain_unknown_code(codes: Iterable[object]) -> str:
    """Return why one of these is no code of an objection; empty if all are. A misspelt one would confirm nothing."""
    known = get_args(ObjectionCode.__value__)
    for each in codes:
        if each not in (*known, *_FORMER_CODES):
            return f"{each!r} is no code of an objection{guess_of(str(each), known)}"
    return ""


def name_cause(objection: Objection) -> tuple[str, str]:
    """Return the code and the kind. A confirmation covers all kinds of its code, so a refusal must show each."""
    return objection.code, objection.arguments.get("kind", "")


def list_lines(objections: Sequence[Objection]) -> list[Message]:
    """Return a line for each of the first objections, and the number of the others. No cause is left out."""
    shown = list(objections[:_NAMED_COUNT_MAX])
    for each in objections[_NAMED_COUNT_MAX:]:
        if all(name_cause(each) != name_cause(other) for other in shown):
            shown.append(each)
    rest_count = len(objections) - len(shown)
    return [*shown, f"there are {rest_count} more objections"] if rest_count else [*shown]


def name_confirmation(codes: Iterable[str]) -> Parameter:
    """Return the parameter that confirms exactly these codes."""
    named = tuple(sorted(set(codes)))
    return Parameter("force", named, query=f"force={','.join(named)}")


def explain_objections(objections: Sequence[Objection], confirmed: Iterable[str] = ()) -> Diagnostic:
    """Return the message of the error. A repeated write must also name the codes that it has ``confirmed`` so far."""
    force = name_confirmation((*confirmed, *(each.code for each in objections)))
    text = t"{join('; ', list_lines(objections))}. Nothing was written. If it is no mistake, repeat it with {force}"
    return refusal("objected", text)
