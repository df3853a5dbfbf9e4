"""The way to the features that keep something under the name of a user or an access token."""

from collections.abc import Awaitable, Callable

import msgspec


class Succession(msgspec.Struct, frozen=True):
    """The steps that leave nothing to a namesake. The feature ``access`` provides them."""

    end_ownership: Callable[[str], Awaitable[None]]
    """A creation runs it too: a removal may have been interrupted, or made by a version that left the ownership."""
    end_authorship: Callable[[str], Awaitable[None]]
