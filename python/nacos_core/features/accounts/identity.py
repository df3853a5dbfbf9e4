"""The credentials in a request (protocol/semantics.md section 6, "Identity sources")."""

import base64
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Final, TypeAlias

from nacos_core.limits import CREDENTIAL_CHARACTERS_MAX

ACCOUNT_PATHS: Final = ("/nacos/v1/auth/", "/nacos/v3/auth/")


@dataclass(frozen=True, slots=True)
class Token:
    """An access token, issued by a login."""

    text: str = field(repr=False)


@dataclass(frozen=True, slots=True)
class Password:
    """A user name and password; the 1.x Node client sends them with every request."""

    user: str
    password: str = field(repr=False)


Identity: TypeAlias = Token | Password | None


def read_identity(headers: Mapping[str, str], parameters: Mapping[str, str], path: str = "") -> Identity:
    """Return the credentials of a request. ``headers`` must have lower-case names.

    A token has precedence over a password, and a header over a parameter.

    Args:
        path: of an HTTP request.
    """
    token = headers.get("accesstoken") or parameters.get("accessToken") or _bearer(headers.get("authorization", ""))
    token = token or _bearer(parameters.get("Authorization", ""))
    if token:
        return Token(token)
    user = headers.get("username") or parameters.get("username")
    password = headers.get("password") or parameters.get("password")
    named, basic = read_login(user, password), _basic(headers.get("authorization", ""))
    if path.startswith(ACCOUNT_PATHS):  # there, the parameters describe the account that the request is about
        return read_login(headers.get("username"), headers.get("password")) or basic or named
    # Basic authentication comes last: proxies with their own login forward a header that was meant for them.
    return named or basic


def read_login(user: str | None, password: str | None) -> Password | None:
    """Return the login, or None if the user name or the password is missing or too long."""
    if not user or not password or max(len(user), len(password)) > CREDENTIAL_CHARACTERS_MAX:
        return None
    return Password(user, password)


def _basic(authorization: str) -> Password | None:
    """Return the login of basic authentication (RFC 7617)."""
    scheme, _, encoded = authorization.partition(" ")
    if scheme.lower() != "basic":
        return None
    try:
        user, _, password = base64.b64decode(encoded.strip(), validate=True).decode().partition(":")
    except ValueError:  # binascii.Error and UnicodeDecodeError
        return None
    return read_login(user, password)


def _bearer(authorization: str) -> str:
    scheme, _, token = authorization.partition(" ")
    return token.strip() if scheme.lower() == "bearer" else ""
