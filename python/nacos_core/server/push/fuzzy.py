"""Messages to clients that watch a pattern (protocol/grpc.md sections 4.1 and 5.1).

A client first gets a list of the matching keys in batches. Each batch follows after the acknowledgement of the previous
one. The first list ends with a "finished" message. Then the client gets a message for each key that is created or
removed. Every message reads the current state when it is sent, so the last message is always correct.
"""

from collections.abc import Callable, Sequence
from typing import Final, TypeAlias

import msgspec

from nacos_core.common.names import Key

Fields: TypeAlias = dict[str, object]

INITIAL: Final = "FUZZY_WATCH_INIT_NOTIFY"
DIFFERENCE: Final = "FUZZY_WATCH_DIFF_SYNC_NOTIFY"
FINISHED: Final = "FINISH_FUZZY_WATCH_INIT_NOTIFY"


class WatchMessages(msgspec.Struct, frozen=True):
    """Message names and formats of one module."""

    module: str
    sync_request: str
    change_request: str
    batch_count: int
    describe: Callable[[Key, bool], Fields]
    """Builds the entry of a key in a batch. True: the key exists."""
    change: Callable[[Key, bool], Fields]
    """Builds the message about a key that was created or removed."""


class Sync:
    """State of a list that is being sent to a client."""

    def __init__(self, messages: WatchMessages, pattern: str, keys: Sequence[Key], *, is_initial: bool) -> None:
        self._messages = messages
        self._pattern = pattern
        self._batches = [keys[at : at + messages.batch_count] for at in range(0, len(keys), messages.batch_count)]
        self._is_initial = is_initial
        self._sent_count = 0

    @property
    def is_done(self) -> bool:
        """Whether the client has acknowledged all messages."""
        return self._sent_count == len(self._batches) + self._is_initial

    def advance(self) -> None:
        """Continue with the next message after an acknowledgement."""
        self._sent_count += 1

    def message(self, is_present: Callable[[Key], bool]) -> Fields:
        """Build the current message. Without an acknowledgement it is sent again."""
        count = len(self._batches)
        if self._sent_count == count:
            return {
                "groupKeyPattern": self._pattern,
                "syncType": FINISHED,
                "totalBatch": 0,
                "currentBatch": 0,
            }
        batch = self._batches[self._sent_count]
        return {
            "groupKeyPattern": self._pattern,
            "syncType": INITIAL if self._is_initial else DIFFERENCE,
            "contexts": [self._messages.describe(key, is_present(key)) for key in batch],
            "totalBatch": count,
            "currentBatch": self._sent_count + 1,
        }


def _service(key: Key, is_present: bool) -> Fields:
    return {"serviceKey": "@@".join(key), "changedType": "ADD_SERVICE" if is_present else "DELETE_SERVICE"}


def _service_change(key: Key, is_present: bool) -> Fields:
    return {"syncType": "FUZZY_WATCH_RESOURCE_CHANGED"} | _service(key, is_present)


def _config(key: Key, is_present: bool) -> Fields:
    return {"groupKey": _group_key(key), "changedType": "ADD_CONFIG" if is_present else "DELETE_CONFIG"}


def _config_change(key: Key, is_present: bool) -> Fields:
    return {"groupKey": _group_key(key), "changeType": "CONFIG_CHANGED" if is_present else "DELETE_CONFIG"}


def _group_key(key: Key) -> str:
    namespace, group, data_id = (part.replace("%", "%25").replace("+", "%2B") for part in key)
    return f"{data_id}+{group}+{namespace}"


SERVICES: Final = WatchMessages(
    module="naming",
    sync_request="NamingFuzzyWatchSyncRequest",
    change_request="NamingFuzzyWatchChangeNotifyRequest",
    batch_count=10,
    describe=_service,
    change=_service_change,
)
CONFIGS: Final = WatchMessages(
    module="config",
    sync_request="ConfigFuzzyWatchSyncRequest",
    change_request="ConfigFuzzyWatchChangeNotifyRequest",
    batch_count=20,
    describe=_config,
    change=_config_change,
)
