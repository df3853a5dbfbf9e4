"""A hook of hatchling, which builds the wheel for any platform: it needs no package that only nodes use."""

from typing import Any

from hatchling.metadata.plugin.interface import MetadataHookInterface


class WithoutNodes(MetadataHookInterface):
    """Leaves the packages of the extra ``node`` to that extra."""

    def update(self, metadata: dict[str, Any]) -> None:
        """Change the table ``project`` of pyproject.toml."""
        of_nodes = metadata["optional-dependencies"]["node"]
        metadata["dependencies"] = [each for each in metadata["dependencies"] if each not in of_nodes]
