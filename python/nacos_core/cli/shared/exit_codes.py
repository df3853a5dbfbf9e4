"""The exit codes of all commands. ``make api`` writes their table into docs/reference/cli.md."""

from typing import Final

DONE: Final = 0
REFUSED: Final = 1
USAGE: Final = 2
UNREACHABLE: Final = 3
UNKNOWN: Final = 4
NOT_AS_PLANNED: Final = 5
NEEDS_PERSON: Final = 6
INTERRUPTED: Final = 130
"""By the convention of shells: 128 plus the number of the signal."""

MEANINGS: Final = {
    DONE: "done; also after an interrupted `watch`, `subscribe` or `naming register`, and after a node was stopped",
    REFUSED: "refused, not found or failed; `doctor` has found a problem, `config delivery` a rejection, "
    "or `access report` a client that would be refused",
    USAGE: "invalid arguments or options",
    UNREACHABLE: "no server answers",
    UNKNOWN: "the request was sent, but its outcome is unknown; the answer lacks the part of a member; "
    "`naming drain` is not confirmed; `--exit-code` has compared data that no leader has confirmed",
    NOT_AS_PLANNED: "`config plan --exit-code` has found differences; `value extract` has left passwords in contents; "
    "a change that the command waited for was taken back, aborted, withdrawn, "
    "or rejected by a reviewer or an application",
    NEEDS_PERSON: "a change that the command waited for needs a person: it has no evidence, lacks verdicts, "
    "is a draft or is outdated",
    INTERRUPTED: "interrupted",
}


def judge_comparison(*, differs: bool, has_old_data: bool) -> int:
    """Return the code for ``--exit-code``. A pipeline must not act on data that may be old."""
    return UNKNOWN if has_old_data else NOT_AS_PLANNED if differs else DONE


class Finished(Exception):
    """Ends a command that has printed its result."""

    def __init__(self, code: int) -> None:
        self.code = code
