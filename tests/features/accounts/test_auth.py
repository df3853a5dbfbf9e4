"""Passwords, tokens, and the credentials of requests."""

import base64
import hashlib
import hmac
import json
import runpy

import pytest

from nacos_core import limits
from nacos_core.features.accounts import passwords
from nacos_core.features.accounts.attempts import (
    LOGIN_FAILURE_WINDOW_SECONDS,
    LOGIN_FAILURES_MAX,
    LOGIN_FAILURES_OF_ADDRESS_MAX,
    LOGIN_TURN_KEPT_SECONDS,
    LOGIN_TURN_SECONDS,
    LOGIN_TURNS_COUNT_MAX,
    CheckedPasswords,
    FailedLogins,
    LoginQueue,
)
from nacos_core.features.accounts.identity import Password, Token, read_identity, read_login
from nacos_core.features.accounts.limits import TOKEN_TTL_SECONDS
from nacos_core.features.accounts.passwords import hash_password, verify_password
from nacos_core.features.accounts.tokens import KNOWN_KEYS, TokenRefused, Tokens

KEY = bytes(range(32))
NOW_MS = 1_800_000_000_000


def b64(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def forge(header: dict[str, str], claims: dict[str, object], key: bytes, digest: str = "sha256") -> str:
    signed = f"{b64(json.dumps(header, separators=(',', ':')).encode())}.{b64(json.dumps(claims).encode())}"
    return f"{signed}.{b64(hmac.digest(key, signed.encode(), digest))}"


def test_password_is_verified_by_its_hash() -> None:
    stored = hash_password("pass:wörd", b"0123456789abcdef")
    assert "pass" not in stored
    assert verify_password("pass:wörd", stored)
    assert not verify_password("pass:word", stored)
    assert hash_password("pass:wörd", b"fedcba9876543210") != stored
    with pytest.raises(ValueError, match="bcrypt"):
        verify_password("x", "bcrypt$1$2$3$4$5")


@pytest.mark.thorough
def test_password_hashes_are_as_slow_as_recommended() -> None:
    product = runpy.run_path(passwords.__file__)  # the tests lower the costs of the imported module
    stored = product["hash_password"]("pass:wörd", b"0123456789abcdef")
    of_reference = "$argon2id$v=19$m=12288,t=3,p=1$MDEyMzQ1Njc4OWFiY2RlZg$G6qR7Ottv7V2dJ9F4Mk2FI5EI6zqhxIsmHPpGHQa4r0"
    assert stored == of_reference
    assert verify_password("pass:wörd", stored)


def test_token_is_valid_until_it_expires() -> None:
    tokens = Tokens(KEY)
    token = tokens.issue("nacos", NOW_MS)
    claims = tokens.check(token, NOW_MS)
    assert (claims.sub, claims.exp) == ("nacos", NOW_MS // 1000 + TOKEN_TTL_SECONDS)
    with pytest.raises(TokenRefused, match="token expired!"):
        tokens.check(token, claims.exp * 1000)


def test_token_is_a_readable_jwt() -> None:
    header, payload, _ = Tokens(KEY).issue("nacos", NOW_MS).split(".")
    assert base64.urlsafe_b64decode(header + "==") == b'{"alg":"HS256"}'
    assert json.loads(base64.urlsafe_b64decode(payload + "==")) == {"sub": "nacos", "exp": NOW_MS // 1000 + 18000}


def test_token_is_bound_to_a_password() -> None:
    tokens = Tokens(KEY)
    claims = tokens.check(tokens.issue("ann", NOW_MS, "hash"), NOW_MS)
    assert tokens.is_of(claims, "hash")
    assert not tokens.is_of(claims, "hash of another one")
    assert not tokens.is_of(claims, "")
    assert not tokens.is_of(tokens.check(tokens.issue("ann", NOW_MS), NOW_MS), "hash")
    assert "hash" not in str(claims)


CLAIMS: dict[str, object] = {"sub": "nacos", "exp": NOW_MS // 1000 + 100}


@pytest.mark.parametrize(
    "token",
    [
        "",
        ".",
        "..",
        "a.b",
        "a.b.c.d",
        "é.é.é",
        forge({"alg": "none"}, CLAIMS, KEY),
        forge({"alg": "none"}, CLAIMS, KEY).rpartition(".")[0] + ".",
        forge({"alg": "HS512"}, CLAIMS, KEY, "sha512"),
        forge({"alg": "HS256", "typ": "JWT"}, CLAIMS, KEY),
        forge({"alg": "HS256"}, CLAIMS, b"another key of thirty-two bytes!"),
        *(forge({"alg": "HS256"}, CLAIMS, key) for key in KNOWN_KEYS),
        *(forge({"alg": "HS256"}, CLAIMS, base64.b64encode(key)) for key in KNOWN_KEYS),
    ],
)
def test_foreign_token_is_refused(token: str) -> None:
    with pytest.raises(TokenRefused, match="token invalid!"):
        Tokens(KEY).check(token, NOW_MS)


def test_modified_token_is_refused() -> None:
    tokens = Tokens(KEY)
    token = tokens.issue("nacos", NOW_MS)
    for position in range(len(token)):
        other = "A" if token[position] != "A" else "B"
        changed = token[:position] + other + token[position + 1 :]
        with pytest.raises(TokenRefused):
            tokens.check(changed, NOW_MS)


def test_forged_token_with_the_correct_key_is_accepted() -> None:
    assert Tokens(KEY).check(forge({"alg": "HS256"}, CLAIMS, KEY), NOW_MS).sub == "nacos"


@pytest.mark.parametrize("key", [b"", b"short", *KNOWN_KEYS, *(base64.b64encode(key) for key in KNOWN_KEYS)])
def test_weak_token_key_is_refused(key: bytes) -> None:
    with pytest.raises(ValueError, match="token key"):
        Tokens(key)


@pytest.mark.parametrize(
    ("headers", "parameters"),
    [
        ({"accesstoken": "t"}, {}),
        ({}, {"accessToken": "t"}),
        ({"authorization": "Bearer t"}, {}),
        ({"authorization": "bearer  t "}, {}),
        ({}, {"Authorization": "Bearer t"}),
        ({"accesstoken": "t"}, {"username": "u", "password": "p"}),
    ],
)
def test_token_is_found_in_headers_and_parameters(headers: dict[str, str], parameters: dict[str, str]) -> None:
    assert read_identity(headers, parameters) == Token("t")


def test_login_is_found_in_headers_and_parameters() -> None:
    assert read_identity({}, {"username": "u", "password": "p"}) == Password("u", "p")
    assert read_identity({"username": "u", "password": "p"}, {}) == Password("u", "p")
    assert read_identity({"authorization": "basic dTpwOnE="}, {}) == Password("u", "p:q")
    assert read_identity({"authorization": "Basic eDp5"}, {"username": "u", "password": "p"}) == Password("u", "p")
    assert read_identity({"authorization": "Basic eDp5"}, {"accessToken": "t"}) == Token("t")


@pytest.mark.parametrize(
    "headers",
    [
        {},
        {"authorization": "Basic dQ=="},
        {"authorization": "Basic \u00e4"},
        {"user-agent": "Nacos-Server"},
        {"serveridentity": "security"},
    ],
)
def test_request_without_credentials_has_no_identity(headers: dict[str, str]) -> None:
    assert read_identity(headers, {}) is None


def test_repr_hides_secrets() -> None:
    assert "secret" not in repr(Password("u", "secret"))
    assert "secret" not in repr(Token("secret"))


def test_too_long_credentials_are_ignored() -> None:
    assert read_login("u", "p" * 1025) is None
    assert read_login("u" * 1025, "p") is None
    assert read_login("", "p") is None


def test_address_with_many_failed_logins_has_to_wait() -> None:
    failed = FailedLogins()
    for _ in range(LOGIN_FAILURES_MAX):
        assert failed.wait_seconds("1.1.1.1", "nacos", 0.0) == 0.0
        failed.failed("1.1.1.1", "nacos", 0.0)
    assert failed.wait_seconds("1.1.1.1", "nacos", 1.0) == LOGIN_FAILURE_WINDOW_SECONDS - 1.0
    assert failed.wait_seconds("2.2.2.2", "nacos", 1.0) == 0.0
    assert failed.wait_seconds("1.1.1.1", "nacos", LOGIN_FAILURE_WINDOW_SECONDS) == 0.0


def test_successful_login_resets_the_failure_count() -> None:
    failed = FailedLogins()
    for _ in range(LOGIN_FAILURES_MAX - 1):
        failed.failed("1.1.1.1", "nacos", 0.0)
    failed.succeeded("1.1.1.1", "nacos")
    failed.failed("1.1.1.1", "nacos", 0.0)
    assert failed.wait_seconds("1.1.1.1", "nacos", 0.0) == 0.0


def test_successful_login_does_not_reset_failures_of_other_users() -> None:
    failed = FailedLogins()
    for _ in range(LOGIN_FAILURES_MAX):
        failed.failed("1.1.1.1", "nacos", 0.0)
        failed.succeeded("1.1.1.1", "ann")
    assert failed.wait_seconds("1.1.1.1", "nacos", 0.0) == LOGIN_FAILURE_WINDOW_SECONDS


def test_failures_of_one_user_do_not_block_others_at_the_address() -> None:
    failed = FailedLogins()
    for number in range(LOGIN_FAILURES_OF_ADDRESS_MAX):
        assert failed.wait_seconds("1.1.1.1", "nacos", 0.0) == 0.0
        failed.failed("1.1.1.1", f"user {number // LOGIN_FAILURES_MAX}", 0.0)
        assert (failed.wait_seconds("1.1.1.1", "user 0", 0.0) > 0.0) == (number >= LOGIN_FAILURES_MAX - 1)
    assert failed.wait_seconds("1.1.1.1", "nacos", 0.0) > 0.0, "guessing user names is limited as well"


def test_number_of_remembered_addresses_is_limited(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("nacos_core.features.accounts.attempts.LOGIN_ADDRESSES_COUNT_MAX", 3)
    monkeypatch.setattr("nacos_core.features.accounts.attempts.LOGIN_FAILURES_MAX", 1)
    failed = FailedLogins()
    for number in range(10):
        failed.failed(f"10.0.0.{number}", "nacos", 0.0)
    waiting = [number for number in range(10) if failed.wait_seconds(f"10.0.0.{number}", "nacos", 1.0)]
    assert waiting == [7, 8, 9]


def test_password_cache_stores_only_digests() -> None:
    checked = CheckedPasswords(KEY)
    login = Password("nacos", "secret")
    assert checked.recall(login, "hash") is None
    checked.remember(login, "hash", is_right=True)
    checked.remember(Password("nacos", "old"), "hash", is_right=False)
    assert checked.recall(login, "hash") is True
    assert checked.recall(Password("nacos", "old"), "hash") is False
    assert checked.recall(login, "hash of another one") is None, "the password was changed"
    assert checked.recall(Password("nacoss", "ecret"), "hash") is None
    assert all(b"secret" not in digest for digest in checked._right)
    assert all(len(digest) == hashlib.sha256().digest_size for digest in (*checked._right, *checked._wrong))


def test_wrong_passwords_do_not_evict_correct_ones(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(limits, "PASSWORD_CACHE_COUNT_MAX", 3)
    checked = CheckedPasswords(KEY)
    logins = [Password("nacos", str(number)) for number in range(10)]
    checked.remember(logins[0], "hash", is_right=True)
    for login in logins[1:]:
        checked.remember(login, "hash", is_right=False)
    assert checked.recall(logins[0], "hash") is True
    assert [checked.recall(login, "hash") for login in logins[1:]] == [None] * 6 + [False] * 3


def test_slow_lane_checks_one_password_per_turn_and_keeps_turns() -> None:
    lane, turn_seconds = LoginQueue(), LOGIN_TURN_SECONDS
    assert lane.wait_seconds("1.1.1.1", b"first", 0.0) == 0.0
    assert lane.wait_seconds("1.1.1.1", b"right", 0.0) == turn_seconds
    for guess in range(20):
        assert lane.wait_seconds("1.1.1.1", b"guess %d" % guess, 0.0) > 0
    assert lane.wait_seconds("1.1.1.1", b"right", 1.0) == turn_seconds - 1.0
    assert lane.wait_seconds("1.1.1.1", b"right", turn_seconds) == 0.0
    assert lane.wait_seconds("2.2.2.2", b"guess", 0.0) == 0.0


def test_unused_turn_of_the_slow_lane_expires() -> None:
    lane = LoginQueue()
    for guess in range(20):
        lane.wait_seconds("1.1.1.1", b"guess %d" % guess, 0.0)
    late = LOGIN_TURNS_COUNT_MAX * LOGIN_TURN_SECONDS + LOGIN_TURN_KEPT_SECONDS
    assert lane.wait_seconds("1.1.1.1", b"right", late) == 0.0
