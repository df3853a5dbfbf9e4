"""The releases of nacos-core, by cluster version (docs/reference/upgrading.md)."""

from typing import Final

RELEASES: Final = ("the preview", "0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0", "0.7.0")
"""The first release of each version. Add a release if it has a new command, or applies an old one differently."""
