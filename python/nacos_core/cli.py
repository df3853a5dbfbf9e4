"""The entry point of the command ``nacos-core``. ``tools.cli`` defines it."""

from nacos_core.tools.cli import *  # noqa: F403
