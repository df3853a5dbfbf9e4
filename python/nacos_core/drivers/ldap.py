"""Logins with an LDAP directory. They need ``nacos-core[ldap]``.

The directory checks each password; nothing of it is stored. A result is remembered for a minute, because some clients
send the password with every request.
"""

import logging
import ssl
from collections.abc import Callable
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final
from urllib.parse import urlsplit

import trio

from nacos_core import limits
from nacos_core.auth.attempts import CheckedPasswords
from nacos_core.auth.external import LDAP, roles_for, user_name
from nacos_core.errors import SettingsError
from nacos_core.settings import is_loopback

if TYPE_CHECKING:
    from nacos_core.auth.identity import Password
    from nacos_core.runtime import RandomBytes
    from nacos_core.settings import Settings
    from nacos_core.system.supervision import Starter

_logger = logging.getLogger(__name__)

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
        settings: "Settings",
        *,
        nursery: "Starter",
        random_bytes: "RandomBytes",
        process_events: Callable[[], None],
    ) -> None:
        try:
            import ldap  # noqa: F401 - so that a missing library is reported at the start
        except ImportError:
            raise SettingsError("--ldap-url needs nacos-core[ldap]") from None
        if settings.ldap_ca_file is not None:
            try:
                ssl.create_default_context(cafile=settings.ldap_ca_file)
            except OSError as error:
                raise SettingsError(f"--ldap-ca-file {settings.ldap_ca_file}: {error}") from None
        self._settings = settings
        self._nursery = nursery
        self._process_events = process_events
        self._digests: Final = CheckedPasswords(random_bytes(limits.KEY_BYTES_MIN))
        self._known: dict[bytes, tuple[float, Identity | None]] = {}
        """End and result of the latest logins by their digests."""
        self._limiter = trio.CapacityLimiter(limits.LDAP_AT_ONCE_COUNT)
        self._waiting = 0

    def recall(self, login: "Password") -> tuple[Identity | None] | None:
        """Return the remembered result of a login in a tuple, or None if there is none."""
        until, result = self._known.get(self._digests.digest(login, LDAP), (0.0, None))
        return (result,) if trio.current_time() < until else None

    def check(self, login: "Password", complete: Callable[[Identity | Unavailable | None], None]) -> bool:
        """Check a login in the background, then call ``complete``. Return False if too many logins are waiting."""
        if self._waiting >= limits.LOGINS_WAITING_MAX:
            return False
        self._waiting += 1
        self._nursery.start_soon(self._check, login, complete)
        return True

    async def _check(self, login: "Password", complete: Callable[[Identity | Unavailable | None], None]) -> None:
        result: Identity | Unavailable | None
        try:
            result = await trio.to_thread.run_sync(
                find_user, self._settings, login.user, login.password, limiter=self._limiter, abandon_on_cancel=True
            )
        except Unavailable as error:
            _logger.warning("cannot check a login with %s: %s", self._settings.ldap_url, error)
            result = error
        else:
            if len(self._known) >= limits.PASSWORD_CACHE_COUNT_MAX:
                del self._known[next(iter(self._known))]
            until = trio.current_time() + limits.LDAP_REMEMBERED_SECONDS
            self._known[self._digests.digest(login, LDAP)] = until, result
        finally:
            self._waiting -= 1
        complete(result)
        self._process_events()


def find_user(settings: "Settings", user: str, password: str) -> Identity | None:
    """Return name and roles of a user if the password is correct and a group of the user has a role, otherwise None.

    This takes up to several times ``LDAP_SECONDS``.

    Raises:
        Unavailable: the directory did not answer, or refused the search.
    """
    import ldap

    if not password:
        return None  # directories accept a login without a password, as nobody
    manager = own = None
    try:
        manager = _connect(settings)
        manager.simple_bind_s(settings.ldap_bind_dn, settings.ldap_password or "")
        found = _search(manager, settings.ldap_user_base, {settings.ldap_user_attribute: user}, settings)
        if len(found) != 1:
            return None
        dn, name = found[0]
        own = _connect(settings)
        own.simple_bind_s(dn, password)
        groups = _search(
            manager, settings.ldap_group_base, {"member": dn, "uniqueMember": dn, "memberUid": name}, settings, "cn"
        )
    except (ldap.INVALID_CREDENTIALS, ldap.UNWILLING_TO_PERFORM, ldap.INAPPROPRIATE_AUTH) as error:
        if own is None:
            raise Unavailable(f"it refuses --ldap-bind-dn: {_explain(error)}") from None
        return None
    except ldap.LDAPError as error:
        raise Unavailable(_explain(error)) from None
    finally:
        for connection in (manager, own):
            if connection is not None:
                with suppress(ldap.LDAPError):
                    connection.unbind_s()
    names = [group for _, group in groups]
    roles = roles_for(names, dict(settings.group_roles))
    if not roles:
        _logger.warning("refused a login of %r: none of the groups %s is in --group-roles", name, names)
    return (user_name(LDAP, name), roles) if roles else None


def _connect(settings: "Settings") -> Any:
    """Return a connection that is encrypted, or stays on this machine."""
    import ldap

    connection = ldap.initialize(settings.ldap_url)
    connection.set_option(ldap.OPT_PROTOCOL_VERSION, 3)
    connection.set_option(ldap.OPT_REFERRALS, 0)
    connection.set_option(ldap.OPT_NETWORK_TIMEOUT, limits.LDAP_SECONDS)
    connection.set_option(ldap.OPT_TIMEOUT, limits.LDAP_SECONDS)
    address = urlsplit(settings.ldap_url)
    host = address.hostname or ""
    if address.scheme == "ldap" and (host == "localhost" or is_loopback(host)) and settings.ldap_ca_file is None:
        return connection
    connection.set_option(ldap.OPT_X_TLS_REQUIRE_CERT, ldap.OPT_X_TLS_DEMAND)
    if settings.ldap_ca_file is not None:
        connection.set_option(ldap.OPT_X_TLS_CACERTFILE, str(settings.ldap_ca_file))
    else:  # a new context does not inherit the authorities of ldap.conf
        for option in (ldap.OPT_X_TLS_CACERTFILE, ldap.OPT_X_TLS_CACERTDIR):
            if path := ldap.get_option(option):
                connection.set_option(option, path)
    try:
        connection.set_option(ldap.OPT_X_TLS_NEWCTX, 0)
    except ValueError:
        raise Unavailable(f"cannot load the authorities of {settings.ldap_ca_file or 'ldap.conf'}") from None
    if address.scheme == "ldap":
        connection.start_tls_s()
    return connection


def _search(
    connection: Any, base: str, wanted: dict[str, str], settings: "Settings", shown: str = ""
) -> list[tuple[str, str]]:
    """Return the entries below ``base`` with any of the wanted values: the name of each, and its attribute ``shown``.

    Args:
        shown: empty: the attribute with the name of a user.
    """
    import ldap
    from ldap.filter import escape_filter_chars

    shown = shown or settings.ldap_user_attribute
    parts = "".join(f"({attribute}={escape_filter_chars(value)})" for attribute, value in wanted.items())
    found = connection.search_ext_s(
        base,
        ldap.SCOPE_SUBTREE,
        f"(|{parts})",
        [shown],
        timeout=limits.LDAP_SECONDS,
        sizelimit=limits.LDAP_ENTRIES_MAX,
    )
    # Directories return the names of attributes in their own spelling, and references to others without a name.
    return [
        (dn, values[0].decode("utf-8", "replace"))
        for dn, attributes in found
        if dn is not None
        for values in attributes.values()
    ]


def _explain(error: Exception) -> str:
    detail = error.args[0] if error.args and isinstance(error.args[0], dict) else {}
    return " ".join(str(detail[key]) for key in ("desc", "info") if key in detail) or type(error).__name__
