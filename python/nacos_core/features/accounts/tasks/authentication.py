"""Authentication of requests: tokens at once, passwords after a slow hash that runs in a thread."""

import base64
import logging
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from math import ceil
from typing import TYPE_CHECKING, Final, Protocol

import trio

from nacos_core import _core, limits
from nacos_core._core import GrpcRequest, HttpRequest, Hub
from nacos_core.common.wording import action
from nacos_core.errors import NotReady
from nacos_core.features.accounts.access_tokens import digest_of, is_secret
from nacos_core.features.accounts.attempts import Attempt, CheckedPasswords, FailedLogins, LoginBacklog, LoginQueue
from nacos_core.features.accounts.commands import EndSession
from nacos_core.features.accounts.identity import ACCOUNT_PATHS, Identity, Password, Token, read_identity
from nacos_core.features.accounts.limits import EXTERNAL_TOKEN_TTL_SECONDS, UNCHECKED_TTL_SECONDS
from nacos_core.features.accounts.login_uses import ACTIVE_MS, RECHECK_MS, LoginUses, Use
from nacos_core.features.accounts.overlaps import Login
from nacos_core.features.accounts.rules import AccountRefused
from nacos_core.features.accounts.sessions import EndedSessions
from nacos_core.features.accounts.state import Accounts
from nacos_core.features.accounts.tasks.hash_renewal import HashRenewal
from nacos_core.features.accounts.tasks.logins import Logins
from nacos_core.features.accounts.tasks.oidc import Provider
from nacos_core.features.accounts.tasks.token_expiry import run_token_expiry
from nacos_core.features.accounts.tokens import TOKEN_EXPIRED, Claims, TokenRefused, Tokens, read_claims
from nacos_core.limits import KEY_BYTES_MIN
from nacos_core.server.access_notes import LOGIN, name_subject
from nacos_core.server.feature import Basis
from nacos_core.system.clock import WallClock
from nacos_core.system.services import RandomBytes
from nacos_core.system.stalls import PASSWORD_CHECKS

if TYPE_CHECKING:
    from nacos_core.features.accounts.tasks.ldap import Directory, Unavailable
    from nacos_core.features.accounts.tasks.ldap import Identity as ExternalIdentity

    class CheckPassword(Protocol):
        """Checks a password in a thread. Returns False, and never calls ``complete``, if too many are waiting."""

        def __call__(self, login: Password, complete: Callable[[str], None]) -> bool: ...


LOGIN_RETRY_SECONDS: Final = 1
_SESSION_ID_CHARACTERS: Final = 12
_GONE: Final = "gone"
"""Stands for a key or a password that the cluster no longer has."""


@dataclass(frozen=True, slots=True)
class _Waiter:
    """A request that waits for the result of a password check."""

    right: Callable[[Login], None]
    wrong: Callable[[], None]
    busy: Callable[[int], None]


UNKNOWN_USER = "user not found!"
"""Reason for missing and for wrong credentials alike."""

_JAVA_SESSION_SECONDS_MIN: Final = 120
"""Java 3 may renew a login in the last fifteenth of its life, and checks that only every 5 s."""

_logger = logging.getLogger(__name__)


class Authenticator:
    """Authenticates the requests whose credentials the core has not seen before.

    Args:
        tokens: returns the current issuer of tokens; None until this node knows the administrator.
        random_bytes: returns the given number of random bytes.
        provider: OpenID Connect provider of browsers.
        directory: checks passwords of users that the cluster does not store.
        renew_hash: takes each correct password of a stored user.
    """

    def __init__(
        self,
        *,
        hub: Hub,
        tokens: Callable[[], Tokens | None],
        checked_passwords: CheckedPasswords,
        check_password: CheckPassword,
        accounts: Accounts,
        wall_clock: WallClock,
        now: Callable[[], float],
        random_bytes: RandomBytes,
        provider: Provider | None = None,
        directory: Directory | None = None,
        ended: EndedSessions | None = None,
        session_seconds: int = limits.SESSION_SECONDS,
        renew_hash: Callable[[Password], None] = lambda login: None,
    ) -> None:
        self._renew_hash = renew_hash
        self._ended = ended or EndedSessions(hub)
        self._session_seconds = session_seconds
        self.external_seconds = min(session_seconds, EXTERNAL_TOKEN_TTL_SECONDS)
        """The life of a session of an external user."""
        self._hub = hub
        self._tokens = tokens
        self._checked_passwords = checked_passwords
        self._check_password = check_password
        self.accounts = accounts
        self._wall_clock = wall_clock
        self._now = now
        self._random_bytes = random_bytes
        self.provider = provider
        """None: browsers cannot sign in with OpenID Connect."""
        self._directory = directory
        self.uses: Final = LoginUses(lambda login: accounts.judge(login, wall_clock()).cause is not None)
        self.latest_expiry_ms = 0
        """Of the tokens that this node has issued or accepted. Sessions may have been longer before its start."""
        self._failed = FailedLogins()
        self._slow_lane = LoginQueue()
        self._backlogs = {each: LoginBacklog() for each in (None, directory)}
        """One for stored passwords, and one for the directory."""
        self._being_checked: dict[Password, list[_Waiter]] = {}
        """Requests that wait for the same hash: some clients send a password with each of many requests."""

    @property
    def has_administrator(self) -> bool:
        """See ``Guard``."""
        return self.accounts.administrator is not None

    def admit(
        self,
        request: HttpRequest | GrpcRequest,
        *,
        parameters: Mapping[str, str],
        refuse: Callable[[str], None],
        busy: Callable[[int], None],
    ) -> None:
        """Hand the request back to the core with its user, now or once the password is checked, or refuse it."""
        self._identify(request, _identity(request, parameters), partial(self._proceed, request), refuse, busy)

    def admit_open(self, request: HttpRequest | GrpcRequest, parameters: Mapping[str, str]) -> None:
        """See ``Guard``."""
        proceed = partial(self._proceed, request, is_open=True)

        def pass_without_user(_reason: str) -> None:
            self._note_ended(request)
            proceed("")

        self._identify(request, _identity(request, parameters), proceed, pass_without_user, lambda _: proceed(""))

    def note_ended_login(self, request: HttpRequest | GrpcRequest) -> bool:
        """See ``Guard``."""
        if (login := self._note_ended(request)) is not None:
            subject = name_subject(request, "a new login", user=login.user, kind="login")
            self._hub.access.note_need(subject, self._wall_clock(), is_refused=True)
        return login is not None

    def find_end_cause(self, request: HttpRequest) -> str | None:
        """See ``Guard``."""
        identity = _identity(request, request.parameters)
        if is_secret(_read_secret(identity)):
            return "access-token"
        login = self._recognize(identity)
        if isinstance(identity, Password) and self.accounts.password_hash(identity.user) is not None:
            login = Login(identity.user, fingerprint=_GONE)  # former passwords are not kept, so any wrong one counts
        return login and self.accounts.judge(login, self._wall_clock()).cause

    def build_end_session(self, request: HttpRequest) -> EndSession:
        """Build the command that ends the session of a request. Raise ``AccountRefused`` if it has none."""
        identity = _identity(request, request.parameters)
        if isinstance(identity, Token) and (tokens := self._find_signer(identity.text)) is not None:
            with suppress(TokenRefused):
                claims = tokens.check(identity.text, self._wall_clock())
                return EndSession(claims.sub, claims.exp * 1000, digest_of(identity.text))
        raise AccountRefused(t"the request has no token of a login; {action('token remove')} ends an access token")

    def _identify(
        self,
        request: HttpRequest | GrpcRequest,
        identity: Identity,
        proceed: Callable[[str], None],
        refuse: Callable[[str], None],
        busy: Callable[[int], None],
    ) -> None:
        def accept(login: Login, expires_ms: int = 0) -> None:
            if isinstance(identity, Token):  # the core knows no passwords
                until_ms = self._limit_to_overlaps(login, expires_ms)
                if login.key_id and _is_http_application(request):
                    until_ms = min(until_ms, self._wall_clock() + RECHECK_MS)
                self._hub.access.allow_token(identity.text, login.user, until_ms, login.label)
            self._note_use(request, login, Use(expires_ms=expires_ms))
            proceed(login.user)

        access_token = self.accounts.tokens.find(_read_secret(identity))
        if access_token is not None:
            self.accounts.tokens.note_use(access_token, self._wall_clock())
            if access_token.is_expired(self._wall_clock()):
                refuse(TOKEN_EXPIRED)
            else:
                accept(Login(access_token.user), access_token.expires_ms)
            return
        match identity:
            case Token(text):
                tokens = self._find_signer(text)
                if tokens is None:
                    busy(LOGIN_RETRY_SECONDS)
                    return
                try:
                    login, expires_ms = self._check_token(tokens, text)
                except TokenRefused as refusal:
                    refuse(str(refusal))
                    return
                self.latest_expiry_ms = max(self.latest_expiry_ms, expires_ms)
                accept(login, expires_ms)
            case Password():
                self._check(identity, request.remote_ip, right=accept, wrong=partial(refuse, UNKNOWN_USER), busy=busy)
            case None:
                refuse(UNKNOWN_USER)

    def _find_old_signer(self) -> Tokens | None:
        old = self.accounts.old_key
        return Tokens(old.key) if old is not None and old.until_ms > self._wall_clock() else None

    def _find_signer(self, token: str) -> Tokens | None:
        """Return the old key if it has signed a token, and otherwise the present one."""
        old = self._find_old_signer()
        return old if old is not None and old.has_signed(token) else self._tokens()

    def _check_token(self, tokens: Tokens, text: str) -> tuple[Login, int]:
        """Return the login of a token and its expiry, or raise ``TokenRefused``."""
        claims = tokens.check(text, self._wall_clock())
        login, expires_ms = self._read_login(tokens, claims), claims.exp * 1000
        if self._ended.has(claims.sub, expires_ms, digest_of(text)):
            raise TokenRefused(TOKEN_EXPIRED)
        if claims.roles is not None and not self.accounts.external.admit(claims.sub, claims.roles, expires_ms):
            raise TokenRefused(TOKEN_EXPIRED)
        if self.accounts.judge(login, self._wall_clock()).cause:
            raise TokenRefused(UNKNOWN_USER)
        return login, expires_ms

    def _read_login(self, tokens: Tokens, claims: Claims) -> Login:
        if claims.roles is not None:
            return Login(claims.sub, tokens.key_id)
        seals = self.accounts.list_seals(claims.sub)
        return Login(claims.sub, tokens.key_id, next((it for it in seals if tokens.is_of(claims, seals[it])), _GONE))

    def _limit_to_overlaps(self, login: Login, until_ms: int) -> int:
        """Return the end of a login's old password or key, if that comes first."""
        verdict = self.accounts.judge(login, 0)
        if verdict.has_old_password:
            until_ms = min(until_ms, self.accounts.old_passwords[login.user].until_ms)
        if verdict.has_old_key and self.accounts.old_key is not None:
            until_ms = min(until_ms, self.accounts.old_key.until_ms)
        return until_ms

    def _note_use(self, request: HttpRequest | GrpcRequest, login: Login, use: Use) -> None:
        use.last_ms = self._wall_clock()
        if isinstance(request, _core.GrpcRequest):
            self._hub.access.note_login(request.connection, None if use.was_refused else login.user, login.label)
        elif _is_http_application(request):
            use.active_until_ms = use.last_ms + ACTIVE_MS
        asker = request.asker
        self.uses.note(asker.application, asker.address or request.remote_ip, login, use)

    def _note_ended(self, request: HttpRequest | GrpcRequest) -> Login | None:
        """Note and return the login of a request, if it seems to have been valid once."""
        identity = _identity(request, request.parameters if isinstance(request, _core.HttpRequest) else {})
        login = None if request.is_from_tool else self._recognize(identity)
        if login is None or not self.accounts.judge(login, self._wall_clock()).cause:
            return None
        self._note_use(request, login, Use(was_refused=True))
        return login

    def _recognize(self, identity: Identity) -> Login | None:
        """Return the login of a refused token. Only reports may use it: without its key, its content is a claim."""
        access_tokens, secret = self.accounts.tokens, _read_secret(identity)
        if access_token := access_tokens.find(secret) or access_tokens.find_removed(secret, self._wall_clock()):
            return Login(access_token.user, expired_ms=access_token.expires_ms)
        if not isinstance(identity, Token) or (claims := read_claims(identity.text)) is None:
            return None
        tokens, is_stored = self._find_signer(identity.text), self.accounts.password_hash(claims.sub) is not None
        expired_ms = claims.exp * 1000 if 0 < claims.exp * 1000 <= self._wall_clock() else 0
        if tokens is not None and tokens.has_signed(identity.text) and (is_stored or claims.roles is not None):
            return self._read_login(tokens, claims)._replace(expired_ms=expired_ms)
        return Login(claims.sub, _GONE, expired_ms=expired_ms) if is_stored else None

    def login(
        self,
        login: Password,
        address: str,
        *,
        welcome: Callable[[str, str, int], None],
        refuse: Callable[[], None],
        busy: Callable[[int], None],
    ) -> None:
        """Call ``welcome`` with the user name, a token and its life in seconds if the password is right."""

        def issue(right: Login) -> None:
            tokens, user, now_ms, seconds = self._tokens(), right.user, self._wall_clock(), self._session_seconds
            assert tokens is not None, "passwords are only checked once the administrator is known"
            self.latest_expiry_ms = max(self.latest_expiry_ms, now_ms + seconds * 1000)
            if not right.fingerprint:
                roles = sorted(self.accounts.external.roles_of(user))
                welcome(user, self.issue_external(user, roles), self.external_seconds)
                return
            sealed_by = self.accounts.list_seals(user)[right.fingerprint]
            token = tokens.issue(
                user, now_ms, sealed_by, seconds=seconds, id=self.random_text()[:_SESSION_ID_CHARACTERS]
            )
            # Clients renew a login after nine tenths of its life. Without a minimum, they would do so ever faster.
            left_seconds = (self._limit_to_overlaps(right, now_ms + seconds * 1000) - now_ms) // 1000
            welcome(user, token, min(seconds, max(left_seconds, UNCHECKED_TTL_SECONDS)))

        self._check(login, address, right=issue, wrong=refuse, busy=busy)

    def issue_external(self, user: str, roles: list[str]) -> str:
        """Return a token for a user of the provider or the directory."""
        tokens, now_ms = self._tokens(), self._wall_clock()
        assert tokens is not None, "nobody can sign in before the administrator is known"
        self.accounts.external.admit(user, roles, now_ms + self.external_seconds * 1000)
        id = self.random_text()[:_SESSION_ID_CHARACTERS]
        return tokens.issue_external(user, now_ms, roles, seconds=self.external_seconds, id=id)

    def random_text(self) -> str:
        """Return a text that nobody can guess."""
        return base64.urlsafe_b64encode(self._random_bytes(KEY_BYTES_MIN)).rstrip(b"=").decode()

    def sign(self, purpose: str, content: bytes) -> str:
        """Return a signed text for ``read``, which any member accepts."""
        tokens = self._tokens()
        if tokens is None:
            raise NotReady("the administrator is not known yet, try again later")
        return tokens.sign_note(purpose, content)

    def read(self, purpose: str, text: str) -> bytes | None:
        """Return the content of a text that was signed for this purpose; None if it is not valid."""
        notes = (each.read_note(purpose, text) for each in (self._tokens(), self._find_old_signer()) if each)
        return next((each for each in notes if each is not None), None)

    def _check(
        self,
        login: Password,
        address: str,
        *,
        right: Callable[[Login], None],
        wrong: Callable[[], None],
        busy: Callable[[int], None],
    ) -> None:
        """Check a password. One that was checked before costs no hash and is not limited."""
        waiter = _Waiter(right, wrong, busy)
        directory = None if self.accounts.password_hash(login.user) else self._directory
        if directory is not None:
            remembered = directory.recall(login)
            if remembered is not None:
                self._answer_external([waiter], remembered[0])
                return
        elif (matched := self._recall(login)) is not None:
            self._answer_stored([waiter], login, matched)
            return
        if login in self._being_checked:
            self._being_checked[login].append(waiter)
            return
        attempt = Attempt(login, address, has_turn=self._failed.wait_seconds(address, login.user, self._now()) > 0)
        if (wait_seconds := self._wait_seconds(login, address)) > 0:
            busy(ceil(wait_seconds))
        elif self._start_check(login, address, directory) or (
            self.has_administrator and self._backlogs[directory].add(attempt)
        ):
            self._being_checked[login] = [waiter]
        else:
            busy(LOGIN_RETRY_SECONDS)

    def _recall(self, login: Password) -> str | None:
        """Return the fingerprint of the matching password; empty if none matches, and None if that is not known."""
        known = {it: self._checked_passwords.recall(login, it) for it in self._list_fingerprints(login.user)}
        return next((it for it, is_right in known.items() if is_right), None if None in known.values() else "")

    def _list_fingerprints(self, user: str) -> list[str]:
        return list(self.accounts.list_seals(user)) or [self.accounts.fingerprint(user)]

    def _start_next(self, directory: Directory | None) -> None:
        """Give the place of a finished check to a waiting login. Its address may have reached a limit meanwhile."""
        while (attempt := self._backlogs[directory].take()) is not None:
            wait_seconds = 0.0 if attempt.has_turn else self._wait_seconds(attempt.login, attempt.address)
            if not wait_seconds and self._start_check(attempt.login, attempt.address, directory):
                return
            self._put_off(attempt.login, wait_seconds)

    def _put_off(self, login: Password, wait_seconds: float = 0.0) -> None:
        for waiter in self._being_checked.pop(login):
            waiter.busy(max(LOGIN_RETRY_SECONDS, ceil(wait_seconds)))

    def _start_check(self, login: Password, address: str, directory: Directory | None) -> bool:
        if directory is None:
            return self._check_password(
                login, partial(self._checked, login, address, self._list_fingerprints(login.user))
            )
        return directory.check(login, partial(self._checked_external, login, address))

    def _wait_seconds(self, login: Password, address: str) -> float:
        now = self._now()
        if self._failed.wait_seconds(address, login.user, now) == 0:
            return 0.0
        digest = self._checked_passwords.digest(login, self.accounts.fingerprint(login.user))
        return self._slow_lane.wait_seconds(address, digest, now)

    def _count(self, login: Password, address: str, is_right: bool) -> None:
        if is_right:
            self._failed.succeeded(address, login.user)
        else:
            self._failed.failed(address, login.user, self._now())

    def _checked(self, login: Password, address: str, fingerprints: list[str], matched: str) -> None:
        self._count(login, address, bool(matched))
        self._start_next(None)
        decided = [matched] if matched else fingerprints
        for each in decided:
            self._checked_passwords.remember(login, each, is_right=bool(matched))
        self._answer_stored(self._being_checked.pop(login), login, matched)

    def _answer_stored(self, waiters: list[_Waiter], login: Password, matched: str) -> None:
        if matched == self.accounts.fingerprint(login.user):
            self._renew_hash(login)
        self._answer(waiters, Login(login.user, fingerprint=matched) if matched else None)

    def _checked_external(self, login: Password, address: str, result: ExternalIdentity | Unavailable | None) -> None:
        if isinstance(result, Exception):
            self._put_off(login)
            while (attempt := self._backlogs[self._directory].take()) is not None:  # each would wait for its timeout
                self._put_off(attempt.login)
            return
        self._count(login, address, result is not None)
        self._start_next(self._directory)
        self._answer_external(self._being_checked.pop(login), result)

    def _answer_external(self, waiters: list[_Waiter], result: ExternalIdentity | None) -> None:
        if result is None:
            self._answer(waiters, None)
            return
        user, roles = result
        self.accounts.external.admit(user, roles, self._wall_clock() + self.external_seconds * 1000)
        self._answer(waiters, Login(user))

    def _answer(self, waiters: list[_Waiter], login: Login | None) -> None:
        for waiter in waiters:
            if login is None or self.accounts.judge(login, self._wall_clock()).cause:
                waiter.wrong()
            else:
                waiter.right(login)

    def _proceed(self, request: HttpRequest | GrpcRequest, user: str, *, is_open: bool = False) -> None:
        if user and not is_open and not request.is_from_tool:
            self._hub.access.note_first_use(name_subject(request, LOGIN, user=user), self._wall_clock())
        self._hub.connections.proceed(request.connection, request.call, user, self._wall_clock(), is_open=is_open)


def _read_secret(identity: Identity) -> str:
    """Return the text that may be an access token: a token, or the password of any user."""
    match identity:
        case Token(secret) | Password(_, secret):
            return secret
        case None:
            return ""


def _is_http_application(request: HttpRequest | GrpcRequest) -> bool:
    """Return whether a program may go on sending this request. Those that manage accounts do not."""
    return isinstance(request, _core.HttpRequest) and not (
        request.is_from_tool or request.path.startswith(ACCOUNT_PATHS)
    )


def _identity(request: HttpRequest | GrpcRequest, parameters: Mapping[str, str]) -> Identity:
    headers = {name.lower(): value for name, value in request.headers.items()}
    return read_identity(headers, parameters, request.path if isinstance(request, _core.HttpRequest) else "")


def make_authenticator(basis: Basis, accounts: Accounts) -> Authenticator:
    """Return the authenticator of a node."""
    settings, nursery, wall_clock = basis.settings, basis.tasks("logins"), basis.wall_clock
    logins = Logins(
        nursery=nursery,
        accounts=accounts,
        process_events=basis.process_events,
        record_wait=partial(basis.stalls.record_delay, PASSWORD_CHECKS, is_specific=False),
        run_in_thread=basis.run_in_thread,
    )
    nursery.start_soon(partial(run_token_expiry, accounts=accounts, wall_clock=wall_clock))
    provider = directory = None
    if settings.oidc_issuer:
        from nacos_core.features.accounts.tasks.oidc import Provider

        provider = Provider(settings)
    if settings.ldap_url:
        from nacos_core.features.accounts.tasks.ldap import Directory

        directory = Directory(
            settings, nursery=nursery, random_bytes=basis.random_bytes, process_events=basis.process_events
        )
    if settings.session_seconds < _JAVA_SESSION_SECONDS_MIN:
        _logger.warning(
            "with --session-seconds below %d, Java clients may renew their login too late, and requests then fail",
            _JAVA_SESSION_SECONDS_MIN,
        )
    return Authenticator(
        hub=basis.hub,
        tokens=logins.tokens,
        checked_passwords=CheckedPasswords(basis.random_bytes(limits.KEY_BYTES_MIN)),
        check_password=logins.check,
        accounts=accounts,
        wall_clock=wall_clock,
        now=trio.current_time,
        random_bytes=basis.random_bytes,
        provider=provider,
        directory=directory,
        ended=basis.state[EndedSessions],
        session_seconds=settings.session_seconds,
        renew_hash=HashRenewal(basis, logins).offer,
    )
