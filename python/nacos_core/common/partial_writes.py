"""The error of a bulk write that has ended in the middle."""

from collections.abc import Sequence
from typing import Final

from nacos_core.errors import Coded, NacosCoreError, OutcomeUnknown

_NAMED_COUNT_MAX: Final = 100
"""Names of each kind in the message."""


class PartlyWritten(NacosCoreError, Coded):
    """Some parts of a bulk write were written, or may have been. ``data`` names all parts by their outcome."""

    code = (20500, "partly written")

    def __init__(self, cause: NacosCoreError, written: list[str], unknown: list[str], unwritten: list[str]) -> None:
        self.status = 504 if unknown else 500  # 503 would tell clients that nothing was written
        self.data = {"written": written, "unknown": unknown, "notWritten": unwritten}
        kinds = (("written", written), ("with an unknown outcome", unknown), ("not written", unwritten))
        summary = "; ".join(f"{len(names)} {kind} ({_join(names)})" for kind, names in kinds if names)
        super().__init__(f"stopped in the middle: {summary}. The first part that failed got: {cause}")


def is_error(result: object) -> bool:
    """Return whether the result of a write is an error."""
    return isinstance(result, NacosCoreError)


def explain_stop(cause: NacosCoreError, names: Sequence[Sequence[str]], results: Sequence[object]) -> NacosCoreError:
    """Return the error for a bulk write that ``cause`` has stopped: that one itself if nothing was written.

    Args:
        names: for each of its commands, the names of the objects that it changes.
        results: of the first commands. The others were not started.
    """
    written: list[str] = []
    unknown: list[str] = []
    unwritten: list[str] = []
    for number, own in enumerate(names):
        if number < len(results) and not is_error(results[number]):
            written += own
        elif number < len(results) and isinstance(results[number], OutcomeUnknown):
            unknown += own
        else:
            unwritten += own
    return PartlyWritten(cause, written, unknown, unwritten) if written or unknown else cause


def _join(names: list[str]) -> str:
    more_count = len(names) - _NAMED_COUNT_MAX
    return ", ".join(names[:_NAMED_COUNT_MAX]) + (f" and {more_count} more" if more_count > 0 else "")
