"""Password hashes of Nacos (bcrypt). A migration brings them, and the first login replaces each by our own format."""

import re
from typing import Final

from nacos_core.features.accounts.rules import AccountRefused

_BYTES_MAX: Final = 72
"""bcrypt ignores further bytes."""
_COST_MAX: Final = 14
"""Each step doubles the time. Nacos uses 10, about 0.1 s."""
_is_hash = re.compile(r"\$2[abxy]\$(\d\d)\$[./A-Za-z0-9]{53}").fullmatch


def is_bcrypt(stored: str) -> bool:
    """Return whether a stored hash is one of Nacos."""
    return stored.startswith("$2")


def check_bcrypt(stored: str) -> None:
    """Raise ``AccountRefused`` for a text that is no bcrypt hash, or one that takes too long to verify."""
    found = _is_hash(stored)
    if found is None:
        raise AccountRefused("passwordHash is no bcrypt hash, as in $2a$10$...")
    if not 4 <= int(found[1]) <= _COST_MAX:
        raise AccountRefused(f"the cost of the bcrypt hash is {int(found[1])}, allowed are 4 to {_COST_MAX}")


def verify_bcrypt(password: str, stored: str) -> bool:
    """Return whether the password is correct."""
    import bcrypt  # only after a migration

    # Java names the format 2a, and other tools 2y: the difference concerns only very old versions.
    return bcrypt.checkpw(password.encode("utf-8", "replace")[:_BYTES_MAX], stored.encode())
