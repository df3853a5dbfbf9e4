"""The times and sizes of a drain."""

from typing import Final

TIMEOUT_SECONDS_DEFAULT: Final = 15
"""Clients of 1.x that miss a datagram poll again within 10 s."""
JAVA_CACHE_SECONDS: Final = 35
"""Spring's load balancer keeps calling an instance for this long after its client has a list without it."""
WAIT_SECONDS_MAX: Final = 600
NAMED_COUNT_MAX: Final = 100
