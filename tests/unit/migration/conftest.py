"""Each test has a node of its own, because a migration reads or writes all of its data."""

from unit.client.conftest import node

__all__ = ["node"]
