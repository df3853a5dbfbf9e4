"""Limits that several modules of this feature share. Names end with the unit."""

from typing import Final

from nacos_core.limits import SESSION_SECONDS

TOKEN_TTL_SECONDS: Final = SESSION_SECONDS
UNCHECKED_TTL_SECONDS: Final = 60
"""For logins that a node does not need. Older clients log in again only after this time, and not after a refusal."""
EXTERNAL_TOKEN_TTL_SECONDS: Final = 3600
"""For users of an identity provider or a directory. Changes there apply after this time."""
OIDC_ERROR_CHARACTERS: Final = 300
ACCOUNT_NAME_CHARACTERS_MAX: Final = 64
"""Maximum length of the name of a user, a role or an access token."""
