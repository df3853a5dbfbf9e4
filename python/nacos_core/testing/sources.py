"""Start data from a dict or a folder."""

import os
from collections.abc import Mapping

from nacos_core.config_folders.reading import Seeds, Source, read_dict
from nacos_core.errors import SettingsError


def read_seeds(source: Source) -> Seeds:
    """Read and check start data.

    Raises:
        SettingsError: something is wrong. The message names the file, or the place in the dict.
    """
    if isinstance(source, Mapping):
        return read_dict(source)
    if not isinstance(source, str | os.PathLike):
        raise SettingsError(f"seeds must be a dict or the path of a folder, got {type(source).__name__}")
    from nacos_core.config_folders.folder import SeedFolder  # most tests have no folder, and start faster without it

    return SeedFolder(source).read()
