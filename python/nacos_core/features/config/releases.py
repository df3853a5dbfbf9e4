"""Looks up the stored gray releases of a configuration."""

from collections.abc import Container, Sequence
from typing import TYPE_CHECKING, Final

from nacos_core import limits
from nacos_core.common.names import Key
from nacos_core.results.config import FormalChange

if TYPE_CHECKING:
    from nacos_core._core import Configs, GrayView, HistoryEvent

STEP: Final = "step"
"""The kind of the releases in which a set of changes is rolled out. They all select the same clients."""


def find_release(configs: Configs, key: Key, name: str) -> GrayView | None:
    """Return the gray release with this name."""
    return next((each for each in configs.grays(*key) if each.name == name), None)


def is_step(configs: Configs, key: Key, name: str) -> bool:
    """Return whether a gray release has the kind ``STEP``."""
    return (release := find_release(configs, key, name)) is not None and release.kind == STEP


def find_unchanged(configs: Configs, key: Key, changed: Container[tuple[Key, str]] = ()) -> list[str]:
    """Return the names of the gray releases that hide a change of the formal version from their clients.

    Args:
        changed: keys and names of the releases that change together with it.
    """
    return [each.name for each in configs.grays(*key) if (key, each.name) not in changed]


def find_formal_change(configs: Configs, key: Key, release: GrayView) -> FormalChange | None:
    """Return the last change of the formal content if it differs from that at the start of a release."""
    formal = configs.get(*key)
    current_md5 = "" if formal is None else formal.md5
    if current_md5 == release.config.md5:
        return None
    events = configs.history(*key, 0, limits.HISTORY_PAGE_SIZE_MAX)[1]
    start_id = _find_start(events, release.name, current_md5)
    since = [each for each in events if each.gray is None and each.id > (start_id or 0)]
    changes = (FormalChange(it.stamped_ms, it.source_user) for it in since if _find_replaced_md5(it) != current_md5)
    last = next(changes, None)
    if start_id is not None:
        return last if since and _find_replaced_md5(since[-1]) != current_md5 else None
    # The history has lost the start of the release, so only the times remain. Equal ones leave the order open.
    if formal is None or formal.last_modified_ms < release.config.created_ms:
        return last
    return last or FormalChange(formal.last_modified_ms, formal.source_user)


def _find_start(events: Sequence[HistoryEvent], name: str, current_md5: str) -> int | None:
    """Return the id of the event that began a release. The events are the newest first."""
    start, formal_md5s = None, {current_md5}
    for event in events:
        if event.gray is None:
            formal_md5s.add(_find_replaced_md5(event))
        elif event.gray[0] != name:
            continue
        elif start is not None:
            # A stopped release that returns, as by an undo, is as old as its content. A promoted one has really ended.
            if event.config.md5 != start.config.md5 or start.config.md5 in formal_md5s:
                break
            start = None
        elif event.operation == "I":
            start = event
    return None if start is None else start.id


def _find_replaced_md5(event: HistoryEvent) -> str:
    return "" if event.operation == "I" else event.config.md5
