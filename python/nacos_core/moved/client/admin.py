"""``nacos_core.client.admin``, the client for administrators of version 0.1.0. The package itself does not use it."""

from collections.abc import AsyncIterator, Awaitable, Callable, Mapping, Sequence
from typing import IO, Any, Self

import httpx

from nacos_core import limits
from nacos_core.client.administration.terms import Progress
from nacos_core.client.http.api import AdminApi
from nacos_core.client.http.configs import ConfigRoutes
from nacos_core.client.http.dialects import V1 as V1
from nacos_core.client.http.dialects import V3 as V3
from nacos_core.client.http.dialects import Dialect as Dialect
from nacos_core.client.http.exchange import Response
from nacos_core.client.http.requests import Request
from nacos_core.client.http.transfers import download_backup
from nacos_core.client.login import Login
from nacos_core.client.servers import ServerAddress
from nacos_core.client.tls import Tls
from nacos_core.common.names import DEFAULT_GROUP
from nacos_core.results.config import FoundConfig as FoundConfig
from nacos_core.results.config import HistoryEvent as HistoryEvent


class Admin(AdminApi):
    """The HTTP API with the methods of ``ConfigRoutes`` for one namespace. Use it as a context manager."""

    def __init__(
        self,
        servers: Sequence[ServerAddress],
        namespace: str,
        login: Login | None = None,
        *,
        timeout_seconds: float = limits.CLIENT_REQUEST_SECONDS,
        tls: Tls | None = None,
        dialect: Dialect = V3,
        headers: Mapping[str, str] | None = None,
        answer_seconds: float = 0.0,
    ) -> None:
        super().__init__(
            servers, login, timeout_seconds=timeout_seconds, tls=tls, headers=headers, answer_seconds=answer_seconds
        )
        self.dialect = dialect
        self._namespace = namespace

    @property
    def _configs(self) -> ConfigRoutes:
        return ConfigRoutes(self, self._namespace)

    def in_namespace(self, namespace: str, dialect: Dialect) -> Self:
        """Return a client for another namespace that shares the connections of this one."""
        other = self.in_dialect(dialect)
        other._namespace = namespace
        return other

    def search(
        self,
        *,
        data_id: str = "",
        group: str = "",
        content: str = "",
        tags: str = "",
        application: str = "",
        types: str = "",
        count: int | None = None,
    ) -> AsyncIterator[tuple[FoundConfig, int]]:
        """Yield each matching configuration of the namespace, with the total number of matches."""
        return self._configs.search(
            data_id=data_id, group=group, content=content, tags=tags, application=application, types=types, count=count
        )

    async def search_page(
        self,
        page: dict[str, str],
        /,
        *,
        data_id: str,
        group: str,
        content: str,
        tags: str,
        application: str,
        types: str,
    ) -> Any:
        """Return one page of ``search`` as the server sends it."""
        return await self._configs.search_page(
            page, data_id=data_id, group=group, content=content, tags=tags, application=application, types=types
        )

    async def history(
        self, data_id: str, *, group: str = DEFAULT_GROUP, count: int = 100, page: int = 1
    ) -> list[HistoryEvent]:
        """Return the history of a configuration, newest event first."""
        return await self._configs.history(data_id, group=group, count=count, page=page)

    async def event(self, data_id: str, id: str, *, group: str = DEFAULT_GROUP) -> HistoryEvent:
        """Return an event with its content."""
        return await self._configs.event(data_id, id, group=group)

    async def roll_back(
        self, data_id: str, id: str, *, group: str = DEFAULT_GROUP, message: str = "", values: bool = True
    ) -> str | None:
        """Restore the version before an event. Return its MD5; None: the configuration was removed."""
        return await self._configs.roll_back(data_id, id, group=group, message=message, values=values)

    async def difference(self, data_id: str, old: str, new: str | None, now: str, *, group: str = DEFAULT_GROUP) -> str:
        """Return the difference between the contents of two events, in the format of ``diff -u``."""
        return await self._configs.difference(data_id, old, new, now, group=group)

    async def export(
        self,
        file: IO[bytes],
        *,
        data_id: str = "",
        group: str = "",
        ids: Sequence[str] = (),
        finished: bool = False,
        progress: Progress | None = None,
    ) -> int:
        """Write an archive of the selected configurations to ``file``. Return its size in bytes."""
        return await self._configs.export(
            file, data_id=data_id, group=group, ids=ids, finished=finished, progress=progress
        )

    async def import_(
        self, content: bytes, *, policy: str = "ABORT", progress: Progress | None = None
    ) -> dict[str, Any]:
        """Publish the configurations of an archive in either format. Return the report of the server."""
        return await self._configs.import_(content, policy=policy, progress=progress)

    async def backup(self, file: IO[bytes], *, progress: Progress | None = None) -> int:
        """Write a backup of all data of the server to ``file``, which is empty. Return its size in bytes."""
        return await download_backup(self, file, progress)

    async def read_raw[Result](
        self, path: str, query: Mapping[str, str], read: Callable[[httpx.Response], Awaitable[Result]]
    ) -> Result:
        """Send a GET request whose response is not JSON, and return the result of ``read``. Raises as ``request``."""

        async def read_body(response: Response) -> Result:
            body = await response.read()
            fields = [(name.encode(), value.encode()) for name, value in response.headers.items()]
            fields = [each for each in fields if each[0] != b"content-encoding"]  # the body is unpacked already
            request = httpx.Request("GET", self.servers[0].url_of(path), params=query)
            return await read(httpx.Response(response.status, headers=fields, content=body, request=request))

        result: Result = await self.send(Request("GET", path, query), read_body)
        return result
