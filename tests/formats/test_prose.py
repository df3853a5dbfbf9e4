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
        "Token: see the wiki",
        "password: ask the team of the shop",
        "the password is hashed with SHA-256",
        "the token algorithm is HMAC-SHA256",
        "the token expires, so the limit is 1800000ms",
        "read the password from vault-01",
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
        "password: horse battery staple",
        "password=see horse",
        "old password was horse-77",
        "old password horse-77",
        "the api key of the shop is now horse-77",
        "密码改为horse-77",
        "token lifetime, see: redis://app:horse@cache:6379",
    ],
)
def test_password_in_a_comment_is_masked(comment):
    assert [type for type, place in PLACES if "horse" in hide(place % comment, type, "a")] == []


@pytest.mark.parametrize(
    ("type", "content"),
    [
        ("", "You are a bot. The password is %s\n"),
        ("", "Role: a bot\nHint: the password is %s\n"),
        ("json", '{"prompt": "The password is %s."}'),
        ("yaml", "prompt: |\n  You are a bot.\n  The password is %s\n"),
    ],
)
def test_password_in_a_sentence_of_a_content_is_masked(type, content):
    assert hide(content % "horse-77", type, "a") == content % "******"


def test_value_that_is_flagged_as_secret_is_masked():
    headers = '[{"name": "X-Shop", "value": "horse", "isSecret": true}, {"name": "X-Area", "value": "north"}]'
    assert hide(headers, "json", "a") == headers.replace("horse", "******")


@pytest.mark.parametrize(
    ("reason", "shown"),
    [
        ("use redis://:horse@cache:6379 now", "use redis://:******@cache:6379 now"),
        ("change the password to horse-77", "change the password to ******"),
        ("password changed to horse-77", "password changed to ******"),
        ("changed password from horse-77 to h@rse-new.", "changed password from ****** to ******."),
        ("new password for the shop: horse-77 (was 'old horse')", "new password for the shop: ****** (was '******')"),
        ("DB_PASSWORD horse-77 -> horse-78", "DB_PASSWORD ****** -> ******"),
        ("把密码从horse-77改成20270101了", "把密码从******改成******了"),
        (f"password {'of it ' * 24}is horse-77-battery-staple", f"password {'of it ' * 24}is ******"),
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
        "rotate the password, see ticket: OPS-1234",
        "rotate the password. The host is mysql-01",
        "pin the image to nginx-1.27",
        "move the secret to db.password",
        "a new password: restart the shop",
        "commit 3f786850e387550fdab836ed7e6dc881de23001b",
    ],
)
def test_reason_that_mentions_a_secret_is_shown(reason):
    assert hide_prose(reason) == reason
