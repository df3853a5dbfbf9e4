"""Who must log in, according to the settings for Nacos. A setting that is not understood refuses the start."""

import re
from collections.abc import Mapping
from typing import Final

from nacos_core.container.sources import Setting, Sources, describe
from nacos_core.errors import SettingsError

TOKEN: Final = (
    "nacos.plugin.auth.nacos.token.secret.key",
    "nacos.core.auth.plugin.nacos.token.secret.key",
    "nacos.core.auth.default.token.secret.key",
)
IDENTITY: Final = ("nacos.core.auth.server.identity.key", "nacos.core.auth.server.identity.value")
_OF_NACOS_3: Final = ("nacos.console.port", "nacos.server.main.port", "nacos.deployment.type")
_SYSTEMS: Final = {"ldap": "LDAP_URL", "oidc": "OIDC_ISSUER"}
"""Other systems of Nacos for logins, and the setting that connects this server to each."""
_TRANSPORT: Final = {
    "server.ssl.enabled": "TLS_CERT",
    "nacos.remote.server.rpc.tls.enableTls": "TLS_CERT",
    "nacos.remote.server.rpc.tls.mutualAuthEnable": "TLS_CLIENT_CA",
    "nacos.remote.peer.rpc.tls.enableTls": "CLUSTER_TLS",
}
"""Switches of TLS, and the setting of this server that replaces each."""
_HARMLESS: Final = re.compile(
    r"nacos(core|plugin)?auth(plugin)?(nacos|default)?"
    r"(cach(ing|e)enabled?|token(cacheenabled?|expireseconds)|(enable)?useragentauthwhite(enable)?"
    r"|(allow)?anonymousaienabled?|(ldap|oidc).+|authorizationtimeoutms)$"
    r"|nacossecurityignoreurls$|nacosremote(server|peer)rpctls"
)
"""Caches, lifetimes, exemptions from the login, and details of the systems and switches above."""
_ABOUT_AUTHENTICATION: Final = re.compile(
    r"nacos.*(auth|security|ldap|oidc)|.*coreauth|auth$|springsecurity(?!enabled$)"
    r"|rnacos.*auth|(enabled?|use|require)auth|auth(entication|orization)?(enabled?|required|on)$"
)
_OTHER_SWITCHES: Final = ("auth.enable", "auth.enabled", "enable.auth", "rnacos.enable.open.api.auth")
"""Names from other images and from r-nacos for the switch of authentication."""


def translate_authentication(
    sources: Sources, own: Mapping[str, str], notes: list[str], *, may_open: bool
) -> str | None:
    """Return on, console or off. None: no setting asks for one of them.

    Args:
        own: the given settings of this server, by the names of their variables without the prefix.
        may_open: NACOS_AUTH_ENABLE=false is set. No other setting for Nacos turns authentication off.

    Raises:
        SettingsError: a setting about authentication is not understood, or this server would not follow it.
    """
    # NACOS_AUTH_ENABLED and its like are frequent mistakes whose intention is clear.
    everyone, *people = (
        _decide(sources, notes, f"nacos.core.auth.{part}enabled", f"nacos.auth.{part}enabled", *others)
        for part, others in (("", _OTHER_SWITCHES), ("admin.", ()), ("console.", ()))
    )
    sign_of_nacos_3 = next(iter([*sources.find(*_OF_NACOS_3), *filter(None, people)]), None)
    _check_system(sources, own)
    _check_transport(sources, own)
    _check_rest(sources, notes)
    if everyone is not None and sources.is_on(everyone):
        return "on"
    if any(each is not None and sources.is_on(each) for each in people):
        return "console"
    if sign_of_nacos_3 is not None and None in people:
        if may_open and "AUTH" not in own:
            notes.append(
                f"{sign_of_nacos_3} is a setting of Nacos 3, which has authentication for people unless both "
                "NACOS_AUTH_ADMIN_ENABLE and NACOS_AUTH_CONSOLE_ENABLE are false"
            )
        return "console"
    if everyone is not None and not may_open and "AUTH" not in own:
        notes.append(f"{everyone} alone does not turn authentication off: NACOS_AUTH_ENABLE=false does")
    return "off" if may_open else None


def _decide(sources: Sources, notes: list[str], name: str, *mistakes: str) -> Setting | None:
    """Return the setting that decides a switch. One that Nacos may ignore can turn it on, but cannot override on."""
    found = sources.find(name, *mistakes)
    off: Setting | None = None
    for each in found:
        if off is not None and (each.rank, each.is_variable or each.origin) != (
            off.rank,
            off.is_variable or off.origin,
        ):
            break
        if sources.is_on(each):
            if each is not found[0]:
                notes.append(f"{each} turns authentication on: Nacos may not obey {found[0]}, which turns it off")
            return each
        if each.is_certain and each.name.lower() == name:
            off = each
    if off is not None:
        overridden = [str(each) for each in found if each.text.lower() == "true"]
        if overridden:
            notes.append(f"{off} turns authentication off and overrides {', '.join(overridden)}, as in Nacos")
    return off or next(iter(found), None)


def _check_system(sources: Sources, own: Mapping[str, str]) -> None:
    for name in ("nacos.plugin.auth.type", "nacos.core.auth.system.type"):
        setting = sources.first(name)
        system = "nacos" if setting is None else sources.value(setting).lower()
        if system != "nacos" and _SYSTEMS.get(system) not in own:
            remedy = (
                f"set NACOS_CORE_{_SYSTEMS[system]} and the other settings in docs/reference/sign-in.md, "
                "or nobody of it can log in"
                if system in _SYSTEMS
                else "this server runs no plugins for authentication; it knows nacos, ldap and oidc"
            )
            raise SettingsError(f"{setting} = {system!r}: {remedy}")


def _check_transport(sources: Sources, own: Mapping[str, str]) -> None:
    wanted = [
        (setting, replacement)
        for name, replacement in _TRANSPORT.items()
        if (setting := sources.first(name)) and sources.is_on(setting)
    ]
    key = sources.first("server.ssl.key-store", "server.ssl.certificate", "server.ssl.bundle")
    if key is not None and sources.first("server.ssl.enabled") is None:
        wanted.append((key, "TLS_CERT"))
    if (clients := sources.first("server.ssl.client-auth")) and sources.value(clients).lower() == "need":
        wanted.append((clients, "TLS_CLIENT_CA"))
    for setting, replacement in wanted:
        if replacement not in own:
            raise SettingsError(
                f"{setting} asks for TLS, which has other settings here: set NACOS_CORE_{replacement} "
                "(docs/reference/tls.md)"
            )


def _check_rest(sources: Sources, notes: list[str]) -> None:
    sources.find(*TOKEN, *IDENTITY)
    if harmless := sources.matching(_HARMLESS):
        notes.append(f"{describe(harmless)}: no effect, see docs/reference/containers.md")
    unknown = [each for each in sources.matching(_ABOUT_AUTHENTICATION) if each.text or not each.is_variable]
    unknown += [
        each for each in sources.find("spring.security.enabled", "security.basic.enabled") if sources.is_on(each)
    ]
    if unknown:
        raise SettingsError(
            f"{describe(unknown)}: unknown setting about authentication. Correct or remove it: "
            "NACOS_AUTH_ENABLE=true turns authentication on, and NACOS_CORE_ADMIN_PASSWORD sets the password of nacos"
        )
