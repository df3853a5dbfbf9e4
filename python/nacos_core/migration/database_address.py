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
_SWITCHES: Final = ("ssl", "usessl", "requiressl", "verifyservercertificate")
"""Options of JDBC that choose the ``sslmode``."""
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
    given = _read_query(kind, parts.query)
    return DatabaseAddress(
        kind,
        host=parts.hostname,
        port=port,
        name=name,
        user=unquote(parts.username or "") or given.get("user") or user or "nacos",
        password=unquote(parts.password or "") or given.get("password") or password or "",
        schema=given.get("currentschema", ""),
        options=_translate_options(kind, given, ca_file),
    )


def _list_passed_options(kind: str) -> dict[str, str]:
    """Return the options that go to the driver, with their names in libpq."""
    return _FILES | _OF_LIBPQ if kind == POSTGRESQL else _FILES


def _read_query(kind: str, query: str) -> dict[str, str]:
    """Return the options of an address by their plain names. An unknown one is refused, as it may ask for TLS."""
    known = {"user", "password", "sslmode", *_SWITCHES, *_list_passed_options(kind), *_WITHOUT_EFFECT}
    if kind == POSTGRESQL:
        known.add("currentschema")
    given, unknown = {}, []
    for pair in filter(None, query.split("&")):
        name, _, value = pair.partition("=")
        given[_plain(name)] = unquote(value)
        if _plain(name) not in known:
            unknown.append(name)
    if unknown:
        text = f"unknown option in the address of the database: {', '.join(unknown)}"
        raise SettingsError(f"{text}. Remove it; sslmode and --source-ca-file set up TLS")
    return given


def _translate_options(kind: str, given: dict[str, str], ca_file: str | None) -> dict[str, str]:
    """Return the options with the names and values of libpq."""
    passed = _list_passed_options(kind)
    options = {passed[name]: value for name, value in given.items() if name in passed}
    if ca_file:
        options["sslrootcert"] = ca_file
    if mode := _read_mode(kind, given, options):
        options["sslmode"] = mode
    return options


def _plain(name: str) -> str:
    return name.lower().replace("_", "").replace("-", "")


def _read_mode(kind: str, given: dict[str, str], options: dict[str, str]) -> str:
    """Return the ``sslmode`` that the options ask for; an empty text for the default of the driver."""
    switches = _read_switches(given)
    has_authority, has_files = "sslrootcert" in options, not options.keys().isdisjoint(_FILES)
    if "sslmode" in given:
        mode = _parse_mode(given["sslmode"])
    else:
        mode = _infer_mode(kind, switches, has_authority=has_authority, has_files=has_files)
    if has_files and mode in ("disable", "prefer"):
        raise SettingsError(f"certificates are given, but the address does not require TLS (sslmode {mode})")
    return "verify-ca" if mode == "require" and has_authority else mode


def _read_switches(given: dict[str, str]) -> dict[str, bool]:
    """Return the given ones of ``_SWITCHES``. One without a value is on."""
    switches: dict[str, bool] = {}
    for name in _SWITCHES:
        if name in given:
            if given[name].lower() not in ("true", "false", ""):
                raise SettingsError(f"{name} must be true or false, got {given[name]!r}")
            switches[name] = given[name].lower() != "false"
    return switches


def _parse_mode(text: str) -> str:
    mode = _MODES.get(_plain(text))
    if mode is None:
        raise SettingsError(f"unknown sslmode {text!r}: use {', '.join(dict.fromkeys(_MODES.values()))}")
    return mode


def _infer_mode(kind: str, switches: dict[str, bool], *, has_authority: bool, has_files: bool) -> str:
    """Return the mode of an address without ``sslmode``."""
    if switches.get("ssl") is False or switches.get("usessl") is False:
        return "disable"
    if has_authority or (kind == POSTGRESQL and switches.get("ssl")):
        return "verify-full"
    if switches.get("verifyservercertificate"):
        return "verify-ca"
    return "require" if any(switches.values()) or has_files else ""
