"""Assembles a node from storage, consensus, the server and a list of features, and embeds it in programs."""

from nacos_core.node.node import Node, open_node, run_node

__all__ = ["Node", "open_node", "run_node"]
