"""Assembles a node from storage, consensus, the server and a list of features, and embeds it in programs."""

from nacos_core import _core  # noqa: F401 - first, so that its absence is reported before a missing library
from nacos_core.node.node import Node
from nacos_core.node.opening import open_node
from nacos_core.node.running import run_node

__all__ = ["Node", "open_node", "run_node"]
