"""Names that Windows does not store as the name of a file or folder."""

import re
from typing import Final

DEVICE: Final = re.compile(r"(con|prn|aux|nul|conin\$|conout\$|(com|lpt)[0-9¹²³]) *(\..*)?", re.IGNORECASE)
"""Before Windows 11, and for Git, such a name is a device with any extension."""
_FORBIDDEN: Final = re.compile(r'[\x00-\x1f<>:"/\\|?*]|[. ]\Z')


def is_reserved(name: str) -> bool:
    """Return whether Windows refuses a name, or takes it for something else: ``a:b`` is a stream, ``a.`` is ``a``."""
    return bool(DEVICE.fullmatch(name) or _FORBIDDEN.search(name))
