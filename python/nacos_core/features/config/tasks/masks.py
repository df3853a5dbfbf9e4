"""The step of the stage ``secrets``: it refuses a mask that would replace a stored secret (reference/masking.md)."""

from collections.abc import Collection, Sequence
from functools import partial
from typing import TYPE_CHECKING, Final, NamedTuple

from nacos_core.errors import ConfigRefused
from nacos_core.features.config.commands import PublishConfig
from nacos_core.features.config.edits import ConfigEdit, find_config_edits
from nacos_core.features.values.state import Values
from nacos_core.formats.masking import hiding
from nacos_core.replication.commands import Command

if TYPE_CHECKING:
    from nacos_core._core import ConfigView
    from nacos_core.server.context import Context
    from nacos_core.server.writes import PlainWrites, Request, Write

_MASK: Final = b"******"
_PROMPTS_GROUP: Final = "nacos-ai-prompt"
"""Has copies of prompts. The AI registry keeps all their versions, so a new copy loses nothing."""


class _Suspect(NamedTuple):
    """A new content with asterisks, and a version that it replaces."""

    edit: ConfigEdit
    content: bytes
    type: str
    old: ConfigView


class MaskGuard:
    """Holds a write with asterisks while a worker thread compares it with the stored versions."""

    def __init__(self, context: Context) -> None:
        self._context = context

    def check(self, write: Write) -> bool:
        """Pass a write on unless it may have a mask.

        Raises:
            Overloaded: too many long requests are running.
        """
        command = write.command
        if type(command) is PublishConfig and _MASK not in command.content:  # the frequent case
            return True
        if not (suspects := self._find_suspects(command)):
            return True
        return self._context.writes.hold(write, partial(self._refuse_losses, suspects))

    async def check_all(self, request: Request | None, writes: Sequence[Write]) -> None:
        """Raise ``ConfigRefused`` if any part of a bulk write would replace a secret."""
        suspects: list[_Suspect] = []
        await self._context.background.for_each(writes, lambda each: suspects.extend(self._find_suspects(each.command)))
        await self._refuse_losses(suspects)

    def _find_suspects(self, command: Command) -> list[_Suspect]:
        state, suspects = self._context.state, []
        for edit in find_config_edits(command, state):
            new = edit.new_version(state.hub.configs)
            if new is not None and _MASK in new.content and edit.group != _PROMPTS_GROUP:
                replaced = edit.replaced_versions(state.hub.configs)
                suspects += [_Suspect(edit, new.content, new.type, old) for old in replaced]
        return suspects

    async def _refuse_losses(self, suspects: list[_Suspect]) -> None:
        for each in suspects:
            size = len(each.content) + len(each.old.content)
            known = self._context.state[Values].secret_texts(each.edit.namespace)
            if await self._context.background.compute(size, _loses_secret, each, known):
                # No line and no key: the writer may lack the right to read the stored content.
                raise ConfigRefused(
                    f"the new content of {each.edit.group}/{each.edit.data_id} has ****** in the place of a stored "
                    "secret, probably because it was copied while secrets were hidden: put the real value or a "
                    "reference to it there"
                )


def lacks_masks(batch: PlainWrites) -> bool:
    """See ``Step.passes_batch``."""
    return not batch.publications.contains(_MASK)


def _loses_secret(suspect: _Suspect, known: Collection[str]) -> bool:
    old, new = (each.decode(errors="replace") for each in (suspect.old.content, suspect.content))
    return hiding.writes_mask(old, new, suspect.type, suspect.edit.data_id, suspect.old.type, known)
