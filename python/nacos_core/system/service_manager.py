"""Notifications to the service manager that started this process: systemd with ``Type=notify``."""

import logging
import os
from typing import Final

from nacos_core.system.platforms import PLATFORM

_logger = logging.getLogger(__name__)

_VARIABLE: Final = "NOTIFY_SOCKET"
_TIMEOUT_SECONDS: Final = 1.0


def notify(state: str) -> None:
    """Send a state such as ``READY=1`` in one datagram. Do nothing if no service manager asks for it."""
    name = os.environ.get(_VARIABLE, "")
    if not name.startswith(("/", "@")):
        return
    address = name if name.startswith("/") else f"\0{name[1:]}"
    try:
        PLATFORM.send_local_datagram(address, state.encode(), _TIMEOUT_SECONDS)
    except OSError as error:
        _logger.warning("cannot notify the service manager at %s: %s", name, error)
