"""The settings of a node. ``table.py`` lists them, ``loading.py`` reads them, and ``checks.py`` compares them."""

from nacos_core.common.strictness import Strictness
from nacos_core.settings.checks import check, is_loopback
from nacos_core.settings.declaration import Option
from nacos_core.settings.loading import (
    ENVIRONMENT_PREFIX,
    LOOPBACK,
    OTHER_VARIABLES,
    SECRETS,
    THREADS_COUNT_DEFAULT_MAX,
    changed_options,
    from_arguments,
    load,
)
from nacos_core.settings.parsers import LOG_FORMATS, LOG_LEVELS, PORT_MAX, Auth
from nacos_core.settings.table import OPTIONS, Settings

__all__ = [
    "ENVIRONMENT_PREFIX",
    "LOG_FORMATS",
    "LOG_LEVELS",
    "LOOPBACK",
    "OPTIONS",
    "OTHER_VARIABLES",
    "PORT_MAX",
    "SECRETS",
    "THREADS_COUNT_DEFAULT_MAX",
    "Auth",
    "Option",
    "Settings",
    "Strictness",
    "changed_options",
    "check",
    "from_arguments",
    "is_loopback",
    "load",
]
