"""Objects to new faults of syntax and to lost keys, whatever ``--config-validation`` says.

A running application often ignores such a version and stays healthy. Its next start fails.
"""

from collections.abc import AsyncIterator
from typing import Final, NamedTuple

from msgspec.structs import replace

from nacos_core.common.objections import Objection
from nacos_core.domain.config.objections import name_config, object_to_syntax
from nacos_core.errors import CommandRefused
from nacos_core.features.config.edits import ConfigEdit, NewVersion
from nacos_core.features.config.tasks.verdicts import Verdicts, find_deadline
from nacos_core.features.values.filling import Filler
from nacos_core.formats.content_types import DEFAULT_TYPE, format_of
from nacos_core.formats.validation.inherited import is_inherited
from nacos_core.formats.validation.schema import TYPES, Subject, ValidationResult, Verdict
from nacos_core.server.authorization import may, may_view
from nacos_core.server.context import Context, Request

_FAULTLESS: Final = b'{"": 0}'
"""It has a key in each format, and excuses no slip. A content that may replace it may replace any."""


class _Planned(NamedTuple):
    """A content to check."""

    subject: Subject
    precedent: bytes | None
    """The present content, if the new one may be invalid in any way as well: only the name suggests their syntax."""
    seen: bytes
    """The present content if it has this format and the writer may see it; otherwise empty. Its faults may stay."""


class SyntaxCheck:
    """The checks for the contents of one request."""

    def __init__(self, context: Context, request: Request) -> None:
        self._context, self._request = context, request
        self._planned: list[_Planned] = []
        self.reads_content = False
        """Whether its verdicts might differ if other contents were stored."""

    def add(self, edit: ConfigEdit, new: NewVersion, filler: Filler) -> None:
        """Note the content that clients would get, if it is new and has a syntax."""
        configs = self._context.hub.configs
        old, format = configs.served(*edit.key), format_of(edit.data_id, new.type)
        if format not in TYPES or (new.type == DEFAULT_TYPE and (old is None or old.type != DEFAULT_TYPE)):
            return  # against its name, the author has chosen the type text
        try:
            content = filler.fill(edit.key, new.content, new.type).content if new.is_template else new.content
        except CommandRefused:
            return  # so it is when it is applied
        # Otherwise the answer would confirm a guess of the content.
        may_see = may(self._context, self._request, "r", "config", edit.key) or (
            not new.is_template and may_view(self._context, self._request, edit.key)
        )
        known = old if old and may_see and format_of(edit.data_id, old.type) == format else None
        is_same = known is not None and (known.content, known.type) == (content, new.type)
        self.reads_content |= is_same
        if not (is_same or new.encrypted_data_key):
            subject = Subject(*edit.key, type=format, schema="", content=content, sets_schema=False)
            precedent = old.content if old and new.type == DEFAULT_TYPE else None
            self._planned.append(_Planned(subject, precedent, known.content if known else b""))

    async def run(self, *, is_bulk: bool) -> list[Objection]:
        """Return the objections. Raise ``Busy`` if they are not known before the sender gives up."""
        deadline = find_deadline(self._context, None if is_bulk or len(self._planned) > 1 else self._request)
        return [each async for each in self._object(deadline)]

    async def _object(self, deadline: float) -> AsyncIterator[Objection]:
        for subject, precedent, seen in self._planned:
            key = subject.namespace, subject.group, subject.data_id
            if (await self._inspect(replace(subject, replaced=_FAULTLESS), deadline))[0] is ValidationResult.FITS:
                continue
            self.reads_content = True
            verdict, why = await self._inspect(replace(subject, replaced=seen), deadline)
            if verdict is ValidationResult.UNKNOWN:
                yield object_to_syntax(key, subject.type, f"it cannot be checked, because {why}")
            elif verdict is ValidationResult.SLIP:
                text = f"applications would miss settings in {name_config(key)}: {why}"
                yield Objection(
                    "invalid-syntax", text, "correct the content", "/".join(key), {"kind": "keys", "why": why}
                )
            elif not (verdict is ValidationResult.FITS or await self._was_invalid(subject, precedent, seen, deadline)):
                yield object_to_syntax(key, subject.type, why)

    async def _was_invalid(self, subject: Subject, precedent: bytes | None, seen: bytes, deadline: float) -> bool:
        """Return whether the present content has the faults of this one already."""
        old, new = precedent or seen, subject.content
        if not old or (await self._inspect(replace(subject, content=old), deadline))[0] != ValidationResult.TYPE:
            return False
        compute = self._context.background.compute
        return bool(precedent) or await compute(len(old) + len(new), is_inherited, subject.type, old, new)

    async def _inspect(self, subject: Subject, deadline: float) -> Verdict:
        return await self._context.own(Verdicts).find_soon(subject, deadline, self._context.background)
