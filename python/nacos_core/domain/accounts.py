"""The administrator, and the actions that take access away."""

from typing import Final

ADMINISTRATOR: Final = "nacos"
"""Name of the administrator."""

PASSWORD_CHARACTERS_MIN: Final = 8
"""Of a new password. Only the routes of Nacos take shorter ones."""

OVERLAP_SECONDS: Final = 86_400
"""How long an old password holds after a rotation, by default."""
OVERLAP_SECONDS_MAX: Final = 30 * 86_400

_ROTATIONS: Final = frozenset(
    ("user.rotate", "user.retire", "administrator.password", "signing-key.rotate", "signing-key.retire")
)
RESTRICTIONS: Final = frozenset(("user.disable", "role.limit", "access.enforce", "session.end"))
"""Revocations that add to the state."""
REVOCATIONS: Final = RESTRICTIONS.union(
    _ROTATIONS,
    ("user.remove", "user.password", "administrator.set", "token.remove", "role.unbind", "permission.remove"),
)
