"""``nacos-core naming``: services and their instances."""

from nacos_core.tools.naming.command import main as main
