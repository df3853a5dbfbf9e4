"""Results about the AI registry."""

from typing import Literal, TypeAlias

import msgspec

Scope: TypeAlias = Literal["PUBLIC", "PRIVATE"]


class AiSummary(msgspec.Struct, rename="camel"):
    """A resource in a list."""

    namespace_id: str
    resource_type: str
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


Status: TypeAlias = Literal["draft", "online", "offline"]


class AiVersion(msgspec.Struct, rename="camel"):
    """A version of a resource."""

    version: str
    status: Status
    author: str
    message: str
    create_time: int
    update_time: int


class AiResource(AiSummary):
    """A resource with its versions, the oldest first."""

    grants: dict[str, str]
    versions: list[AiVersion]


class AiFile(msgspec.Struct):
    """A file of a version."""

    path: str
    content: str
    encoding: Literal["text", "base64"] = "text"
    executable: bool | msgspec.UnsetType = msgspec.UNSET
    """Absent: the file is executable if it begins with ``#!``."""


class AiContent(AiVersion):
    """A version with its files."""

    files: list[AiFile]
    warnings: list[str] | msgspec.UnsetType = msgspec.UNSET
