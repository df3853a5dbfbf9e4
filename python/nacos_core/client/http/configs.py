"""Lists, history and archives of configurations, at servers of all versions.

Requests use the API of Nacos 3.x (``V3``). If a server does not have it, they fall back to the API of 1.x (``V1``).
"""

from collections.abc import AsyncIterator, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from functools import partial
from typing import IO, Any, Final, Literal

from nacos_core.client.administration.terms import Progress
from nacos_core.client.errors import NoSuchRoute, NotFound, NotSupported, ServerRefused
from nacos_core.client.http.api import CLIENT_TRANSFER_SECONDS, AdminApi, ReadBody
from nacos_core.client.http.dialects import V1, V3, Dialect, Route
from nacos_core.client.http.requests import Request
from nacos_core.client.http.transfers import Download, build_upload
from nacos_core.client.paging import CONFIGS, PagedList
from nacos_core.client.threads import run_sync
from nacos_core.common.names import DEFAULT_GROUP, DEFAULT_NAMESPACE
from nacos_core.formats.content_types import type_of_name
from nacos_core.formats.difference import content_name, unified
from nacos_core.results.config import FoundConfig, HistoryEvent

CLIENT_PAGE_COUNT: Final = 500
"""Page size for listing all configurations."""
_MISSING_EVENT: Final = ("Please check dataId", "Source must not be null")
"""How Nacos reports the event of another configuration, and an unknown event."""
_ROLLBACK: Final = "/nacos/v3/admin/cs/history/rollback"
_GET: Final = Request("GET", "")

type _Operation = Literal["list", "history_list", "history", "export", "import_"]
"""A route of ``Dialect``."""


class ConfigRoutes:
    """The requests for the configurations of one namespace."""

    def __init__(self, admin: AdminApi, namespace: str) -> None:
        self._admin, self._namespace = admin, namespace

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
        request = partial(self.search_page, application=application, **filters)
        if count:
            page = await request({"pageNo": "1", "pageSize": str(count)})
            rows, total_count = page.get("pageItems") or [], int(page.get("totalCount") or 0)
        else:
            rows = await PagedList(request, CONFIGS, CLIENT_PAGE_COUNT).read()
            total_count = len(rows)
        for one in rows:
            yield parse_config(one), total_count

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
        if content and await self._admin.identify() == "nacos-core":
            with suppress(NoSuchRoute):
                form = _name_parameters(V3, filters | page) | {V3.namespace: self._namespace}
                return await self._admin.send(Request("POST", V3.list.path, form=form))
        return await self._send("list", filters | page) or {}

    async def history(
        self, data_id: str, *, group: str = DEFAULT_GROUP, count: int = 100, page: int = 1
    ) -> list[HistoryEvent]:
        """Return the history of a configuration, newest event first.

        Raises:
            Unreachable, ServerRefused.
        """
        parameters = {"dataId": data_id, "$group": group, "pageNo": str(page), "pageSize": str(count)}
        found = await self._send("history_list", parameters | {"withMessages": "true"})
        return [_parse_event(one) for one in found.get("pageItems") or []]

    async def event(self, data_id: str, id: str, *, group: str = DEFAULT_GROUP) -> HistoryEvent:
        """Return an event with its content.

        Raises:
            NotFound: the configuration has no such event.
            Unreachable, ServerRefused.
        """
        with _report_missing_event(data_id, id):
            found = await self._send("history", {"dataId": data_id, "$group": group, "nid": id})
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
        with _report_missing_event(data_id, id):
            try:
                done = await self._admin.send(Request("POST", _ROLLBACK, form=parameters))
            except NoSuchRoute:
                remedy = "publish the content of the event instead"
                raise NotSupported(f"this server cannot roll back: it is Nacos, so {remedy}") from None
        md5 = done.get("md5")
        return None if md5 is None else str(md5)

    async def difference(
        self, data_id: str, old: str, new: str | None, now: str, *, group: str = DEFAULT_GROUP, reveals: bool = False
    ) -> str:
        """Return the difference between the contents of two events. It masks the passwords that a client recognizes.

        Args:
            new: None: compare with ``now``, the current content.

        Raises:
            NotFound: the configuration has no such event.
            Unreachable, ServerRefused.
        """
        from nacos_core.formats.masking.hiding import hide_pair  # it takes long to import

        before, before_name = await self._load_version(data_id, old, group)
        after, after_name = (now, f"{data_id} now") if new is None else await self._load_version(data_id, new, group)
        if not reveals:
            before, after = await run_sync(hide_pair, before, after, type_of_name(data_id), data_id)
        return unified(before, after, before_name, after_name, reveals=reveals)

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
        if finished:
            parameters["finished"] = "true"
        request = _GET._replace(silence_seconds=CLIENT_TRANSFER_SECONDS)
        return int(await self._send("export", parameters, request, Download(file, progress).save))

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
        return dict(await self._send("import_", {"policy": policy}, build_upload(content, progress)) or {})

    async def _send(
        self,
        operation: _Operation,
        parameters: Mapping[str, str],
        request: Request = _GET,
        read_body: ReadBody | None = None,
    ) -> Any:
        """Send a request with the API of 3.x, then of 1.x. Keep using the version that the server understood."""
        text = ""
        dialects = [V1] if self._admin.dialect is V1 else [self._admin.dialect, V1]
        for dialect in dialects:
            route: Route = getattr(dialect, operation)
            query = {**route.fixed, **_name_parameters(dialect, parameters), **self._name_namespace(dialect, operation)}
            try:
                data = await self._admin.send(request._replace(path=route.path, query=query), read_body)
            except NoSuchRoute as error:
                text = str(error)
                continue
            self._admin.dialect = dialect
            return data
        raise NotFound(text, 404)  # 1.x responds with 404 also if the object does not exist

    def _name_namespace(self, dialect: Dialect, operation: _Operation) -> dict[str, str]:
        if dialect is not V1:
            return {dialect.namespace: self._namespace}
        # Servers of 1.x and 2.x use an empty name for the default namespace (protocol/semantics.md section 1).
        tenant = "" if self._namespace == DEFAULT_NAMESPACE else self._namespace
        return {V1.namespace: tenant, "namespace": tenant} if operation == "import_" else {V1.namespace: tenant}


def _name_parameters(dialect: Dialect, parameters: Mapping[str, str]) -> dict[str, str]:
    """Give ``$group`` and ``$tags`` their names in a version. Only version 1 gets empty parameters."""
    renamed = {"$group": dialect.group, "$tags": dialect.tags}
    return {renamed.get(name, name): value for name, value in parameters.items() if value or dialect is V1}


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
        user=str(item.get("srcUser") or ""),
        content=None if content is None else str(content),
        message=str(item.get("changeMessage") or ""),
    )
