"""Results about the AI registry."""

from base64 import b64decode
from typing import Final, Literal, TypeAlias

import msgspec

from nacos_core.results.conversions import Time

Kind: TypeAlias = Literal["mcp", "agent", "prompt", "skill", "agentspec"]
MAIN_FILES: Final = {
    "mcp": "server.json",
    "agent": "card.json",
    "prompt": "template.txt",
    "skill": "SKILL.md",
    "agentspec": "manifest.json",
}
Scope: TypeAlias = Literal["PUBLIC", "PRIVATE"]


class AiSummary(msgspec.Struct, rename="camel"):
    """A resource in a list."""

    namespace: str = msgspec.field(name="namespaceId")
    kind: str = msgspec.field(name="resourceType")
    name: str
    description: str
    tags: list[str]
    scope: Scope
    owner: str
    enabled: bool
    labels: dict[str, str]
    latest: str | None
    draft: str | None
    online_count: int
    update_time: int
    writable: bool

    changed_at = Time("update_time")


Status: TypeAlias = Literal["draft", "online", "offline"]


class AiVersion(msgspec.Struct, rename="camel"):
    """A version of a resource."""

    version: str
    status: Status
    user: str = msgspec.field(name="author")
    message: str
    create_time: int
    update_time: int

    created_at = Time("create_time")
    changed_at = Time("update_time")


class AiResource(AiSummary):
    """A resource with its versions, the oldest first."""

    grants: dict[str, str]
    versions: list[AiVersion]
    next_latest: str | None = None
    """The version that becomes the latest if the present one goes offline or is deleted."""


class AiFile(msgspec.Struct):
    """A file of a version."""

    path: str
    content: str
    encoding: Literal["text", "base64"] = "text"
    executable: bool | msgspec.UnsetType = msgspec.UNSET
    """Absent: the file is executable if it begins with ``#!``."""

    @property
    def data(self) -> bytes:
        """The bytes of the file."""
        return b64decode(self.content) if self.encoding == "base64" else self.content.encode()


class AiContent(AiVersion):
    """A version with its files."""

    files: list[AiFile]
    warnings: list[str] | msgspec.UnsetType = msgspec.UNSET


class SentVersion(msgspec.Struct):
    """A version that was published from files."""

    name: str
    version: str
    files: dict[str, int]
    """The size in bytes by path."""
    skipped: dict[str, str]
    """The reason by path."""
    warnings: list[str]
