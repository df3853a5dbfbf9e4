"""Users of an identity provider or a directory. The cluster does not store them: their tokens contain their roles."""

from collections.abc import Iterable, Mapping, Set
from typing import TYPE_CHECKING, Final

from nacos_core.features.accounts.limits import ACCOUNT_NAME_CHARACTERS_MAX
from nacos_core.features.accounts.rules import ADMINISTRATOR_ROLE

if TYPE_CHECKING:
    from nacos_core._core import Hub

OIDC: Final = "oidc"
LDAP: Final = "ldap"


def user_name(source: str, name: str) -> str:
    """Return the name under which requests of an external user appear.

    Names of stored users have no spaces, so no external user can take the place of one.
    """
    printable = "".join(each for each in name if each.isprintable())
    return f"{source} {printable[:ACCOUNT_NAME_CHARACTERS_MAX]}"


def roles_for(groups: Iterable[str], mapping: Mapping[str, str]) -> list[str]:
    """Return the local roles for the groups of a user. Without a mapped group there are none."""
    return sorted({mapping[group] for group in groups if group in mapping})


class ExternalUsers:
    """The external users that have used this node, with the roles of their latest login."""

    def __init__(self, hub: Hub) -> None:
        self._hub = hub
        self._users: dict[str, tuple[int, frozenset[str]]] = {}
        """End of the login in milliseconds since 1970, and roles."""

    def admit(self, user: str, roles: Iterable[str], expires_ms: int) -> bool:
        """Give a user the roles of a login until its end. Return False if a later login has ended this one.

        The latest login decides. An earlier one ends if it would gain roles, because two people can have the same name
        at a provider.
        """
        known, own = self._users.get(user), frozenset(roles)
        if known is not None and known[0] > expires_ms:
            return known[1] <= own
        if known is not None and not own <= known[1]:
            self._hub.access.remove_user(user)  # ends its tokens and connections
        self._users[user] = expires_ms, own
        if known is None or known[1] != own:
            self._hub.access.set_user(user, None if ADMINISTRATOR_ROLE in own else sorted(own))
        return True

    def roles_of(self, user: str) -> Set[str]:
        """Return the roles of a user; none if the user is unknown."""
        return self._users.get(user, (0, frozenset()))[1]

    def end_expired(self, now_ms: int) -> None:
        """Forget users whose login has ended, and close their connections."""
        for user in [user for user, (expires_ms, _) in self._users.items() if expires_ms <= now_ms]:
            del self._users[user]
            self._hub.access.remove_user(user)
