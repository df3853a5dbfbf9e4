"""Looks up the stored gray releases of a configuration."""

from collections.abc import Container
from typing import TYPE_CHECKING, Final

from nacos_core import limits
from nacos_core.common.names import Key
from nacos_core.results.config import FormalChange

if TYPE_CHECKING:
    from nacos_core._core import Configs, GrayView

STEP: Final = "step"
"""The kind of the releases in which a set of changes is rolled out. They all select the same clients."""


def find_release(configs: "Configs", key: Key, name: str) -> "GrayView | None":
    """Return the gray release with this name."""
    return next((each for each in configs.grays(*key) if each.name == name), None)


def is_step(configs: "Configs", key: Key, name: str) -> bool:
    """Return whether a gray release has the kind ``STEP``."""
    return (release := find_release(configs, key, name)) is not None and release.kind == STEP


def find_unchanged(configs: "Configs", key: Key, changed: Container[tuple[Key, str]] = ()) -> list[str]:
    """Return the names of the gray releases that hide a change of the formal version from their clients.

    Args:
        changed: keys and names of the releases that change together with it.
    """
    return [each.name for each in configs.grays(*key) if (key, each.name) not in changed]


def find_formal_change(configs: "Configs", key: Key, release: "GrayView") -> FormalChange | None:
    """Return the last change of the formal content if it differs from that at the start of a release."""
    formal = configs.get(*key)
    current_md5 = first_md5 = "" if formal is None else formal.md5
    if current_md5 == release.config.md5:
        return None
    last, formal_md5s = None, {current_md5}
    start: tuple[str, FormalChange | None] | None = None  # the first MD5 of the release, and the result since then
    for event in configs.history(*key, 0, limits.HISTORY_PAGE_SIZE_MAX)[1]:
        if event.gray is None:
            first_md5 = "" if event.operation == "I" else event.config.md5
            formal_md5s.add(first_md5)
            if last is None and first_md5 != current_md5:
                last = FormalChange(event.stamped_ms, event.source_user)
        elif event.gray[0] != release.name:
            continue
        elif start is not None:
            # A stopped release that returns, as by an undo, is as old as its content. A promoted one has really ended.
            if event.config.md5 != start[0] or start[0] in formal_md5s:
                break
            start = None
        elif event.operation == "I":
            start = event.config.md5, None if first_md5 == current_md5 else last
    if start is not None:
        return start[1]
    # The history has lost the start of the release, so only the times remain. Equal ones leave the order open.
    if formal is None or formal.last_modified_ms < release.config.created_ms:
        return last
    return last or FormalChange(formal.last_modified_ms, formal.source_user)
