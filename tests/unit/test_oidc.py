"""Checks of the answers of an OpenID Connect provider."""

from __future__ import annotations

from typing import Any

import pytest

pytest.importorskip("authlib", reason="needs nacos-core[oidc]")

from joserfc import jwt
from joserfc.jwk import ECKey, KeySet, OctKey

from nacos_core.drivers.oidc import NoRole, SignInFailed, check_address, check_id_token, identify

NOW = 1_800_000_000
KEY = ECKey.generate_key("P-256", {"kid": "1"})
CLAIMS = {"iss": "https://id.example", "aud": "console", "sub": "7", "nonce": "n", "iat": NOW, "exp": NOW + 300}


def check(token: str) -> dict[str, Any]:
    keys = KeySet([KEY]).as_dict(private=False)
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
