"""The path of ``nacos_core.client.model`` in version 0.2.0."""

from nacos_core.client.model import Config as Config
