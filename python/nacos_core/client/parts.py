"""The parts for administration, as attributes of both clients. Each is imported at its first use."""

from importlib import import_module
from typing import Any, Protocol, Self, overload


class _Owner(Protocol):
    def _open_part(self, module: Any, name: str) -> Any: ...


class LazyPart[Part]:
    """The class with this name in a module of ``administration``, or its blocking form."""

    def __init__(self, module: str, name: str) -> None:
        self._module, self._name = f"nacos_core.client.administration.{module}", name

    @overload
    def __get__(self, client: None, kind: object = None) -> Self: ...

    @overload
    def __get__(self, client: _Owner, kind: object = None) -> Part: ...

    def __get__(self, client: _Owner | None, kind: object = None) -> Any:
        return self if client is None else client._open_part(import_module(self._module), self._name)
