"""Reads skills and agent specs: folders of files, with one main file that names them."""

import re
import textwrap
from abc import ABC, abstractmethod
from itertools import islice
from typing import Any, Final, NamedTuple

import msgspec

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.common.optional_core import find_size_error
from nacos_core.common.text_files import NotText, decode
from nacos_core.domain.ai.files import Files
from nacos_core.domain.ai.rules import Reason, Refused
from nacos_core.formats.spaces import add_hint

FRONT_MATTER_CHARACTERS_MAX: Final = 16 * 1024
FRONT_MATTER_FIELDS_COUNT_MAX: Final = 64
"""Further fields are stored, but not read."""
MANIFEST_BYTES_MAX: Final = 1024 * 1024
_DESCRIPTION_CHARACTERS_MAX: Final = 1024
"""The limit of the Agent Skills specification. Published skills exceed it, so it causes only a warning."""
_find_front_matter = re.compile(r"\s*---[ \t]*\r?\n(|.*?\n)(?:---|\.\.\.)[ \t]*(?:\r?\n|\Z)", re.DOTALL).match
_find_fields = re.compile(r"^[\"']?(\w[\w.-]*)[\"']?[ \t]*:(.*(?:\n(?:[ \t-].*)?)*)", re.MULTILINE).finditer
_find_inline_version = re.compile(r"[{,]\s*[\"']?version[\"']?\s*:\s*[\"']?([\w.+-]+)").search
_read_version = re.compile(r"(v[0-9]{1,9})|v?([0-9]{1,9}(?:\.[0-9]{1,9}){0,2})(-[0-9A-Za-z.-]{1,32})?").fullmatch


class Heading(NamedTuple):
    """The description of a package, from its files."""

    name: str
    description: str
    versions: tuple[str, ...] = ()
    """As written, the most important first."""
    tags: tuple[str, ...] = ()


class PackageReader(ABC):
    """A reader of one kind of packages."""

    main: str
    """Path of the main file."""
    name_field: str
    """The place of the name in it, for messages."""

    @abstractmethod
    def read_heading(self, files: Files) -> Heading:
        """Return the description. Raise ``Refused`` if the main file is absent or unreadable."""

    def read_name(self, files: Files) -> str:
        """Return the name under which uploaded files are stored."""
        name = self.read_heading(files).name
        if not name:
            raise Refused(Reason.MISSING, f"{self.name_field} is required in {self.main}")
        return name

    def read_main(self, files: Files) -> str:
        """Return the text of the main file."""
        if self.main not in files:
            raise Refused(Reason.INVALID, f"{self.main} file not found")
        try:
            return decode(files[self.main]).text
        except NotText as error:
            raise Refused(Reason.INVALID, f"{self.main} is {error}") from None


class SkillReader(PackageReader):
    """The reader of ``SKILL.md``."""

    main, name_field = "SKILL.md", "the field `name` of the front matter"

    def read_heading(self, files: Files) -> Heading:
        fields = read_front_matter(self.read_main(files))
        try:
            beside = _text(_read_object("_meta.json", files.get("_meta.json", b"")).get("version"))
        except Refused:  # the file belongs to other tools
            beside = ""
        versions = fields.get("version", ""), fields.get("metadata.version", ""), beside
        return Heading(fields.get("name", ""), fields.get("description", ""), tuple(filter(None, versions)))

    def list_warnings(self, files: Files) -> list[str]:
        """Return a warning if assistants may not accept the description."""
        if (length := len(self.read_heading(files).description)) <= _DESCRIPTION_CHARACTERS_MAX:
            return []
        text = f"the field `description` has {length} characters, over the limit of {_DESCRIPTION_CHARACTERS_MAX}"
        return [f"{text} for skills: assistants may cut it or refuse the skill, so shorten it"]


class AgentSpecReader(PackageReader):
    """The reader of ``manifest.json``."""

    main, name_field = "manifest.json", "worker.suggested_name"

    def read_heading(self, files: Files) -> Heading:
        found = _read_object(self.main, self.read_main(files).encode())
        worker, tags = found.get("worker"), found.get("tags") or found.get("bizTags") or ""
        name = _text(worker.get("suggested_name")) if isinstance(worker, dict) else ""
        words = map(_text, tags if isinstance(tags, list) else _text(tags).split(","))
        return Heading(name, _text(found.get("description")), tags=tuple(filter(None, words)))


def _read_object(path: str, content: bytes) -> dict[str, Any]:
    if len(content) > MANIFEST_BYTES_MAX:
        raise Refused(Reason.INVALID, f"{path} has {len(content)} bytes, over the limit of {MANIFEST_BYTES_MAX}")
    if excess := find_size_error(content):
        raise Refused(Reason.INVALID, f"{path} has {excess}")
    try:
        return msgspec.json.decode(content.removeprefix(b"\xef\xbb\xbf").strip() or b"{}", type=dict[str, Any])
    except DECODING_ERRORS as error:
        raise Refused(Reason.INVALID, f"{path} is not a valid JSON object: {add_hint(error, content)}") from None


def _text(value: object) -> str:
    return str(value).strip() if isinstance(value, str | int | float) else ""


def read_front_matter(markdown: str) -> dict[str, str]:
    """Return the fields between the first two lines ``---`` as texts; those below ``metadata`` as ``metadata.NAME``.

    Each field is read on its own. Many skills are not valid YAML, mostly for a colon in the description, and assistants
    accept them.
    """
    head = _as_plain_spaces(markdown[:FRONT_MATTER_CHARACTERS_MAX])
    if (found := _find_front_matter(head)) is None:
        if head.lstrip().startswith("---"):
            text = f"the front matter must end with a line --- within {FRONT_MATTER_CHARACTERS_MAX} characters"
            raise Refused(Reason.INVALID, text)
        return {}
    fields = _split_fields(found[1].replace("\r\n", "\n"))
    below = fields.pop("metadata", "")
    nested = {"version": f" {inline[1]}"} if (inline := _find_inline_version(below)) else _split_fields(below)
    fields |= {f"metadata.{name}": value for name, value in nested.items()}
    return {name: _read_value(value) for name, value in fields.items()}


def _as_plain_spaces(text: str) -> str:
    return text.replace("\N{NO-BREAK SPACE}", " ")


def _split_fields(text: str) -> dict[str, str]:
    return {each[1]: each[2] for each in islice(_find_fields(textwrap.dedent(text)), FRONT_MATTER_FIELDS_COUNT_MAX)}


def _read_value(text: str) -> str:
    """Return the value of a YAML scalar, and anything else as it is written, in one line."""
    import yaml  # a node without skills does not need it

    try:
        if not text.lstrip().startswith(("[", "{")):  # deep nesting makes the scanner slow
            *_, value, end = islice(yaml.parse(f"_:{text}", getattr(yaml, "CBaseLoader", yaml.BaseLoader)), 6)
            if isinstance(value, yaml.ScalarEvent) and isinstance(end, yaml.MappingEndEvent):
                return value.value.strip()
    except yaml.YAMLError:
        pass
    return " ".join(text.split())


def complete_front_matter(markdown: str, **fields: str) -> str:
    """Return the text of ``SKILL.md`` with those of the fields that it lacks."""
    present = read_front_matter(markdown)
    wanted = {name: value for name, value in fields.items() if value and name not in present}
    lines = "".join(f"{name}: {msgspec.json.encode(value).decode()}\n" for name, value in wanted.items())
    if found := _find_front_matter(_as_plain_spaces(markdown[:FRONT_MATTER_CHARACTERS_MAX])):
        return markdown[: found.start(1)] + lines + markdown[found.start(1) :]
    return f"---\n{lines}---\n\n{markdown}"


def normalize_version(text: str) -> str:
    """Return a version as ``1.2.3`` or ``v1``, with zeros for missing numbers; an empty text if it is neither."""
    found = _read_version(text)
    if found is None:
        return ""
    short, numbers, suffix = found.groups("")
    return short or numbers + ".0" * (2 - numbers.count(".")) + suffix
