"""``nacos-core naming``: services and their instances."""

from nacos_core.tools.naming.command import build_parser as build_parser
from nacos_core.tools.naming.command import main as main
