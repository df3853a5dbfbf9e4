"""A second, simple implementation of the simulated commands: the expected state and outcome after each entry."""

import hashlib
from collections.abc import Mapping
from typing import Final, NamedTuple

from nacos_core.features.config.commands import PublishConfig, RemoveConfig
from nacos_core.features.config.gray_commands import PromoteGray, PublishGray, RemoveGray
from nacos_core.features.config.quota_commands import SetConfigQuota, SetQuotaDefaults
from nacos_core.features.locks.commands import AcquireLock, ExpireLocks, ReleaseLock
from nacos_core.replication.commands import Command, RawOutcome

PUBLIC: Final = "public"
HASH_PLACES: Final = 10_000
"""Clients are hashed to this number of places. A percentage release selects a share of them."""


Name = tuple[str, str]
"""Namespace and data id of a configuration."""


class Held(NamedTuple):
    """A held lock. It expires with the first command stamped ``until_ms`` or later."""

    token: int
    until_ms: int


class Release(NamedTuple):
    """A gray release of a configuration."""

    priority: int
    kind: str
    rule: str
    value: int

    def matches(self, key: str, group: str, ip: str) -> bool:
        """Return whether the release applies to a client at this address (docs/reference/rollouts.md)."""
        if self.kind == "beta":
            return ip in self.rule.split(",")
        name = "\x02".join((key, group, ip)).encode()
        place = int.from_bytes(hashlib.md5(name, usedforsecurity=False).digest()[:8]) % HASH_PLACES
        return self.kind == "percent" and place < float(self.rule) / 100 * HASH_PLACES


class Unpredicted:
    """An outcome that cannot be predicted."""


UNPREDICTED: Final = Unpredicted()
REFUSED: Final = ("refused",)
"""The command changes nothing. The text of the refusal is not checked."""

Expected = RawOutcome | Unpredicted | tuple[str, ...]


class State(NamedTuple):
    """State after some commands. It is immutable."""

    values: Mapping[Name, int] = {}
    """The value of each configuration for clients without a gray release."""
    releases: Mapping[Name, Mapping[str, Release]] = {}
    """Gray releases of each configuration, by name."""
    locks: Mapping[str, Held] = {}
    quotas: Mapping[str, int] = {}
    """Quotas of namespaces that have their own. The default quota is never reached in the simulation."""
    is_quota_enforced: bool = False

    def read(self, key: str, group: str, ip: str) -> int:
        """Return the value for a client at this address; 0 if there is none."""
        name = (PUBLIC, key)
        tried = sorted(self.releases.get(name, {}).items(), key=lambda named: (-named[1].priority, named[0]))
        return next(
            (release.value for _, release in tried if release.matches(key, group, ip)), self.values.get(name, 0)
        )


def apply(state: State, index: int, stamped_ms: int, command: Command) -> tuple[State, Expected]:
    """Return the state after a command, and the outcome that every node must report."""
    match command:
        case PublishConfig():
            return _publish(state, command)
        case RemoveConfig(namespace, _, data_id):
            return state._replace(values=_without(state.values, (namespace, data_id))), (
                (namespace, data_id) in state.values
            )
        case SetQuotaDefaults():
            return state._replace(is_quota_enforced=command.is_enforced), None
        case SetConfigQuota(namespace=namespace, count_max=int(count_max)):
            return state._replace(quotas={**state.quotas, namespace: count_max}), None
        case PublishGray() | RemoveGray() | PromoteGray():
            return _change_release(state, command)
        case AcquireLock(key, held_ms):
            if _is_held(state, key, stamped_ms):
                return state, 0
            return state._replace(locks={**state.locks, key: Held(index, stamped_ms + held_ms)}), index
        case ReleaseLock(key):
            return state._replace(locks=_without(state.locks, key)), _is_held(state, key, stamped_ms)
        case ExpireLocks(0):  # the form in which the log records the versions of members
            return state, 0
        case ExpireLocks():
            left = {key: held for key, held in state.locks.items() if stamped_ms < held.until_ms}
            return state._replace(locks=left), len(state.locks) - len(left)
        case _:
            return state, UNPREDICTED


def _publish(state: State, command: PublishConfig) -> tuple[State, Expected]:
    name, value = (command.namespace, command.data_id), int(command.content)
    is_there = name in state.values
    is_expected = not command.cas_md5 or (is_there and md5_of(state.values[name]) == command.cas_md5)
    has_room = is_there or _has_room(state, command.namespace)
    if (command.create_only and is_there) or not is_expected or not has_room:
        return state, REFUSED
    return state._replace(values={**state.values, name: value}), md5_of(value)


def _has_room(state: State, namespace: str) -> bool:
    """Return whether the quota allows another configuration (docs/reference/schemas.md)."""
    if not state.is_quota_enforced or namespace not in state.quotas:
        return True
    return sum(name[0] == namespace for name in state.values) < state.quotas[namespace]


def _change_release(state: State, command: PublishGray | RemoveGray | PromoteGray) -> tuple[State, Expected]:
    name = (command.namespace, command.data_id)
    releases = state.releases.get(name, {})
    known = releases.get(command.name)
    match command:
        case PublishGray():
            release = Release(command.priority, command.kind, command.rule, int(command.content))
            return _with_releases(state, name, {**releases, command.name: release}), md5_of(release.value)
        case RemoveGray():
            return _with_releases(state, name, _without(releases, command.name)), known is not None
        case PromoteGray():
            if known is None:
                return state, REFUSED
            rest = _with_releases(state, name, _without(releases, command.name))
            return rest._replace(values={**state.values, name: known.value}), md5_of(known.value)


def _is_held(state: State, key: str, stamped_ms: int) -> bool:
    return key in state.locks and stamped_ms < state.locks[key].until_ms


def _without[Key, Thing](things: Mapping[Key, Thing], key: Key) -> Mapping[Key, Thing]:
    return {other: thing for other, thing in things.items() if other != key}


def _with_releases(state: State, name: Name, releases: Mapping[str, Release]) -> State:
    return state._replace(releases={**state.releases, name: releases})


def md5_of(value: int) -> str:
    """Return the MD5 that clients receive for this value."""
    return hashlib.md5(str(value).encode(), usedforsecurity=False).hexdigest()
