"""Each test has a node of its own, because they use the same services."""

from support.own_node import node

__all__ = ["node"]
