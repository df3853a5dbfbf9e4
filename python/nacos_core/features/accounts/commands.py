"""Commands of the log for users, roles, permissions and access tokens."""

from typing import TYPE_CHECKING, Final

import msgspec

from nacos_core.features.accounts.access_tokens import AccessToken
from nacos_core.features.accounts.overlaps import format_utc, name_key
from nacos_core.features.accounts.sessions import EndedSessions
from nacos_core.features.accounts.state import Accounts, Administrator, Permission
from nacos_core.old_data.rules import rules_of
from nacos_core.replication.commands import Command, Parts, RawOutcome, ResourceKey, digest_of, md5

if TYPE_CHECKING:
    from nacos_core.replication.state_machine import StateMachine


class _OfUser(Command, frozen=True):
    """A change of one user."""

    user: str

    def parts(self, state: StateMachine) -> Parts:
        return (ResourceKey("user", name=self.user),)

    def describe(self) -> tuple[str, str] | None:
        return f"user {self.user}", ""

    def digest(self, state: StateMachine, now_ms: int) -> str | None:
        # The hash has a secret salt, so its digest does not help to guess the password.
        accounts = state[Accounts]
        return accounts.fingerprint(self.user) if accounts.password_hash(self.user) else None


class _OfPassword(_OfUser, frozen=True):
    """A change that stores a hash of ``passwords.py``."""

    password_hash: str


class _OfBinding(Command, frozen=True):
    """A change of the users of a role."""

    role: str
    user: str

    def parts(self, state: StateMachine) -> Parts:
        return (ResourceKey("role", name=self.role),)

    def describe(self) -> tuple[str, str]:
        return f"role {self.role}", f"user {self.user}" if self.user else "all users"

    def digest(self, state: StateMachine, now_ms: int) -> str | None:
        return _digest_of_role(state[Accounts], self.role)


class _OfPermission(Command, frozen=True):
    """A change of the permissions of a role."""

    role: str
    resource: str
    """``namespace:group:type/name``; ``*`` matches any text."""
    action: str
    """r, w, rw, v, u or o."""

    def parts(self, state: StateMachine) -> Parts:
        return (ResourceKey("role", name=self.role),)

    def describe(self) -> tuple[str, str]:
        return f"role {self.role}", f"{self.action} {self.resource}"

    def digest(self, state: StateMachine, now_ms: int) -> str | None:
        return _digest_of_role(state[Accounts], self.role)


class SetAdministrator(_OfPassword, frozen=True, tag="administrator.set"):
    """Set the only administrator.

    ``token_key`` signs tokens. All nodes of the cluster share it, and a new key invalidates all tokens.
    """

    need = "nothing"

    token_key: bytes
    only_if_none: bool = False
    """Refuse the command if there is an administrator."""

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        administrator = Administrator(self.user, self.password_hash, self.token_key)
        state[Accounts].set_administrator(administrator, only_if_none=self.only_if_none)
        return None


class CreateUser(_OfPassword, frozen=True, tag="user.create"):
    """Create a user without permissions. Refused if the name exists."""

    need = "reserve"

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        state[Accounts].create_user(self.user, self.password_hash)
        return None


class SetPassword(_OfPassword, frozen=True, tag="user.password"):
    """Change the password of a user and invalidate tokens issued for the old one.

    Refused if the user does not exist.
    """

    need = "nothing"

    old_password_hash: str = ""
    """Refuse the command if the user has another password by now; empty: do not check."""

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        state[Accounts].set_password(self.user, self.password_hash, self.old_password_hash)
        return None


class SetAdministratorPassword(_OfUser, frozen=True, tag="administrator.password"):
    """Change the password of the administrator, and end only its own logins."""

    need = "nothing"
    shown_tag = "administrator.set"

    password_hash: str
    replaced: str
    """Refuse the command unless the present password has this fingerprint."""
    spare_key: bytes
    """Empty, and without effect. It keeps its place, because the fields of a command are positional."""
    is_final: bool = False
    """A person has ordered the change, so no setting of a member may undo it."""

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        is_new = rules_of(state).keeps_former_passwords
        state[Accounts].replace_password(
            self.user, self.password_hash, self.replaced, is_final=self.is_final and is_new, keeps_all=is_new
        )
        return None


class RotatePassword(_OfUser, frozen=True, tag="user.rotate"):
    """Change the password of a user, and keep the old one and its logins for a time."""

    need = "nothing"

    password_hash: str
    replaced: str
    """Refuse the command unless the present password has this fingerprint."""
    until_ms: int

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        keeps_all = rules_of(state).keeps_former_passwords
        state[Accounts].replace_password(
            self.user, self.password_hash, self.replaced, self.until_ms, keeps_all=keeps_all
        )
        return None

    def describe(self) -> tuple[str, str]:
        return f"user {self.user}", f"the old password holds until {format_utc(self.until_ms)}"


class RetirePassword(_OfUser, frozen=True, tag="user.retire"):
    """End the old password of a user. The outcome tells whether there was one."""

    need = "nothing"

    due_ms: int = 0
    """The end of the overlap, if that is the reason."""

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        return state[Accounts].retire_password(self.user, self.due_ms)


class _OfKey(Command, frozen=True):
    """A change of the keys of tokens."""

    need = "nothing"

    def parts(self, state: StateMachine) -> Parts:
        return (ResourceKey("user"),)

    def describe(self) -> tuple[str, str]:
        return "signing key", ""

    def digest(self, state: StateMachine, now_ms: int) -> str | None:
        administrator = state[Accounts].administrator
        return None if administrator is None else name_key(administrator.token_key)


class RotateSigningKey(_OfKey, frozen=True, tag="signing-key.rotate"):
    """Sign tokens with a new key."""

    token_key: bytes
    until_ms: int
    """The end of the old key. 0: it has leaked, so its connections lose their pushes too."""

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        state[Accounts].rotate_key(self.token_key, self.until_ms)
        if 0 < self.until_ms <= now_ms:
            state[Accounts].retire_key(self.until_ms)
        return None

    def describe(self) -> tuple[str, str]:
        end = f"holds until {format_utc(self.until_ms)}" if self.until_ms else "has ended at once"
        return "signing key", f"the old key {end}"


class RetireSigningKey(_OfKey, frozen=True, tag="signing-key.retire"):
    """End the old key. The outcome tells whether there was one."""

    due_ms: int = 0
    """The end of the overlap, if that is the reason."""

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        return state[Accounts].retire_key(self.due_ms)


class RenewHash(_OfPassword, frozen=True, tag="user.rehash"):
    """Store a hash of the same password in the present scheme. Tokens stay valid."""

    need = "nothing"

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        state[Accounts].renew_hash(self.user, self.password_hash)
        return None

    def describe(self) -> None:
        return None


class RemoveUser(_OfUser, frozen=True, tag="user.remove"):
    """Remove a user and its role bindings. Removing a missing one has no effect."""

    need = "nothing"

    def parts(self, state: StateMachine) -> Parts:
        return ResourceKey("user", name=self.user), ResourceKey("role")

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        state[Accounts].remove_user(self.user)
        return None


class DisableUser(_OfUser, frozen=True, tag="user.disable"):
    """Refuse the logins and tokens of a user. Refused for an unknown user, and for the last administrator."""

    need = "nothing"

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        state[Accounts].set_disabled(self.user, True)
        return None


class EnableUser(_OfUser, frozen=True, tag="user.enable"):
    """Accept a disabled user again."""

    need = "nothing"

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        state[Accounts].set_disabled(self.user, False)
        return None


class EndSession(_OfUser, frozen=True, tag="session.end"):
    """Refuse one token of a user."""

    need = "nothing"

    expires_ms: int
    token_digest: bytes

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        state[EndedSessions].add(self.user, self.expires_ms, self.token_digest, now_ms)
        return None


class LimitRole(Command, frozen=True, tag="role.limit"):
    """Let the permissions of a role hold only in some networks. Refused if the role does not exist."""

    need = "reserve"

    role: str
    networks: str
    """Separated by commas. Empty: everywhere."""

    def parts(self, state: StateMachine) -> Parts:
        return (ResourceKey("role", name=self.role),)

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        state[Accounts].limit(self.role, self.networks)
        return None

    def describe(self) -> tuple[str, str]:
        return f"role {self.role}", self.networks or "any"


class BindRole(_OfBinding, frozen=True, tag="role.bind"):
    """Assign a role to a user and create the role if necessary. Refused if the user does not exist or has the role."""

    need = "reserve"

    is_built_in: bool = False
    """The role is the built-in ROLE_READ_ALL. In logs of the first release, that name belongs to an ordinary role."""

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        state[Accounts].bind(self.role, self.user, is_built_in=self.is_built_in)
        return None


class UnbindRole(_OfBinding, frozen=True, tag="role.unbind"):
    """Remove a role from a user. If ``user`` is empty, remove the role from all users and delete its permissions."""

    need = "nothing"

    def parts(self, state: StateMachine) -> Parts:
        return ResourceKey("role", name=self.role), ResourceKey("token")

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        state[Accounts].unbind(self.role, self.user)
        return None


class PermitRole(_OfPermission, frozen=True, tag="permission.add"):
    """Add a permission to a role. Refused if the role does not exist, unless ``creates_role`` is set."""

    need = "reserve"

    creates_role: bool = False

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        state[Accounts].permit(Permission(self.role, self.resource, self.action), creates_role=self.creates_role)
        return None


class ForbidRole(_OfPermission, frozen=True, tag="permission.remove"):
    """Remove exactly this permission from a role. A missing one has no effect."""

    need = "nothing"

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        state[Accounts].forbid(Permission(self.role, self.resource, self.action))
        return None


class AddToken(Command, frozen=True, tag="token.add"):
    """Add an access token, and its role if necessary. Refused if there is a valid token of this name."""

    need = "reserve"

    name: str
    role: str
    """Empty: it has no permissions."""
    secret_digest: bytes
    """Digest of the secret, which only the creator knows."""
    expires_ms: int

    def parts(self, state: StateMachine) -> Parts:
        return ResourceKey("token", name=self.name), ResourceKey("role")

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        state[Accounts].add_token(AccessToken(self.name, self.role, self.secret_digest, now_ms, self.expires_ms))
        return None

    def describe(self) -> tuple[str, str]:
        return f"token {self.name}", f"role {self.role}" if self.role else ""

    def digest(self, state: StateMachine, now_ms: int) -> str | None:
        return digest_of([each for each in state[Accounts].tokens if each.name == self.name])


class RemoveToken(Command, frozen=True, tag="token.remove"):
    """Remove an access token. The outcome tells whether it existed.

    It needs no version: a member that does not know it has no tokens, and a revocation must never wait for an upgrade.
    """

    need = "nothing"

    name: str

    def parts(self, state: StateMachine) -> Parts:
        return ResourceKey("token", name=self.name), ResourceKey("role")

    def apply(self, state: StateMachine, index: int, now_ms: int) -> RawOutcome:
        return state[Accounts].remove_token(self.name)

    def describe(self) -> tuple[str, str]:
        return f"token {self.name}", ""

    def digest(self, state: StateMachine, now_ms: int) -> str | None:
        return digest_of([each for each in state[Accounts].tokens if each.name == self.name])


def _digest_of_role(accounts: Accounts, role: str) -> str | None:
    users = [user for name, user in accounts.bindings() if name == role]
    permissions = [each for each in accounts.permissions() if each.role == role]
    users += [each.user for each in accounts.tokens if each.role == role]
    return md5(msgspec.json.encode((users, permissions))) if users or permissions else None


COMMANDS: Final = (
    SetAdministrator,
    CreateUser,
    SetPassword,
    SetAdministratorPassword,
    RotatePassword,
    RetirePassword,
    RotateSigningKey,
    RetireSigningKey,
    RenewHash,
    RemoveUser,
    DisableUser,
    EnableUser,
    EndSession,
    LimitRole,
    BindRole,
    UnbindRole,
    PermitRole,
    ForbidRole,
    AddToken,
    RemoveToken,
)
