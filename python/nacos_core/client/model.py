"""A configuration as the client returns it, and the types that typed settings share with the rest of the client."""

from typing import Literal, NamedTuple, TypeAlias

import msgspec

from nacos_core.client.errors import InvalidSettings
from nacos_core.domain.naming.model import short_repr


class Config(msgspec.Struct, frozen=True, kw_only=True, rename="camel"):
    """A configuration as returned by a server or the cache.

    The configurations of ``node.config`` have the same attributes, and those that the protocol does not send to
    clients, such as the description. Their ``content`` is bytes, so programs for both use ``text``.
    """

    namespace: str
    group: str
    data_id: str
    content: str
    """The same as ``text``."""
    type: str
    """text, json, xml, yaml, html, properties, toml or env."""
    md5: str
    last_modified_ms: int
    encrypted_data_key: str = ""
    is_stale: bool = False
    """No server responded, and this is the cached version."""

    @property
    def text(self) -> str:
        """Return the content."""
        return self.content

    def __repr__(self) -> str:
        return short_repr(self, "data_id", "group", "namespace", "type", "md5", "is_stale")


Layers = tuple[Config | None, ...]


class Built[Value](NamedTuple):
    """Valid settings."""

    value: Value
    warnings: dict[str, str]
    """One line for the publisher of each layer that has any."""


class Refusal(NamedTuple):
    """Why versions are not valid."""

    error: InvalidSettings
    """For the program and its log."""
    reason: str
    """For the server."""
    layer: int | None = None
    """The configuration that is invalid by itself."""
    callback: str = ""
    """The name of the callback that refuses them."""


Format: TypeAlias = Literal["yaml", "json", "toml", "properties", "env"]
