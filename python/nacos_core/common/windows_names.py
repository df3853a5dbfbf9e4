"""Names that Windows does not store as the name of a file or folder."""

import re

is_device = re.compile(r"(con|prn|aux|nul|conin\$|conout\$|(com|lpt)[0-9¹²³]) *(\..*)?", re.IGNORECASE).fullmatch
"""Before Windows 11, and for Git, such a name is a device with any extension."""
_find_forbidden = re.compile(r'[\x00-\x1f<>:"/\\|?*]|[. ]\Z').search


def is_reserved(name: str) -> bool:
    """Return whether Windows refuses a name, or takes it for something else: ``a:b`` is a stream, ``a.`` is ``a``."""
    return bool(is_device(name) or _find_forbidden(name))
