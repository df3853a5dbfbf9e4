"""Typed settings that follow configurations, and stay valid whatever is published (docs/reference/python.md)."""

import logging
import os
from collections.abc import Awaitable, Callable, Hashable, Iterable, Sequence
from contextlib import AbstractContextManager
from typing import Final, Protocol

import anyio
import anyio.lowlevel
from anyio.abc import TaskGroup

from nacos_core.client import reasons
from nacos_core.client.binding.failures import Withheld
from nacos_core.client.cache import Cache
from nacos_core.client.callbacks import CallbackExit, call_back
from nacos_core.client.errors import InvalidSettings, NotFound, Unreachable
from nacos_core.client.model import Built, Config, Layers, Refusal
from nacos_core.client.outages import Outages
from nacos_core.client.processes import Unpicklable
from nacos_core.client.reports import Reporter, Verdict
from nacos_core.client.threads import run_sync
from nacos_core.common.back_off import lengthen
from nacos_core.common.latest_value import LatestValue
from nacos_core.common.names import Key

CLIENT_CALLBACK_SECONDS: Final = 30.0
"""Time after which a callback that has not returned makes its settings stale, because later changes wait for it."""

_CACHE: Final = "live"
_CHECKED: Final = "checked-settings"
"""Versions that have passed ``check``. A worker must start with them also while their database is down."""
_RETRY_SECONDS: Final = 5.0
_RETRY_SECONDS_MAX: Final = 60.0
_REJECTED: Final = "rejected"
"""In the cache: the versions that a callback has rejected last, with its name. A start must not take them untried."""
_CLOSING_SECONDS: Final = 0.5
"""Time that a reload gets to reach the cache, if its callback causes the end of the client."""

_logger = logging.getLogger(__name__)


class Owner:
    """The client as its settings need it. This is an asynchronous one, and a blocking client has a subclass."""

    calls_in_thread = False
    """Callbacks may block."""

    def notice_fork(self) -> None:
        """Find out whether this process is a forked one."""

    def call_in_loop(self, call: Callable[[], object]) -> None:
        """Call a function in the event loop of the client."""
        call()


class Source(Protocol):
    """The configurations of a client."""

    _reporter: Reporter
    _owner: Owner

    @property
    def _outages(self) -> Outages: ...

    async def _get(self, data_id: str, group: str, *, is_needed: bool) -> Config | None: ...

    async def _hint_at(self, data_id: str, group: str) -> str: ...

    def _follow(
        self, settings: Hashable, known: Sequence[tuple[str, str, Config | None]]
    ) -> AbstractContextManager[LatestValue[Layers]]: ...


class Recipe[Value](Protocol):
    """A ``Builder``, whose parsers most commands do without."""

    names: list[str]
    optional: set[str]

    @property
    def cache_name(self) -> str:
        """Return what tells these settings from others of the same configurations."""

    def build(self, layers: Layers, good: Layers = ()) -> Built[Value] | Refusal:
        """Return the settings, or why there are none."""


class LiveSettings[Value](Unpicklable):
    """Settings that reload. ``client.config.live`` returns them. Any thread may use them."""

    error: InvalidSettings | None
    """Why the published configurations are not in effect; None if they are."""

    def __init__(
        self,
        builder: Recipe[Value],
        owner: Owner,
        *,
        group: str,
        check: Callable[[Value], object] | None,
        on_change: Callable[[Value], object] | None,
        initial: bool,
        on_error: Callable[[InvalidSettings], object] | None,
    ) -> None:
        self._builder, self._names = builder, builder.names
        # No data id contains a slash.
        self._keys = [(each.rpartition("/")[0] or group, each.rpartition("/")[2]) for each in self._names]
        self._check, self._on_change, self._on_error = check, on_change, on_error
        self._announces_first = initial
        self.error = None
        self._seen: Layers = ()
        """The versions that were tried last."""
        self._good: Layers = ()
        """The versions of ``value``."""
        self._in_use: Layers = ()
        """The same, but already the new ones while ``on_change`` runs."""
        self._warnings: dict[str, str] = {}
        """About these versions, by their names."""
        self._verdicts: dict[tuple[str, str], Verdict] = {}
        self._checked: set[str] = set()
        self._has_check_failed = False
        self._is_closed = False
        self._outages = Outages()
        """Those of the client that reloads the settings."""
        self._process_id = os.getpid()
        self._owner = owner
        self._scope: anyio.CancelScope | None = None
        """Of the task that reloads the settings in this process."""

    def __repr__(self) -> str:
        return f"<nacos_core.LiveSettings of {', '.join(self._names)}>"  # the value may hold secrets

    @property
    def value(self) -> Value:
        """Return the last valid settings. A reload replaces them, so read them once for values that belong together."""
        self._owner.notice_fork()
        return self._value

    @value.setter
    def value(self, value: Value) -> None:
        self._value = value

    @property
    def versions(self) -> dict[str, str]:
        """Return the MD5 of each configuration that ``value`` comes from, by its name in the call of ``live``.

        An optional configuration that does not exist is left out.
        """
        self._owner.notice_fork()
        return {name: each.md5 for name, each in zip(self._names, self._in_use, strict=True) if each is not None}

    @property
    def is_stale(self) -> bool:
        """Return whether the settings do not reload at present, so that ``value`` may be out of date.

        That is so while no server responds, while the server denies access, and after ``close``. Invalid content sets
        ``error`` instead.
        """
        self._owner.notice_fork()
        is_orphan = os.getpid() != self._process_id  # only ``connect`` follows a fork
        return self._is_closed or is_orphan or self._outages.is_lost(self)

    def close(self) -> None:
        """Stop reloading; ``value`` stays. Closing the client does the same."""
        self._owner.notice_fork()
        self._is_closed = True
        if self._scope is not None:
            self._owner.call_in_loop(self._scope.cancel)

    def _leave_parent(self) -> None:
        """Belong to this forked process, whose client will start the settings anew."""
        self._scope, self._process_id = None, os.getpid()

    async def _load(self, source: Source, cache: Cache, namespace: str) -> None:
        """Set the first value: from the servers, or else the last valid one in the cache."""
        failure: InvalidSettings | Unreachable
        refusal, good = None, await self._recall(cache, namespace)
        if self._check is not None:
            self._checked = await cache.load(_CHECKED, self._cache_key(namespace), set[str]) or set()
        try:
            self._seen = tuple([await source._get(data_id, group, is_needed=not good) for group, data_id in self._keys])
            for name, (group, data_id), config in zip(self._names, self._keys, self._seen, strict=True):
                if config is None and name not in self._builder.optional and not good:
                    place = f"the group {group} of the namespace {namespace}"
                    raise NotFound(
                        f"there is no configuration {data_id} in {place}{await source._hint_at(data_id, group)}", 404
                    )
            rejected = await cache.load(_REJECTED, self._cache_key(namespace), dict[str, str]) or {}
            rejecters = {rejected[each] for each in self._name_versions(self._seen) & rejected.keys()}
            if rejecters and any(each is not None and each.is_stale for each in self._seen):
                raise Unreachable("no server responds")  # so the last valid versions apply
            announces = self._announces_first or "on_change" in rejecters
        except Unreachable as error:
            failure = error
        else:
            refusal = await self._accept(self._seen, good or (), cache, namespace, announces=announces)
            if refusal is None:
                self._judge(source, range(len(self._keys)), None)
                self._note_cache(source)
                return
            failure = refusal.error
        if good is not None and (refusal is None or _find_changed(good, self._seen)):
            second = await self._try(good, (), announces=self._announces_first)  # the program may be a new one
            if second is not None and refusal is None:
                failure = InvalidSettings(f"{failure}, and the cache has {second.error}")
                failure.__cause__ = second.error.__cause__
        if refusal is not None:
            await self._remember(refusal, self._seen, cache, self._cache_key(namespace))
            await self._reject(source, refusal)
        if not self._good:
            self._forget(source)
            if isinstance(failure, InvalidSettings) and failure.__cause__:  # the blocking client raises without causes
                _logger.error("%s", failure, exc_info=failure.__cause__)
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
            self._outages, self._owner, self._scope = source._outages, source._owner, anyio.CancelScope()
            tasks.start_soon(self._run, source, cache, namespace, self._scope)

    async def _run(self, source: Source, cache: Cache, namespace: str, scope: anyio.CancelScope) -> None:
        known = [(*key, config) for key, config in zip(self._keys, self._seen, strict=True)]
        for key, verdict in self._verdicts.items():  # after a fork, the client is a new one
            source._reporter.note(self, key, verdict)
        try:
            with scope, source._follow(self, known) as changes:
                changes, pause_seconds = aiter(changes), 0.0
                while True:
                    pause_seconds = lengthen(pause_seconds, first=_RETRY_SECONDS, most=_RETRY_SECONDS_MAX)
                    with anyio.move_on_after(pause_seconds if self._has_check_failed else None) as pause:
                        layers = await anext(changes)
                    if self._is_closed:
                        continue
                    if pause.cancelled_caught:
                        await self._retry(source, cache, namespace)
                    elif _identify(layers) != _identify(self._seen):
                        pause_seconds = 0.0
                        await self._reload(source, layers, cache, namespace)
        finally:
            self._forget(source)

    async def _retry(self, source: Source, cache: Cache, namespace: str) -> None:
        """Try the rejected versions again: a database may have been down, or may have got its password late."""
        if await self._accept(self._seen, self._good, cache, namespace, announces=True) is None:
            self._judge(source, range(len(self._seen)), None)

    async def _reload(self, source: Source, layers: Layers, cache: Cache, namespace: str) -> None:
        accepting = self._accept(layers, self._good, cache, namespace, announces=True)
        refusal = await (_finish_at_close(accepting) if cache.is_on else accepting)
        self._seen = layers
        if refusal is None:
            self._judge(source, range(len(layers)), None)
        else:
            await self._reject(source, refusal)
            await self._announce(refusal.error)

    async def _accept(
        self, layers: Layers, good: Layers, cache: Cache, namespace: str, *, announces: bool
    ) -> Refusal | None:
        """Try versions, and keep the result for the next start."""
        refusal, key = await self._try(layers, good, announces=announces), self._cache_key(namespace)
        self._has_check_failed = refusal is not None and refusal.callback == "check"
        if refusal is None:
            await cache.save(_CACHE, key, layers, is_recalled=any(each and each.is_stale for each in layers))
            if self._check is not None:
                await cache.save(_CHECKED, key, sorted(self._name_versions(layers)))
            if self._check is not None or (announces and self._on_change is not None):
                await cache.forget(_REJECTED, key)
        else:
            await self._remember(refusal, layers, cache, key)
        return refusal

    async def _remember(self, refusal: Refusal, layers: Layers, cache: Cache, key: Key) -> None:
        if refusal.callback and self._good:
            versions = self._name_versions(layers) - self._name_versions(self._good)
            await cache.save(_REJECTED, key, dict.fromkeys(versions, refusal.callback))
            # A worker that has just started may have saved the new ones.
            await cache.save(_CACHE, key, self._good, is_recalled=True)

    async def _try(self, layers: Layers, good: Layers, *, announces: bool) -> Refusal | None:
        """Make versions the value, unless the class, ``check`` or, with ``announces``, ``on_change`` rejects them."""
        built = await self._create(layers, good)
        if isinstance(built, Refusal):
            return built
        value = built.value
        before = (self.value, self._in_use, self.error) if self._good else None
        is_new = before is None or _differ(value, self.value)
        has_passed = before is None and self._name_versions(layers) == self._checked
        if is_new and not has_passed and (refusal := await self._consult("check", self._check, value)):
            return refusal
        self.value, self._in_use, self.error = value, layers, None  # ``on_change`` may read them
        if is_new and announces and (refusal := await self._consult("on_change", self._on_change, value)):
            if before is not None:
                self.value, self._in_use, self.error = before
            return refusal
        if is_new:
            versions = ", ".join(f"{name} ({self.versions.get(name, 'absent')})" for name in self._names)
            _logger.info("%s the settings %s", "loaded" if before is None else "reloaded", versions)
        self._good, self._warnings = layers, built.warnings
        return None

    async def _consult(self, name: str, callback: Callable[[Value], object] | None, value: Value) -> Refusal | None:
        """Give a value to a callback, and return its refusal."""
        result, cause = await self._call(callback, value)
        if cause is not None:
            reason = reasons.explain_failure(name, cause.exit if isinstance(cause, CallbackExit) else cause)
        elif name == "check" and result is False:
            reason = "check returned False"
        else:
            return None
        error = InvalidSettings(f"invalid settings in {', '.join(self._names)}: {reason}")
        if cause is not None:
            error.__cause__ = Withheld(cause, str(cause) if isinstance(cause, CallbackExit) else "")
        return Refusal(error, reason, callback=name)

    def _name_versions(self, layers: Layers) -> set[str]:
        return {f"{name} {each and each.md5}" for name, each in zip(self._names, layers, strict=True)}

    async def _reject(self, source: Source, refusal: Refusal) -> None:
        """Report the versions that cause a refusal. A valid change beside an invalid one gets no report."""
        good, seen = self._good, self._seen
        changed = _find_changed(good, seen)
        causes = {} if refusal.layer is None else {refusal.layer: refusal.reason}
        if good and len(changed) > 1:
            for index in changed:
                trial = await self._create((*good[:index], seen[index], *good[index + 1 :]), good)
                if isinstance(trial, Refusal):
                    causes[index] = trial.reason
        present = [index for index in changed if good or seen[index] is not None]
        for index, reason in (causes or dict.fromkeys(present, refusal.reason)).items():
            self._judge(source, [index], reason)
        if good:
            self._judge(source, [index for index in range(len(seen)) if index not in changed], None)
        await source._reporter.flush()  # the program may end now

    def _judge(self, source: Source, indexes: Iterable[int], rejection: str | None) -> None:
        """Report that some of the versions that were tried last are applied, or why they are rejected."""
        for index in indexes:
            key, config = self._keys[index], self._seen[index]
            warning = self._warnings.get(self._names[index], "") if rejection is None else ""
            self._verdicts[key] = Verdict("" if config is None else config.md5, rejection, warning)
            source._reporter.note(self, key, self._verdicts[key])

    def _forget(self, source: Source) -> None:
        for key in self._keys:
            source._reporter.forget(self, key)

    async def _recall(self, cache: Cache, namespace: str) -> Layers | None:
        return await cache.load(_CACHE, self._cache_key(namespace), Layers)

    def _cache_key(self, namespace: str) -> Key:
        names = " ".join(f"{group}/{data_id}" for group, data_id in self._keys)
        return namespace, self._builder.cache_name, names

    async def _create(self, layers: Layers, good: Layers) -> Built[Value] | Refusal:
        # In a thread: a large content or a slow validator must not delay the connection.
        return await run_sync(self._builder.build, layers, good, abandon_on_cancel=True)

    async def _announce(self, error: InvalidSettings) -> None:
        self.error = error
        _logger.error("%s; keeping the last valid settings", error, exc_info=error.__cause__)
        _, failure = await self._call(self._on_error, error)
        if failure is not None:
            _logger.error("on_error of the settings %s has failed", ", ".join(self._names), exc_info=failure)

    async def _call(self, callback: Callable[..., object] | None, argument: object) -> tuple[object, Exception | None]:
        """Run a callback, and return its result and its exception."""
        if callback is None:
            return None, None
        result, failure = None, None
        async with anyio.create_task_group() as tasks:
            tasks.start_soon(self._notice_slow_callback)
            try:
                result = await call_back(callback, argument, in_thread=self._owner.calls_in_thread)
            except Exception as error:
                failure = error
            tasks.cancel_scope.cancel()
        return result, failure

    async def _notice_slow_callback(self) -> None:
        await anyio.sleep(CLIENT_CALLBACK_SECONDS)
        error = TimeoutError(f"a callback has not returned within {CLIENT_CALLBACK_SECONDS:g} s")
        self._outages.lose([self], error, f"the settings {', '.join(self._names)}")


async def _finish_at_close[Result](work: Awaitable[Result]) -> Result:
    """Await work that a cancellation reaches only after ``_CLOSING_SECONDS``."""
    scope, results = anyio.CancelScope(shield=True), list[Result]()

    async def await_cancellation() -> None:
        try:
            await anyio.sleep_forever()
        finally:
            scope.deadline = anyio.current_time() + _CLOSING_SECONDS

    async with anyio.create_task_group() as tasks:
        tasks.start_soon(await_cancellation)
        with scope:
            results.append(await work)
        tasks.cancel_scope.cancel()
    await anyio.lowlevel.checkpoint()
    return results[0]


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
