"""Sign-in with an OpenID Connect provider: authorization code flow with PKCE. It needs ``nacos-core[oidc]``."""

import base64
import hashlib
from collections.abc import Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final
from urllib.parse import quote_plus, urlencode, urlsplit

import msgspec
import trio

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.common.text_files import NotText
from nacos_core.common.wording import Parameter
from nacos_core.errors import NacosCoreError, SettingsError
from nacos_core.features.accounts.external import OIDC, roles_for, user_name
from nacos_core.features.accounts.limits import OIDC_ERROR_CHARACTERS
from nacos_core.settings import Settings, is_loopback
from nacos_core.system.authorities import trusting

if TYPE_CHECKING:
    from joserfc.jwk import KeySet

OIDC_METADATA_SECONDS: Final = 3600.0
"""Time for which the description of an OpenID Connect provider is remembered."""
OIDC_REQUEST_SECONDS: Final = 10.0
OIDC_LEEWAY_SECONDS: Final = 60
"""Accepted difference between the clocks of provider and node."""


_KEY_TYPES: Final = {
    **dict.fromkeys(("RS256", "RS384", "RS512", "PS256", "PS384", "PS512"), "RSA"),
    **dict.fromkeys(("ES256", "ES384", "ES512"), "EC"),
    **dict.fromkeys(("EdDSA", "Ed25519", "Ed448"), "OKP"),
}
"""Signatures with a public key of the provider. ``none`` and those with the client's secret are refused."""
_HEADER_BYTES_MAX: Final = 64 * 1024
"""A header may have a chain of certificates."""
_SIGNATURE_BYTES_MAX: Final = 4096
_BASIC, _POST, _PUBLIC = "client_secret_basic", "client_secret_post", "none"
"""Ways in which a client proves its identity (OpenID Connect Core 1.0, section 9)."""


class SignInFailed(NacosCoreError):
    """The provider cannot be reached, or its answer is not valid. The message is for the log of the server."""


class NoRole(NacosCoreError):
    """The provider knows the user, but none of the user's groups has a local role."""


class Metadata(msgspec.Struct, frozen=True):
    """The part of the provider's description that is used (OpenID Connect Discovery 1.0)."""

    issuer: str
    authorization_endpoint: str
    token_endpoint: str
    jwks_uri: str
    userinfo_endpoint: str | None = None
    token_endpoint_auth_methods_supported: list[str] | None = None


class _Answer(msgspec.Struct, frozen=True):
    id_token: str
    access_token: str = ""


class Provider:
    """The provider of the settings.

    Raises:
        SettingsError: the library is missing, or the file of the authority cannot be read.
    """

    def __init__(self, settings: Settings) -> None:
        try:
            import authlib.oidc.core  # noqa: F401 - so that a missing library is reported at the start
        except ImportError:
            raise SettingsError(t"{Parameter('oidc_issuer')} needs nacos-core[oidc]") from None
        self._issuer = settings.oidc_issuer.rstrip("/")
        self._client_id = settings.oidc_client_id
        self._client_secret = settings.oidc_client_secret or ""
        self._user_claim = settings.oidc_user_claim
        self._groups_claim = settings.oidc_groups_claim
        self._scope = settings.oidc_scope
        self._roles = dict(settings.group_roles)
        try:
            self._tls = trusting(settings.oidc_ca_file)
        except (OSError, NotText) as error:
            raise SettingsError(t"{Parameter('oidc_ca_file', str(settings.oidc_ca_file))}: {error}") from None
        self._metadata: Metadata | None = None
        self._known_until = 0.0

    async def authorization_url(self, state: str, nonce: str, verifier: str, callback: str) -> str:
        """Return the address at which the user signs in. The provider sends the browser back to ``callback``."""
        metadata = await self._load_metadata()
        challenge = base64.urlsafe_b64encode(hashlib.sha256(verifier.encode()).digest()).rstrip(b"=").decode()
        query = {
            "response_type": "code",
            "client_id": self._client_id,
            "redirect_uri": callback,
            "scope": self._scope,
            "state": state,
            "nonce": nonce,
            "code_challenge": challenge,
            "code_challenge_method": "S256",
        }
        separator = "&" if urlsplit(metadata.authorization_endpoint).query else "?"
        return f"{metadata.authorization_endpoint}{separator}{urlencode(query)}"

    async def redeem(self, code: str, nonce: str, verifier: str, callback: str, now_ms: int) -> tuple[str, list[str]]:
        """Exchange a code for the identity of the user. Return the user name and the roles.

        Raises:
            SignInFailed: the provider refuses the code, or its token is not valid.
            NoRole: no group of the user has a role.
        """
        metadata = await self._load_metadata()
        form = {"grant_type": "authorization_code", "code": code, "redirect_uri": callback, "code_verifier": verifier}
        fields, authorization = self._build_credentials(metadata)
        answer = _decode(await self._request(metadata.token_endpoint, form | fields, authorization), _Answer)
        keys = await self._request(metadata.jwks_uri)
        claims = check_id_token(
            answer.id_token,
            _decode(keys, dict),
            issuer=metadata.issuer,
            client_id=self._client_id,
            nonce=nonce,
            access_token=answer.access_token,
            now_seconds=now_ms // 1000,
        )
        if _find_claim(claims, self._groups_claim) is None and not _has_overflow(claims, self._groups_claim):
            claims = await self._load_user_info(metadata, answer.access_token, claims["sub"]) | claims
        return identify(claims, self._user_claim, self._groups_claim, self._roles)

    def _build_credentials(self, metadata: Metadata) -> tuple[dict[str, str], str]:
        """Return the form fields and the Authorization header of the client. Okta refuses a request with both."""
        methods = metadata.token_endpoint_auth_methods_supported or [_BASIC]
        if not self._client_secret:
            return {"client_id": self._client_id}, ""
        if _BASIC in methods:
            login = f"{quote_plus(self._client_id)}:{quote_plus(self._client_secret)}"  # RFC 6749 section 2.3.1
            return {}, f"Basic {base64.b64encode(login.encode()).decode()}"
        if _POST in methods:
            return {"client_id": self._client_id, "client_secret": self._client_secret}, ""
        remedy = "remove the client secret" if _PUBLIC in methods else f"allow {_BASIC} or {_POST} there"
        raise SignInFailed(f"the provider accepts no client secret, only {methods}: {remedy}")

    async def _load_user_info(self, metadata: Metadata, access_token: str, subject: object) -> dict[str, Any]:
        """Return the claims of the UserInfo endpoint, if there is one (OpenID Connect Core 1.0, section 5.3)."""
        address = metadata.userinfo_endpoint
        if not address or not access_token:
            return {}
        check_address(address)
        if not (access_token.isascii() and access_token.isprintable()):
            raise SignInFailed("the provider's access token cannot be sent in a header")
        try:
            body = await self._request(address, authorization=f"Bearer {access_token}")
            claims: dict[str, Any] = _decode(body, dict)
        except SignInFailed as error:
            text = f"the ID token lacks the claim {self._groups_claim!r}, and UserInfo returns no plain JSON"
            raise SignInFailed(f"{text}: {error}") from None
        if claims.get("sub") != subject:
            raise SignInFailed(f"{address} describes another user than the ID token")
        return claims

    async def _load_metadata(self) -> Metadata:
        if self._metadata is None or trio.current_time() > self._known_until:
            body = await self._request(f"{self._issuer}/.well-known/openid-configuration")
            found = _decode(body, Metadata)
            if found.issuer.rstrip("/") != self._issuer:
                raise SignInFailed(f"the provider calls itself {found.issuer!r} instead of {self._issuer!r}")
            for address in (found.authorization_endpoint, found.token_endpoint, found.jwks_uri):
                check_address(address)
            self._metadata, self._known_until = found, trio.current_time() + OIDC_METADATA_SECONDS
        return self._metadata

    async def _request(self, address: str, form: Mapping[str, str] | None = None, authorization: str = "") -> bytes:
        """Send a GET request, or a POST request with ``form``, and return the body of the response."""
        import httpx2

        try:
            client = httpx2.AsyncClient(verify=self._tls, timeout=OIDC_REQUEST_SECONDS)
        except (httpx2.InvalidURL, ValueError, ImportError) as error:  # ImportError: a SOCKS proxy needs a library
            text = f"cannot use the variables HTTP_PROXY, HTTPS_PROXY, ALL_PROXY and NO_PROXY: {error}"
            raise SignInFailed(text) from None
        headers = {"Accept": "application/json"} | ({"Authorization": authorization} if authorization else {})
        try:
            async with client:
                response = await client.request("GET" if form is None else "POST", address, data=form, headers=headers)
        except (httpx2.HTTPError, httpx2.InvalidURL) as error:
            raise SignInFailed(f"{address}: {_explain(error)}") from None
        if response.status_code != 200:
            text = response.text[:OIDC_ERROR_CHARACTERS]
            raise SignInFailed(f"{address} answers with status {response.status_code}: {text!r}")
        return response.content


def check_address(address: str) -> None:
    """Raise ``SignInFailed`` unless an address of the provider is encrypted or on this machine."""
    try:
        parts = urlsplit(address)
    except ValueError as error:
        raise SignInFailed(f"{address!r} is no address: {error}") from None
    host = parts.hostname or ""
    if parts.scheme != "https" and not (parts.scheme == "http" and (host == "localhost" or is_loopback(host))):
        raise SignInFailed(f"{address!r} must begin with https://")


def check_id_token(
    token: str,
    keys: Any,
    *,
    issuer: str,
    client_id: str,
    nonce: str,
    access_token: str,
    now_seconds: int,
) -> dict[str, Any]:
    """Return the claims of an ID token (OpenID Connect Core 1.0, section 3.1.3.7).

    Raises:
        SignInFailed: signature, issuer, audience, time or nonce is wrong.
    """
    from authlib.oidc.core import CodeIDToken
    from joserfc import jwt
    from joserfc.errors import JoseError
    from joserfc.jws import JWSRegistry

    registry = JWSRegistry(algorithms=list(_KEY_TYPES), strict_check_header=False)
    registry.max_header_length, registry.max_signature_length = _HEADER_BYTES_MAX, _SIGNATURE_BYTES_MAX
    options: dict[str, Any] = {
        "iss": {"essential": True, "value": issuer},
        "aud": {"essential": True, "value": client_id},
    }
    parameters = {"nonce": nonce, "client_id": client_id, "access_token": access_token}
    try:
        decoded = jwt.decode(token, lambda signed: _import_keys(keys, signed.headers()["alg"]), registry=registry)
        claims = CodeIDToken(decoded.claims, decoded.header, options, parameters)
        claims.validate(now=now_seconds, leeway=OIDC_LEEWAY_SECONDS)
    except (JoseError, *DECODING_ERRORS, KeyError, TypeError) as error:
        raise SignInFailed(f"the ID token is not valid: {error}") from None
    return dict(claims)


def _import_keys(keys: Any, algorithm: str) -> KeySet:
    """Return the keys for signatures of an algorithm. Those that cannot be read are ignored (RFC 7517, section 5)."""
    from joserfc.errors import JoseError
    from joserfc.jwk import KeySet, import_key

    usable = []
    for each in keys["keys"]:
        if isinstance(each, dict) and each.get("kty") == _KEY_TYPES[algorithm] and each.get("use", "sig") == "sig":
            with suppress(JoseError, ValueError, KeyError, TypeError):
                usable.append(import_key(each))
    return KeySet(usable)


def identify(
    claims: Mapping[str, Any], user_claim: str, groups_claim: str, mapping: Mapping[str, str]
) -> tuple[str, list[str]]:
    """Return the user name and the roles for the claims of a user.

    Raises:
        NoRole: no group of the user has a role.
    """
    name = _find_claim(claims, user_claim)
    user = user_name(OIDC, name if isinstance(name, str) and name else str(claims["sub"]))
    groups = _find_claim(claims, groups_claim)
    if groups is None and _has_overflow(claims, groups_claim):
        text = f"{user} has too many groups: the provider sent a reference instead of the claim {groups_claim!r}"
        raise NoRole(f"{text}. Let it send only the groups that are assigned to this application, or use its roles")
    if groups is None:
        text = f"{user} has no claim {groups_claim!r}, only {sorted(claims)}"
        raise NoRole(f"{text}: check --oidc-groups-claim and --oidc-scope")
    groups = [groups] if isinstance(groups, str) else groups if isinstance(groups, list) else []
    roles = roles_for([each for each in groups if isinstance(each, str)], mapping)
    if not roles:
        raise NoRole(f"{user} has none of the groups in --group-roles; the claim {groups_claim!r} has {groups!r}")
    return user, roles


def _find_claim(claims: Mapping[str, Any], path: str) -> Any:
    """Return a claim, or None. A dot leads into an object, unless it is part of a name such as a URL."""
    if path in claims:
        return claims[path]
    for name, value in claims.items():
        if isinstance(value, dict) and path.startswith(f"{name}."):
            found = _find_claim(value, path.removeprefix(f"{name}."))
            if found is not None:
                return found
    return None


def _has_overflow(claims: Mapping[str, Any], name: str) -> bool:
    """Return whether the provider left out a claim because of its size, as Entra ID does above 200 groups."""
    elsewhere = claims.get("_claim_names")
    return (isinstance(elsewhere, dict) and name in elsewhere) or (name == "groups" and bool(claims.get("hasgroups")))


def _explain(error: BaseException) -> str:
    """Return the first message among an error and its causes. On trio, the first ones have none."""
    cause: BaseException | None = error
    while cause is not None:
        if str(cause):
            return str(cause)
        cause = cause.__cause__ or cause.__context__
    return type(error).__name__


def _decode(body: bytes, kind: type[Any]) -> Any:
    try:
        return msgspec.json.decode(body, type=kind)
    except DECODING_ERRORS as error:
        raise SignInFailed(f"the provider's answer cannot be read: {error}") from None
