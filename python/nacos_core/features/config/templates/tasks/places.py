"""The step of the stage ``secrets`` that refuses a text which its place cannot carry (docs/reference/templates.md).

Only the node that receives a write checks this. Members apply the log as it is, so forced and older contents stay.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import suppress
from functools import partial
from itertools import islice
from typing import TYPE_CHECKING, Final, NamedTuple

from nacos_core.common.names import FORCE_HEADER, Key
from nacos_core.domain.values.misfits import check_places
from nacos_core.errors import Coded, CommandRefused, ConfigRefused, NacosCoreError, NotReady, Overloaded
from nacos_core.features.config.change_sets import find_filler
from nacos_core.features.config.commands import PublishConfig
from nacos_core.features.config.edits import ConfigEdit, find_config_edits
from nacos_core.features.config.gray_commands import PromoteGray
from nacos_core.features.values.filling import Filler, parse
from nacos_core.features.values.state import Values, reference_of
from nacos_core.formats.content_types import format_of
from nacos_core.server.background import BUSY

if TYPE_CHECKING:
    from nacos_core.domain.values.misfits import Misfit
    from nacos_core.replication.commands import Command
    from nacos_core.server.context import Context
    from nacos_core.server.writes import Request, Write

_AT_ONCE_COUNT: Final = 20
"""Places that are checked before a write is held for the others."""
_NAMED_COUNT_MAX: Final = 5


class TextUnfit(ConfigRefused, Coded):
    """A place of a template cannot carry the text of its value. Nothing was written."""

    status = 400
    code = (20422, "a place cannot carry the text")


class _Finding(NamedTuple):
    """A misfit that a write would add."""

    name: str
    """Of the configuration."""
    value: str
    misfit: "Misfit"

    def __str__(self) -> str:
        return f"{self.name}:{self.misfit.line} cannot carry the text of {self.value} ({self.misfit.why})"


class PlaceGuard:
    """Checks the places of the templates that a write stores or fills in again."""

    def __init__(self, context: "Context") -> None:
        self._context = context

    def check(self, write: "Write") -> bool:
        """Raise ``TextUnfit`` for a write that would add a misfit, or hold it if it has many places."""
        if type(write.command) is PublishConfig or not _needs_check(write):  # the frequent case is no template
            return True
        findings = self._scan(write.command)
        first = list(islice(findings, _AT_ONCE_COUNT))
        if len(first) < _AT_ONCE_COUNT:
            _judge(first)
            return True
        if not self._context.background.start(partial(self._decide, write)):
            raise Overloaded(BUSY)
        return False

    async def check_all(self, request: "Request | None", writes: "Sequence[Write]") -> None:
        """Refuse a bulk write if ``check`` refuses one of its parts."""
        if writes and _needs_check(writes[0]):
            await self.inspect([each.command for each in writes])

    async def inspect(self, commands: "Sequence[Command]", *, is_forced: bool = False) -> list[str]:
        """Return the warnings for these commands. Raise ``TextUnfit`` as ``check`` does, unless they are forced."""
        scanned: list[_Finding | None] = []
        findings = (each for command in commands for each in self._scan(command))
        await self._context.background.for_each(findings, scanned.append)
        found = list(filter(None, scanned))
        if not is_forced:
            _judge(found)
        return _describe(found)

    async def _decide(self, write: "Write") -> None:
        refusal: NacosCoreError | None = NotReady("the node is stopping")
        try:
            await self.inspect([write.command])
            refusal = None
        except NacosCoreError as error:
            refusal = error.with_traceback(None)
        finally:
            write.resume(refusal)

    def _scan(self, command: "Command") -> Iterator[_Finding | None]:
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


def asks_for_force(request: "Request") -> bool:
    """Return whether a request accepts texts that their places cannot carry."""
    given = [text for name, text in request.headers.items() if name.lower() == FORCE_HEADER]
    return "true" in map(str.lower, (*given, getattr(request, "parameters", {}).get("force", "")))


def _needs_check(write: "Write") -> bool:
    if write.request is None:  # other writes without a request belong to one that was checked
        return write.origin == "embedded" and not write.is_forced
    return not asks_for_force(write.request)


def _check(key: Key, content: bytes, type: str, filler: Filler) -> "Iterator[Misfit | None]":
    with suppress(CommandRefused, ValueError):  # such a template is refused when it is applied
        texts = filler.find_texts(key, parse(key, content, type))
        yield from check_places(key[2], format_of(key[2], type), content, texts)


def _judge(findings: Sequence[_Finding | None]) -> None:
    if refused := [each for each in findings if each and not each.misfit.is_warning]:
        remedy = "Change the text or the template, or write it all the same with --force (parameter force=true)"
        raise TextUnfit(f"{'; '.join(_describe(refused))}. {remedy}")


def _describe(findings: Sequence[_Finding]) -> list[str]:
    more_count = len(findings) - _NAMED_COUNT_MAX
    return [*map(str, findings[:_NAMED_COUNT_MAX]), *([f"{more_count} more places"] if more_count > 0 else [])]
