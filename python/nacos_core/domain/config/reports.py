"""How clients report that they have applied or rejected a version (docs/reference/delivery.md)."""

from typing import Final

ABILITY: Final = "configReports"
"""Entry in the table of abilities. Clients send no report over gRPC to a server without it."""
FILES_ABILITY: Final = "fileReports"
"""The same request may describe a file of ``sync``."""
BATCH_COUNT_MAX: Final = 100
"""Reports in one gRPC request."""
REASON_CHARACTERS_MAX: Final = 200
