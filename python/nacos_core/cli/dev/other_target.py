"""Notices that commands without options would not reach the node of ``nacos-core dev``."""

import os

from nacos_core.cli.shared.own_node import find_own_node
from nacos_core.cli.shared.remote import find_default_server
from nacos_core.common.wording import HTTP
from nacos_core.errors import SettingsError


def explain_other_target(address: str) -> str:
    """Return a warning if a context or a variable leads commands to another server; otherwise an empty text."""
    from nacos_core.client.servers import parse_servers

    remedy = f"For this node, give them --server {address}"
    try:
        servers, context = find_default_server()
        urls = [each.url for each in parse_servers(servers)]
    except SettingsError as error:  # the node itself needs no context
        return f"commands have no clear target: {HTTP.render(error)}. {remedy}"
    is_default = context is None and servers == find_own_node({}).url
    if is_default or parse_servers(address)[0].url in (each.replace("//localhost:", "//127.0.0.1:") for each in urls):
        return ""
    variable = "NACOS_CORE_SERVER" if "NACOS_CORE_SERVER" in os.environ else "the variables of a node"
    cause = f"the context {context.name}" if context else variable
    return f"commands go to {urls[0]}, not here, because of {cause}. {remedy}"
