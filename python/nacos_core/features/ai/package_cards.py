"""The JSON form in which Nacos sends and takes a skill or an agent spec. ``migrate`` reads it, too."""

import base64
import binascii
import re
from typing import Any

import msgspec

from nacos_core.domain.ai.archives import FILES_COUNT_MAX
from nacos_core.domain.ai.files import Files
from nacos_core.domain.ai.packages import complete_front_matter
from nacos_core.domain.ai.rules import Reason, Refused
from nacos_core.features.ai.packages import SKILL, PackageKind

_extension = re.compile(r"(?<=.)\.([A-Za-z0-9]+)\Z")


class CardFile(msgspec.Struct):
    """A file other than the main one."""

    name: str
    type: str | None = None
    """Its folder."""
    content: str | None = None
    metadata: dict[str, Any] | None = None

    @property
    def path(self) -> str:
        """Folder and name. Some clients repeat the folder in the name."""
        folder = f"{self.type.strip()}/" if self.type and self.type.strip() else ""
        return folder + self.name.removeprefix(folder)

    def read(self) -> bytes:
        """Return the content."""
        if (self.metadata or {}).get("encoding") != "base64":
            return (self.content or "").encode()
        try:
            return base64.b64decode("".join((self.content or "").split()).encode(), validate=True)
        except binascii.Error as error:
            raise Refused(Reason.INVALID, f"the content of {self.path[:80]!r} is not base64: {error}") from None


class Card(msgspec.Struct, rename="camel"):
    """A version of a skill or of an agent spec."""

    name: str | None = None
    description: str | None = None
    skill_md: str | None = None
    content: str | None = None
    """The manifest of an agent spec."""
    biz_tags: str | None = None
    resource: dict[str, CardFile] | None = None

    def read(self, kind: PackageKind) -> Files:
        """Return the files."""
        if len(self.resource or ()) >= FILES_COUNT_MAX:
            raise Refused(Reason.INVALID, f"there are more than {FILES_COUNT_MAX} files")
        main = self.content or ""
        if kind is SKILL:
            if not self.skill_md:
                raise Refused(Reason.MISSING, "Required parameter `skillCard.skillMd` not present")
            main = complete_front_matter(self.skill_md, name=self.name or "", description=self.description or "")
        files = {kind.main: main.encode()}
        for each in (self.resource or {}).values():
            if files.setdefault(each.path, content := each.read()) != content:
                raise Refused(Reason.INVALID, f"the path {each.path[:80]!r} occurs twice")
        return files


def file_id(folder: str, name: str) -> str:
    """Return the key of a file in a card. Different paths can have the same one."""
    return (f"{folder.replace('/', '.')}_" if folder else "") + _extension.sub(r"__\1", name)


def write_files(kind: PackageKind, files: Files, *, with_contents: bool = True) -> dict[str, object]:
    """Return the fields of a card that hold the files."""
    others: dict[str, object] = {}
    for path in sorted(files.keys() - {kind.main}):
        folder, _, name = path.rpartition("/")
        content, metadata = None, None
        try:
            content = files[path].decode() if with_contents else None
        except UnicodeDecodeError:
            content, metadata = base64.b64encode(files[path]).decode(), {"encoding": "base64"}
        key = file_id(folder, name)
        identifier = f"{folder}::{name}" if folder else name
        shown = {"name": name, "type": folder, "content": content, "metadata": metadata}
        others[f"/{path}" if key in others else key] = shown | {"resourceIdentifier": identifier}
    return {"skillMd" if kind is SKILL else "content": files[kind.main].decode(), "resource": others}
