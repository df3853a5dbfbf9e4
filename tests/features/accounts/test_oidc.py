"""Checks of the answers of an OpenID Connect provider."""

from functools import partial
from typing import Any
from urllib.parse import parse_qsl

import httpx2
import pytest

pytest.importorskip("authlib", reason="needs nacos-core[oidc]")

from joserfc import jwt
from joserfc.jwk import ECKey, KeySet, OctKey, OKPKey
from joserfc.jws import JWSRegistry

from nacos_core.features.accounts.api.oidc import locate
from nacos_core.features.accounts.tasks.oidc import (
    NoRole,
    Provider,
    SignInFailed,
    check_address,
    check_id_token,
    identify,
)
from nacos_core.settings import Settings

NOW = 1_800_000_000
KEY = ECKey.generate_key("P-256", {"kid": "1"})
CLAIMS = {"iss": "https://id.example", "aud": "console", "sub": "7", "nonce": "n", "iat": NOW, "exp": NOW + 300}


def check(token: str, *others: object) -> dict[str, Any]:
    keys = {"keys": [*others, *KeySet([KEY]).as_dict(private=False)["keys"]]}
    expected = {"issuer": "https://id.example", "client_id": "console", "nonce": "n", "access_token": ""}
    return check_id_token(token, keys, now_seconds=NOW, **expected)


def test_valid_id_token_is_accepted() -> None:
    assert check(jwt.encode({"alg": "ES256", "kid": "1"}, CLAIMS, KEY))["sub"] == "7"


@pytest.mark.parametrize(
    "change",
    [
        {"iss": "https://other.example"},
        {"aud": "other"},
        {"aud": ["console", "other"], "azp": "other"},
        {"nonce": "of another attempt"},
        {"nonce": None},
        {"exp": NOW - 3600, "iat": NOW - 7200},
        {"iat": NOW + 3600, "exp": NOW + 7200},
    ],
)
def test_id_token_with_a_wrong_claim_is_refused(change: dict[str, Any]) -> None:
    claims = {name: value for name, value in (CLAIMS | change).items() if value is not None}
    with pytest.raises(SignInFailed):
        check(jwt.encode({"alg": "ES256", "kid": "1"}, claims, KEY))


def test_id_token_with_a_foreign_signature_is_refused() -> None:
    other = ECKey.generate_key("P-256", {"kid": "1"})
    secret = OctKey.import_key("secret-of-the-client-is-long-enough-for-this")
    signed = jwt.encode({"alg": "ES256", "kid": "1"}, CLAIMS, KEY)
    _, payload, _ = signed.split(".")
    for token in (
        jwt.encode({"alg": "ES256", "kid": "1"}, CLAIMS, other),
        jwt.encode({"alg": "HS256", "kid": "1"}, CLAIMS, secret),
        f"eyJhbGciOiJub25lIn0.{payload}.",
        "no token",
    ):
        with pytest.raises(SignInFailed):
            check(token)


@pytest.mark.parametrize(
    "other",
    [
        {"kty": "EC", "crv": "BP-256", "kid": "2", "x": "AA", "y": "AA"},
        {"kty": "EC", "crv": "P-256", "kid": "2", "x": "AA", "y": "AA"},
        {"kty": "EC", "kid": "2"},
        {"kty": "OKP", "crv": "Bls12381G2", "kid": "2", "x": "AA"},
        {"kty": "AKP", "alg": "ML-DSA-44", "pub": "AA"},
        OKPKey.generate_key("Ed25519", {"kid": "1"}).as_dict(private=False),
        ECKey.generate_key("P-256", {"kid": "1", "use": "enc"}).as_dict(private=False),
        {},
        None,
    ],
    ids=["curve", "point", "fields", "other curve", "type", "same id", "for encryption", "empty", "null"],
)
def test_unusable_key_of_the_provider_is_ignored(other: object) -> None:
    assert check(jwt.encode({"alg": "ES256", "kid": "1"}, CLAIMS, KEY), other)["sub"] == "7"


def test_id_token_with_certificates_in_its_header_is_accepted() -> None:
    assert check(jwt.encode({"alg": "ES256", "kid": "1", "x5c": ["A" * 2000] * 3}, CLAIMS, KEY))["sub"] == "7"


@pytest.mark.parametrize("curve", ["Ed25519", "Ed448"])
def test_id_token_that_names_its_curve_is_accepted(curve: str) -> None:
    key = OKPKey.generate_key(curve, {"kid": "2"})
    token = jwt.encode({"alg": curve, "kid": "2"}, CLAIMS, key, registry=JWSRegistry(algorithms=[curve]))
    assert check(token, key.as_dict(private=False))["sub"] == "7"
    with pytest.raises(SignInFailed):
        check(token, OKPKey.generate_key(curve, {"kid": "2"}).as_dict(private=False))


def test_only_mapped_groups_give_roles() -> None:
    mapping = {"admins": "ROLE_ADMIN", "dev": "develops", "qa": "develops"}
    claims = {"sub": "7", "name": "ann\n", "groups": ["dev", "qa", "ROLE_ADMIN", 5]}
    assert identify(claims, "name", "groups", mapping) == ("oidc ann", ["develops"])
    assert identify({"sub": "7", "groups": "admins"}, "name", "groups", mapping) == ("oidc 7", ["ROLE_ADMIN"])
    for groups in ([], None, {"admins": True}, ["others"]):
        with pytest.raises(NoRole):
            identify({"sub": "7", "groups": groups}, "name", "groups", mapping)


def test_provider_must_be_encrypted_or_local() -> None:
    for address in ("https://id.example/token", "http://localhost:1/token", "http://127.0.0.1:1/token"):
        check_address(address)
    for address in ("http://id.example/token", "http://localhost.example/token", "ftp://localhost", "//localhost"):
        with pytest.raises(SignInFailed):
            check_address(address)


@pytest.mark.parametrize(
    ("path", "claims"),
    [
        ("realm_access.roles", {"realm_access": {"roles": ["dev"]}}),
        ("resource_access.my.app.roles", {"resource_access": {"my": {}, "my.app": {"roles": ["dev"]}}}),
        ("https://example.com/groups", {"https://example.com/groups": ["dev"]}),
    ],
)
def test_claim_is_found_by_its_name_or_path(path: str, claims: dict[str, Any]) -> None:
    assert identify({"sub": "7"} | claims, "name", path, {"dev": "develops"}) == ("oidc 7", ["develops"])


class Remote:
    """A provider that answers in memory."""

    def __init__(self) -> None:
        self.claims: dict[str, Any] = {"groups": ["dev"]}
        self.metadata: dict[str, Any] = {"issuer": CLAIMS["iss"]} | {
            name: f"https://id.example/{name}"
            for name in ("authorization_endpoint", "token_endpoint", "jwks_uri", "userinfo_endpoint")
        }
        self.user_info = httpx2.Response(200, json={"sub": "7", "preferred_username": "ann", "groups": ["dev"]})
        self.requests: dict[str, httpx2.Request] = {}

    def answer(self, request: httpx2.Request) -> httpx2.Response:
        name = request.url.path.rpartition("/")[2]
        self.requests[name] = request
        token = jwt.encode({"alg": "ES256", "kid": "1"}, CLAIMS | self.claims, KEY)
        documents = {
            "openid-configuration": self.metadata,
            "token_endpoint": {"id_token": token, "access_token": "for-user-info"},
            "jwks_uri": KeySet([KEY]).as_dict(private=False),
        }
        return httpx2.Response(200, json=documents[name]) if name in documents else self.user_info


@pytest.fixture
def remote(monkeypatch: pytest.MonkeyPatch) -> Remote:
    made = Remote()
    monkeypatch.setattr(httpx2, "AsyncClient", partial(httpx2.AsyncClient, transport=httpx2.MockTransport(made.answer)))
    return made


async def redeem(secret: str | None = "s", issuer: str = "https://id.example") -> tuple[str, list[str]]:
    settings = Settings(
        oidc_issuer=issuer, oidc_client_id="console", oidc_client_secret=secret, group_roles=(("dev", "develops"),)
    )
    return await Provider(settings).redeem("code", "n", "verifier", "https://nacos.example/callback", NOW * 1000)


@pytest.mark.sweep(1)
@pytest.mark.parametrize(
    ("secret", "methods", "header", "fields"),
    [
        ("s", None, "Basic Y29uc29sZTpz", {}),
        ("s", ["client_secret_post", "client_secret_basic"], "Basic Y29uc29sZTpz", {}),
        ("s", ["client_secret_post"], None, {"client_id": "console", "client_secret": "s"}),
        (None, ["client_secret_basic"], None, {"client_id": "console"}),
    ],
)
async def test_client_sends_its_credentials_in_one_supported_way(
    remote: Remote, secret: str | None, methods: list[str] | None, header: str | None, fields: dict[str, str]
) -> None:
    remote.metadata["token_endpoint_auth_methods_supported"] = methods
    assert await redeem(secret) == ("oidc 7", ["develops"])
    request = remote.requests["token_endpoint"]
    sent = {name: value for name, value in parse_qsl(request.content.decode()) if name.startswith("client_")}
    assert (request.headers.get("authorization"), sent) == (header, fields)
    assert "userinfo_endpoint" not in remote.requests, "the ID token has the groups"


async def test_provider_without_a_method_for_secrets_is_explained(remote: Remote) -> None:
    remote.metadata["token_endpoint_auth_methods_supported"] = ["private_key_jwt"]
    with pytest.raises(SignInFailed, match=r"only \['private_key_jwt'\]"):
        await redeem()
    assert "token_endpoint" not in remote.requests


async def test_missing_groups_are_taken_from_user_info(remote: Remote) -> None:
    remote.claims = {}
    assert await redeem() == ("oidc ann", ["develops"])
    assert remote.requests["userinfo_endpoint"].headers["authorization"] == "Bearer for-user-info"


@pytest.mark.sweep(1)
@pytest.mark.parametrize(
    ("answer", "words"),
    [
        (httpx2.Response(200, json={"sub": "8", "groups": ["dev"]}), "another user"),
        (httpx2.Response(200, text="a.signed.token"), "no plain JSON"),
        (httpx2.Response(401), "status 401"),
        (httpx2.Response(200, json={"sub": "7"}), "has no claim 'groups'"),
    ],
)
async def test_unusable_user_info_gives_no_access(remote: Remote, answer: httpx2.Response, words: str) -> None:
    remote.claims, remote.user_info = {}, answer
    with pytest.raises((SignInFailed, NoRole), match=words):
        await redeem()


@pytest.mark.parametrize("claims", [{"_claim_names": {"groups": "src1"}}, {"hasgroups": True}])
async def test_overflow_of_groups_is_named(remote: Remote, claims: dict[str, Any]) -> None:
    remote.claims = claims
    with pytest.raises(NoRole, match="has too many groups"):
        await redeem()


@pytest.mark.parametrize(("name", "value"), [("all_proxy", "ftp://127.0.0.1:1"), ("https_proxy", "ftp://127.0.0.1:1")])
async def test_unusable_proxy_variable_is_named(monkeypatch: pytest.MonkeyPatch, name: str, value: str) -> None:
    monkeypatch.setenv("no_proxy", "localhost")
    monkeypatch.setenv(name, value)
    monkeypatch.setattr(httpx2.AsyncClient, "send", lambda *_, **__: pytest.fail("nothing may be sent"))
    with pytest.raises(SignInFailed, match=name.upper()):
        await redeem()


@pytest.mark.parametrize(
    ("console_path", "context_path", "page", "prefix", "is_kept"),
    [
        ("", "/nacos", "", "/nacos", False),
        ("", "/registry", "", "/registry", False),
        ("", "", "", "", False),
        ("", "/nacos", "/ui/configs?next=/a/ui/", "", True),
        ("", "/nacos", "/a/b/ui/", "/a/b", True),
        ("/registry", "/nacos", "/other/ui/", "/registry", False),
        ("/team/ui/x", "/nacos", "/team/ui/x/ui/services", "/team/ui/x", True),
        ("/tools", "/nacos", "/tools/nacos/ui/", "/tools/nacos", True),
        *(("", "/nacos", page, "/nacos", False) for page in ("//a/ui/", "/../ui/", "/\\a/ui/", "@a/ui/", "/ui/é")),
        ("", "/nacos", "/ui/" + "a" * 2000, "/nacos", False),
    ],
    ids=lambda value: str(value)[:30],
)
def test_callback_has_the_prefix_that_browsers_see(
    console_path: str, context_path: str, page: str, prefix: str, is_kept: bool
) -> None:
    settings = Settings(console_url=f"https://nacos.example{console_path}", context_path=context_path)
    callback = f"https://nacos.example{prefix}/v3/auth/oidc/callback"
    assert locate(settings, page) == (page if is_kept else f"{prefix}/ui/", callback)
