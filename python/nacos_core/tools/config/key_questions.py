"""Asks in a terminal before a change of keys that the application may read in another way than it was meant."""

from __future__ import annotations

from typing import TYPE_CHECKING

from nacos_core.errors import NacosCoreError
from nacos_core.tools.shared.questions import require_consent

if TYPE_CHECKING:
    from nacos_core.client.administration.terms import Change
    from nacos_core.results.keys import KeysChanged, KeyWarning, Spelling
    from nacos_core.tools.shared.printer import Printer


def ask_about(out: Printer, checked: Change[KeysChanged], *, has_spelling: bool = False) -> dict[str, Spelling]:
    """Ask about the warnings that a dry run has just printed. Return the spellings that the person chose, by key.

    Raises:
        NacosCoreError: the person does not agree.
    """
    if checked.details is None:
        return {}
    doubts = [each for each in checked.details.coded_warnings if each.needs_consent]
    answers = {each.key: _choose(out, each) for each in doubts if each.instead}
    if any(not each.instead for each in doubts) or (not has_spelling and _has_uncoded_doubt(checked.details)):
        require_consent(out, "Make this change?")
    return {key: spelling for key, spelling in answers.items() if spelling}


def _choose(out: Printer, doubt: KeyWarning) -> Spelling | None:
    """Return the other spelling, or None to go on as the warning says."""
    kind = "number" if doubt.instead == "text" else "text"
    answer = out.prompt(f"Write {doubt.key} as a {kind}? [y/N/{doubt.instead}]").lower()
    if answer in ("y", "yes"):
        return None
    if answer not in ("", "n") and str(doubt.instead).startswith(answer):
        return doubt.instead
    raise NacosCoreError("nothing was changed")


def _has_uncoded_doubt(checked: KeysChanged) -> bool:
    """A server of 0.6.0 warns of another type only in words."""
    types = ((each.before.type, each.after.type) for each in checked.changes if each.before and each.after)
    return bool(checked.warnings) and not checked.coded_warnings and any(old not in (new, "null") for old, new in types)
