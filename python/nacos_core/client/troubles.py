"""The troubles that a server reports (docs/reference/troubles.md)."""

import msgspec

from nacos_core.common.wording import Parts, Reader


class Trouble(msgspec.Struct, rename="camel"):
    """A fault of a node or its cluster."""

    text: str
    text_parts: Parts = ()

    def render(self, reader: Reader) -> str:
        """Return its text for a reader."""
        return reader.render(self.text_parts or self.text)
