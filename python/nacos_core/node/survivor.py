"""The data folder of a member that survived the loss of a majority: its newest state and its age."""

from contextlib import suppress
from datetime import UTC, datetime
from pathlib import Path

import msgspec

from nacos_core._core import Hub, Log, LogCorrupt, LogError, LogLocked
from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.consensus.raft import snapshots
from nacos_core.consensus.raft.replica import Replica
from nacos_core.consensus.raft.snapshots import Snapshot
from nacos_core.errors import NacosCoreError, StartError
from nacos_core.features.accounts.state import Accounts
from nacos_core.node.features import make_state_machine
from nacos_core.replication.log_time import LogTime
from nacos_core.system.data_keys import Keyring, check_keys
from nacos_core.system.identity import IDENTITY_FILE, Identity
from nacos_core.system.memory import LoadWatch
from nacos_core.system.storage import LOG_FOLDER


class SurvivorRefused(NacosCoreError):
    """A data folder cannot be used. The message says why. The folder is as it was before."""


class Survivor(msgspec.Struct, frozen=True):
    """The state after all entries in the log of one member."""

    snapshot: Snapshot
    node_id: str
    """Empty if the folder has lost it."""
    term: int
    """Term of the last entry. Of several survivors, the one with the highest term has the newest data."""
    index: int
    """Index of the last entry; it decides between survivors with the same term."""
    unconfirmed_count: int
    """Number of last entries of which this member does not know whether a majority had them."""
    shift_ms: int = 0
    """See ``LogTime``."""
    loss: str = ""
    """The damage at which the log ends, if later entries are lost."""
    is_protected: bool = False
    """See ``Accounts.is_protected``."""

    @property
    def changed(self) -> datetime | None:
        """Return the time of the last change, or None if there was none."""
        stamp_ms = self.snapshot.last_stamp_ms
        return datetime.fromtimestamp((stamp_ms + self.shift_ms) // 1000, UTC) if stamp_ms else None

    @property
    def others(self) -> tuple[str, ...]:
        """Return the addresses of the other members."""
        configuration = self.snapshot.configuration
        members = () if configuration is None else configuration.members
        return tuple(member.address for member in members if member.node_id != self.node_id)

    @property
    def voters(self) -> dict[str, str]:
        """Return the addresses of all voters by their ids."""
        configuration = self.snapshot.configuration
        members = () if configuration is None else configuration.members
        return {member.node_id: member.address for member in members if member.part == "voter"}

    @property
    def site(self) -> str:
        """Return the site of this member; empty in a cluster without sites, or if the member is unknown."""
        configuration = self.snapshot.configuration
        return "" if configuration is None or not self.node_id else configuration.site_of(self.node_id)

    @property
    def was_removed(self) -> bool:
        """Return whether the cluster had removed this member, so that its data may be much older."""
        configuration = self.snapshot.configuration
        return configuration is None or (bool(self.node_id) and configuration.find(self.node_id) is None)

    @property
    def standby_site(self) -> str:
        """Return the standby site of its cluster; empty if there is none."""
        return "" if self.snapshot.configuration is None else self.snapshot.configuration.standby_site


def read_survivor(folder: Path, keyring: Keyring | None = None) -> Survivor:
    """Read the state of a stopped member, with all entries of its log.

    Clients may have got a confirmation for any of these entries, because the lost members had them, too. An unconfirmed
    entry does no harm: its client does not know the outcome.

    Raises:
        SurvivorRefused: the folder cannot be used.
    """
    try:
        identity = _read_identity(folder)
        if not any((folder / LOG_FOLDER).iterdir()):
            raise SurvivorRefused(f"the log in {folder} is empty: use the folder of another member")
    except FileNotFoundError:
        raise SurvivorRefused(f"{folder} is not the data folder of a node") from None
    except OSError as error:
        raise SurvivorRefused(f"cannot read {folder}: {error.strerror}") from None
    try:
        with suppress(LogCorrupt):  # the survey of the log judges it
            check_keys(folder, Log.stored_keys(folder / LOG_FOLDER), keyring)
        log = Log.salvage(folder / LOG_FOLDER, keys=keyring.keys if keyring else None)
    except StartError as error:
        raise SurvivorRefused(error) from None
    except LogLocked:
        raise SurvivorRefused(f"a node is running with {folder}: stop it first") from None
    except LogError as error:
        raise SurvivorRefused(f"the log in {folder} cannot be read: {error}") from None
    try:
        return _apply_all(log, identity)
    except (LogError, ValueError) as error:
        raise SurvivorRefused(f"the data in {folder} cannot be read: {error}") from None
    finally:
        with suppress(LogError):
            log.close()


def _read_identity(folder: Path) -> Identity:
    """Return the identity, or one without an id if it is lost. All data is in the log."""
    try:
        return msgspec.json.decode((folder / IDENTITY_FILE).read_bytes(), type=Identity)
    except (FileNotFoundError, *DECODING_ERRORS):
        return Identity("", 0)


def _apply_all(log: Log, identity: Identity) -> Survivor:
    state = make_state_machine(Hub(digest_key=bytes(16), abilities={}, require_tokens=False), lambda: 0)
    replica = Replica(
        node_id=identity.node_id,
        incarnation=identity.incarnation,
        log=log,
        state_machine=state,
        wall_clock=lambda: 0,
        rng=lambda: 0.5,
        watch_loading=lambda: LoadWatch().check,
    )
    known_index = replica.commit_index
    replica.apply_rest(0)
    frozen = replica.freeze()
    data = frozen.encode()
    LoadWatch().require(len(data))
    return Survivor(
        snapshot=snapshots.decode(bytes(data)),
        node_id=identity.node_id,
        term=frozen.term,
        index=frozen.index,
        unconfirmed_count=frozen.index - known_index,
        shift_ms=state[LogTime].shift_ms,
        loss=log.damage or "",
        is_protected=state[Accounts].is_protected,
    )
