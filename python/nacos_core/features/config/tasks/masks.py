"""The step of the stage ``secrets``: it refuses a mask that would replace a stored secret (reference/masking.md)."""

from collections.abc import Collection, Iterator, Sequence
from functools import partial
from typing import TYPE_CHECKING, Final, NamedTuple

from nacos_core.errors import ConfigRefused
from nacos_core.features.config.commands import PublishConfig
from nacos_core.features.config.edits import ConfigEdit, find_config_edits
from nacos_core.features.values.state import Values
from nacos_core.formats.masking import hiding
from nacos_core.server.steps import Batch, Pause, Write

if TYPE_CHECKING:
    from nacos_core._core import ConfigView
    from nacos_core.server.context import Context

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

    def check(self, writes: Sequence[Write]) -> Iterator[Pause]:
        """Raise ``ConfigRefused`` if a write would replace a secret."""
        for write in writes:
            suspects = self._find_suspects(write)
            yield partial(self._refuse_losses, suspects) if suspects else None

    def _find_suspects(self, write: Write) -> list[_Suspect]:
        state, suspects = self._context.state, []
        for edit in find_config_edits(write.command, state):
            new = edit.new_version(state.hub.configs)
            if new is not None and _MASK in new.content and edit.group != _PROMPTS_GROUP:
                write.reads_content = True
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


def may_have_masks(pending: Write | Batch) -> bool:
    """Return False for publications without asterisks, which are the frequent case."""
    if isinstance(pending, Batch):
        return pending.publications.contains(_MASK)
    return type(pending.command) is not PublishConfig or _MASK in pending.command.content


def _loses_secret(suspect: _Suspect, known: Collection[str]) -> bool:
    old, new = (each.decode(errors="replace") for each in (suspect.old.content, suspect.content))
    return hiding.writes_mask(old, new, suspect.type, suspect.edit.data_id, suspect.old.type, known)
