"""The methods of ``node.config``, ``node.naming`` and ``node.locks`` for other threads: they block."""

from annotationlib import Format
from collections.abc import Callable
from functools import cache
from inspect import signature
from typing import Any

from nacos_core.common.blocking_methods import Part, blocking, blocking_iterator, calling
from nacos_core.node.background import Background
from nacos_core.node.clients import PointsToClient
from nacos_core.node.embedded import ConfigService, LockService, Naming


class _Part[Target](Part[Target], PointsToClient):
    """Blocking methods of one part of a node.

    Args:
        namespace: default value of the parameter ``namespace``.
    """

    def __init__(self, background: Background[Any], target: Target, namespace: str = "") -> None:
        self._background = background
        self._target = target
        self._namespace = namespace

    def _find(self) -> tuple[Background[Any], Target]:
        return self._background, self._target

    def _complete(self, method: Callable[..., object], named: dict[str, Any]) -> dict[str, Any]:
        return {"namespace": self._namespace, **named} if self._namespace and _has_namespace(method) else named


@cache
def _has_namespace(method: Callable[..., object]) -> bool:
    return "namespace" in signature(method, annotation_format=Format.FORWARDREF).parameters


class ServerConfig(_Part[ConfigService]):
    """The configurations of a server. The default namespace is that of the server object."""

    _part = "config"
    get = calling(ConfigService.get)
    get_linearizable = blocking(ConfigService.get_linearizable)
    publish = blocking(ConfigService.publish)
    remove = blocking(ConfigService.remove)
    listen = blocking_iterator(ConfigService.listen)


class ServerNaming(_Part[Naming]):
    """The services of a server. Instances that are registered here exist until they are removed, without beats."""

    _part = "naming"
    list = calling(Naming.list)
    services = calling(Naming.services)
    register = blocking(Naming.register)
    deregister = blocking(Naming.deregister)
    subscribe = blocking_iterator(Naming.subscribe)


class ServerLocks(_Part[LockService]):
    """The locks of a server. They belong to no namespace."""

    _part = "locks"
    holder = calling(LockService.holder)
    acquire = blocking(LockService.acquire)
    release = blocking(LockService.release)
