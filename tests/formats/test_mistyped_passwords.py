"""A typo in a line with a password shows it neither in a difference nor in the name of a key."""

import pytest

from nacos_core.formats.keys.content import KeyedContent
from nacos_core.formats.keys.reading import StoredContent
from nacos_core.formats.masking.hiding import MASK, NEW_MASK, adds_secret, hidden_difference, hide, hide_pair

PROPERTIES = "a=1\ndb.password=Old-1\nb=2\n"
YAML = "db:\n  user: ann\n  password: Old-1\n  port: 1\n"
EVIDENT = ["db.password\uff1dLeak-22", "db.password=\nLeak-23", "db.passwordLeak-24"]
OF_PROPERTIES = [*EVIDENT, "db.pasword-Leak", "Leak-25", "db.password=\nLeak26=="]
TYPOS = [
    *(("properties", PROPERTIES, "db.password=Old-1", each) for each in (*OF_PROPERTIES, "db.pasword=Leak-27")),
    *(("yaml", YAML, "password: Old-1", each) for each in ("password Leak-01", "pasword: Leak-04", "password;Leak")),
    ("json", '{\n  "a": 1,\n  "password": "Old-1"\n}', ': "Old-1"', ' "Leak-30"'),
    ("json", '{"a": 1, "password": "Old-1", "b": 2}', ': "Old-1"', ' "Leak-30"'),
    ("json", '{"token": "Old-2", "password": "Old-1"}', 'password": "Old-1"', 'pasword": "Leak-31"'),
    ("xml", "<a>\n<password>Old-1</password>\n</a>", "password>Old-1</password", "pasword>Leak-40</pasword"),
    ("properties", "url=redis://ann:Old-1@host\n", "Old-1@", "Leak-50#"),
]


@pytest.mark.parametrize(("type", "right", "part", "typo"), TYPOS)
def test_typo_and_its_correction_show_no_password(type: str, right: str, part: str, typo: str) -> None:
    wrong = right.replace(part, typo)
    for old, new in ((right, wrong), (wrong, right)):
        difference = hidden_difference(old, new, type, "a", "old", "new")
        assert MASK in difference
        assert "Leak" not in difference
        assert "Old" not in difference


@pytest.mark.parametrize("typo", OF_PROPERTIES)
def test_changed_keys_name_no_password(typo: str) -> None:
    texts = PROPERTIES, PROPERTIES.replace("db.password=Old-1", typo)
    right, wrong = (KeyedContent(StoredContent(each, "properties"), "properties") for each in texts)
    for old, new in ((right, wrong), (wrong, right)):
        changes = [new.describe_change(old, each) for each in new.list_changed(old)]
        assert "db.password" in [each.key for each in changes]
        assert "Leak" not in repr(changes)


@pytest.mark.parametrize("typo", EVIDENT)
def test_evident_typo_is_a_password_in_a_single_version(typo: str) -> None:
    assert "Leak" not in hide(typo, "properties", "a")
    assert adds_secret("", typo, "properties", "a")


@pytest.mark.parametrize("line", ["password: ${DB_PASSWORD}", "password: ${{ db.password }}", "password:", "tls:"])
def test_harmless_replacement_and_other_keys_are_shown(line: str) -> None:
    new = YAML.replace("password: Old-1", line).replace("ann", "bob")
    assert hide_pair(YAML, new, "yaml", "a")[1] == new


def test_mistyped_key_stays_readable() -> None:
    assert f"  pasword: {NEW_MASK}\n" in hide_pair(YAML, YAML.replace("password", "pasword"), "yaml", "a")[1]
