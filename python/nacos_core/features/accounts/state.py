"""Users, roles and permissions, as the commands of the log define them."""

from collections.abc import Callable, Iterable, Set
from typing import Final

import msgspec

from nacos_core._core import Hub
from nacos_core.common.names import READER_ROLE
from nacos_core.common.wording import action
from nacos_core.errors import CommandRefused
from nacos_core.features.accounts.access_tokens import AccessToken, AccessTokens
from nacos_core.features.accounts.external import ExternalUsers
from nacos_core.features.accounts.overlaps import (
    FORMER_PASSWORDS_COUNT_MAX,
    LAPSED_KEYS_COUNT_MAX,
    FormerPassword,
    Login,
    OldKey,
    OldPassword,
    Verdict,
    name_key,
    read_label,
)
from nacos_core.features.accounts.passwords import fingerprint
from nacos_core.features.accounts.rules import ADMINISTRATOR_ROLE, BUILT_IN_PERMISSIONS
from nacos_core.results.access import Overlap
from nacos_core.system.networks import parse_networks

USERS_COUNT_MAX: Final = 10_000
ROLES_COUNT_MAX: Final = 10_000
ROLES_PER_USER_MAX: Final = 20
PERMISSIONS_PER_ROLE_MAX: Final = 100
"""Limits the work per request, which may be compared with all permissions of its user."""
PERMISSIONS_COUNT_MAX: Final = 20_000
"""Permissions of all roles together."""


ADMINISTRATOR_EXISTS: Final = "have admin user cannot use it."
_ORDINARY_READER_ROLE: Final = f"ordinary {READER_ROLE}"
"""Internal name of a role ROLE_READ_ALL from the first release, which had no built-in role of this name.

Its users keep its stored permissions, so that an upgrade changes nobody's rights. Other names have no spaces.
"""


class Administrator(msgspec.Struct, frozen=True):
    """The administrator. It has all permissions."""

    user: str
    password_hash: str
    token_key: bytes
    """Signs the tokens of all users."""


class Permission(msgspec.Struct, frozen=True, array_like=True, order=True):
    """A permission: ``action``, such as r, on resources that match ``resource`` (``namespace:group:type/name``)."""

    role: str
    resource: str
    action: str


class AccountsRecord(msgspec.Struct, frozen=True, array_like=True):
    """Snapshot of all users, roles, permissions and access tokens except the administrator."""

    password_hashes: dict[str, str] = {}
    """Hash by user name."""
    bindings: list[tuple[str, str]] = []
    """Pairs of role and user."""
    permissions: list[Permission] = []
    tokens: list[AccessToken] = []
    """Members of the first release ignore them, and write snapshots without them."""
    readers: list[str] = []
    """Users whose ROLE_READ_ALL is the built-in role."""


class _User(msgspec.Struct):
    password_hash: str
    roles: set[str] = msgspec.field(default_factory=set)
    is_reader: bool = False
    """ROLE_READ_ALL in ``roles`` is the built-in role."""

    def effective_roles(self) -> Set[str]:
        """Return the names under which the core knows the roles."""
        if self.is_reader or READER_ROLE not in self.roles:
            return self.roles
        return self.roles - {READER_ROLE} | {_ORDINARY_READER_ROLE}


class _Role(msgspec.Struct):
    """A role. It exists as long as it has users, permissions, networks or access tokens."""

    users: set[str] = msgspec.field(default_factory=set)
    permissions: set[Permission] = msgspec.field(default_factory=set)
    networks: str = ""
    """Its permissions hold only there. Empty: everywhere."""


class SavedAccounts(msgspec.Struct):
    """The pieces of a snapshot."""

    administrator: Administrator | None = None
    accounts: AccountsRecord = AccountsRecord()
    disabled_users: list[str] = []
    role_networks: dict[str, str] = {}
    old_passwords: dict[str, OldPassword] = {}
    old_signing_key: OldKey | None = None
    lapsed_signing_keys: list[str] = []
    former_administrator_passwords: list[FormerPassword] = []
    is_administrator_only_prepared: bool = False
    is_signing_key_exposed: bool = False


class Accounts:
    """The administrator, all users with their roles, and access tokens.

    Each change is passed to the core and takes effect at once.
    """

    saved_type = SavedAccounts

    def __init__(self, hub: Hub) -> None:
        self._hub = hub
        self.administrator: Administrator | None = None
        self._users: dict[str, _User] = {}
        self._roles: dict[str, _Role] = {}
        self._removed_role: tuple[str, set[str]] = "", set()
        """The role that was removed last, with its users and tokens. Only warnings use it."""
        self.disabled: set[str] = set()
        """Users that cannot log in."""
        self.old_passwords: dict[str, OldPassword] = {}
        self.old_key: OldKey | None = None
        self._lapsed_keys: list[str] = []
        """Ids of the keys that have outlived their tokens. Their connections keep their pushes, as after any expiry:
        a subscriber renews its token in time, but may not send the new one for days."""
        self.former_passwords: list[FormerPassword] = []
        """Those of the administrator, the latest last."""
        self.is_only_prepared = False
        """The administrator was created without authentication, and no member has run with it since."""
        self.is_key_exposed = False
        """A member without authentication, which gives anybody a backup, has had the signing key."""
        self.tokens: Final = AccessTokens(hub)
        """Access tokens. ``add_token`` and ``remove_token`` change them together with their roles."""
        self.external: Final = ExternalUsers(hub)
        """Users that are not stored. Only this node knows them."""
        self.on_new_rights: Callable[[], None] = lambda: None
        """Called after each change of roles, permissions or networks."""
        self.has_enforcement: Callable[[], bool] = lambda: False
        """Tells whether applications need a login in some namespaces, also on open routes."""
        for role, permission in BUILT_IN_PERMISSIONS.items():
            hub.access.set_role(role, [permission])

    # --- queries, sorted by name

    @property
    def is_protected(self) -> bool:
        """Whether the data has run with authentication. Each such run sets an administrator, in every version."""
        return self.administrator is not None and not self.is_only_prepared

    def users(self) -> list[str]:
        """Return the names of all users, including the administrator."""
        own = [] if self.administrator is None else [self.administrator.user]
        return sorted([*own, *self._users])

    def bindings(self) -> list[tuple[str, str]]:
        """Return all pairs of role and user."""
        own = [] if self.administrator is None else [(ADMINISTRATOR_ROLE, self.administrator.user)]
        return sorted([*own, *self._bindings()])

    def permissions(self) -> list[Permission]:
        """Return the permissions of all roles. The role of the administrator needs none."""
        return sorted(each for role in self._roles.values() for each in role.permissions)

    def role_networks(self) -> dict[str, str]:
        """Return the networks of the roles that are limited."""
        return {name: role.networks for name, role in sorted(self._roles.items()) if role.networks}

    def has_role(self, role: str) -> bool:
        """Return whether a role exists."""
        return role in self._roles

    def is_unheld(self, role: str) -> bool:
        """Return whether a role exists, but neither a user nor an access token has it."""
        return role in self._roles and not self._roles[role].users and not self.tokens.has_role(role)

    def has_permission(self, permission: Permission) -> bool:
        """Return whether the role has exactly this permission."""
        role = self._roles.get(permission.role)
        return role is not None and permission in role.permissions

    def password_hash(self, user: str) -> str | None:
        """Return the password hash of a user, or None if there is no such user."""
        if self.administrator is not None and user == self.administrator.user:
            return self.administrator.password_hash
        found = self._users.get(user)
        return None if found is None else found.password_hash

    def fingerprint(self, user: str) -> str:
        """Return a text that changes with the password of a user, and when the user is created or removed."""
        return fingerprint(self.password_hash(user))

    def list_hashes(self, user: str) -> list[str]:
        """Return the hash of a user's password, and then that of its old one."""
        present, old = self.password_hash(user), self.old_passwords.get(user)
        return [] if present is None else [present] if old is None else [present, old.password_hash]

    def list_seals(self, user: str) -> dict[str, str]:
        """Return the text that seals the tokens of each of these passwords, by its fingerprint.

        Members before 0.7.0 accept no seal for the administrator. So it gets one with its first new password that
        keeps the key.
        """
        present, old = self.password_hash(user), self.old_passwords.get(user)
        if present is None:
            return {}
        is_sealed = self.former_passwords or not self.is_first_administrator(user)
        seals = {fingerprint(present): present if is_sealed else ""}
        return seals if old is None else seals | {fingerprint(old.password_hash): old.sealed_by}

    def list_overlaps(self, now_ms: int) -> list[Overlap]:
        """Return the old key and the old passwords that hold."""
        found = [] if self.old_key is None else [Overlap("", self.old_key.until_ms)]
        found += [Overlap(user, old.until_ms) for user, old in sorted(self.old_passwords.items())]
        return [each for each in found if each.until > now_ms]

    def judge(self, login: Login, now_ms: int) -> Verdict:
        """Return whether a login that was valid once has ended, or depends on something old."""
        has_old_key = has_old_password = False
        if login.user in self.disabled:
            return Verdict("disabled")
        if login.fingerprint and login.fingerprint != self.fingerprint(login.user):
            old = self.old_passwords.get(login.user)
            if old is None or old.until_ms <= now_ms or login.fingerprint != fingerprint(old.password_hash):
                return Verdict("password")
            has_old_password = True
        if login.expired_ms:
            return Verdict("expired" if login.key_id else "access-token")
        if login.key_id and (self.administrator is None or login.key_id != name_key(self.administrator.token_key)):
            if self.old_key is not None and login.key_id == name_key(self.old_key.key):
                has_old_key = self.old_key.until_ms > now_ms
            elif login.key_id not in self._lapsed_keys:
                return Verdict("key")
        return Verdict(None, has_old_password, has_old_key)

    def is_first_administrator(self, user: str) -> bool:
        """Return whether this is the administrator that always exists."""
        return self.administrator is not None and user == self.administrator.user

    def is_administrator(self, user: str) -> bool:
        """Return whether this user or access token has all permissions."""
        return self.is_first_administrator(user) or ADMINISTRATOR_ROLE in self._roles_of(user)

    def has_any_role(self, user: str, roles: Iterable[str]) -> bool:
        """Return whether this user or access token has one of these roles."""
        own = {ADMINISTRATOR_ROLE} if self.is_first_administrator(user) else self._roles_of(user)
        return not own.isdisjoint(roles)

    def has_or_had_role(self, user: str, role: str) -> bool:
        """Return whether this user or access token has a role, or had it until its removal just now."""
        removed, users = self._removed_role
        return self.has_any_role(user, [role]) or (role == removed and user in users)

    def may_read_all(self, user: str) -> bool:
        """Return whether this user or access token may read everything, including administrative data."""
        return READER_ROLE in self._roles_of(user) or self.is_administrator(user)

    def may_write_somewhere(self, user: str, address: str) -> bool:
        """Return whether this user or access token has any permission to write from this address."""
        roles = (self._roles.get(READER_ROLE if it == _ORDINARY_READER_ROLE else it) for it in self._roles_of(user))
        return self.is_administrator(user) or any(
            any("w" in each.action for each in role.permissions)
            and (not role.networks or parse_networks(role.networks).has(address))
            for role in filter(None, roles)
        )

    def is_read_only(self, user: str) -> bool:
        """Return whether this user or access token must not change anything, not even what every user may change."""
        return self._roles_of(user) == {READER_ROLE} or self.tokens.role_of(user) == ""

    # --- changes

    def set_administrator(self, administrator: Administrator, *, only_if_none: bool = False) -> None:
        """Set the administrator. A new key invalidates the tokens of all users.

        Raises:
            CommandRefused: there is an administrator already, and ``only_if_none`` is set.
        """
        before = self.administrator
        if only_if_none and before is not None:
            raise CommandRefused(ADMINISTRATOR_EXISTS)
        self.administrator = administrator
        if before is not None and fingerprint(before.password_hash) != fingerprint(administrator.password_hash):
            self.old_passwords.pop(before.user, None)
            self._hub.access.end_tokens(before.user)
        if before is not None and before.token_key != administrator.token_key:
            self.old_key, self._lapsed_keys = None, []
        self._review_logins()
        self._sync_user(administrator.user)

    def replace_password(
        self,
        user: str,
        password_hash: str,
        replaced: str,
        until_ms: int = 0,
        *,
        is_final: bool = False,
        keeps_all: bool = False,
    ) -> None:
        """Set the password of any user. The one with the fingerprint ``replaced`` holds until ``until_ms``.

        The present hash only moves the end of a running overlap.

        Args:
            is_final: the settings of the members cannot bring the replaced password of the administrator back.
            keeps_all: no former password of the administrator is forgotten.

        Raises:
            CommandRefused: the user has another password by now, or cannot begin an overlap.
        """
        before, old = self.password_hash(user), self.old_passwords.get(user)
        if before is None or fingerprint(before) != replaced:
            raise CommandRefused(f"the password of '{user}' was changed by another request")
        if fingerprint(password_hash) == replaced:
            if old is None:
                raise CommandRefused(f"'{user}' has this password already: give a new one")
            self.old_passwords[user] = msgspec.structs.replace(old, until_ms=until_ms)
        else:
            self._keep_old_password(user, before, until_ms)
            if self.is_first_administrator(user):
                former = [*self.former_passwords, FormerPassword(before, may_return=not (until_ms or is_final))]
                self.former_passwords = former if keeps_all else former[-FORMER_PASSWORDS_COUNT_MAX:]
            self._store_hash(user, password_hash)
        self._review_logins()

    def retire_password(self, user: str, due_ms: int = 0) -> bool:
        """End the old password of a user; with ``due_ms``, only if that is its end. Return whether it has ended now."""
        old = self.old_passwords.get(user)
        if old is None or due_ms not in (0, old.until_ms):
            return False
        del self.old_passwords[user]
        self._review_logins()
        return True

    def rotate_key(self, key: bytes, until_ms: int) -> None:
        """Sign tokens with a new key. The present one holds until ``until_ms``; with 0, all earlier keys end at once.

        Raises:
            CommandRefused: there is no key yet, or an old one still holds.
        """
        if self.administrator is None:
            raise CommandRefused("there is no key yet, because the cluster has no administrator")
        if not until_ms:
            self.old_key, self._lapsed_keys = None, []
        elif self.old_key is not None:
            raise CommandRefused(t"an old key still holds: wait for its end, or run {action('signing-key retire')}")
        else:
            self.old_key = OldKey(self.administrator.token_key, until_ms)
        self.administrator = msgspec.structs.replace(self.administrator, token_key=key)
        self._review_logins()

    def retire_key(self, due_ms: int = 0) -> bool:
        """End the old key, like ``retire_password``."""
        if self.old_key is None or due_ms not in (0, self.old_key.until_ms):
            return False
        if due_ms:
            self._lapsed_keys = [*self._lapsed_keys, name_key(self.old_key.key)][-LAPSED_KEYS_COUNT_MAX:]
        self.old_key = None
        self._review_logins()
        return True

    def cut_off_ended(self, now_ms: int) -> None:
        """Stop the pushes to this node's connections whose login has ended."""
        labels = self._hub.access.list_labels()
        if ended := {each for each in labels if each and self.judge(read_label(each), now_ms).cause}:
            self._hub.access.end_logins(ended)

    def create_user(self, user: str, password_hash: str) -> None:
        """Create a user.

        Raises:
            CommandRefused: the user exists, or the limit of users is reached.
        """
        if self.password_hash(user) is not None:
            raise CommandRefused(f"user '{user}' already exist!")
        _check_limit("users", len(self._users), USERS_COUNT_MAX)
        self._users[user] = _User(password_hash)
        self._sync_user(user)

    def set_password(self, user: str, password_hash: str, old_password_hash: str = "") -> None:
        """Set a password and invalidate the tokens that were issued for the old one.

        Raises:
            CommandRefused: there is no such user, or ``old_password_hash`` is given and no longer current.
        """
        if user not in self._users:
            raise CommandRefused(f"user {user} not exist!")
        if old_password_hash and fingerprint(old_password_hash) != self.fingerprint(user):
            raise CommandRefused(f"the password of '{user}' was changed by another request: log in again")
        self._users[user].password_hash = password_hash
        self.old_passwords.pop(user, None)
        self._hub.access.end_tokens(user)

    def renew_hash(self, user: str, password_hash: str) -> None:
        """Store another hash of the same password. Raise ``CommandRefused`` if the user no longer has that password."""
        if fingerprint(password_hash) != self.fingerprint(user):
            raise CommandRefused(f"the password of '{user}' was changed by another request")
        if self.old_key is not None:  # a renewed hash keeps the seal of only one key
            raise CommandRefused("an old signing key still holds")
        self._store_hash(user, password_hash)

    def set_disabled(self, user: str, is_disabled: bool) -> None:
        """Refuse the logins and tokens of a user and close its connections, or accept them again.

        Raises:
            CommandRefused: there is no such user, or it is the last administrator.
        """
        if self.password_hash(user) is None:
            raise CommandRefused(f"user '{user}' not found!")
        if is_disabled:
            self._check_other_administrator(user)
            self.disabled.add(user)
            self.old_passwords.pop(user, None)
            self._hub.access.disconnect(user)
        else:
            self.disabled.discard(user)
        self._sync_user(user)

    def limit(self, role: str, networks: str) -> None:
        """Let the permissions of a role hold only in some networks. Raise ``CommandRefused`` for an unknown role."""
        if role not in self._roles:
            raise CommandRefused(f"role {role} not found!")
        self._roles[role].networks = networks
        self._sync_role(role)
        self._drop_if_unused(role)

    def remove_user(self, user: str) -> None:
        """Remove a user, if it exists. Raise ``CommandRefused`` for the last administrator."""
        if self.disabled:
            self._check_other_administrator(user)
        if (removed := self._users.pop(user, None)) is not None:
            self.disabled.discard(user)
            self.old_passwords.pop(user, None)
            for role in removed.roles:
                self._roles[role].users.remove(user)
                self._drop_if_unused(role)
            self._hub.access.remove_user(user)

    def bind(self, role: str, user: str, *, is_built_in: bool = False) -> None:
        """Give a user a role. ``is_built_in``: see ``BindRole``.

        Raises:
            CommandRefused: there is no such user, the user has the role already, or a limit is reached.
        """
        if user not in self._users:
            raise CommandRefused(f"user '{user}' not found!")
        roles = self._users[user].roles
        if role in roles:
            raise CommandRefused(f"user '{user}' already bound to the role '{role}'!")
        _check_limit(f"roles of {user}", len(roles), ROLES_PER_USER_MAX)
        if role not in self._roles:
            _check_limit("roles", len(self._roles), ROLES_COUNT_MAX)
        roles.add(role)
        if role == READER_ROLE:
            self._users[user].is_reader = is_built_in
        self._roles.setdefault(role, _Role()).users.add(user)
        self._sync_user(user)

    def unbind(self, role: str, user: str) -> None:
        """Take a role from a user.

        An empty ``user`` removes the role from all users, together with its permissions and access tokens.
        """
        if self.disabled and role == ADMINISTRATOR_ROLE:
            self._check_other_administrator(user)
        found = self._roles.get(role, _Role())
        users = {user} & found.users if user else set(found.users)
        found.users -= users
        for each in users:
            self._users[each].roles.remove(role)
            self._sync_user(each)
        if not user:
            self._removed_role = role, users | {each.user for each in self.tokens if each.role == role}
            found.permissions.clear()
            found.networks = ""
            self.tokens.remove_role(role)
            self._set_permissions(role, ())
        self._drop_if_unused(role)

    def permit(self, permission: Permission, *, creates_role: bool = False) -> None:
        """Grant a permission. Do nothing if the role has it already.

        Raises:
            CommandRefused: there is no such role and ``creates_role`` is not set, or a limit is reached.
        """
        role = self._roles.get(permission.role)
        if role is None:
            if not creates_role:
                raise CommandRefused(f"role {permission.role} not found!")
            _check_limit("roles", len(self._roles), ROLES_COUNT_MAX)
            role = _Role()
        if permission not in role.permissions:
            _check_limit(f"permissions of {permission.role}", len(role.permissions), PERMISSIONS_PER_ROLE_MAX)
            _check_limit(
                "permissions", sum(len(each.permissions) for each in self._roles.values()), PERMISSIONS_COUNT_MAX
            )
            role.permissions.add(permission)
            self._roles[permission.role] = role
            self._sync_role(permission.role)

    def forbid(self, permission: Permission) -> None:
        """Revoke a permission. Do nothing if the role does not have it."""
        role = self._roles.get(permission.role)
        if role is not None and permission in role.permissions:
            role.permissions.remove(permission)
            self._sync_role(permission.role)
            self._drop_if_unused(permission.role)

    def add_token(self, token: AccessToken) -> None:
        """Add an access token, and its role if necessary.

        Raises:
            CommandRefused: there is a valid token of this name, or a limit is reached.
        """
        if token.role and token.role not in self._roles:
            _check_limit("roles", len(self._roles), ROLES_COUNT_MAX)
        before = self.tokens.add(token)
        if token.role:
            self._roles.setdefault(token.role, _Role())
        if before is not None:
            self._drop_if_unused(before.role)

    def remove_token(self, name: str) -> bool:
        """Remove an access token and close its connections. Return False if there is no such token."""
        removed = self.tokens.remove(name)
        if removed is not None:
            self._drop_if_unused(removed.role)
        return removed is not None

    # --- snapshots

    def record(self) -> AccountsRecord:
        """Return the snapshot."""
        password_hashes = {name: user.password_hash for name, user in self._users.items()}
        readers = [name for name, user in self._users.items() if READER_ROLE in user.effective_roles()]
        return AccountsRecord(password_hashes, self._bindings(), self.permissions(), list(self.tokens), readers)

    def save(self) -> SavedAccounts:
        """Return the state for a snapshot."""
        return SavedAccounts(
            self.administrator,
            self.record(),
            sorted(self.disabled),
            self.role_networks(),
            dict(self.old_passwords),
            self.old_key,
            self._lapsed_keys,
            self.former_passwords,
            self.is_only_prepared,
            self.is_key_exposed,
        )

    def restore(self, saved: SavedAccounts) -> None:
        """Replace the state by that of a snapshot."""
        for name, before in self._users.items():
            password_hash = saved.accounts.password_hashes.get(name)
            if password_hash is None:
                self._hub.access.remove_user(name)
            elif fingerprint(password_hash) != fingerprint(before.password_hash) and name not in saved.old_passwords:
                self._hub.access.end_tokens(name)
        if saved.administrator is None and self.administrator is not None:
            self._hub.access.remove_user(self.administrator.user)
            self.administrator = None
        for name in self._roles:
            self._set_permissions(name, ())
        self._users = {name: _User(password_hash) for name, password_hash in saved.accounts.password_hashes.items()}
        self._roles = {}
        for role, user in saved.accounts.bindings:
            self._users[user].roles.add(role)
            self._roles.setdefault(role, _Role()).users.add(user)
        for user in saved.accounts.readers:
            self._users[user].is_reader = True
        for permission in saved.accounts.permissions:
            self._roles.setdefault(permission.role, _Role()).permissions.add(permission)
        for token in saved.accounts.tokens:
            if token.role:
                self._roles.setdefault(token.role, _Role())
        for role, networks in saved.role_networks.items():
            self._roles.setdefault(role, _Role()).networks = networks
        self.disabled = set(saved.disabled_users)
        for user in saved.disabled_users:
            self._hub.access.disconnect(user)
        for role in self._roles:
            self._sync_role(role)
        self.tokens.replace(saved.accounts.tokens)
        for user in self._users:
            self._sync_user(user)
        self.old_passwords, self.former_passwords = dict(saved.old_passwords), saved.former_administrator_passwords
        self.old_key, self._lapsed_keys = saved.old_signing_key, saved.lapsed_signing_keys
        self.is_only_prepared, self.is_key_exposed = saved.is_administrator_only_prepared, saved.is_signing_key_exposed
        if saved.administrator is not None:
            self.administrator = saved.administrator
            self._review_logins()
            self._sync_user(saved.administrator.user)

    # --- helpers

    def _keep_old_password(self, user: str, password_hash: str, until_ms: int) -> None:
        if not until_ms:
            self.old_passwords.pop(user, None)
            self._hub.access.end_tokens(user)
        elif user in self.disabled:
            raise CommandRefused(f"'{user}' is disabled, so its old password cannot stay: change it without an overlap")
        elif user in self.old_passwords:
            raise CommandRefused(t"an old password of '{user}' still holds: first run {action('user retire', user)}")
        else:
            sealed_by = self.list_seals(user)[fingerprint(password_hash)]
            self.old_passwords[user] = OldPassword(password_hash, sealed_by, until_ms)

    def _store_hash(self, user: str, password_hash: str) -> None:
        if self.administrator is not None and user == self.administrator.user:
            self.administrator = msgspec.structs.replace(self.administrator, password_hash=password_hash)
        else:
            self._users[user].password_hash = password_hash

    def _review_logins(self) -> None:
        self._hub.access.end_tokens(None)  # first, so that no thread gives an ended login to a further connection
        self.cut_off_ended(0)

    def _bindings(self) -> list[tuple[str, str]]:
        return [(name, user) for name, role in self._roles.items() for user in sorted(role.users)]

    def _drop_if_unused(self, name: str) -> None:
        role = self._roles.get(name)
        if role is not None and not (role.users or role.permissions or role.networks or self.tokens.has_role(name)):
            del self._roles[name]

    def _check_other_administrator(self, user: str) -> None:
        others = (each for each in self.users() if each != user and each not in self.disabled)
        if self.is_administrator(user) and not any(map(self.is_administrator, others)):
            remedy = f"first give another user the role {ADMINISTRATOR_ROLE}"
            raise CommandRefused(f"'{user}' is the last administrator who can log in: {remedy}")

    def _sync_user(self, user: str) -> None:
        roles = None if self.is_administrator(user) else list(self._roles_of(user))
        self._hub.access.set_user(user, [] if user in self.disabled else roles)
        self.on_new_rights()

    def _sync_role(self, role: str) -> None:
        self._set_permissions(role, self._roles[role].permissions, self._roles[role].networks)

    def _set_permissions(self, role: str, permissions: Iterable[Permission], networks: str = "") -> None:
        own = [(each.action, each.resource) for each in permissions]
        ranges = parse_networks(networks).list_ranges() if networks else None
        self._hub.access.set_role(_ORDINARY_READER_ROLE if role == READER_ROLE else role, own, ranges)
        self.on_new_rights()

    def _roles_of(self, user: str) -> Set[str]:
        found = self._users.get(user)
        if found is not None:
            return found.effective_roles()
        role = self.tokens.role_of(user)
        return {role} if role else self.external.roles_of(user)


def _check_limit(subject: str, count: int, count_max: int) -> None:
    if count >= count_max:
        raise CommandRefused(f"too many {subject}: {count}, at most {count_max} are allowed; remove some first")
