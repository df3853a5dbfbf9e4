"""Addresses of databases, with the options of libpq, of the MySQL client, and of JDBC (``db.url`` of Nacos)."""

from typing import Final, NamedTuple
from urllib.parse import unquote, urlsplit

from nacos_core.errors import SettingsError
from nacos_core.migration.sql.statements import MYSQL as MYSQL
from nacos_core.migration.sql.statements import POSTGRESQL

SCHEMES: Final = {"mysql": MYSQL, "mariadb": MYSQL, "postgresql": POSTGRESQL, "postgres": POSTGRESQL}
_WITHOUT_EFFECT: Final = frozenset(
    (
        *("allowmultiqueries", "allowpublickeyretrieval", "applicationname", "autoreconnect", "cacheprepstmts"),
        *("characterencoding", "charset", "clientencoding", "connectiontimezone", "connecttimeout"),
        *("createdatabaseifnotexist", "failoverreadonly", "maxreconnects", "nullcatalogmeanscurrent"),
        *("rewritebatchedinserts", "rewritebatchedstatements", "servertimezone", "sockettimeout", "stringtype"),
        *("tcpkeepalive", "tinyint1isbit", "usejdbccomplianttimezoneshift", "uselegacydatetimecode", "useunicode"),
        "zerodatetimebehavior",
    )
)
"""Options that change neither the security of the connection nor the rows that are read."""
_FILES: Final = {"sslrootcert": "sslrootcert", "sslca": "sslrootcert", "sslcert": "sslcert", "sslkey": "sslkey"}
_OF_LIBPQ: Final = {
    name.replace("_", ""): name
    for name in ("options", "sslcrl", "sslpassword", "sslsni", "channel_binding", "gssencmode", "target_session_attrs")
}
_MODES: Final = {
    **dict.fromkeys(("disable", "disabled"), "disable"),
    **dict.fromkeys(("allow", "prefer", "preferred"), "prefer"),
    **dict.fromkeys(("require", "required", "trust"), "require"),
    "verifyca": "verify-ca",
    **dict.fromkeys(("verifyfull", "verifyidentity"), "verify-full"),
}


class DatabaseAddress(NamedTuple):
    """A database and the way to connect to it."""

    kind: str
    host: str
    port: int | None
    name: str
    user: str
    password: str
    schema: str
    options: dict[str, str]
    """With the names and values of libpq, for MySQL too."""


def parse_address(url: str, user: str | None, password: str | None, ca_file: str | None = None) -> DatabaseAddress:
    """Parse an address. A user or a password in it comes before the given one.

    Raises:
        SettingsError: the address is invalid, or has an option that is not known.
    """
    scheme = url.removeprefix("jdbc:").partition("://")[0]
    try:
        parts = urlsplit(url.removeprefix("jdbc:"))
        port, name = parts.port, unquote(parts.path.strip("/"))
    except ValueError:
        raise SettingsError(f"invalid address of a database: use {scheme}://user@host:port/database") from None
    if not name or not parts.hostname:
        raise SettingsError(f"{scheme}:// needs a host and a database, as in {scheme}://host/nacos")
    kind = SCHEMES[scheme]
    pairs = [each.partition("=") for each in parts.query.split("&") if each]
    given = {_plain(key): unquote(value) for key, _, value in pairs}
    user = unquote(parts.username or "") or given.get("user") or user or "nacos"
    password = unquote(parts.password or "") or given.get("password") or password or ""
    known = _FILES | (_OF_LIBPQ if kind == POSTGRESQL else {})
    options = {known[key]: value for key, value in given.items() if key in known}
    if ca_file:
        options["sslrootcert"] = ca_file
    others = {"user", "password", "sslmode", "ssl", "usessl", "requiressl", "verifyservercertificate"}
    others |= {"currentschema"} if kind == POSTGRESQL else set()
    if unknown := [key for key, _, _ in pairs if _plain(key) not in {*known, *others, *_WITHOUT_EFFECT}]:
        text = f"unknown option in the address of the database: {', '.join(unknown)}"
        raise SettingsError(f"{text}. Remove it; sslmode and --source-ca-file set up TLS")
    if mode := _read_mode(kind, given, options):
        options["sslmode"] = mode
    return DatabaseAddress(
        kind,
        host=parts.hostname,
        port=port,
        name=name,
        user=user,
        password=password,
        schema=given.get("currentschema", ""),
        options=options,
    )


def _plain(name: str) -> str:
    return name.lower().replace("_", "").replace("-", "")


def _read_mode(kind: str, given: dict[str, str], options: dict[str, str]) -> str:
    """Return the ``sslmode`` that the options ask for; an empty text for the default of the driver."""
    flags = {}
    for name in ("ssl", "usessl", "requiressl", "verifyservercertificate"):
        if name in given:
            if given[name].lower() not in ("true", "false", ""):
                raise SettingsError(f"{name} must be true or false, got {given[name]!r}")
            flags[name] = given[name].lower() != "false"
    has_authority, has_files = "sslrootcert" in options, not options.keys().isdisjoint(_FILES)
    if "sslmode" in given:
        mode = _MODES.get(_plain(given["sslmode"]))
        if mode is None:
            raise SettingsError(
                f"unknown sslmode {given['sslmode']!r}: use {', '.join(dict.fromkeys(_MODES.values()))}"
            )
    elif flags.get("ssl") is False or flags.get("usessl") is False:
        mode = "disable"
    elif has_authority or (kind == POSTGRESQL and flags.get("ssl")):
        mode = "verify-full"
    elif flags.get("verifyservercertificate"):
        mode = "verify-ca"
    else:
        mode = "require" if any(flags.values()) or has_files else ""
    if has_files and mode in ("disable", "prefer"):
        raise SettingsError(f"certificates are given, but the address does not require TLS (sslmode {mode})")
    return "verify-ca" if mode == "require" and has_authority else mode
