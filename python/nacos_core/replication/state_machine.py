"""The replicated state machine: applies committed commands to the stores.

It is deterministic and uses no clock and no randomness.

An invalid command results in a refusal as its outcome. It never prevents later commands.
"""

import logging
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import TYPE_CHECKING, TypeAlias

import msgspec

from nacos_core._core import EntryRun
from nacos_core.errors import (
    DECODING_ERRORS,
    AlreadyExists,
    CasMismatch,
    CommandRefused,
    GrayAbsent,
    OverQuota,
    QuotaLevel,
    TooManyGrays,
)
from nacos_core.features.accounts.access_tokens import AccessToken
from nacos_core.features.accounts.state import Accounts, AccountsRecord, Administrator, Permission
from nacos_core.features.ai.index import McpIndex
from nacos_core.features.ai.rules import VERSIONS_GROUP
from nacos_core.features.config import gray
from nacos_core.features.config.quotas import Quota, QuotaDefaults, Quotas
from nacos_core.features.locks.state import Lock, Locks
from nacos_core.features.namespaces.state import Namespace, Namespaces
from nacos_core.features.naming.switches import Switches, with_switch
from nacos_core.replication import chunked_msgpack, commands
from nacos_core.replication.commands import (
    AcquireLock,
    AddToken,
    BindRole,
    ChangeMetadata,
    Command,
    CreateNamespace,
    CreateUser,
    DeregisterPersistent,
    DescribeConfig,
    ExpireLocks,
    ForbidRole,
    PermitRole,
    PromoteGray,
    PublishConfig,
    PublishGray,
    RegisterPersistent,
    ReleaseLock,
    RemoveConfig,
    RemoveGray,
    RemoveNamespace,
    RemoveToken,
    RemoveUser,
    RollbackConfig,
    SetAdministrator,
    SetConfigQuota,
    SetPassword,
    SetQuotaDefaults,
    SetSwitch,
    Transaction,
    TrimHistory,
    UnbindRole,
    UpdateNamespace,
)

if TYPE_CHECKING:
    from nacos_core._core import Frozen, Hub
    from nacos_core.system.clock import WallClock

_logger = logging.getLogger(__name__)

ConfigKey: TypeAlias = tuple[str, str, str]
"""Namespace, group, data id."""

Outcome: TypeAlias = str | int | bool | CommandRefused | None
"""The outcome of a command: the md5 of a publication, the token of a lock, whether something changed, or a refusal."""

RawOutcome: TypeAlias = str | int | bool | list[str] | None
"""An outcome as plain data, as stored in snapshots. A refusal is a list of its kind and message."""

AccountsCommand: TypeAlias = CreateUser | SetPassword | RemoveUser | BindRole | UnbindRole | PermitRole | ForbidRole

SNAPSHOT_VERSION = 2


class _Version(msgspec.Struct, array_like=True):
    version: int


class _Snapshot(msgspec.Struct, array_like=True):
    version: int
    administrator: Administrator | None
    stores: memoryview
    namespaces: list[Namespace]
    locks: list[Lock] = []
    switches: Switches = Switches()
    quota_defaults: QuotaDefaults = QuotaDefaults()
    quotas: list[Quota] = []
    accounts: AccountsRecord = AccountsRecord()


class _Frozen:
    """The state at one moment. A worker thread encodes it while the state continues to change."""

    def __init__(
        self,
        accounts: Accounts,
        stores: "Frozen",
        namespaces: list[Namespace],
        locks: list[Lock],
        switches: Switches,
        quotas: Quotas,
    ) -> None:
        self._administrator = accounts.administrator
        self._accounts = accounts.record()
        self._stores = stores
        self._namespaces = namespaces
        self._locks = locks
        self._switches = switches
        self._quota_defaults = quotas.defaults
        self._quotas = list(quotas)

    def encode(self) -> bytes:
        snapshot = _Snapshot(
            SNAPSHOT_VERSION,
            self._administrator,
            memoryview(self._stores.encode()),
            self._namespaces,
            self._locks,
            self._switches,
            self._quota_defaults,
            self._quotas,
            self._accounts,
        )
        return chunked_msgpack.encode(snapshot, "stores")


def read_outcome(raw: RawOutcome) -> Outcome:
    """Convert a stored outcome for the callers of a command."""
    match raw:
        case ["cas", _]:
            return CasMismatch()
        case ["exists", _]:
            return AlreadyExists()
        case ["grays", text]:
            return TooManyGrays(text)
        case ["absent", text]:
            return GrayAbsent(text)
        case [str(kind), text] if kind.startswith("quota."):
            return OverQuota(QuotaLevel(kind.removeprefix("quota.")), text)
        case [_, text]:
            return CommandRefused(text)
        case str() | int() | None:
            return raw
        case _:
            raise ValueError(f"not an outcome: {raw!r}")


class StateMachine:
    """The replicated state.

    Configurations, their history and persistent instances are in the hub, everything else is here.
    """

    def __init__(self, hub: "Hub", wall_clock: "WallClock") -> None:
        self._hub = hub
        self._wall_clock = wall_clock  # only for notifications after restoring a snapshot
        self.accounts = Accounts(hub)
        self.namespaces = Namespaces()
        self.locks = Locks()
        self.switches = Switches()
        self.quotas = Quotas(hub)
        self.mcp_servers = McpIndex(hub)
        self._changed_configs: dict[ConfigKey, None] = {}
        self._changed_grays: dict[ConfigKey, None] = {}
        self._only_group: str | None = None
        """If set, the core lists changed configurations only of this group."""

    def apply(self, batch: Sequence[tuple[int, int, bytes | msgspec.Raw]]) -> list[RawOutcome]:
        """Apply commands, given with their log indexes and timestamps, in order."""
        outcomes: list[RawOutcome] = []
        while len(outcomes) < len(batch):
            if isinstance(batch, EntryRun):  # the core reads publications itself
                published, changed = self._hub.configs.publish_run(batch, len(outcomes), group=self._only_group)
                outcomes += published
                self._configs_changed(changed)
                if len(outcomes) == len(batch):
                    break
            index, stamped_ms, encoded = batch[len(outcomes)]
            command = self._decode(encoded)
            outcomes.append(command if isinstance(command, list) else self._apply_one(index, stamped_ms, command))
        return outcomes

    def take_changed_configs(self) -> list[ConfigKey]:
        """Return and clear the configurations whose content has changed, in order of their first change."""
        if not self._changed_configs:
            return []
        changed = list(self._changed_configs)
        self._changed_configs.clear()
        return changed

    def take_changed_grays(self) -> list[ConfigKey]:
        """Return and clear the configurations of which only gray releases have changed."""
        changed = [key for key in self._changed_grays if key not in self._changed_configs]
        self._changed_grays.clear()
        return changed

    @contextmanager
    def without_listeners(self) -> Iterator[None]:
        """Collect no changed configurations inside the block. Listing those of a snapshot or log delays the start."""
        self._only_group = VERSIONS_GROUP  # the index of MCP servers always needs its keys
        try:
            yield
        finally:
            self._only_group = None
            self._changed_configs.clear()
            self._changed_grays.clear()

    def freeze(self) -> _Frozen:
        """Return the current state for ``restore``."""
        return _Frozen(
            self.accounts,
            self._hub.freeze(),
            list(self.namespaces),
            list(self.locks),
            self.switches,
            self.quotas,
        )

    def restore(self, data: bytes | memoryview) -> None:
        """Replace the state.

        Raises:
            ValueError: the snapshot is invalid or its version is not supported.
        """
        version = msgspec.msgpack.decode(data, type=_Version).version
        if version != SNAPSHOT_VERSION:
            raise ValueError(f"the state has version {version}, this program reads {SNAPSHOT_VERSION}")
        snapshot = msgspec.msgpack.decode(data, type=_Snapshot)
        self._configs_changed(self._hub.restore_snapshot(snapshot.stores, self._wall_clock(), group=self._only_group))
        self.accounts.replace(snapshot.administrator, snapshot.accounts)
        self.namespaces.replace(snapshot.namespaces)
        self.locks.replace(snapshot.locks)
        self._set_switches(snapshot.switches)
        self.quotas.replace(snapshot.quota_defaults, snapshot.quotas)

    def _decode(self, encoded: bytes | msgspec.Raw) -> Command | list[str]:
        try:
            return commands.decode(encoded)
        except DECODING_ERRORS as error:
            _logger.warning("unknown command in the log: %s", error)
            return ["refused", f"not a known command: {error}"]

    def _apply_one(self, index: int, stamped_ms: int, command: Command) -> RawOutcome:
        try:
            return self._apply(index, stamped_ms, command)
        except (ValueError, CommandRefused) as error:
            return ["refused", str(error)]
        except Exception as error:
            _logger.exception("cannot apply a command of the log: index=%d", index)
            return ["refused", f"cannot be applied: {error}"]

    def _apply(self, index: int, stamped_ms: int, command: Command) -> RawOutcome:
        match command:
            case PublishConfig():
                return self._publish(stamped_ms, command)
            case RemoveConfig():
                return self._remove(stamped_ms, command)
            case PublishGray() | RemoveGray() | PromoteGray():
                return self._change_gray(stamped_ms, command)
            case TrimHistory(before_ms, keep_count, after_id, scan_count):
                return str(self._hub.configs.trim_history(before_ms, keep_count, after_id, scan_count) or "")
            case RollbackConfig():
                return self._roll_back(stamped_ms, command)
            case DescribeConfig(namespace, group, data_id, description, tags, source_user, source_ip):
                return self._hub.configs.describe(
                    namespace,
                    group,
                    data_id,
                    description=description,
                    tags=tags,
                    now_ms=stamped_ms,
                    source_user=source_user,
                    source_ip=source_ip,
                )
            case SetConfigQuota():
                self.quotas.set(command)
                return None
            case SetQuotaDefaults():
                self.quotas.set_defaults(QuotaDefaults(*msgspec.structs.astuple(command)))
                return None
            case CreateNamespace(namespace, name, description):
                return self.namespaces.create(Namespace(namespace, name, description))
            case UpdateNamespace(namespace, name, description):
                return self.namespaces.update(Namespace(namespace, name, description))
            case RemoveNamespace(namespace):
                return self.namespaces.remove(namespace)
            case RegisterPersistent(namespace, group, service, instance):
                self._hub.naming.apply_persistent(True, namespace, group, service, instance, stamped_ms)
                return None
            case DeregisterPersistent(namespace, group, service, instance):
                self._hub.naming.apply_persistent(False, namespace, group, service, instance, stamped_ms)
                return None
            case ChangeMetadata(namespace, group, service, change):
                self._hub.naming.change_metadata(namespace, group, service, change, stamped_ms)
                return None
            case Transaction():
                return self._transact(index, stamped_ms, command)
            case SetSwitch(entry, value):
                self._set_switches(with_switch(self.switches, entry, value))
                return None
            case SetAdministrator(user, password_hash, token_key, only_if_none):
                administrator = Administrator(user, password_hash, token_key)
                self.accounts.set_administrator(administrator, only_if_none=only_if_none)
                return None
            case CreateUser() | SetPassword() | RemoveUser() | BindRole() | UnbindRole() | PermitRole() | ForbidRole():
                self._change_accounts(command)
                return None
            case AddToken(name, role, digest, expires_ms):
                self.accounts.add_token(AccessToken(name, role, digest, stamped_ms, expires_ms))
                return None
            case RemoveToken(name):
                return self.accounts.remove_token(name)
            case AcquireLock(key, held_ms, owner):
                return self.locks.acquire(key, index, stamped_ms, held_ms, owner)
            case ReleaseLock(key, token):
                return self.locks.release(key, stamped_ms, token)
            case ExpireLocks(count_max):
                return self.locks.expire(stamped_ms, count_max)

    def _change_accounts(self, command: AccountsCommand) -> None:
        match command:
            case CreateUser(user, password_hash):
                self.accounts.create_user(user, password_hash)
            case SetPassword(user, password_hash, old_password_hash):
                self.accounts.set_password(user, password_hash, old_password_hash)
            case RemoveUser(user):
                self.accounts.remove_user(user)
            case BindRole(role, user, is_built_in):
                self.accounts.bind(role, user, is_built_in=is_built_in)
            case UnbindRole(role, user):
                self.accounts.unbind(role, user)
            case PermitRole(role, resource, action, creates_role):
                self.accounts.permit(Permission(role, resource, action), creates_role=creates_role)
            case ForbidRole(role, resource, action):
                self.accounts.forbid(Permission(role, resource, action))

    def _set_switches(self, switches: Switches) -> None:
        self.switches = switches
        self._hub.naming.set_client_timing(
            light_beat=switches.light_beat_enabled,
            ephemeral_default=switches.default_instance_ephemeral,
            beat_interval_ms=switches.client_beat_interval,
            cache_ms=switches.default_push_cache_millis,
        )

    def _publish(self, stamped_ms: int, command: PublishConfig) -> RawOutcome:
        outcome, has_changed = self._hub.configs.publish(stamped_ms, commands.encode(command))
        if has_changed:
            self._config_changed((command.namespace, command.group, command.data_id))
        return outcome

    def _config_changed(self, key: ConfigKey) -> None:
        self._changed_configs[key] = None
        self.mcp_servers.note(*key)

    def _configs_changed(self, keys: list[ConfigKey]) -> None:
        self._changed_configs.update(dict.fromkeys(keys))
        self.mcp_servers.note_all(keys)

    def _transact(self, index: int, stamped_ms: int, command: Transaction) -> RawOutcome:
        if self._hub.configs.md5(command.namespace, command.group, command.data_id) != command.md5:
            return ["cas", ""]
        wanted = [(each.namespace, each.group, each.data_id, each.content) for each in command.publications]
        refusal = self._hub.configs.check_quotas(wanted)
        if refusal is not None:
            return refusal
        for each in (*command.publications, *command.others):
            self._apply_one(index, stamped_ms, each)
        return None

    def _remove(self, stamped_ms: int, command: RemoveConfig) -> bool:
        removed = self._hub.configs.remove(
            command.namespace,
            command.group,
            command.data_id,
            now_ms=stamped_ms,
            source_user=command.source_user,
            source_ip=command.source_ip,
        )
        if removed:
            self._config_changed((command.namespace, command.group, command.data_id))
        return removed

    def _change_gray(self, stamped_ms: int, command: PublishGray | RemoveGray | PromoteGray) -> RawOutcome:
        key = (command.namespace, command.group, command.data_id)
        outcome = gray.apply(self._hub, stamped_ms, command)
        if isinstance(outcome, str) or outcome is True:
            if isinstance(command, PromoteGray):
                self._config_changed(key)
            else:
                self._changed_grays[key] = None
        return outcome

    def _roll_back(self, stamped_ms: int, command: RollbackConfig) -> RawOutcome:
        key = (command.namespace, command.group, command.data_id)
        outcome, is_changed = self._hub.configs.roll_back(
            *key,
            command.event_id,
            now_ms=stamped_ms,
            source_user=command.source_user,
            source_ip=command.source_ip,
        )
        if is_changed:
            self._config_changed(key)
        return is_changed if outcome is None else outcome
