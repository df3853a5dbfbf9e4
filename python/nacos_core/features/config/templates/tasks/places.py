"""The step of the stage ``secrets`` that objects to a text which its place cannot carry (docs/reference/values.md).

Only the node that receives a write checks this. Members apply the log as it is, so confirmed and older contents stay.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

from nacos_core.common.names import Key
from nacos_core.common.objections import Objection
from nacos_core.domain.values.misfits import Misfit, check_places
from nacos_core.errors import CommandRefused
from nacos_core.features.config.change_sets import find_filler
from nacos_core.features.config.edits import ConfigEdit, find_config_edits
from nacos_core.features.config.gray_commands import PromoteGray
from nacos_core.features.values.filling import Filler, parse
from nacos_core.features.values.state import Values, reference_of
from nacos_core.formats.content_types import format_of
from nacos_core.replication.commands import Command

if TYPE_CHECKING:
    from nacos_core.server.context import Context
    from nacos_core.server.steps import Write


class _Finding(NamedTuple):
    """A misfit that a write would add."""

    name: str
    """Of the configuration."""
    value: str
    misfit: Misfit

    @property
    def objection(self) -> Objection:
        """The same for the sender of the write."""
        place, why = f"{self.name}:{self.misfit.line}", self.misfit.why
        text, arguments = f"{place} cannot carry the text of {self.value} ({why})", {"place": place, "why": why}
        return Objection("text-unfit", text, "change the text or the template", self.value, arguments)


class PlaceGuard:
    """Checks the places of the templates that a write stores or fills in again."""

    def __init__(self, context: Context) -> None:
        self._context = context

    def check(self, writes: Sequence[Write]) -> Iterator[None]:
        """Object to each misfit that writes would add."""
        for write in filter(_needs_check, writes):
            for finding in self._scan(write.command):
                if finding is not None:
                    write.findings.objections.append(finding.objection)
                yield

    def _scan(self, command: Command) -> Iterator[_Finding | None]:
        """Yield after each place."""
        state = self._context.state
        filler, stored = find_filler(command, state), Filler(state[Values])
        for edit in find_config_edits(command, state):
            if not isinstance(edit, PromoteGray):  # its clients have that content already
                yield from self._scan_edit(edit, filler, stored)
        if not filler.changed:
            return
        for name, scheduled in state[Values].list_scheduled():
            for edit in find_config_edits(scheduled, state):
                for each in self._scan_edit(edit, filler, stored):
                    is_concerned = each is not None and each.value in filler.changed
                    yield each._replace(name=f"{name} for {each.name}") if each and is_concerned else None

    def _scan_edit(self, edit: ConfigEdit, filler: Filler, stored: Filler) -> Iterator[_Finding | None]:
        configs = self._context.hub.configs
        new = edit.new_version(configs)
        if new is None or not new.is_template:
            return
        known: Counter[tuple[tuple[str, str], str]] | None = None
        for misfit in _check(edit.key, new.content, new.type, filler):
            if misfit is None:
                yield None
                continue
            if known is None:  # a misfit that clients have already does not block other changes
                known = Counter()
                for old in (each for each in edit.replaced_versions(configs) if each.values):
                    for each in _check(edit.key, old.content, old.type or new.type, stored):
                        known.update([(each.reference, each.why)] if each else ())
                        yield None
            value = reference_of(misfit.reference[0] or edit.namespace, misfit.reference[1])
            known[misfit.reference, misfit.why] -= 1
            is_new = known[misfit.reference, misfit.why] < 0 or filler.may_change(value)
            yield _Finding("/".join(edit.key), value, misfit) if is_new else None


def _needs_check(write: Write) -> bool:
    return write.origin != "client"  # such a write belongs to one that was checked


def _check(key: Key, content: bytes, type: str, filler: Filler) -> Iterator[Misfit | None]:
    with suppress(CommandRefused, ValueError):  # such a template is refused when it is applied
        texts = filler.find_texts(key, parse(key, content, type))
        yield from check_places(key[2], format_of(key[2], type), content, texts)
