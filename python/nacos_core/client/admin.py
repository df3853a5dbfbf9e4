"""Operations of administrators on configurations over HTTP: list, search, export, import, history and rollback.

Requests use the API of Nacos 3.x (``V3``). If a server does not have it, they fall back to the API of 1.x (``V1``).
"""

import copy
import os
import ssl
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Mapping, Sequence
from contextlib import aclosing, contextmanager, suppress
from dataclasses import dataclass
from functools import partial
from types import TracebackType
from typing import IO, Any, Final, Self, TypeVar
from urllib.parse import urlencode

import anyio
import anyio.to_thread
import httpx

from nacos_core import limits
from nacos_core.client.administration.terms import Progress
from nacos_core.client.errors import (
    AccessDenied,
    ClientClosed,
    NoSuchRoute,
    NotFound,
    NotSupported,
    ServerRefused,
    Unreachable,
)
from nacos_core.client.http.bulk import read_many
from nacos_core.client.http.location import AGENT, identify, is_before, locate
from nacos_core.client.http.responses import NoSuchPath, OnReceipt, parse_response, read_response
from nacos_core.client.login import OLD_TOKEN, Login, explain_denial
from nacos_core.client.paging import read_pages
from nacos_core.client.remedies import explain
from nacos_core.client.servers import ServerAddress
from nacos_core.client.tls import Tls, http_context
from nacos_core.common.names import DEFAULT_GROUP, DEFAULT_NAMESPACE
from nacos_core.errors import OutcomeUnknown
from nacos_core.formats.difference import content_name, unified
from nacos_core.results.config import FoundConfig as FoundConfig
from nacos_core.results.config import HistoryEvent as HistoryEvent

CLIENT_PAGE_COUNT: Final = 500
"""Page size for listing all configurations."""
CLIENT_TRANSFER_SECONDS: Final = 300.0
"""Maximum silence of the server while it packs or unpacks an archive."""


FindHeaders = Callable[[ServerAddress], Awaitable[dict[str, str]]]
Result = TypeVar("Result")

_CHUNK_BYTES: Final = 64 * 1024
_QUERY_BYTES_MAX: Final = 4096
"""Proxies refuse long URLs."""
_MISSING_EVENT: Final = ("Please check dataId", "Source must not be null")
"""How Nacos reports the event of another configuration, and an unknown event."""


@dataclass(frozen=True, slots=True, eq=False)
class Dialect:
    """Paths and parameter names of one version of the API."""

    namespace: str
    group: str
    tags: str
    list: tuple[str, dict[str, str]]
    history_list: tuple[str, dict[str, str]]
    history: tuple[str, dict[str, str]]
    export: tuple[str, dict[str, str]]
    import_: tuple[str, dict[str, str]]


V3: Final = Dialect(
    namespace="namespaceId",
    group="groupName",
    tags="configTags",
    list=("/nacos/v3/admin/cs/config/list", {}),
    history_list=("/nacos/v3/admin/cs/history/list", {}),
    history=("/nacos/v3/admin/cs/history", {}),
    export=("/nacos/v3/admin/cs/config/export", {"ids": ""}),  # Nacos 3.1 fails without it
    import_=("/nacos/v3/admin/cs/config/import", {}),
)
V1: Final = Dialect(
    namespace="tenant",
    group="group",
    tags="config_tags",
    list=("/nacos/v1/cs/configs", {}),
    history_list=("/nacos/v1/cs/history", {"search": "accurate"}),
    history=("/nacos/v1/cs/history", {}),
    export=("/nacos/v1/cs/configs", {"exportV2": "true"}),
    import_=("/nacos/v1/cs/configs", {"import": "true"}),
)
_BACKUP: Final = "/nacos/v3/admin/core/backup"
_ROLLBACK: Final = "/nacos/v3/admin/cs/history/rollback"


class Admin:
    """Client for administrators. It tries the servers in order until one responds. Use it as a context manager."""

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
        self.servers = tuple(servers)
        self._namespace = namespace
        self.login = login
        self.tls = tls
        self._dialect = dialect
        self._located: dict[ServerAddress, ServerAddress] = {}
        self._find_headers: FindHeaders | None = None
        self._on_receipt: OnReceipt | None = None
        self.timeout_seconds = timeout_seconds
        self._timeout = httpx.Timeout(max(timeout_seconds, answer_seconds), connect=timeout_seconds)
        self._http = httpx.AsyncClient(
            headers={**AGENT, **(headers or {})}, timeout=self._timeout, trust_env=False, verify=http_context(tls)
        )

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        await self.aclose()

    async def aclose(self) -> None:
        """Close the connections."""
        with anyio.CancelScope(shield=True):
            await self._http.aclose()

    def in_namespace(self, namespace: str, dialect: Dialect) -> "Admin":
        """Return a client for another namespace that shares the connections of this one."""
        other = copy.copy(self)
        other._namespace, other._dialect = namespace, dialect
        return other

    def at(self, server: ServerAddress) -> "Admin":
        """Return a client for one of the servers that shares the connections of this one."""
        other = copy.copy(self)
        other.servers = (server,)
        return other

    def with_headers(self, find_headers: FindHeaders, on_receipt: OnReceipt | None = None) -> "Admin":
        """Return a client that shares the connections of this one, and adds headers to each request."""
        other = copy.copy(self)
        other._find_headers, other._on_receipt = find_headers, on_receipt
        return other

    async def search(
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
        """Yield each matching configuration of the namespace, with the total number of matches.

        Args:
            data_id, group, content: patterns with ``*``; empty: any.
            tags, types: lists separated by commas.
            count: maximum number of results; None: all.

        Raises:
            Unreachable, ServerRefused.
        """
        filters = {"data_id": data_id, "group": group, "content": content, "tags": tags, "types": types}
        pages = read_pages(partial(self.search_page, application=application, **filters), count or CLIENT_PAGE_COUNT)
        async with aclosing(pages):
            async for items, total_count in pages:
                for one in items:
                    yield parse_config(one), total_count
                if count:
                    return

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
        filters = {
            "search": "blur",
            "dataId": data_id,
            "$group": group,
            "$tags": tags,
            "appName": application,
            "types": types,
            "type": types,
            "configDetail": content,
            "config_detail": content,
        }
        # The term may be a password, and proxies log URLs. Other servers take it only there.
        if content and await self.identify() == "nacos-core":
            with suppress(NoSuchPath):
                form = _name_parameters(V3, filters | page) | {V3.namespace: self._namespace}
                return await self._send("POST", V3.list[0], form=form)
        return await self._send_with_fallback("GET", "list", filters | page) or {}

    async def history(
        self, data_id: str, *, group: str = DEFAULT_GROUP, count: int = 100, page: int = 1
    ) -> list[HistoryEvent]:
        """Return the history of a configuration, newest event first.

        Raises:
            Unreachable, ServerRefused.
        """
        parameters = {"dataId": data_id, "$group": group, "pageNo": str(page), "pageSize": str(count)}
        found = await self._send_with_fallback("GET", "history_list", parameters | {"withMessages": "true"})
        return [_parse_event(one) for one in found.get("pageItems") or []]

    async def event(self, data_id: str, id: str, *, group: str = DEFAULT_GROUP) -> HistoryEvent:
        """Return an event with its content.

        Raises:
            NotFound: the configuration has no such event.
            Unreachable, ServerRefused.
        """
        with _report_missing_event(data_id, id):
            found = await self._send_with_fallback("GET", "history", {"dataId": data_id, "$group": group, "nid": id})
        if not isinstance(found, dict):
            raise NotFound(f"there is no event {id} of {data_id}")
        return _parse_event(found)

    async def roll_back(
        self, data_id: str, id: str, *, group: str = DEFAULT_GROUP, message: str = "", values: bool = True
    ) -> str | None:
        """Restore the version before an event, in one command. Return its MD5; None: the configuration was removed.

        Args:
            values: False also restores a version from before values were extracted, with the passwords of its time.

        Raises:
            NotFound: the configuration has no such event.
            OutcomeUnknown: the request was sent but not confirmed.
            Unreachable, ServerRefused: the server refuses also if it has no such command.
        """
        parameters = {"dataId": data_id, "groupName": group, "namespaceId": self._namespace, "nid": id}
        if message:
            parameters["changeMessage"] = message
        if not values:
            parameters["values"] = "false"
        try:
            with _report_missing_event(data_id, id):
                done = await self._send("POST", _ROLLBACK, form=parameters)
        except NoSuchPath:
            remedy = "publish the content of the event instead"
            raise NotSupported(f"this server cannot roll back: it is Nacos, so {remedy}") from None
        md5 = done.get("md5")
        return None if md5 is None else str(md5)

    async def difference(self, data_id: str, old: str, new: str | None, now: str, *, group: str = DEFAULT_GROUP) -> str:
        """Return the difference between the contents of two events, in the format of ``diff -u``.

        Args:
            new: None: compare with ``now``, the current content.

        Raises:
            NotFound: the configuration has no such event.
            Unreachable, ServerRefused.
        """
        before, before_name = await self._load_version(data_id, old, group)
        after, after_name = (now, f"{data_id} now") if new is None else await self._load_version(data_id, new, group)
        return unified(before, after, before_name, after_name)

    async def request(
        self,
        method: str,
        path: str,
        parameters: Mapping[str, str],
        headers: Mapping[str, str] | None = None,
        *,
        read_seconds: float | None = None,
    ) -> Any:
        """Send a request that has no method of its own, and return the data of the response.

        Args:
            read_seconds: time for the response, if the server needs longer than the usual timeout.

        Raises:
            NotFound: the server does not have this path or the requested object.
            OutcomeUnknown: a change was sent but not confirmed.
            Unreachable, ServerRefused.
        """
        http_timeout = (
            None
            if read_seconds is None
            else httpx.Timeout(self._timeout.connect, read=max(read_seconds, self.timeout_seconds))
        )
        try:
            if method in ("POST", "PUT") and await self._takes_form(path, parameters):
                return await self._send(method, path, form=parameters, headers=headers, http_timeout=http_timeout)
            return await self._send(method, path, query=parameters, headers=headers, http_timeout=http_timeout)
        except NoSuchPath as error:
            raise NoSuchRoute(str(error), partial(self._explain_absence, path, error)) from None

    async def _takes_form(self, path: str, parameters: Mapping[str, str]) -> bool:
        """Return whether parameters go into a form. The registry of an older Nacos may read only the query."""
        if not path.startswith("/nacos/v1/ns/"):
            return True
        return len(urlencode(parameters)) > _QUERY_BYTES_MAX and not is_before(await self.identify(), 2, 2)

    async def send_json(self, path: str, query: Mapping[str, str], content: bytes) -> Any:
        """Post JSON, on which the server may work for long. Returns and raises as ``request``."""

        async def chunks() -> AsyncIterator[bytes]:
            yield content

        headers = {"Content-Type": "application/json", "Content-Length": str(len(content))}
        http_timeout = httpx.Timeout(self._timeout.connect, read=CLIENT_TRANSFER_SECONDS)
        try:
            return await self._send("POST", path, query=query, headers=headers, body=chunks, http_timeout=http_timeout)
        except NoSuchPath as error:
            raise NoSuchRoute(str(error), partial(self._explain_absence, path, error)) from None

    async def read_raw(
        self, path: str, query: Mapping[str, str], read: Callable[[httpx.Response], Awaitable[Result]]
    ) -> Result:
        """Send a GET request whose response is not JSON, and return the result of ``read``. Raises as ``request``."""
        try:
            result: Result = await self._send("GET", path, query=query, read_body=read)
        except NoSuchPath as error:
            raise NoSuchRoute(str(error), partial(self._explain_absence, path, error)) from None
        return result

    async def read_many(self, path: str, queries: Sequence[Mapping[str, str]]) -> list[Any]:
        """Return the data of many GET requests in their order; None for objects that do not exist.

        Raises:
            Unreachable, ServerRefused.
        """

        def parse(status: int, body: bytes) -> Any:
            try:
                return parse_response(status, body)
            except (NotFound, NoSuchPath):
                return None

        failures = []
        for server in self.servers:
            try:
                located, token = await self._prepare(server)
                read = partial(
                    read_many,
                    located,
                    path,
                    queries,
                    headers=token,
                    tls=self.tls,
                    timeout_seconds=self._timeout.read or limits.CLIENT_REQUEST_SECONDS,
                    parse=parse,
                )
                with self._explain_denial(located):
                    return list(await anyio.to_thread.run_sync(read, abandon_on_cancel=True))
            except Unreachable as error:
                failures.append(str(error))
        raise Unreachable(f"no server answers: {'; '.join(failures)}")

    async def identify(self) -> str:
        """Return "nacos-core", or "Nacos" with its version; empty if no such server answers."""
        for server in self.servers:
            with suppress(Unreachable):
                if kind := await identify(await self._locate(server), self.tls):
                    return kind
        return ""

    async def _explain_absence(self, path: str, error: NoSuchPath) -> str:
        """Return why the server lacks a path. The address can be wrong only if the server does not identify itself."""
        kind = await self.identify()
        if kind.startswith("Nacos"):
            return f"this server cannot do that: it is {kind}, which has no {path}"
        return f"this server has no {path}: it is an older version, or has turned it off" if kind else str(error)

    async def _load_version(self, data_id: str, id: str, group: str) -> tuple[str, str]:
        event = await self.event(data_id, id, group=group)
        return event.content or "", content_name(data_id, id, event.operation)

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
        """Write an archive of the namespace, or of the selected configurations, to ``file``. Return its size in bytes.

        Args:
            ids: ids of configurations, as lists show them. With them, data id and group do not count.
            finished: write templates as clients get them, with their secrets. The audit log records this.

        Raises:
            Unreachable, ServerRefused: the file is then incomplete.
        """
        parameters = {"dataId": data_id, "$group": group, "appName": "", "ids": ",".join(ids)}
        parameters |= {"finished": "true"} if finished else {}
        http_timeout = httpx.Timeout(self._timeout.connect, read=CLIENT_TRANSFER_SECONDS)
        read_body = _save_to(file, progress)
        return int(
            await self._send_with_fallback("GET", "export", parameters, http_timeout=http_timeout, read_body=read_body)
        )

    async def backup(self, file: IO[bytes], *, progress: Progress | None = None) -> int:
        """Write a backup of all data of the server to ``file``, which is empty. Return its size in bytes.

        Raises:
            NotFound: the server makes no backups.
            Unreachable, ServerRefused: the file is then incomplete.
        """
        http_timeout = httpx.Timeout(self._timeout.connect, read=CLIENT_TRANSFER_SECONDS)
        read_body = _save_to(file, progress)
        try:
            return int(await self._send("GET", _BACKUP, http_timeout=http_timeout, read_body=read_body))
        except NoSuchPath:
            raise NotFound("this server makes no backups: it is Nacos, or an older version", 404) from None

    async def import_(
        self, content: bytes, *, policy: str = "ABORT", progress: Progress | None = None
    ) -> dict[str, Any]:
        """Publish the configurations of an archive in either format. Return the report of the server.

        Args:
            policy: handling of configurations that already exist: ABORT, SKIP or OVERWRITE.

        Raises:
            OutcomeUnknown: the request was sent but not confirmed, or the outcome of some configurations is unknown.
            ServerRefused: nothing was written, unless its code is 20500. Then its data names the written ones.
            Unreachable.
        """
        http_timeout = httpx.Timeout(self._timeout.connect, read=CLIENT_TRANSFER_SECONDS)
        body, content_type = _multipart(content)

        async def chunks() -> AsyncIterator[bytes]:
            for at in range(0, len(body), _CHUNK_BYTES):
                yield body[at : at + _CHUNK_BYTES]
                if progress:
                    progress(min(at + _CHUNK_BYTES, len(body)), len(body))

        headers = {"Content-Type": content_type, "Content-Length": str(len(body))}
        data = await self._send_with_fallback(
            "POST", "import_", {"policy": policy}, http_timeout=http_timeout, headers=headers, body=chunks
        )
        return dict(data or {})

    async def _send_with_fallback(self, method: str, operation: str, parameters: Mapping[str, str], **more: Any) -> Any:
        """Send a request with the API of 3.x, then of 1.x. Keep using the version that the server understood."""
        text = ""
        for dialect in dict.fromkeys((self._dialect, V1)):
            path, fixed = getattr(dialect, operation)
            # Servers of 1.x and 2.x use an empty name for the default namespace (protocol/semantics.md section 1).
            namespace = "" if dialect is V1 and self._namespace == DEFAULT_NAMESPACE else self._namespace
            query = fixed | _name_parameters(dialect, parameters) | {dialect.namespace: namespace}
            if dialect is V1 and operation == "import_":
                query["namespace"] = namespace
            try:
                response = await self._send(method, path, query=query, **more)
            except NoSuchPath as error:
                text = str(error)
                continue
            self._dialect = dialect
            return response
        raise NotFound(text, 404)  # 1.x responds with 404 also if the object does not exist

    async def _send(self, method: str, path: str, **request: Any) -> Any:
        try:
            return await self._try_servers(method, path, **request)
        except AccessDenied as error:  # a client may outlive its token, as after a restore of the server
            if not (
                self.login and str(error).startswith(OLD_TOKEN) and any(map(self.login.is_old, self._located.values()))
            ):
                raise
            for server in self._located.values():
                self.login.forget(server)
        return await self._try_servers(method, path, **request)

    async def _try_servers(
        self,
        method: str,
        path: str,
        *,
        query: Mapping[str, str] | None = None,
        form: Mapping[str, str] | None = None,
        headers: Mapping[str, str] | None = None,
        body: Callable[[], AsyncIterator[bytes]] | None = None,
        http_timeout: httpx.Timeout | None = None,
        read_body: Callable[[httpx.Response], Any] | None = None,
    ) -> Any:
        if self._http.is_closed:
            raise ClientClosed("this client is closed")
        failures = []
        for server in self.servers:
            try:
                located, token = await self._prepare(server)
                async with self._http.stream(
                    method,
                    located.url_of(path),
                    params=query,
                    data=form,
                    content=None if body is None else body(),
                    headers={**(headers or {}), **token},
                    timeout=http_timeout or self._timeout,
                ) as response:
                    with self._explain_denial(located):
                        if read_body is not None and response.status_code == 200:
                            return await read_body(response)
                        return await read_response(located, response, self._on_receipt)
            except Unreachable as error:
                failures.append(str(error))
            except (httpx.HTTPError, ssl.SSLError) as error:  # httpx does not wrap a refused client certificate
                reason = f"{self._located.get(server, server)}: {explain(error, self.tls)}"
                if method != "GET" and not isinstance(error, httpx.ConnectError | httpx.ConnectTimeout):
                    raise OutcomeUnknown(f"{reason}; the outcome is unknown") from None
                failures.append(reason)
        raise Unreachable(f"no server answers: {'; '.join(failures)}")

    async def _prepare(self, server: ServerAddress) -> tuple[ServerAddress, dict[str, str]]:
        """Return the address at which a server answers, and the headers of the login."""
        located = await self._locate(server)
        more = {} if self._find_headers is None else await self._find_headers(server)
        return located, more if self.login is None else more | await self.login.headers(located)

    async def _locate(self, server: ServerAddress) -> ServerAddress:
        if server not in self._located:
            self._located[server] = await locate(server, self.tls)
        return self._located[server]

    @contextmanager
    def _explain_denial(self, server: ServerAddress) -> Iterator[None]:
        try:
            yield
        except AccessDenied as error:
            raise explain_denial(error, self.login, server) from None


def _name_parameters(dialect: Dialect, parameters: Mapping[str, str]) -> dict[str, str]:
    renamed = {"$group": dialect.group, "$tags": dialect.tags}
    return {renamed.get(name, name): value for name, value in parameters.items() if value or dialect is V1}


def _save_to(file: IO[bytes], progress: Progress | None) -> Callable[[httpx.Response], Awaitable[int]]:
    """Return a function that writes the body of a response to ``file`` and returns its size in bytes."""

    count = 0

    async def read_body(response: httpx.Response) -> int:
        nonlocal count
        if count:  # another server has failed in the middle
            if not file.seekable():
                raise Unreachable("the download cannot begin anew, because a part is in the pipe")
            file.flush()
            file.truncate(file.seek(-count, os.SEEK_CUR))
            count = 0
        if response.headers.get("content-type", "").startswith("application/json"):
            parse_response(response.status_code, await response.aread())
        length = response.headers.get("content-length")
        async for chunk in response.aiter_bytes(_CHUNK_BYTES):
            file.write(chunk)
            count += len(chunk)
            if progress:
                progress(count, None if length is None else int(length))
        return count

    return read_body


@contextmanager
def _report_missing_event(data_id: str, id: str) -> Iterator[None]:
    """Raise ``NotFound`` for an event that does not exist, or belongs to another configuration."""
    try:
        yield
    except ServerRefused as error:
        if not isinstance(error, NotFound) and not any(text in str(error) for text in _MISSING_EVENT):
            raise
        raise NotFound(f"there is no event {id} of {data_id}", error.code) from None


def parse_config(item: Mapping[str, Any]) -> FoundConfig:
    """Read an item of a list of any version."""
    return FoundConfig(
        data_id=str(item.get("dataId")),
        group=str(item.get("groupName") or item.get("group") or ""),
        type=str(item.get("type") or ""),
        md5=str(item.get("md5") or ""),
        application=str(item.get("appName") or ""),
    )


def _parse_event(item: Mapping[str, Any]) -> HistoryEvent:
    content = item.get("content")
    return HistoryEvent(
        id=str(item.get("id")),
        data_id=str(item.get("dataId")),
        group=str(item.get("groupName") or item.get("group") or ""),
        operation=str(item.get("opType") or "").strip(),
        time=item.get("modifyTime") or item.get("lastModifiedTime") or "",
        source_ip=str(item.get("srcIp") or ""),
        source_user=str(item.get("srcUser") or ""),
        content=None if content is None else str(content),
        message=str(item.get("changeMessage") or ""),
    )


def _multipart(content: bytes) -> tuple[bytes, str]:
    """Build a form with one file named ``file`` (RFC 7578). The boundary must not occur in its content."""
    boundary = "nacos-core"
    while boundary.encode() in content:
        boundary += "-"
    head = (
        f'--{boundary}\r\nContent-Disposition: form-data; name="file"; filename="configs.zip"\r\n'
        "Content-Type: application/zip\r\n\r\n"
    )
    return head.encode() + content + f"\r\n--{boundary}--\r\n".encode(), f"multipart/form-data; boundary={boundary}"
