"""Limits that several modules of this feature share. Names end with the unit."""

from typing import Final

DNS_TCP_BYTES_MAX: Final = 65_535
