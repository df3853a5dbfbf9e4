"""Named values and secrets. Applies change them, so their endpoints are among those of configurations."""

from typing import Final

from nacos_core.features.values.state import Values
from nacos_core.replication.versions import VersionState
from nacos_core.server.feature import Feature

FEATURE: Final = Feature(state=[lambda state: Values(state[VersionState])])
