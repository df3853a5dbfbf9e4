"""Looks up the stored gray releases of a configuration."""

from collections.abc import Container
from typing import TYPE_CHECKING, Final

from nacos_core.common.names import Key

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
