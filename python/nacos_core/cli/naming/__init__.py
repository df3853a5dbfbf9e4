"""``nacos-core naming``: services and their instances."""

from nacos_core.cli.naming.command import main as main
