"""Secrets in sentences: comments, and the reasons of changes."""

import pytest

from nacos_core.formats.masking.hiding import hide
from nacos_core.formats.masking.prose import hide_prose

PLACES = [
    ("yaml", "login:\n  # %s\n  idle: 600\n"),
    ("yaml", "login:\n  idle: 600 # %s\n"),
    ("yaml", "token:\n  # %s\n  idle: 600\n"),
    ("properties", "# %s\nidle=600\n"),
    ("toml", "# %s\nidle = 600\n"),
    ("env", "# %s\nIDLE=600\n"),
    ("json", '{\n// %s\n"idle": 600}'),
    ("xml", "<login><!-- %s --></login>"),
    ("text", "# %s\nrun it {\n"),
]


@pytest.mark.parametrize(
    "comment",
    [
        "token lifetime, unit: seconds",
        "token 的寿命, 单位: 秒",
        "Token expiry (default: 30 minutes)",
        "the lifetime of a token: seconds",
        "note: the token is valid for: one day",
        "密码加密方式: md5",
        "TODO: rotate the password",
    ],
)
def test_comment_that_mentions_a_secret_is_shown(comment):
    contents = [(type, place % comment) for type, place in PLACES]
    assert [content for type, content in contents if hide(content, type, "a") != content] == []


@pytest.mark.parametrize(
    "comment",
    [
        "password: horse",
        "password=horse battery",
        "old password: horse",
        "密码: horse7",
        "token lifetime, see: redis://app:horse@cache:6379",
    ],
)
def test_password_in_a_comment_is_masked(comment):
    assert [type for type, place in PLACES if "horse" in hide(place % comment, type, "a")] == []


def test_value_that_is_flagged_as_secret_is_masked():
    headers = '[{"name": "X-Shop", "value": "horse", "isSecret": true}, {"name": "X-Area", "value": "north"}]'
    assert hide(headers, "json", "a") == headers.replace("horse", "******")


@pytest.mark.parametrize(
    ("reason", "shown"),
    [
        ("use redis://:horse@cache:6379 now", "use redis://:******@cache:6379 now"),
        ("change the password to horse-77", "change the password to ******"),
        ("db.password=horse for the test", "db.password=****** for the test"),
        ("the key is sk-abcdefghijklmnop12", "the key is ******"),
        ("it was staple-paper-8 before", "it was ****** before"),
    ],
)
def test_password_in_a_reason_is_masked(reason, shown):
    assert hide_prose(reason, ["staple-paper-8"]) == shown


@pytest.mark.parametrize(
    "reason",
    [
        "auth: add the login",
        "fix the token: expired",
        "set the token to 30m",
        "move the secret to db.password",
        "a new password: restart the shop",
        "commit 3f786850e387550fdab836ed7e6dc881de23001b",
    ],
)
def test_reason_that_mentions_a_secret_is_shown(reason):
    assert hide_prose(reason) == reason
