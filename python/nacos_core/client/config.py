"""Configurations over gRPC: read, publish, remove and watch."""

import math
from collections.abc import AsyncIterator, Callable, Collection, Hashable, Iterator, Sequence
from contextlib import asynccontextmanager, contextmanager, suppress
from functools import partial
from typing import Any, Final

import anyio
import msgspec
from anyio.abc import TaskGroup

from nacos_core import limits
from nacos_core.client.cache import Cache
from nacos_core.client.errors import ClientError, InvalidSettings, ServerRefused
from nacos_core.client.live import LiveSettings, Owner
from nacos_core.client.model import Config as Config
from nacos_core.client.model import Format, Layers
from nacos_core.client.outages import Outages, lengthen_pause
from nacos_core.client.own_writes import OwnWrites
from nacos_core.client.reasons import explain_failure
from nacos_core.client.reports import Reporter, Verdict
from nacos_core.client.session import GrpcResponse, Requests, Session
from nacos_core.common.latest_value import LatestValue
from nacos_core.common.names import DEFAULT_GROUP, DEFAULT_NAMESPACE, KEEP_BASE_HEADER
from nacos_core.common.tags import join_tags
from nacos_core.domain.config.contents import NO_CONTENT_MD5, read_content
from nacos_core.domain.config.reports import REASON_CHARACTERS_MAX
from nacos_core.errors import AlreadyExists, CasMismatch, InvalidParameter, NacosCoreError, SettingsError

CLIENT_ACCESS_SECONDS: Final = 10.0
"""Interval in which a client with a login renews the watches of its settings. After a change of the password or the
permissions, a server just stops its pushes."""


_CACHE: Final = "config"
_ABSENT: Final = 300
_NACOS_MISMATCH: Final = "server md5 may have changed"
"""Nacos has no code for a failed compare-and-set."""
_BUSY: Final = "requested file is being modified"
"""The text of Nacos. Its code is also that of an invalid request."""
_BUSY_TRIES: Final = 20
_BUSY_PAUSE_SECONDS: Final = 0.05
_HANDLING_SECONDS: Final = 10.0
"""A later exception in the block of a watch is not held against the version."""
_HINT_SECONDS: Final = 2.0
"""A hint needs the HTTP port, which a firewall may hide from applications."""
_PROGRAM: Final = "program"
"""Owner of the verdicts that are not those of live settings."""


class _ConfigResponse(GrpcResponse, rename="camel"):
    content: str = ""
    content_type: str = "text"
    md5: str = ""
    last_modified: int = 0
    encrypted_data_key: str | None = None


class _Key(msgspec.Struct, rename="camel", frozen=True):
    data_id: str
    group: str
    tenant: str | None = None


class _ListenResponse(GrpcResponse, rename="camel"):
    changed_configs: tuple[_Key, ...] = ()


class _Watched:
    def __init__(self, config: Config | None) -> None:
        self.config = config
        self.values: list[LatestValue[Any]] = []
        self.settings: dict[Hashable, Callable[[], None]] = {}
        """The live settings among the consumers, each with the function that ends its outage if it has caught up."""
        self.listen_at = -math.inf
        """When the MD5 is sent to the server again; infinite while that request is under way."""
        self.pause_seconds = 0.0
        """The pause after the last request; 0 if it has succeeded."""

    def renew(self) -> None:
        """Listen again at once: the configuration may have changed, or the server does not know its current MD5."""
        self.listen_at = -math.inf


def _is_newer(config: Config, other: Config | None) -> bool:
    return other is None or config.last_modified_ms > other.last_modified_ms


def _follows_publication(md5: str, cas_md5: str, config: Config | None) -> bool:
    """Return whether a version is that of a publication. After a compare-and-set, a later one is recognized, too."""
    return config is not None and (config.md5 == md5 or cas_md5 not in ("", config.md5))


class ConfigClient:
    """The configurations of a namespace. ``run`` keeps the watched ones up to date."""

    def __init__(self, session: Session, cache: Cache, namespace: str, tasks: TaskGroup | None = None) -> None:
        self._tasks = tasks
        self._owner = Owner()
        self._session = session
        self._requests: Requests = session
        self._cache = cache
        self._namespace = namespace
        # The default namespace has an empty name in these requests (protocol/semantics.md section 1).
        self._tenant = "" if namespace == DEFAULT_NAMESPACE else namespace
        self._watched: dict[tuple[str, str], _Watched] = {}
        self._has_work = anyio.Event()
        self._own_writes = OwnWrites[Config | None](session)
        self._reporter = Reporter(session, self._tenant, tasks)

    def __repr__(self) -> str:
        return f"<nacos_core.client.ConfigClient namespace={self._namespace!r}>"

    @property
    def _outages(self) -> Outages:
        return self._session.outages

    def _list_parts(self) -> list[Hashable]:
        return [part for watched in self._watched.values() for part in (watched, *watched.settings)]

    async def get(self, data_id: str, *, group: str = DEFAULT_GROUP) -> Config | None:
        """Return the current configuration, or the cached one if no server responds; None if it does not exist.

        Raises:
            Unreachable: no server has responded within the timeout, and the configuration is not in the cache.
            ServerRefused: the server refused the request.
        """
        return await self._get(data_id, group)

    async def _get(self, data_id: str, group: str, *, is_needed: bool = True) -> Config | None:
        async def recall() -> Config | None:
            cached = await self._cache.load(_CACHE, (self._namespace, group, data_id), Config)
            return None if cached is None else msgspec.structs.replace(cached, is_stale=True)

        ask = partial(self._own_writes.read, (group, data_id), partial(self._query, data_id, group))
        return await self._session.keep_trying(ask, recall, is_needed=is_needed)

    async def publish(
        self,
        data_id: str,
        content: str | bytes,
        *,
        group: str = DEFAULT_GROUP,
        type: str | None = None,
        cas_md5: str = "",
        create_only: bool = False,
        encrypted_data_key: str = "",
        description: str | None = None,
        application: str | None = None,
        tags: str | Sequence[str] | None = None,
        schema: str | None = None,
        message: str = "",
        values: bool | None = None,
    ) -> str:
        """Publish a configuration and return the MD5 of ``content``.

        Args:
            cas_md5: publish only if the current content has this MD5; empty: always publish. A removed
                configuration fails the condition, except at Nacos.
            create_only: publish only if the configuration does not exist.
            encrypted_data_key: key of content that the caller has encrypted. Readers receive it with the content.
            type, description, application, tags, schema: None keeps the current value, an empty text removes it (a type
                cannot be removed). ``schema`` is a JSON Schema for the content. Nacos itself
                keeps only application and tags.
            message: the reason for the change, for the history. Nacos ignores it.
            values: True: the content is a template, and readers get it filled in, with another MD5 (values.md).
                This needs the HTTP port, too. False: it is plain, also if it replaces a template. None: it is plain,
                but cannot replace a template unless it has only references of that template.

        Raises:
            CasMismatch: the current content does not have the MD5 ``cas_md5``.
            AlreadyExists: ``create_only`` is set, and the configuration exists.
            SettingsError: both ``cas_md5`` and ``create_only`` are set, or the content is not a text.
            Unreachable: no server responds; nothing was published.
            OutcomeUnknown: the request was sent but not confirmed.
            ServerRefused: the server refused the request.
        """
        try:
            content = read_content(content)
        except InvalidParameter as error:
            raise SettingsError(str(error)) from None
        if create_only and cas_md5:
            raise SettingsError("cas_md5 and create_only cannot be combined: cas_md5 updates, create_only creates")
        headers = {KEEP_BASE_HEADER: "true"} if cas_md5 else None
        cas_md5 = NO_CONTENT_MD5 if create_only else cas_md5
        tags = join_tags(tags)
        more = {"type": type, "desc": description, "appName": application, "config_tags": tags, "schema": schema}
        more["encryptedDataKey"] = encrypted_data_key or None
        more["changeMessage"] = message or None
        more["values"] = None if values is None else str(values).lower()
        if values:
            from nacos_core.client.values import require_values

            await require_values(self._session.remote.admin)
        fields = self._names(data_id, group) | {
            "content": content,
            "casMd5": cas_md5 or None,
            "additionMap": {name: value for name, value in more.items() if value is not None},
        }
        try:
            await self._write("ConfigPublishRequest", fields, headers)
        except ClientError as error:
            if isinstance(error, CasMismatch) and not create_only:
                raise
            if cas_md5 and (isinstance(error, CasMismatch) or _NACOS_MISMATCH in str(error)):
                raise (AlreadyExists if create_only else CasMismatch) from None
            raise
        import hashlib  # see ``opening.import_all``

        md5 = hashlib.md5(content.encode(), usedforsecurity=False).hexdigest()
        self._own_writes.note((group, data_id), partial(_follows_publication, md5, cas_md5))
        return md5

    async def remove(self, data_id: str, *, group: str = DEFAULT_GROUP, message: str = "") -> None:
        """Remove a configuration. Succeed if it does not exist. The history keeps ``message``.

        Raises:
            Unreachable, OutcomeUnknown, ServerRefused: as ``publish``.
        """
        fields = self._names(data_id, group) | ({"changeMessage": message} if message else {})
        await self._write("ConfigRemoveRequest", fields)
        self._own_writes.note((group, data_id), lambda config: config is None)

    async def _write(self, type: str, fields: dict[str, object], headers: dict[str, str] | None = None) -> None:
        send = partial(self._requests.request, type, fields, GrpcResponse, is_repeatable=False, more_headers=headers)
        await self._session.keep_trying(send)

    @asynccontextmanager
    async def watch(self, data_id: str, *, group: str = DEFAULT_GROUP) -> AsyncIterator[LatestValue[Config | None]]:
        """Iterate inside the block over the configuration: its current version, then the latest after each change.

        The value is None while the configuration does not exist. A slow consumer skips intermediate versions. Changes
        made while no server is reachable are reported after the next connection.

        An exception that leaves the block while the program handles a version is reported to the server as a rejection
        of that version, with only the name of its class. To report a success, call ``report``.

        Raises:
            Unreachable, ServerRefused: as ``get``, on entering the block.
        """
        config = await self.get(data_id, group=group)
        in_hand: list[tuple[str, float]] = []
        """The MD5 of the version that the program handles, and since when."""
        with self._watch([(group, data_id, config)], lambda watched: watched[0].config) as value:
            value.on_ask = in_hand.clear
            value.on_take = lambda taken: in_hand.append((taken.md5 if taken else "", anyio.current_time()))
            try:
                yield value
            except Exception as error:
                is_of_server = isinstance(error, NacosCoreError) and not isinstance(error, InvalidSettings)
                if in_hand and not is_of_server and anyio.current_time() - in_hand[-1][1] < _HANDLING_SECONDS:
                    verdict = Verdict(in_hand[-1][0], explain_failure("the block of a watch", error))
                    self._reporter.note(_PROGRAM, (group, data_id), verdict)
                    await self._reporter.flush()
                raise

    async def report(self, config: Config, *, rejection: str | None = None) -> None:
        """Report that the program has applied or rejected a version. ``live`` does this itself.

        The client repeats the report after each new connection. It waits at most 1 s, raises no error of the server,
        and sends nothing to Nacos.

        Args:
            rejection: why the program does not use the version; None if it does. The text is sent as it is, so it must
                not quote a value.

        Raises:
            SettingsError: ``config`` is no configuration of this namespace, or ``rejection`` is no text.
        """
        if not isinstance(config, Config) or config.namespace != self._namespace:
            raise SettingsError(f"report needs a Config of the namespace {self._namespace}, from get or watch")
        if not isinstance(rejection, str | None):
            raise SettingsError(f"rejection must be a text without any value, got a {type(rejection).__name__}")
        # The server marks the cut. A surrogate could not be encoded.
        reason = rejection and rejection[: REASON_CHARACTERS_MAX + 1].encode(errors="replace").decode()
        self._reporter.note(_PROGRAM, (config.group, config.data_id), Verdict(config.md5, reason))
        await self._reporter.flush()

    async def live[Value](
        self,
        data_ids: str | Sequence[str],
        schema: type[Value],
        *,
        group: str = DEFAULT_GROUP,
        optional: bool | Collection[str] = False,
        section: str = "",
        format: Format | None = None,
        spring: bool = False,
        profiles: str | Sequence[str] | None = None,
        check: Callable[[Value], object] | None = None,
        on_change: Callable[[Value], object] | None = None,
        initial: bool = False,
        on_error: Callable[[InvalidSettings], object] | None = None,
    ) -> LiveSettings[Value]:
        """Load typed settings, and reload them after each change. Invalid content keeps the last valid value.

        The client reports to the server whether each version is applied or rejected, without any value.

        Args:
            data_ids: one configuration, or several of which later ones override earlier ones. ``GROUP/DATA_ID`` names
                one of another group.
            schema: a dataclass, a msgspec struct or a pydantic model.
            optional: the data ids that need not exist; True: all.
            section: use only the part below this dotted name.
            format: None: by the extension of each data id, or else by its type.
            spring: follow Spring Boot also where it differs from plain YAML: resolve ``${NAME:default}``, and take a
                bare number for a duration as milliseconds. False: a warning names each such value.
            profiles: the active profiles, which choose among the documents of a content. None: those of
                ``SPRING_PROFILES_ACTIVE``, or else of ``spring.profiles.active`` in the content.
            check: tries each value, also the first, before anything can read it. To reject the value, it raises an
                exception or returns False.
            on_change: called with each later value, which is then in use. If it raises, the old value comes back.
            initial: ``on_change`` also gets the first value, before this call returns.
            on_error: called with the error of each rejected change.

        Raises:
            InvalidSettings: the content is invalid or rejected, and the cache has no valid one.
            NotFound: a configuration that is not optional does not exist, and the cache does not have it.
            Unreachable, ServerRefused: as ``get``.
            SettingsError: an argument is invalid.
        """
        from nacos_core.client.building import Builder  # see ``opening.import_all``

        builder = Builder(
            data_ids, schema, optional=optional, section=section, format=format, spring=spring, profiles=profiles
        )
        for name, callback in {"check": check, "on_change": on_change, "on_error": on_error}.items():
            if callback is not None and not callable(callback):
                raise SettingsError(f"{name} must be a function, got a {type(callback).__name__}")
        settings = LiveSettings(
            builder, self._owner, group=group, check=check, on_change=on_change, initial=initial, on_error=on_error
        )
        await settings._load(self, self._cache, self._namespace)
        self._reload(settings)
        return settings

    async def _hint_at(self, data_id: str, group: str) -> str:
        """Return the end of the message for a missing configuration: where it exists, as far as the user may see."""
        from nacos_core.client.administration.places import Places

        with anyio.move_on_after(_HINT_SECONDS), suppress(NacosCoreError):
            hint = await Places(self._session.remote, self._session).explain_miss(data_id, group)
            return hint and f"; {hint}"
        return ""

    def _reload(self, settings: LiveSettings[Any]) -> None:
        assert self._tasks is not None, "open_client gives its tasks"
        settings._start(self, self._cache, self._namespace, self._tasks)

    @contextmanager
    def _follow(
        self, settings: Hashable, known: Sequence[tuple[str, str, Config | None]]
    ) -> Iterator[LatestValue[Layers]]:
        """Watch the layers of settings. After an outage, they are stale until they have handled the current ones."""

        def regain() -> None:
            if not value.is_pending and not any(each.pause_seconds or self._outages.is_lost(each) for each in found):
                self._outages.regain(settings)

        with self._watch(known, lambda watched: tuple(each.config for each in watched)) as value:
            found = [self._watched[group, data_id] for group, data_id, _ in known]
            value.on_ask = regain
            for watched in found:
                watched.settings[settings] = regain
                watched.renew()
                if self._outages.is_lost(settings):  # they come from the cache, or from a stale parent process
                    watched.pause_seconds = watched.pause_seconds or limits.CLIENT_RETRY_SECONDS
            try:
                yield value
            finally:
                for watched in found:
                    watched.settings.pop(settings, None)
                self._outages.forget(settings)

    @contextmanager
    def _watch[Value](
        self, known: Sequence[tuple[str, str, Config | None]], read: Callable[[list[_Watched]], Value]
    ) -> Iterator[LatestValue[Value]]:
        """Watch configurations, given with group, data id and the version that the caller has. No server is needed."""
        found = [self._watched.setdefault((group, data_id), _Watched(config)) for group, data_id, config in known]
        value = LatestValue(anyio.Event, lambda: read(found))
        for (_, _, config), watched in zip(known, found, strict=True):
            if config is not None and not config.is_stale and _is_newer(config, watched.config):
                self._update(watched, config)  # its push is still under way; the caller must not go back
                watched.renew()
            watched.values.append(value)
        self._wake()
        try:
            yield value
        finally:
            for (group, data_id, _), watched in zip(known, found, strict=True):
                watched.values.remove(value)
                if not watched.values and self._watched.get((group, data_id)) is watched:
                    del self._watched[group, data_id]
                    self._outages.forget(watched)

    def changed(self, body: bytes) -> None:
        """Handle a change notification of the server."""
        pushed = msgspec.json.decode(body, type=_Key)
        if watched := self._watched.get((pushed.group, pushed.data_id)):
            watched.renew()
            self._wake()

    async def run_reconnects(self) -> None:
        """Send all watches again after each new connection, because the server does not know them yet."""
        number = 0
        while True:
            number = await self._session.connected_after(number)
            self._resend_all()

    def _resend_all(self) -> None:
        for watched in self._watched.values():
            watched.renew()
        self._wake()

    def _list_pending(self) -> list[str]:
        """Return the configurations that are being compared with the server's, or that the program is handling."""
        return [
            f"the configuration {data_id}"
            for (_, data_id), watched in self._watched.items()
            if math.isinf(watched.listen_at) or watched.pause_seconds or any(each.is_pending for each in watched.values)
        ]

    async def run(self) -> None:
        """Send changed watches to the server and load changed configurations, forever."""
        began_at = anyio.current_time()
        while True:
            with anyio.CancelScope(deadline=min((each.listen_at for each in self._watched.values()), default=math.inf)):
                await self._has_work.wait()
            self._has_work = anyio.Event()
            now = anyio.current_time()
            due = {key: watched for key, watched in self._watched.items() if watched.listen_at <= now}
            if not due:
                continue
            for watched in due.values():
                watched.listen_at = math.inf
            try:
                await self._listen(due)
            except NacosCoreError as error:
                self._fail(due, error)
            now = anyio.current_time()
            for watched in due.values():
                is_checked = watched.settings and self._session.has_login
                seconds = CLIENT_ACCESS_SECONDS if is_checked else limits.CLIENT_REFRESH_SECONDS
                # Regular renewals fall on the same moments, so that they share a request.
                pause_seconds = watched.pause_seconds or seconds - (now - began_at) % seconds
                watched.listen_at = min(watched.listen_at, now + pause_seconds)

    async def _listen(self, due: dict[tuple[str, str], _Watched]) -> None:
        """Watch configurations at the server, and load those that have changed."""
        changed = await self._send_md5s(due)
        # A server skips the keys that the user may not read, and refuses only a request without any other key.
        may_skip = self._session.has_login and len(due) > 1
        for key, watched in due.items():
            is_doubtful = may_skip and (watched.settings or watched.pause_seconds)
            try:
                if key in changed or (is_doubtful and await self._send_md5s({key: watched})):
                    self._update(watched, await self._query(key[1], key[0]))
                    watched.renew()  # the server does not know the new MD5 yet, and there may be another change
                elif watched.config is not None and watched.config.is_stale:
                    self._update(watched, msgspec.structs.replace(watched.config, is_stale=False))
            except ServerRefused as error:  # the other configurations must still arrive
                self._fail({key: watched}, error)
            else:
                self._confirm(watched)

    async def _send_md5s(self, due: dict[tuple[str, str], _Watched]) -> set[tuple[str, str]]:
        """Send the known MD5s to the server, which then watches the keys. Return those that differ."""
        contexts = [
            {"dataId": data_id, "group": group, "tenant": self._tenant, "md5": each.config.md5 if each.config else ""}
            for (group, data_id), each in due.items()
        ]
        fields = {"listen": True, "configListenContexts": contexts}
        response = await self._session.request("ConfigBatchListenRequest", fields, _ListenResponse)
        return {(one.group, one.data_id) for one in response.changed_configs}

    def _fail(self, failed: dict[tuple[str, str], _Watched], error: NacosCoreError) -> None:
        for watched in failed.values():
            watched.pause_seconds = lengthen_pause(watched.pause_seconds)
        parts = [part for each in failed.values() if each.values for part in (each, *each.settings)]
        (_, data_id), *others = failed
        self._outages.lose(parts, error, f"{len(failed)} configurations" if others else f"the configuration {data_id}")

    def _confirm(self, watched: _Watched) -> None:
        watched.pause_seconds = 0.0
        self._outages.regain(watched)
        for regain in watched.settings.values():
            regain()

    def _update(self, watched: _Watched, config: Config | None) -> None:
        if config != watched.config:
            watched.config = config
            for value in watched.values:
                value.notify()

    async def _query(self, data_id: str, group: str) -> Config | None:
        key = (self._namespace, group, data_id)
        try:
            found = await self._request_content(data_id, group)
        except ClientError as error:
            if getattr(error, "code", 0) != _ABSENT:
                raise
            await self._cache.forget(_CACHE, key)
            return None
        config = Config(
            namespace=self._namespace,
            group=group,
            data_id=data_id,
            content=found.content,
            type=found.content_type or "text",
            md5=found.md5,
            last_modified_ms=found.last_modified,
            encrypted_data_key=found.encrypted_data_key or "",
        )
        await self._cache.save(_CACHE, key, config)
        return config

    async def _request_content(self, data_id: str, group: str) -> _ConfigResponse:
        """Send a query. Nacos refuses it for a moment while it stores a new version."""
        query = partial(self._requests.request, "ConfigQueryRequest", self._names(data_id, group), _ConfigResponse)
        for _ in range(_BUSY_TRIES):
            try:
                return await query()
            except ServerRefused as error:
                if _BUSY not in str(error):
                    raise
            await anyio.sleep(_BUSY_PAUSE_SECONDS)
        return await query()

    def _names(self, data_id: str, group: str) -> dict[str, object]:
        return {"module": "config", "dataId": data_id, "group": group, "tenant": self._tenant}

    def _wake(self) -> None:
        self._has_work.set()
