"""The list of changes and their undoing. It reads ``change_log``, the history, requests and rollouts."""

from typing import Final

from nacos_core.server.feature import Feature

FEATURE: Final = Feature(rare_endpoints=[f"{__package__}.api.changes", f"{__package__}.api.applies"])
