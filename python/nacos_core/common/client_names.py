"""How reports on access name a client."""

from collections.abc import Sequence
from typing import Final

_ADDRESSES_COUNT: Final = 5


def name_place(addresses: Sequence[str]) -> str:
    """Return the first addresses, and the number of the others."""
    shown, rest = addresses[:_ADDRESSES_COUNT], addresses[_ADDRESSES_COUNT:]
    return ", ".join(shown) + (f" and {len(rest)} more" if rest else "")


def name_client(application: str, addresses: Sequence[str], user: str) -> str:
    """Return the name of an application with its addresses and its user."""
    return f"{application or 'A client'} at {name_place(addresses)} ({f'user {user}' if user else 'no valid login'})"
