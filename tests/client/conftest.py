"""Each test has a node of its own, because many restart it or count its connections."""

from support.own_node import node

__all__ = ["node"]
