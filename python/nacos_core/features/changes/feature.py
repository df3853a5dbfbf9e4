"""The list of changes and their undoing. It reads ``change_log``, the history, requests and rollouts."""

from typing import Final

from nacos_core.features.changes.api import applies, changes, planned
from nacos_core.server.feature import Feature

FEATURE: Final = Feature(endpoints=[changes, applies, planned])
