"""The keys of an env file, as python-dotenv reads them."""

import re
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final, Self

from nacos_core.formats.keys.names import split_item
from nacos_core.formats.keys.outline import Edit, Outline, Part, Setting, Single, Uncertain, Value
from nacos_core.formats.keys.typed import to_json

if TYPE_CHECKING:
    from nacos_core.formats.env_files import Assignment

_ESCAPES: Final = str.maketrans({"\\": "\\\\", '"': '\\"', "\n": "\\n", "\r": "\\r"})
_FINAL_BACKSLASH: Final = (
    "a value that ends with a backslash makes python-dotenv before 1.2.3 lose the following variables: leave it out"
)
_head = re.compile(r"(?P<export>export[^\S\r\n]++)?(?P<name>'[^']++'|[^=#\s]++)(?:[^\S\r\n]*+(?P<sign>=)[^\S\r\n]*+)?")
_quoted = re.compile(r"""'(?>[^'\\]++|\\.)*+'|"(?>[^"\\]++|\\.)*+\"""", re.DOTALL)
_is_name = re.compile(r"[^\W\d][\w.-]*+").fullmatch
_is_bare = re.compile(r"(?>[\w@%+:,./=-]++|\$\{\w++})*+").fullmatch
"""Shells read these texts in the same way."""
_defies_single_quotes = re.compile(r"['\r\n]|\\\\|\\\Z|\$\{").search
"""Within them, only python-dotenv reads escapes and fills in ``${NAME}``."""
_is_folder = re.compile(r"(?! )[\w@%+:,./=()~ \\-]*+").fullmatch
_older_quoted = re.compile(r"""'(?:\\'|[^'])*'|"(?:\\"|[^"])*\"""")
"""Before 1.2.3, python-dotenv lets a backslash escape a quote even if it is escaped itself."""
_before_comment = re.compile(r"[^\S\r\n]++#")
"""Before 1.2.4, python-dotenv takes a comment directly after ``= `` for the value."""


@dataclass(kw_only=True, eq=False)
class _Variable(Part):
    """A name with its value."""

    export: str
    """The word before its name, with its blank, or an empty text."""
    name_end: int


class EnvOutline(Outline[_Variable]):
    """Each variable is a key, and each value a text."""

    has_types = False
    has_json_lists = True

    def _read(self) -> Iterator[Sequence[_Variable]]:
        from nacos_core.formats.env_files import scan_assignments  # only this format needs its library

        self._variables = [self._locate(each) for each in scan_assignments(self.readable, takes_bare_names=True)]
        yield self._variables

    def _locate(self, found: Assignment) -> _Variable:
        head = _head.match(self.readable, found.start)
        if head is None or found.name != head["name"].strip("'"):
            raise Uncertain("one of its names has an unusual spelling")
        quoted = _quoted.match(self.readable, head.end()) if head["sign"] else None
        if quoted:
            start, end = quoted.span()
        elif found.value:
            start, end = head.end(), head.end() + len(found.value)
        else:  # a new value must not touch a comment
            start = end = max(head.end("name"), head.end("sign"))
        single = Single("null", "") if found.value is None else Single("text", found.value)
        values, export = {split_item(found.name).item: single}, head["export"] or ""
        return _Variable(found.name, values, found.start, start, end, export=export, name_end=head.end("name"))

    def take(self, source: Self, chosen: Sequence[Setting[_Variable]]) -> Iterator[Edit]:
        """Replace a value in its place. A new key goes to the end, where it can refer to all others."""
        last = self._variables[-1] if self._variables else None
        added = []
        for new in (each.parts[0] for each in chosen if each.key not in self.settings):
            name_start = new.key_start + len(new.export)
            added.append((last.export if last else "") + source.text[name_start : new.end])
        for setting in (each for each in chosen if each.key in self.settings):
            old, new = self.settings[setting.key].parts[0], setting.parts[0]
            is_empty = new.name_end < new.start == new.end
            quotes = '""' if is_empty and _before_comment.match(self.text, old.end) else ""
            if old.start == old.name_end or new.start == new.name_end:  # one of them has no =
                yield Edit(old.name_end, old.end, source.text[new.name_end : new.end] + quotes)
            else:
                yield Edit(old.start, old.end, source.text[new.start : new.end] + quotes)
        if added:
            yield self.append_lines("\n".join(added))

    def draft(self, name: str, scope: str, value: Value) -> tuple[Self, Setting[_Variable]]:
        """Keep the quotes of the old value if they can hold the new one."""
        old, single = self.settings.get(name), self.adapt(value)
        if not _is_name(name):
            raise Uncertain(f"{name!r} is no name for a variable: use letters, digits and _")
        if not isinstance(single, Single) or single.type == "null" or "\0" in single.text:
            raise Uncertain(f"{name}: a variable has no null: give a text, or remove the key")
        if single.text.endswith("\\"):  # no quotes can hold it for all versions, and a shell would join two lines
            if not _is_folder(single.text) or any(each.export for each in self._variables):
                raise Uncertain(f"{name}: {_FINAL_BACKSLASH}")
            return self._read_draft(f"{name}={single.text}", scope)
        return self._read_draft(f"{name}={_spell(single.text, self.spell(old)[:1] if old else '')}", scope)

    def adapt(self, value: Value) -> Value:
        """Write a list as a text in JSON, which pydantic-settings and ``config.live`` read as a list."""
        return super().adapt(Single("text", to_json(value)) if isinstance(value, list) else value)

    def remove(self, setting: Setting[_Variable]) -> Iterator[Edit]:
        """See ``Outline``."""
        return (self.remove_lines(each.key_start, each.end) for each in setting.parts)

    def check_older_readers(self, before: Self, written: Collection[str]) -> None:
        """See ``Outline``."""
        earlier = {each.name for each in before._variables if before._explain_misreading(each)}
        for each in self._variables:
            if (each.name in written or each.name not in earlier) and (reason := self._explain_misreading(each)):
                raise Uncertain(f"{each.name}: {reason}")

    def _explain_misreading(self, variable: _Variable) -> str:
        text = self.readable
        if variable.name_end < variable.start == variable.end and _before_comment.match(text, variable.end):
            return 'python-dotenv before 1.2.4 takes the comment behind an empty value for the value: write it as ""'
        older = _older_quoted.match(text, variable.start) if variable.start < variable.end else None
        return _FINAL_BACKSLASH if older and older.end() != variable.end else ""

    def list_name_spans(self, setting: Setting[_Variable]) -> Iterator[tuple[int, int]]:
        """See ``Outline``."""
        return ((each.key_start, each.name_end) for each in setting.parts)

    def strip_quotes(self, written: str) -> str:
        """See ``Outline``."""
        return written[1:-1] if _quoted.fullmatch(written) else written


def _spell(text: str, style: str) -> str:
    """Return a value. Docker Compose and shells fill in ``$`` within double quotes, so that prefers single ones."""
    if style not in ("'", '"') and _is_bare(text):
        return text
    if _defies_single_quotes(text) or (style == '"' and not re.search(r'[$`"\\]', text)):
        return f'"{text.translate(_ESCAPES)}"'
    return f"'{text}'"
