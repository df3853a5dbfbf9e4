"""Typed settings that follow configurations, and stay valid whatever is published (docs/reference/python.md)."""

import logging
import os
from collections.abc import Callable, Hashable, Iterable, Sequence
from contextlib import AbstractContextManager
from typing import TYPE_CHECKING, Final, Protocol

import anyio
from anyio.abc import TaskGroup

from nacos_core.client import reasons
from nacos_core.client.cache import Cache
from nacos_core.client.callbacks import call_back
from nacos_core.client.errors import InvalidSettings, NotFound, Unreachable
from nacos_core.client.model import Config, Layers, Refusal
from nacos_core.client.outages import Outages
from nacos_core.client.reports import Reporter, Verdict
from nacos_core.common.latest_value import LatestValue
from nacos_core.common.names import Key

if TYPE_CHECKING:
    from nacos_core.client.building import Builder


CLIENT_CALLBACK_SECONDS: Final = 30.0
"""Time after which a callback that has not returned makes its settings stale, because later changes wait for it."""

_CACHE: Final = "live"

_logger = logging.getLogger(__name__)


class Source(Protocol):
    """The configurations of a client."""

    _reporter: Reporter

    @property
    def _outages(self) -> Outages: ...

    async def get(self, data_id: str, *, group: str) -> Config | None:
        """See ``ConfigClient.get``."""

    def _follow(
        self, settings: Hashable, known: Sequence[tuple[str, str, Config | None]]
    ) -> AbstractContextManager[LatestValue[Layers]]: ...


class LiveSettings[Value]:
    """Settings that reload. ``client.config.live`` returns them. Any thread may use them."""

    value: Value
    """The last valid settings. A reload replaces the object, so read it once for values that belong together."""
    error: InvalidSettings | None
    """Why the published configurations are not in effect; None if they are."""

    def __init__(
        self,
        builder: Builder[Value],
        *,
        group: str,
        on_change: Callable[[Value], object] | None,
        on_error: Callable[[InvalidSettings], object] | None,
    ) -> None:
        self._builder, self._names = builder, builder.names
        # No data id contains a slash.
        self._keys = [(each.rpartition("/")[0] or group, each.rpartition("/")[2]) for each in self._names]
        self._on_change, self._on_error = on_change, on_error
        self.error = None
        self._seen: Layers = ()
        """The versions that were tried last."""
        self._good: Layers = ()
        self._callback_failure: str | None = None
        """The reason if ``on_change`` has failed with the present value."""
        self._verdicts: dict[tuple[str, str], Verdict] = {}
        self._is_closed = False
        self._outages = Outages()
        """Those of the client that reloads the settings."""
        self._process_id = os.getpid()
        self._calls_in_thread = False
        self._stop: Callable[[], object] = lambda: None

    def __repr__(self) -> str:
        return f"<nacos_core.LiveSettings of {', '.join(self._names)}>"  # the value may hold secrets

    @property
    def is_stale(self) -> bool:
        """Return whether the settings do not reload at present, so that ``value`` may be out of date.

        That is so while no server responds, while the server denies access, and after ``close``. Invalid content sets
        ``error`` instead.
        """
        is_orphan = not self._calls_in_thread and os.getpid() != self._process_id  # only ``connect`` follows a fork
        return self._is_closed or is_orphan or self._outages.is_lost(self)

    def close(self) -> None:
        """Stop reloading; ``value`` stays. Closing the client does the same."""
        self._is_closed = True
        self._stop()

    async def _load(self, source: Source, cache: Cache, namespace: str) -> None:
        """Set the first value: from the servers, or else the last valid one in the cache."""
        failure: InvalidSettings | Unreachable
        refusal = None
        try:
            self._seen = tuple([await source.get(data_id, group=group) for group, data_id in self._keys])
            for name, config in zip(self._names, self._seen, strict=True):
                if config is None and name not in self._builder.optional and not await self._recall(cache, namespace):
                    raise NotFound(f"there is no configuration {name} in the namespace {namespace}", 404)
        except Unreachable as error:
            failure = error
        else:
            refusal = await self._accept(self._seen, cache, namespace)
            if refusal is None:
                self._judge(source, range(len(self._keys)), None)
                self._note_cache(source)
                return
            failure = refusal.error
        good = await self._recall(cache, namespace)
        if good is not None and not isinstance(value := await self._create(good), Refusal):  # the class may be new
            self.value, self._good = value, good
        if refusal is not None:
            await self._reject(source, refusal)
        if not self._good:
            self._forget(source)
            raise failure
        if refusal is not None:
            await self._announce(refusal.error)
        else:
            self._seen = self._good
            self._judge(source, range(len(self._keys)), None)
        self._note_cache(source, is_recalled=refusal is None)

    def _note_cache(self, source: Source, *, is_recalled: bool = False) -> None:
        """Start as stale if any version has come from the cache."""
        if is_recalled or any(each is not None and each.is_stale for each in self._seen):
            error = Unreachable(f"no server responds: starting with the cached settings {', '.join(self._names)}")
            _logger.warning("%s", error)
            source._outages.lose([self], error, None)

    def _start(self, source: Source, cache: Cache, namespace: str, tasks: TaskGroup) -> None:
        """Follow the configurations in a task of a client."""
        if not self._is_closed:
            if self._outages.is_lost(self):
                source._outages.lose([self], Unreachable("the settings were stale in the parent process"), None)
            self._outages = source._outages
            scope = anyio.CancelScope()
            self._stop = scope.cancel
            tasks.start_soon(self._run, source, cache, namespace, scope)

    async def _run(self, source: Source, cache: Cache, namespace: str, scope: anyio.CancelScope) -> None:
        known = [(*key, config) for key, config in zip(self._keys, self._seen, strict=True)]
        for key, verdict in self._verdicts.items():  # after a fork, the client is a new one
            source._reporter.note(self, key, verdict)
        try:
            with scope, source._follow(self, known) as changes:
                async for layers in changes:
                    if not self._is_closed and _identify(layers) != _identify(self._seen):
                        await self._reload(source, layers, cache, namespace)
        finally:
            self._forget(source)

    async def _reload(self, source: Source, layers: Layers, cache: Cache, namespace: str) -> None:
        before, earlier = self.value, self._good
        if refusal := await self._accept(layers, cache, namespace):
            self._seen = layers
            await self._reject(source, refusal)
            await self._announce(refusal.error)
            return
        if _differ(self.value, before):
            _logger.info("reloaded the settings %s", ", ".join(self._names))
            error = await self._call(self._on_change, self.value)
            self._callback_failure = None if error is None else reasons.explain_failure("on_change", error)
        if self._callback_failure is None:
            self._judge(source, range(len(layers)), None)
        else:
            self._judge(source, _find_changed(earlier, layers), self._callback_failure)

    async def _accept(self, layers: Layers, cache: Cache, namespace: str) -> Refusal | None:
        value = await self._create(layers)
        if isinstance(value, Refusal):
            return value
        await cache.save(_CACHE, self._cache_key(namespace), layers)
        self.value, self.error, self._good, self._seen = value, None, layers, layers
        return None

    async def _reject(self, source: Source, refusal: Refusal) -> None:
        """Report the versions that cause a refusal. A valid change beside an invalid one gets no report."""
        good, seen = self._good, self._seen
        changed = _find_changed(good, seen)
        causes = {} if refusal.layer is None else {refusal.layer: refusal.reason}
        if good and len(changed) > 1:
            for index in changed:
                trial = await self._create((*good[:index], seen[index], *good[index + 1 :]))
                if isinstance(trial, Refusal):
                    causes[index] = trial.reason
        present = [index for index in changed if good or seen[index] is not None]
        for index, reason in (causes or dict.fromkeys(present, refusal.reason)).items():
            self._judge(source, [index], reason)
        if good and self._callback_failure is None:
            self._judge(source, [index for index in range(len(seen)) if index not in changed], None)
        await source._reporter.flush()  # the program may end now

    def _judge(self, source: Source, indexes: Iterable[int], rejection: str | None) -> None:
        """Report that some of the versions that were tried last are applied, or why they are rejected."""
        for index in indexes:
            key, config = self._keys[index], self._seen[index]
            self._verdicts[key] = Verdict("" if config is None else config.md5, rejection)
            source._reporter.note(self, key, self._verdicts[key])

    def _forget(self, source: Source) -> None:
        for key in self._keys:
            source._reporter.forget(self, key)

    async def _recall(self, cache: Cache, namespace: str) -> Layers | None:
        return await cache.load(_CACHE, self._cache_key(namespace), Layers)

    def _cache_key(self, namespace: str) -> Key:
        names = " ".join(f"{group}/{data_id}" for group, data_id in self._keys)
        return namespace, self._builder.cache_name, names

    async def _create(self, layers: Layers) -> Value | Refusal:
        # In a thread: a large content or a slow validator must not delay the connection.
        return await anyio.to_thread.run_sync(self._builder.build, layers, abandon_on_cancel=True)

    async def _announce(self, error: InvalidSettings) -> None:
        self.error = error
        _logger.error("%s; keeping the last valid settings", error, exc_info=error.__cause__)
        await self._call(self._on_error, error)

    async def _call(self, callback: Callable[..., object] | None, argument: object) -> Exception | None:
        """Run a callback, and return its exception."""
        if callback is None:
            return None
        failure = None
        async with anyio.create_task_group() as tasks:
            tasks.start_soon(self._notice_slow_callback)
            try:
                await call_back(callback, argument, in_thread=self._calls_in_thread)
            except Exception as error:
                _logger.exception("a callback of the settings %s has failed", ", ".join(self._names))
                failure = error
            tasks.cancel_scope.cancel()
        return failure

    async def _notice_slow_callback(self) -> None:
        await anyio.sleep(CLIENT_CALLBACK_SECONDS)
        error = TimeoutError(f"a callback has not returned within {CLIENT_CALLBACK_SECONDS:g} s")
        self._outages.lose([self], error, f"the settings {', '.join(self._names)}")


def _differ(new: object, old: object) -> bool:
    try:
        return bool(new != old)
    except Exception:  # as for fields with arrays of NumPy
        return True


def _find_changed(old: Layers, new: Layers) -> list[int]:
    """Return the indexes of the versions that differ; all if there are no old ones."""
    return [index for index, each in enumerate(new) if not old or _identify((each,)) != _identify((old[index],))]


def _identify(layers: Layers) -> list[tuple[str, str] | None]:
    return [None if each is None else (each.md5, each.type) for each in layers]
