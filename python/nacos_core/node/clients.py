"""``client()`` of embedded nodes and clusters, and of servers for tests. Only that call imports the client."""

from abc import ABC, abstractmethod
from collections.abc import Iterable
from contextlib import AbstractAsyncContextManager
from typing import TYPE_CHECKING, Final, Unpack

import nacos_core
from nacos_core.common.addresses import add_brackets
from nacos_core.common.own_servers import ClientOptions, OwnServers
from nacos_core.settings import Settings

_LOOPBACK: Final = {"0.0.0.0": "127.0.0.1", "::": "::1"}


def describe_own(settings: Settings, ports: Iterable[int | None], generated_password: str | None) -> OwnServers:
    """Return how a client reaches the nodes with these ports."""
    host = _LOOPBACK.get(settings.hosts[0], settings.hosts[0])
    origin = f"{'https' if settings.tls_cert else 'http'}://{add_brackets(host)}"
    password = (settings.admin_password or generated_password) if settings.auth else None
    return OwnServers([f"{origin}:{port}" for port in ports if port], settings.tls_cert, password)


class PointsToClient:
    """An object on which users try the names of the client."""

    _part = ""
    """The part of the client that it resembles; empty: the client itself."""

    if not TYPE_CHECKING:  # a type checker that sees ``__getattr__`` accepts every misspelled name

        def __getattr__(self, name: str) -> object:
            text = f"{type(self).__name__!r} object has no attribute {name!r}"
            if not name.startswith("_"):
                from nacos_core.client.own import has_name

                if has_name(self._part, name):
                    path = ".".join(filter(None, ("client", self._part, name)))
                    text += f": open the client with node.client(), and use {path}"
            raise AttributeError(text)


class WithClient(PointsToClient, ABC):
    """Nodes in a program on trio or asyncio."""

    @abstractmethod
    def _describe(self) -> OwnServers:
        """Return how a client reaches them."""

    def client(self, **options: Unpack[ClientOptions]) -> AbstractAsyncContextManager[nacos_core.Client]:
        """Open the same client as ``open_client`` does, by default as the administrator."""
        from nacos_core.client.own import open_own

        return open_own(self._describe(), options)


class WithBlockingClient(PointsToClient):
    """Nodes in a program without an event loop."""

    def __init__(self, nodes: WithClient, namespace: str = "") -> None:
        self._own, self._namespace = nodes._describe(), namespace

    def client(self, **options: Unpack[ClientOptions]) -> nacos_core.BlockingClient:
        """Open the same client as ``connect`` does, by default as the administrator."""
        from nacos_core.client.own import connect_own

        return connect_own(self._own, {"namespace": self._namespace, **options})
