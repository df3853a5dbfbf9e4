"""The open changes that a write meets, with their fate (docs/reference/changes.md).

This is not among the results, because every client imports it with ``Change``.
"""

from collections.abc import Iterable
from typing import Final, Literal

from nacos_core.common.diagnostics import Diagnostic
from nacos_core.common.wording import Action, Message, spell_command

type Fate = Literal[
    "aborts",
    "finishes",
    "outdates",
    "may-outdate",
    "outdated",
    "revives",
    "follows",
    "blocks",
    "builds-on",
    "repeats",
    "overwrites",
    "competes",
    "overtaken-by",
    "hidden-by",
    "hides",
    "ends",
]

_HARMLESS: Final = ("finishes", "follows", "builds-on")


class Meeting(Diagnostic, frozen=True, kw_only=True):
    """An open change or a gray release that a write meets. ``effect`` says what happens to it:

    - ``aborts``: it ends, and its clients get the formal version.
    - ``finishes``: it ends, because the write publishes the content of this ``POST /cs/rollout``.
    - ``outdates``, ``outdated``: it is not applied while its base differs, since this write or an earlier one.
    - ``may-outdate``: it changes single keys, and the server could not parse the content in time to compare them.
    - ``revives``: it was outdated, and will be applied after all. A changed value has a new revision, so setting that
      back revives nothing.
    - ``follows``: it still sets its keys, in the new content.
    - ``blocks``: it is not applied if the rollout of this write still runs at its time.
    - ``overtaken-by``: it goes on, and replaces this version later.
    - ``builds-on``, ``overwrites``: it comes first. This change keeps its result, or replaces that as a whole.
    - ``repeats``: it comes first and has this change already, so nothing is stored.
    - ``competes``: it may be ended by this change, or end it, depending on which is done first.
    - ``hidden-by``, ``ends``: it is a gray release whose clients keep its content, or that ends with the removal.
    - ``hides``: it will not reach the clients of the gray release that this write starts.

    All effects but ``follows``, ``builds-on`` and ``finishes`` are also warnings.
    """

    id: str
    """The id of the change, or `gray:NAME`."""
    effect: Fate
    code: str = "meeting"
    command: str = ""
    """The command that the writer probably wants next."""
    is_rollout: bool = False

    @classmethod
    def build(
        cls, id: str, item: str, effect: Fate, text: Message, next: Action | None = None, *, is_rollout: bool = False
    ) -> Meeting:
        """Return a meeting. ``next`` is its command."""
        fields = {"id": id, "effect": effect, "command": spell_command(next) if next else "", "is_rollout": is_rollout}
        severity = "note" if effect in _HARMLESS else "warning"
        return cls.of("meeting", text, "", item, {"id": id, "effect": effect}, severity=severity, **fields)

    @property
    def is_harmless(self) -> bool:
        """Whether both the write and the open change take effect as their authors expect."""
        return self.effect in _HARMLESS


def list_conflicts(meetings: Iterable[Meeting]) -> list[Diagnostic]:
    """Return the meetings that are not harmless. They are also warnings."""
    return [each for each in meetings if not each.is_harmless]
