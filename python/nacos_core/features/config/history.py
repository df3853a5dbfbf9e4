"""History of configurations: retention, and rollback to an event.

When room is short, the feature ``memory`` deletes events before their time.
"""

from collections.abc import Iterator
from typing import Any, Final

import msgspec

from nacos_core import limits
from nacos_core._core import HISTORY_KEEP_COUNT, Configs, ConfigView, HistoryEvent, Hub
from nacos_core.domain.config.attributes import ATTRIBUTES
from nacos_core.features.config.commands import PublishConfig, RollbackConfig, TrimHistory
from nacos_core.replication.retention import find_start

HISTORY_TRIM_MS: Final = 10 * 60 * 1000
HISTORY_LOOK_COUNT: Final = 1000
"""Events that one trim command scans."""
SETBACKS_COUNT_MAX: Final = 16


_READ_COUNT: Final = 100


def read_events(configs: Configs, first_id: int, last_id: int) -> Iterator[HistoryEvent]:
    """Yield the events of all configurations in a range of ids, the newest first. The history may change meanwhile."""
    while first_id <= last_id:
        events = configs.events_before(last_id + 1, min(_READ_COUNT, last_id - first_id + 1))
        yield from (each for each in events if each.id >= first_id)
        last_id = events[-1].id - 1 if events else -1


def build_rollback(
    event: HistoryEvent,
    source_user: str | None,
    source_ip: str | None,
    current: ConfigView | None = None,
    message: str = "",
) -> RollbackConfig | PublishConfig:
    """Build the command that restores the content and attributes that an event shows.

    An event shows the version that it replaced or removed. Only an event that created the configuration shows the new
    version. That version is published again, because a rollback never removes a configuration. ``RollbackConfig`` would
    remove it, as it restores the state before the event. Logs of the first release contain such commands.

    The schema of the ``current`` version stays if the old one had none: a rollback does not name its removal.
    """
    key = (event.namespace, event.group, event.data_id)
    config = event.config
    keeps_schema = current is not None and bool(current.schema) and not (config.schema or "").strip()
    if event.operation != "I" and not keeps_schema:
        return RollbackConfig(*key, event_id=event.id, source_user=source_user, source_ip=source_ip, message=message)
    attributes: dict[str, Any] = config.attributes()
    for name, each in ATTRIBUTES.items():
        if not each.omitted:
            attributes[name] = attributes[name] or ""  # None would keep the current value
    if keeps_schema:
        attributes["schema"] = None
    values = attributes.pop("values")
    return PublishConfig(
        *key,
        config.content,
        config.type,
        encrypted_data_key=config.encrypted_data_key,
        source_user=source_user,
        source_ip=source_ip,
        message=message,
        **attributes,
    ).with_values(values, current)


class SavedSetbacks(msgspec.Struct):
    """The pieces of a snapshot."""

    history_setbacks: list[int] = []


class Setbacks:
    """The last events before the time was set back. Trimming ends at a young event, so it begins again after each."""

    saved_type = SavedSetbacks

    def __init__(self, hub: Hub) -> None:
        self._hub = hub
        self.event_ids: list[int] = []

    def shift_time(self, by_ms: int, now_ms: int) -> None:
        """See ``log_time.Timed``."""
        if by_ms < -HISTORY_TRIM_MS:
            self.event_ids = sorted({*self.event_ids, self._hub.configs.last_event_id})[-SETBACKS_COUNT_MAX:]

    def save(self) -> SavedSetbacks:
        """See ``snapshot.Stored``."""
        return SavedSetbacks(self.event_ids)

    def restore(self, saved: SavedSetbacks) -> None:
        """See ``snapshot.Stored``."""
        self.event_ids = saved.history_setbacks


class Retention:
    """Schedule and limits for trimming the history.

    Args:
        days: age from which events may be removed.
        keep_count: minimum number of events kept per configuration, regardless of age.
    """

    def __init__(self, days: int = limits.HISTORY_DAYS, keep_count: int = HISTORY_KEEP_COUNT) -> None:
        self._days = days
        self._keep_count = keep_count
        self._last_ms: int | None = None

    def before_ms(self, now_ms: int) -> int | None:
        """Return the time before which events are to be trimmed, or None if it is too early to trim again."""
        if self._last_ms is not None and 0 <= now_ms - self._last_ms < HISTORY_TRIM_MS:
            return None
        self._last_ms = now_ms
        return find_start(now_ms, self._days)

    def trim(self, before_ms: int, after_id: int) -> TrimHistory:
        """Build the command that trims the next events after ``after_id``."""
        return TrimHistory(before_ms, self._keep_count, after_id, HISTORY_LOOK_COUNT)
