"""Limits that several modules of this feature share. Names end with the unit."""

from typing import Final

HEALTH_HTTP_HEAD_BYTES_MAX: Final = 4096
