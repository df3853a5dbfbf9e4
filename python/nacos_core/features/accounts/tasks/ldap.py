"""Logins with an LDAP directory. They need ``nacos-core[ldap]``.

The directory checks each password; nothing of it is stored. A result is remembered for a minute, because some clients
send the password with every request.
"""

import logging
import ssl
from collections.abc import Callable
from typing import TYPE_CHECKING, Final
from urllib.parse import urlsplit

import msgspec
import trio

from nacos_core import limits
from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.common.wording import Parameter
from nacos_core.errors import SettingsError
from nacos_core.features.accounts.attempts import CheckedPasswords
from nacos_core.features.accounts.external import LDAP, roles_for, user_name
from nacos_core.features.accounts.identity import Password
from nacos_core.features.accounts.tasks.ldap_process import Answer, Question
from nacos_core.settings import Settings, is_loopback
from nacos_core.system.helper_programs import HelperProgram, has_interpreter

if TYPE_CHECKING:
    from nacos_core.system.services import RandomBytes
    from nacos_core.system.supervision import Starter

LDAP_SECONDS: Final = 5
"""Time limit of each request to a directory."""
LDAP_AT_ONCE_COUNT: Final = 4
LDAP_ENTRIES_MAX: Final = 1000
LDAP_REMEMBERED_SECONDS: Final = 60.0


_logger = logging.getLogger(__name__)

_LOGIN_SECONDS: Final = 2 * LDAP_SECONDS
"""Deadline of a whole login, including its wait for other logins."""
_NO_GROUP: Final = (
    "refused a login of %r: none of the groups %s is in --group-roles, where a group that is not directly below "
    "--ldap-group-base needs its distinguished name"
)

Identity = tuple[str, list[str]]
"""User name and roles."""


class Unavailable(Exception):
    """The directory did not answer, or refused the search."""


class Directory:
    """The directory of the settings.

    Raises:
        SettingsError: the library is missing, or the file of the authority cannot be used.
    """

    def __init__(
        self,
        settings: Settings,
        *,
        nursery: Starter,
        random_bytes: RandomBytes,
        process_events: Callable[[], None],
    ) -> None:
        try:
            import ldap  # noqa: F401 - so that a missing library is reported at the start
        except ImportError:
            raise SettingsError(t"{Parameter('ldap_url')} needs nacos-core[ldap]") from None
        if not has_interpreter():
            raise SettingsError(
                t"{Parameter('ldap_url')} needs a Python interpreter, which checks each login in a process"
            )
        if settings.ldap_ca_file is not None:
            try:
                ssl.create_default_context(cafile=settings.ldap_ca_file)
            except OSError as error:
                raise SettingsError(t"{Parameter('ldap_ca_file', str(settings.ldap_ca_file))}: {error}") from None
        self._settings = settings
        self._program = HelperProgram("nacos_core.features.accounts.tasks.ldap_process", "the check of a login")
        self._nursery = nursery
        self._process_events = process_events
        self._digests: Final = CheckedPasswords(random_bytes(limits.KEY_BYTES_MIN))
        self._known: dict[bytes, tuple[float, Identity | None]] = {}
        """End and result of the latest logins by their digests."""
        self._limiter = trio.CapacityLimiter(LDAP_AT_ONCE_COUNT)
        self._waiting = 0

    def recall(self, login: Password) -> tuple[Identity | None] | None:
        """Return the remembered result of a login in a tuple, or None if there is none."""
        until, result = self._known.get(self._digests.digest(login, LDAP), (0.0, None))
        return (result,) if trio.current_time() < until else None

    def check(self, login: Password, complete: Callable[[Identity | Unavailable | None], None]) -> bool:
        """Check a login in the background, then call ``complete``. Return False if too many logins are waiting."""
        if self._waiting >= limits.LOGINS_WAITING_MAX:
            return False
        self._waiting += 1
        self._nursery.start_soon(self._check, login, complete)
        return True

    async def _check(self, login: Password, complete: Callable[[Identity | Unavailable | None], None]) -> None:
        result: Identity | Unavailable | None
        try:
            result = await self._find_user(login)
        except Unavailable as error:
            _logger.warning("cannot check a login with %s: %s", self._settings.ldap_url, error)
            result = error
        else:
            if len(self._known) >= limits.PASSWORD_CACHE_COUNT_MAX:
                del self._known[next(iter(self._known))]
            until = trio.current_time() + LDAP_REMEMBERED_SECONDS
            self._known[self._digests.digest(login, LDAP)] = until, result
        finally:
            self._waiting -= 1
        complete(result)
        self._process_events()

    async def _find_user(self, login: Password) -> Identity | None:
        """Return name and roles of a user if the password is correct and a group has a role, otherwise None.

        Raises:
            Unavailable: the directory did not answer in time, or refused the search.
        """
        answer = Answer(problem=f"it did not answer within {_LOGIN_SECONDS} s")
        with trio.move_on_after(_LOGIN_SECONDS):
            async with self._limiter:
                answer = await _ask_process(self._program, _build_question(self._settings, login))
        if answer.problem:
            raise Unavailable(answer.problem)
        if answer.name is None:
            return None
        roles = roles_for(answer.groups, dict(self._settings.group_roles))
        if not roles:
            _logger.warning(_NO_GROUP, answer.name, answer.other_groups)
        return (user_name(LDAP, answer.name), roles) if roles else None


async def _ask_process(program: HelperProgram, question: Question) -> Answer:
    """Check a login in a new process. Cancellation ends the process, and its connections with it."""
    try:
        ended = await program.run(msgspec.json.encode(question))
    except OSError as error:
        return Answer(problem=f"cannot start a process: {error}")
    try:
        return msgspec.json.decode(ended.stdout, type=Answer)
    except DECODING_ERRORS:
        return Answer(problem=f"its process ended with status {ended.returncode}")


def _build_question(settings: Settings, login: Password) -> Question:
    address = urlsplit(settings.ldap_url)
    host = address.hostname or ""
    is_local = address.scheme == "ldap" and (host == "localhost" or is_loopback(host))
    return Question(
        user=login.user,
        password=login.password,
        url=settings.ldap_url,
        is_encrypted=not is_local or settings.ldap_ca_file is not None,
        ca_file=None if settings.ldap_ca_file is None else str(settings.ldap_ca_file),
        bind_dn=settings.ldap_bind_dn,
        bind_password=settings.ldap_password or "",
        user_base=settings.ldap_user_base,
        user_attribute=settings.ldap_user_attribute,
        group_base=settings.ldap_group_base,
        groups=[group for group, _ in settings.group_roles],
        entries_count_max=LDAP_ENTRIES_MAX,
        step_seconds=LDAP_SECONDS,
        total_seconds=_LOGIN_SECONDS,
    )
