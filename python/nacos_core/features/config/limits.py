"""Limits that several modules of this feature share. Names end with the unit."""

from typing import Final

CONFIG_IDS_COUNT_MAX: Final = 10_000
"""Configurations that one request can select by id."""
