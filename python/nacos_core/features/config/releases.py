"""Looks up the stored gray releases of a configuration."""

from typing import TYPE_CHECKING

from nacos_core.common.names import Key

if TYPE_CHECKING:
    from nacos_core._core import Configs, GrayView


def find_release(configs: "Configs", key: Key, name: str) -> "GrayView | None":
    """Return the gray release with this name."""
    return next((each for each in configs.grays(*key) if each.name == name), None)
