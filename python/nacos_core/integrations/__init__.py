"""Parts for other libraries and frameworks (reference/python.md). Each module imports its library on first use."""

from importlib import import_module
from typing import TYPE_CHECKING

if TYPE_CHECKING:  # a type checker that sees ``__getattr__`` accepts every misspelled name
    from nacos_core.integrations import aiohttp as aiohttp
    from nacos_core.integrations import asgi as asgi
    from nacos_core.integrations import balancing as balancing
    from nacos_core.integrations import django as django
    from nacos_core.integrations import grpc as grpc
    from nacos_core.integrations import gunicorn as gunicorn
    from nacos_core.integrations import httpx as httpx
    from nacos_core.integrations import pydantic as pydantic
    from nacos_core.integrations import registration as registration
    from nacos_core.integrations import requests as requests
    from nacos_core.integrations import sqlalchemy as sqlalchemy
else:

    def __getattr__(name: str) -> object:
        """Import a module on first use, so that ``import nacos_core`` is enough."""
        if name in (
            "aiohttp",
            "asgi",
            "balancing",
            "django",
            "grpc",
            "gunicorn",
            "httpx",
            "pydantic",
            "registration",
            "requests",
            "sqlalchemy",
        ):
            return import_module(f"{__name__}.{name}")
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
