"""Each test has a node of its own, because they use the same services."""

from unit.client.conftest import node

__all__ = ["node"]
