"""Each test has a node of its own, because a migration reads or writes all of its data."""

from support.own_node import node

__all__ = ["node"]
