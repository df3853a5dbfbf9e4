"""The part of a change of values that fills in one stored template again."""

from typing import TYPE_CHECKING

from nacos_core.features.config.edits import ConfigEdit, NewVersion
from nacos_core.features.config.gray_commands import build_release_version
from nacos_core.features.config.releases import find_release

if TYPE_CHECKING:
    from nacos_core._core import Configs, ConfigView


class Refill(ConfigEdit, frozen=True, tag="value.fill"):
    """Fill in a stored template again. It is never in the log: an apply that changes values finds these parts."""

    need = "nothing"

    release: str
    """Name of the gray release; empty for the formal version."""
    message: str = ""

    def replaced_versions(self, configs: Configs) -> list[ConfigView]:
        release = find_release(configs, self.key, self.release)
        return super().replaced_versions(configs) if release is None else [release.config]

    def new_version(self, configs: Configs) -> NewVersion | None:
        version = formal = configs.get(*self.key)
        if self.release:
            release = find_release(configs, self.key, self.release)
            version = None if release is None else release.config
        return None if version is None or not version.values else build_release_version(version, formal)
