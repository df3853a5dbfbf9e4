"""Limits that several modules of this feature share. Names end with the unit."""

from typing import Final

HEALTH_HTTP_HEAD_BYTES_MAX: Final = 4096
NEAREST_MINIMUM_MAX: Final = 10_000
"""The highest number of instances that "nearest first" may require in the own site."""
