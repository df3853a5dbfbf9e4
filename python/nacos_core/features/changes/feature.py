"""The list of changes. It reads the history and the records of other features, and stores only who undid what."""

from typing import Final

from nacos_core.features.changes.commands import UndoChange, Undos
from nacos_core.server.feature import Feature

FEATURE: Final = Feature(
    state=[lambda state: Undos()], commands=(UndoChange,), rare_endpoints=[f"{__package__}.api.changes"]
)
