"""Skills and agent specs: kinds whose versions are folders of files, with one main file that names them."""

import re
import textwrap
from abc import ABC, abstractmethod
from itertools import islice
from typing import Any, Final, NamedTuple

import msgspec

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.common.optional_core import find_size_error
from nacos_core.common.text_files import NotText, decode
from nacos_core.domain.ai import archives
from nacos_core.domain.ai.rules import Reason, Refused
from nacos_core.features.ai.kind import Content, Kind
from nacos_core.features.ai.state import Files, Resource

FRONT_MATTER_CHARACTERS_MAX: Final = 16 * 1024
FRONT_MATTER_FIELDS_COUNT_MAX: Final = 64
"""Further fields are stored, but not read."""
MANIFEST_BYTES_MAX: Final = 1024 * 1024
_DESCRIPTION_CHARACTERS_MAX: Final = 1024
"""The limit of the Agent Skills specification. Published skills exceed it, so it causes only a warning."""

_is_skill_name = re.compile(r"(?=.{1,64}\Z)[a-z0-9]+(-[a-z0-9]+)*").fullmatch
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


class PackageKind(Kind, ABC):
    """A kind whose files come as an archive."""

    has_modes = True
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

    def prepare(self, resource: Resource, version: str, files: Files) -> Content:
        files = files | {self.main: self.read_main(files).encode()}  # clients expect UTF-8 without a mark
        archives.check_files(files)
        return Content(files, self.read_heading(files).description)


class SkillKind(PackageKind):
    """Instructions for an assistant in ``SKILL.md``, with the scripts and documents that they use."""

    name, title, main, name_field = "skill", "Skill", "SKILL.md", "the field `name` of the front matter"

    def check_name(self, name: str) -> None:
        if not _is_skill_name(name):
            rule = "1 to 64 lower-case letters, digits and single hyphens between them"
            raise Refused(Reason.INVALID, f"the name of a skill has {rule}, got {name[:80]!r}")

    def read_heading(self, files: Files) -> Heading:
        fields = read_front_matter(self.read_main(files))
        try:
            beside = _text(_read_object("_meta.json", files.get("_meta.json", b"")).get("version"))
        except Refused:  # the file belongs to other tools
            beside = ""
        versions = fields.get("version", ""), fields.get("metadata.version", ""), beside
        return Heading(fields.get("name", ""), fields.get("description", ""), tuple(filter(None, versions)))

    def prepare(self, resource: Resource, version: str, files: Files) -> Content:
        content = super().prepare(resource, version, files)
        if (name := self.read_name(files)) != resource.name:
            raise Refused(Reason.INVALID, f"{self.main} has the name {name[:80]!r}, but the skill is {resource.name}")
        if not content.description:
            raise Refused(Reason.MISSING, f"the field `description` of the front matter is required in {self.main}")
        return content

    def list_warnings(self, files: Files) -> list[str]:
        if (length := len(self.read_heading(files).description)) <= _DESCRIPTION_CHARACTERS_MAX:
            return []
        text = f"the field `description` has {length} characters, over the limit of {_DESCRIPTION_CHARACTERS_MAX}"
        return [f"{text} for skills: assistants may cut it or refuse the skill, so shorten it"]


class AgentSpecKind(PackageKind):
    """How to build an assistant: ``manifest.json`` and further files. A new draft may have an empty manifest."""

    name, title, main, name_field = "agentspec", "AgentSpec", "manifest.json", "worker.suggested_name"

    def check_name(self, name: str) -> None:
        super().check_name(name)
        archives.check_paths([name.replace("/", "\\")])  # clients store it in one folder of this name

    def read_heading(self, files: Files) -> Heading:
        found = _read_object(self.main, self.read_main(files).encode())
        worker, tags = found.get("worker"), found.get("tags") or found.get("bizTags") or ""
        name = _text(worker.get("suggested_name")) if isinstance(worker, dict) else ""
        words = map(_text, tags if isinstance(tags, list) else _text(tags).split(","))
        return Heading(name, _text(found.get("description")), tags=tuple(filter(None, words)))


SKILL: Final = SkillKind()
AGENT_SPEC: Final = AgentSpecKind()


def _read_object(path: str, content: bytes) -> dict[str, Any]:
    if len(content) > MANIFEST_BYTES_MAX:
        raise Refused(Reason.INVALID, f"{path} has {len(content)} bytes, over the limit of {MANIFEST_BYTES_MAX}")
    if excess := find_size_error(content):
        raise Refused(Reason.INVALID, f"{path} has {excess}")
    try:
        return msgspec.json.decode(content.removeprefix(b"\xef\xbb\xbf").strip() or b"{}", type=dict[str, Any])
    except DECODING_ERRORS as error:
        raise Refused(Reason.INVALID, f"{path} is not a valid JSON object: {error}") from None


def _text(value: object) -> str:
    return str(value).strip() if isinstance(value, str | int | float) else ""


def read_front_matter(markdown: str) -> dict[str, str]:
    """Return the fields between the first two lines ``---`` as texts; those below ``metadata`` as ``metadata.NAME``.

    Each field is read on its own. Many skills are not valid YAML, mostly for a colon in the description, and assistants
    accept them.
    """
    head = markdown[:FRONT_MATTER_CHARACTERS_MAX]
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
    if found := _find_front_matter(markdown[:FRONT_MATTER_CHARACTERS_MAX]):
        return markdown[: found.start(1)] + lines + markdown[found.start(1) :]
    return f"---\n{lines}---\n\n{markdown}"


def normalize_version(text: str) -> str:
    """Return a version as ``1.2.3`` or ``v1``, with zeros for missing numbers; an empty text if it is neither."""
    found = _read_version(text)
    return "" if found is None else found[1] or found[2] + ".0" * (2 - found[2].count(".")) + (found[3] or "")


def choose_version(resource: Resource, wishes: tuple[str, ...]) -> str:
    """Return the first wish that is a valid version and is not published; an empty text if there is none."""
    taken = {each.name for each in resource.versions if each.status != "draft"}
    return next((name for each in wishes if (name := normalize_version(each)) and name not in taken), "")
