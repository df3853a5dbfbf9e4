"""Endpoints of plugins, for the console and the maintainer client of Nacos 3.2 (docs/reference/differences.md).

This server loads no plugins. It lists its kinds of login, which are plugins in Nacos, and which only options change.
"""

from typing import Final

import msgspec

from nacos_core.server.call import Call
from nacos_core.server.endpoint import GET, PUT, endpoint
from nacos_core.server.parameters import ALWAYS, Parameters, flag, text
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import NOT_FOUND, VALIDATION

_TYPE: Final = "auth"
_OPTIONS: Final = {"nacos": "--auth", "ldap": "--ldap-url", "oidc": "--oidc-issuer"}
"""The option that switches a plugin on, by its name."""
_ADMIN: Final = "/nacos/v3/admin/core/plugin"
_CONSOLE: Final = "/nacos/v3/console/plugin"


class Plugin(msgspec.Struct, rename="camel"):
    """A part of this server that Nacos has as a plugin."""

    plugin_id: str
    plugin_type: str
    plugin_name: str
    enabled: bool
    critical: bool = False
    type_critical: bool = False
    execution_mode: str = "CHAIN"
    exclusive: bool = False
    configurable: bool = False
    config: dict[str, str] = {}
    config_definitions: list[object] = []
    config_value_metas: dict[str, object] = {}


class ListedPlugins(Parameters):
    type: str = text("pluginType", "Only plugins of this type.")


@endpoint(GET(f"{_ADMIN}/list", f"{_CONSOLE}/list"), access="reader", response=list[Plugin])
def list_plugins(call: Call, asked: ListedPlugins) -> list[Plugin]:
    """Return the built-in kinds of login, and whether this node uses them."""
    return [_describe(call, name) for name in _OPTIONS if asked.type in ("", _TYPE)]


class OnePlugin(Parameters):
    type: str = text("pluginType", "Type of the plugin.", required=ALWAYS)
    name: str = text("pluginName", "Name of the plugin.", required=ALWAYS)


@endpoint(GET(f"{_ADMIN}/detail", _CONSOLE), access="reader", response=Plugin, statuses=(404,))
def get_plugin(call: Call, asked: OnePlugin) -> Plugin:
    """Return a plugin."""
    return _find(call, asked)


class PluginStatus(OnePlugin):
    is_enabled: bool = flag("enabled", "Whether the plugin is on.", required=ALWAYS)


@endpoint(PUT(f"{_ADMIN}/status", f"{_CONSOLE}/status"), access="administrator", response=str, statuses=(404,))
def confirm_plugin_status(call: Call, asked: PluginStatus) -> str:
    """Succeed if a plugin has this status. Only an option of the node can change it."""
    if _find(call, asked).enabled != asked.is_enabled:
        raise _refuse(asked, "a change of its status")
    return "Plugin status updated successfully"


class PluginConfig(OnePlugin):
    config: str = text("config", "Settings of the plugin: a JSON object.", required=ALWAYS)


@endpoint(PUT(f"{_ADMIN}/config", f"{_CONSOLE}/config"), access="administrator", statuses=(404,))
def refuse_plugin_config(call: Call, asked: PluginConfig) -> None:
    """Not supported: the options of the node configure its logins."""
    _find(call, asked)
    raise _refuse(asked, "configuration")


def _refuse(plugin: OnePlugin, change: str) -> RequestError:
    reason = f"Plugin {_TYPE}:{plugin.name} does not support {change} at run time"
    return RequestError(400, VALIDATION, f"{reason}: restart the node with another {_OPTIONS[plugin.name]}.")


def _find(call: Call, asked: OnePlugin) -> Plugin:
    if asked.type != _TYPE or asked.name not in _OPTIONS:
        raise RequestError(404, NOT_FOUND, f"Plugin not found: {asked.type}:{asked.name}")
    return _describe(call, asked.name)


def _describe(call: Call, name: str) -> Plugin:
    settings = call.context.settings
    is_set = {"nacos": True, "ldap": settings.ldap_url, "oidc": settings.oidc_issuer}[name]
    return Plugin(f"{_TYPE}:{name}", _TYPE, name, enabled=bool(settings.auth and is_set))
