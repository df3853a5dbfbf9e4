"""The administrator, and the actions that take access away."""

from typing import Final

ADMINISTRATOR: Final = "nacos"
"""Name of the administrator."""


RESTRICTIONS: Final = frozenset(("user.disable", "role.limit", "access.enforce", "session.end"))
"""Revocations that add to the state."""
REVOCATIONS: Final = RESTRICTIONS | frozenset(
    ("user.remove", "user.password", "administrator.set", "token.remove", "role.unbind", "permission.remove")
)
