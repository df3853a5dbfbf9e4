"""Sign-in with an OpenID Connect provider: authorization code flow with PKCE. It needs ``nacos-core[oidc]``."""

import base64
import hashlib
import ssl
from typing import TYPE_CHECKING, Any, Final
from urllib.parse import quote_plus, urlencode, urlsplit

import msgspec
import trio

from nacos_core import limits
from nacos_core.auth.external import OIDC, roles_for, user_name
from nacos_core.errors import DECODING_ERRORS, NacosCoreError, SettingsError
from nacos_core.settings import is_loopback

if TYPE_CHECKING:
    from collections.abc import Mapping

    from nacos_core.settings import Settings

CALLBACK_PATH: Final = "/nacos/v3/auth/oidc/callback"
_ALGORITHMS: Final = ("RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "EdDSA")
"""Signatures with a public key of the provider. ``none`` and those with the client's secret are refused."""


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


class _Answer(msgspec.Struct, frozen=True):
    id_token: str
    access_token: str = ""


class Provider:
    """The provider of the settings.

    Raises:
        SettingsError: the library is missing, or the file of the authority cannot be read.
    """

    def __init__(self, settings: "Settings") -> None:
        try:
            import authlib.oidc.core  # noqa: F401 - so that a missing library is reported at the start
        except ImportError:
            raise SettingsError("--oidc-issuer needs nacos-core[oidc]") from None
        self._issuer = settings.oidc_issuer.rstrip("/")
        self._client_id = settings.oidc_client_id
        self._client_secret = settings.oidc_client_secret or ""
        self._redirect_uri = f"{settings.console_url}{CALLBACK_PATH}"
        self._user_claim = settings.oidc_user_claim
        self._groups_claim = settings.oidc_groups_claim
        self._scope = settings.oidc_scope
        self._roles = dict(settings.group_roles)
        try:
            self._tls = ssl.create_default_context(cafile=settings.oidc_ca_file)
        except OSError as error:
            raise SettingsError(f"--oidc-ca-file {settings.oidc_ca_file}: {error}") from None
        self._metadata: Metadata | None = None
        self._known_until = 0.0

    async def authorization_url(self, state: str, nonce: str, verifier: str) -> str:
        """Return the address at which the user signs in."""
        metadata = await self._load_metadata()
        challenge = base64.urlsafe_b64encode(hashlib.sha256(verifier.encode()).digest()).rstrip(b"=").decode()
        query = {
            "response_type": "code",
            "client_id": self._client_id,
            "redirect_uri": self._redirect_uri,
            "scope": self._scope,
            "state": state,
            "nonce": nonce,
            "code_challenge": challenge,
            "code_challenge_method": "S256",
        }
        separator = "&" if urlsplit(metadata.authorization_endpoint).query else "?"
        return f"{metadata.authorization_endpoint}{separator}{urlencode(query)}"

    async def redeem(self, code: str, nonce: str, verifier: str, now_ms: int) -> tuple[str, list[str]]:
        """Exchange a code for the identity of the user. Return the user name and the roles.

        Raises:
            SignInFailed: the provider refuses the code, or its token is not valid.
            NoRole: no group of the user has a role.
        """
        metadata = await self._load_metadata()
        form = {
            "grant_type": "authorization_code",
            "code": code,
            "redirect_uri": self._redirect_uri,
            "client_id": self._client_id,
            "code_verifier": verifier,
        }
        answer = _decode(await self._request(metadata.token_endpoint, form), _Answer)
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
        return identify(claims, self._user_claim, self._groups_claim, self._roles)

    async def _load_metadata(self) -> Metadata:
        if self._metadata is None or trio.current_time() > self._known_until:
            body = await self._request(f"{self._issuer}/.well-known/openid-configuration")
            found = _decode(body, Metadata)
            if found.issuer.rstrip("/") != self._issuer:
                raise SignInFailed(f"the provider calls itself {found.issuer!r} instead of {self._issuer!r}")
            for address in (found.authorization_endpoint, found.token_endpoint, found.jwks_uri):
                check_address(address)
            self._metadata, self._known_until = found, trio.current_time() + limits.OIDC_METADATA_SECONDS
        return self._metadata

    async def _request(self, address: str, form: "Mapping[str, str] | None" = None) -> bytes:
        """Return the body of a response; with ``form``, send it with the credentials of the client."""
        import httpx

        try:
            async with httpx.AsyncClient(verify=self._tls, timeout=limits.OIDC_REQUEST_SECONDS) as client:
                if form is None:
                    response = await client.get(address)
                elif self._client_secret:
                    login = quote_plus(self._client_id), quote_plus(self._client_secret)  # RFC 6749 section 2.3.1
                    response = await client.post(address, data=form, auth=login)
                else:
                    response = await client.post(address, data=form)
        except httpx.HTTPError as error:
            raise SignInFailed(f"{address}: {_explain(error)}") from None
        if response.status_code != 200:
            text = response.text[: limits.OIDC_ERROR_CHARACTERS]
            raise SignInFailed(f"{address} answers with status {response.status_code}: {text!r}")
        return response.content


def check_address(address: str) -> None:
    """Raise ``SignInFailed`` unless an address of the provider is encrypted or on this machine."""
    parts = urlsplit(address)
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
    from joserfc.jwk import KeySet
    from joserfc.jws import JWSRegistry

    registry = JWSRegistry(algorithms=list(_ALGORITHMS), strict_check_header=False)
    options = {"iss": {"essential": True, "value": issuer}, "aud": {"essential": True, "value": client_id}}
    parameters = {"nonce": nonce, "client_id": client_id, "access_token": access_token}
    try:
        decoded = jwt.decode(token, KeySet.import_key_set(keys), registry=registry)
        claims = CodeIDToken(decoded.claims, decoded.header, options, parameters)
        claims.validate(now=now_seconds, leeway=limits.OIDC_LEEWAY_SECONDS)
    except (JoseError, *DECODING_ERRORS, KeyError, TypeError) as error:
        raise SignInFailed(f"the ID token is not valid: {error}") from None
    return dict(claims)


def identify(
    claims: "Mapping[str, Any]", user_claim: str, groups_claim: str, mapping: "Mapping[str, str]"
) -> tuple[str, list[str]]:
    """Return the user name and the roles for the claims of a user.

    Raises:
        NoRole: no group of the user has a role.
    """
    name = claims.get(user_claim)
    user = user_name(OIDC, name if isinstance(name, str) and name else str(claims["sub"]))
    groups = claims.get(groups_claim)
    groups = [groups] if isinstance(groups, str) else groups if isinstance(groups, list) else []
    roles = roles_for([each for each in groups if isinstance(each, str)], mapping)
    if not roles:
        raise NoRole(f"{user} has none of the groups in --group-roles; the claim {groups_claim!r} has {groups!r}")
    return user, roles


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
