"""Follows the key file, and rewrites stored data until all of it has the current key."""

import logging
import stat
from typing import Final

import msgspec
import trio

from nacos_core._core import Log, LogError, LogFailed
from nacos_core.common.wording import action
from nacos_core.errors import DiskFull, NacosCoreError, NotReady, SettingsError
from nacos_core.features.encryption.status import summarize
from nacos_core.results.cluster import EncryptionStatus
from nacos_core.server.feature import Host
from nacos_core.system.data_keys import Keyring, StoredKeys, load_keys, make_durable
from nacos_core.system.secret import describe_exposure
from nacos_core.system.storage import LOG_FOLDER
from nacos_core.system.troubles import Trouble

DATA_KEY_CHECK_SECONDS: Final = 1.0
"""Interval between two looks at the key file."""
REWRITE_PAUSE_SECONDS: Final = 0.5
REWRITE_RETRY_SECONDS: Final = 30.0
"""Delay after a failure, and interval at which a node looks at its files when nothing is left to rewrite."""
ENCRYPTED_SEGMENTS_COUNT_MAX: Final = 64
"""Each start begins a segment. A node that finds more than these compacts its log."""


_logger = logging.getLogger(__name__)
_UNUSABLE: Final = Trouble.of(
    "data_key",
    t"the key file of this member cannot be used, so its next start may fail: {action('key status')} names the cause",
)
_STALLED: Final = Trouble.of(
    "encryption_stalled",
    (
        t"this member cannot encrypt its data that is in plain text or has an old key: {action('key status')} names "
        t"the cause"
    ),
)


class Encryption:
    """The encryption of a node that has a key file."""

    def __init__(self, host: Host, keyring: Keyring) -> None:
        self._host = host
        self._keyring = keyring
        self._log = host.raft.log
        self._last_old_index = self._log.last_index
        """Later entries have the current key."""
        self._needed = set(keyring.keys.ids)
        """Keys that a file may still need."""
        self._found: EncryptionStatus | None = None
        """None until the files were scanned after the last change of the keys."""
        self._file_problem = ""
        self._rewrite_problem = ""
        self._is_rewriting = False
        self._changed = trio.Event()
        self._reloading = trio.Lock()
        self._warn_of_exposure()

    @property
    def status(self) -> EncryptionStatus:
        """Return the status after the last scan."""
        found = self._found or msgspec.structs.replace(summarize(self._keyring.keys.ids, ()), state="rewriting")
        return msgspec.structs.replace(found, problem=self._file_problem or self._rewrite_problem)

    def troubles(self) -> list[Trouble]:
        """Return the troubles of a key file that cannot be used, and of old data that cannot be rewritten."""
        is_stalled = self._rewrite_problem and self.status.state == "rewriting"
        return [*([_UNUSABLE] if self._file_problem else []), *([_STALLED] if is_stalled else [])]

    async def watch(self) -> None:
        """Follow the key file until cancelled."""
        while True:
            await trio.sleep(DATA_KEY_CHECK_SECONDS)
            await self.reload()

    async def reload(self) -> None:
        """Use the present content of the key file, unless it lacks a key that is still needed."""
        async with self._reloading:
            try:
                await self._reload()
            except SettingsError as error:
                if self._file_problem != str(error):
                    _logger.error("%s. The node continues with the keys that it has loaded", error)
                self._file_problem = str(error)
            else:
                if self._file_problem:
                    _logger.info("the key file can be used again")
                self._file_problem = ""

    async def _reload(self) -> None:
        keyring, run_in_thread = self._keyring, self._host.run_in_thread
        keys = await run_in_thread(load_keys, keyring.file, abandon_on_cancel=True)
        before = keyring.keys.ids
        if keys.ids == before:
            return
        await run_in_thread(make_durable, keyring.file, abandon_on_cancel=True)
        if missing := ", ".join(sorted(self._needed.difference(keys.ids))):
            raise SettingsError(f"the key file {keyring.file} lacks the key {missing}, which is in use: add it again")
        self._log.change_keys(keys)
        keyring.keys, self._found = keys, None
        self._needed.add(keys.ids[0])
        if keys.ids[0] != before[0]:
            self._last_old_index = self._log.last_index
        self._changed.set()
        self._report("encryption.keys", f"the data keys have changed from {', '.join(before)} to {', '.join(keys.ids)}")

    async def run(self) -> None:
        """Rewrite old data until cancelled."""
        while True:
            self._changed = trio.Event()
            try:
                is_done = await self._step()
            except LogFailed:
                raise
            except (OSError, LogError, NacosCoreError) as error:
                problem = f"cannot rewrite the stored data: {error}"
                if problem != self._rewrite_problem:
                    _logger.error("%s", problem)
                self._rewrite_problem, is_done = problem, True
            else:
                self._rewrite_problem = ""
            with trio.move_on_after(REWRITE_RETRY_SECONDS if is_done else REWRITE_PAUSE_SECONDS):
                await self._changed.wait()

    async def _step(self) -> bool:
        """Scan the files, and rewrite those with plain text or an old key. Return whether there were none."""
        keys = self._keyring.keys
        outdated = {None, *keys.ids[1:]}
        of_log = await self._host.run_in_thread(Log.stored_keys, self._host.storage.place / LOG_FOLDER)
        of_holders = [(holder, await holder.stored_keys()) for holder in self._keyring.holders]
        if keys is not self._keyring.keys:
            return False
        self._record([*of_log, *(each for _, stored in of_holders for each in stored)])
        await self._rewrite_log([name for name, key_id in of_log if key_id in outdated], len(of_log))
        for holder, stored in of_holders:
            if any(key_id in outdated for _, key_id in stored):
                await holder.encrypt_again()
        return not self._is_rewriting

    async def _rewrite_log(self, outdated: list[str], files_count: int) -> None:
        """Replace the old entries by a snapshot once they are applied. The log then removes their segments."""
        log, raft = self._log, self._host.raft
        through = min(self._last_old_index, log.last_index)
        has_old_entries = log.first_index <= through and (outdated or files_count > ENCRYPTED_SEGMENTS_COUNT_MAX)
        has_old_snapshot = any(name.startswith("snapshot") for name in outdated)
        if (has_old_entries or has_old_snapshot) and raft.applied_index >= max(through, 1):
            try:
                await raft.snapshot(dropped_index=through)
            except DiskFull:
                raise
            except NotReady:  # another snapshot is being saved
                return

    def _record(self, stored: StoredKeys) -> None:
        current, *old = self._keyring.keys.ids
        is_first, found = self._found is None, summarize([current, *old], stored)
        self._found = found
        self._needed = {current, *(each.id for each in found.keys if each.files)}
        was_rewriting, self._is_rewriting = self._is_rewriting, found.state == "rewriting"
        if self._is_rewriting and not was_rewriting:
            left = f"{found.plain_files} files in plain text and {found.old_files} with an old key"
            self._report("encryption.begin", f"encrypting {left} with the key {current}")
        elif not self._is_rewriting and (was_rewriting or is_first):
            text = f"all stored data has the key {current}: no plain text is left"
            text += f", and this node no longer needs {', '.join(old)}" if old else ""
            self._report("encryption.complete", text) if was_rewriting else _logger.info("%s", text)

    def _report(self, action: str, text: str) -> None:
        _logger.info("%s", text)
        context = self._host.context
        if context.auditor is not None:
            context.auditor.note(None, action, f"member/{context.cluster.node_id}", text)

    def _warn_of_exposure(self) -> None:
        file = self._keyring.file
        if exposure := describe_exposure(file, stat.S_IROTH):
            _logger.warning("others can read the key file %s %s", file, exposure)
