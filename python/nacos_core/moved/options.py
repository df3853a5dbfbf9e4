"""The path of the declarations and parsers of ``nacos_core.settings`` up to version 0.5.0."""

from nacos_core.settings.declaration import *  # noqa: F403
from nacos_core.settings.parsers import *  # noqa: F403
