"""Arguments of a client that come from the environment when the program does not give them."""

import logging
import os
from collections.abc import Mapping
from pathlib import Path
from typing import Final

from nacos_core.errors import SettingsError

DEFAULT_SERVER: Final = "http://127.0.0.1:8848"
_PREFIX: Final = "NACOS_CORE_"
PASSWORD_FILE_VARIABLE: Final = "NACOS_CORE_PASSWORD_FILE"
_USUAL: Final = {"SERVER": "NACOS_SERVER_ADDR", "NAMESPACE": "NACOS_NAMESPACE"}
"""Names that deployments of Nacos clients commonly have."""

_logger = logging.getLogger(__name__)


def read(name: str, environment: Mapping[str, str] = os.environ) -> str | None:
    """Return ``NACOS_CORE_`` + ``name``, or its usual counterpart. Empty variables count as unset."""
    return environment.get(_PREFIX + name) or environment.get(_USUAL.get(name, "")) or None


def complete_login(
    username: str | None, password: str | None, environment: Mapping[str, str] = os.environ
) -> tuple[str | None, str | None]:
    """Fill in the missing parts of a login, from one pair of variables. The password of another user is never used."""
    if username is not None and password is not None:
        return username, password
    for prefix in (_PREFIX, "NACOS_"):
        named, secret = (environment.get(prefix + each) or None for each in ("USERNAME", "PASSWORD"))
        if prefix == _PREFIX and password is None and secret is None:
            secret = _read_password_file(environment)
        if password is not None and named is not None:
            return named, password
        if password is None and secret is not None and (named is None or username in (None, named)):
            return username or named or "nacos", secret
        if username is None and password is None and named is not None:
            _logger.warning("ignoring %sUSERNAME, because %sPASSWORD is not set", prefix, prefix)
            break
    return username, password


def _read_password_file(environment: Mapping[str, str]) -> str | None:
    if not (path := environment.get(PASSWORD_FILE_VARIABLE)):
        return None
    try:
        return Path(path).read_text("utf-8-sig").rstrip("\r\n") or None
    except (OSError, UnicodeError) as error:
        raise SettingsError(f"cannot read the file of {PASSWORD_FILE_VARIABLE}: {error}") from None
