"""Content of a backup, loaded into stores of its own: counts, names, and single configurations."""

import json
from collections.abc import Callable, Iterable, Iterator
from typing import IO, Final

from nacos_core._core import ConfigSearch, ConfigView, DataKeys, Hub
from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.common.names import Key
from nacos_core.consensus.raft import snapshots
from nacos_core.domain.backups import BackupRefused, verify
from nacos_core.features.accounts.state import Accounts
from nacos_core.features.ai.index import McpIndex
from nacos_core.features.ai.state import Resources
from nacos_core.features.backup import file_format
from nacos_core.features.backup.copies import find_paused
from nacos_core.features.backup.kinds import KINDS
from nacos_core.features.config.quotas import Quotas
from nacos_core.features.locks.state import Locks
from nacos_core.features.namespaces.state import Namespaces
from nacos_core.features.values.state import Values
from nacos_core.limits import FOUND_AT_ONCE_COUNT
from nacos_core.node.features import make_state_machine
from nacos_core.replication.log_time import LogTime
from nacos_core.replication.stream import Stream
from nacos_core.system.memory import LoadWatch

_SCANNED_COUNT: Final = 10_000


class BackupContent:
    """The state in a backup. Names of configurations and services have the form ``namespace/group/name``.

    Raises:
        BackupRefused: the file is damaged, its key is missing, or this version cannot read it.
        DataTooLarge: the state does not fit into the memory.
    """

    def __init__(self, file: IO[bytes], keys: DataKeys | None = None) -> None:
        LoadWatch().require(verify(file).state_bytes, copies_count=2)  # its bytes, and the stores
        file.seek(0)
        self.description, state = file_format.read(file, keys)
        self._created_ms = int(self.description.created.timestamp() * 1000)
        self._hub = Hub(digest_key=bytes(16), abilities={}, require_tokens=False)
        self._state = make_state_machine(self._hub, lambda: self._created_ms)
        try:
            self.snapshot = snapshots.decode(state)
            self._state.restore(Stream.of(self.snapshot.state, LoadWatch().check))
        except DECODING_ERRORS as error:
            text = f"version {self.description.version} has written it, and this version cannot read it"
            raise BackupRefused(f"{text}: {error}") from None

    def names(self, kind: str) -> Iterator[str]:
        """Yield the names of one of ``KINDS``."""
        accounts = self._state[Accounts]
        listers: dict[str, Callable[[], Iterable[str]]] = {
            "configurations": lambda: map("/".join, self._config_keys()),
            "gray-releases": self._grays,
            "values": lambda: sorted(each.reference for each in self._state[Values]),
            "services": lambda: map("/".join, sorted(self._service_keys())),
            "persistent-instances": self._instances,
            "mcp-servers": self._mcp_servers,
            "ai-resources": self._ai_resources,
            "namespaces": lambda: (each.namespace for each in self._state[Namespaces]),
            "quotas": self._quotas,
            "users": accounts.users,
            "roles": lambda: sorted({role for role, _ in accounts.bindings()}),
            "permissions": lambda: (f"{each.role} {each.resource} {each.action}" for each in accounts.permissions()),
            "access-tokens": lambda: (each.name for each in accounts.tokens),
            "locks": self._held_locks,
        }
        if kind not in listers:
            raise ValueError(f"unknown kind {kind!r}")
        yield from listers[kind]()

    def counts(self) -> dict[str, int]:
        """Return the number of items by kind, and the number of events in the history of configurations."""
        counts = {kind: sum(1 for _ in self.names(kind)) for kind in KINDS}
        for kind in ("values", "ai-resources"):  # most clusters have none
            if not counts[kind]:
                del counts[kind]
        return counts | {"history-events": self._hub.configs.history_size()[0]}

    @property
    def shift_ms(self) -> int:
        """See ``LogTime``."""
        return self._state[LogTime].shift_ms

    @property
    def is_protected(self) -> bool:
        """See ``Accounts.is_protected``."""
        return self._state[Accounts].is_protected

    def list_credentials(self, now_ms: int) -> dict[str, list[str]]:
        """Return the users that can log in after a restore, and the access tokens that hold."""
        accounts = self._state[Accounts]
        return {
            "users": [each for each in accounts.users() if each not in accounts.disabled],
            "accessTokens": [each.name for each in accounts.tokens if not each.is_expired(now_ms)],
        }

    def paused(self) -> list[str]:
        """Return the names of everything that a restored copy pauses."""
        return find_paused(self._state)

    def config(self, namespace: str, group: str, data_id: str) -> ConfigView | None:
        """Return a configuration, or None if the backup does not contain it."""
        return self._hub.configs.get(namespace, group, data_id)

    def _config_keys(self) -> Iterator[Key]:
        search = ConfigSearch(None)
        while not self._hub.configs.search(search):
            pass
        for first in range(0, search.found_count, FOUND_AT_ONCE_COUNT):
            yield from ((each[0], each[1], each[2]) for each in search.found(first, FOUND_AT_ONCE_COUNT))

    def _grays(self) -> Iterator[str]:
        if self._hub.configs.gray_count():
            # A release may remain after its configuration was removed. Only the history names such a configuration.
            for key in sorted({*self._config_keys(), *self._keys_in_history()}):
                yield from (f"{'/'.join(key)} {gray.name}" for gray in self._hub.configs.grays(*key))

    def _keys_in_history(self) -> Iterator[Key]:
        before_id = self._hub.configs.last_event_id + 1
        while events := self._hub.configs.events_before(before_id, FOUND_AT_ONCE_COUNT):
            yield from ((each.namespace, each.group, each.data_id) for each in events)
            before_id = events[-1].id

    def _service_keys(self) -> Iterator[Key]:
        place: int | None = 0
        while place is not None:
            keys, place = self._hub.naming.service_keys(place, _SCANNED_COUNT)
            yield from keys

    def _instances(self) -> Iterator[str]:
        for key in sorted(self._service_keys()):
            for each in json.loads(self._hub.naming.all_instances(*key)):
                yield f"{'/'.join(key)} {each['ip']}:{each['port']}"

    def _mcp_servers(self) -> Iterator[str]:
        found = {(each.namespace, each.name) for each in self._state[Resources] if each.kind == "mcp"}
        for namespace in ("public", *(each.namespace for each in self._state[Namespaces])):
            found |= {(namespace, name) for name, _ in self._state[McpIndex].entries(namespace)}
        yield from map("/".join, sorted(found))

    def _ai_resources(self) -> list[str]:
        return sorted("/".join(each.key) for each in self._state[Resources] if each.kind != "mcp")

    def _quotas(self) -> Iterator[str]:
        for each in self._state[Quotas]:
            yield "/".join(filter(None, (each.namespace, each.group)))

    def _held_locks(self) -> list[str]:
        return [each.key for each in self._state[Locks] if each.expires_ms > self._created_ms]
