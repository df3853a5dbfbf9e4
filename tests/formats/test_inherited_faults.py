"""Which contents are valid beyond the rules of Spring, and which faults an edit has only inherited."""

import pytest

from nacos_core.formats.validation.inherited import is_inherited
from nacos_core.formats.validation.schema_process import find_verdict

MAVEN = "version: @project.version@\npool: 5\nname: @project.name@\n"
TWICE = "spring:\n  a: 1\npool: 5\nspring:\n  b: 2\n"


def parses(type, content, schema=""):
    return find_verdict(type, schema, content.encode())[0] == "fits"


@pytest.mark.parametrize(
    ("type", "content"),
    [
        ("yaml", "rules:\n  - !SHARDING\n    tables: {1: a}\n  - !SINGLE {tables: ['*.*']}\n"),
        ("yaml", "hosts: !ordered [a, b]\n"),
        ("yaml", "!!org.shop.Rules\nlimit: 5\n"),
        ("json", '// limits\n[{"resource": "http://a/*", /* per\nsecond */ "count": 5} // 每秒\n]'),
    ],
)
def test_tags_and_comments_of_rules_are_valid_also_for_a_schema(type, content):
    assert parses(type, content)
    assert parses(type, content, '{"type": ["object", "array"]}')


@pytest.mark.parametrize(
    ("type", "content"),
    [
        ("yaml", "password: !x9\nuser: a\n"),
        ("yaml", "rules:\n  - !SHARDING\n    a: 1\n    a: 2\n"),
        ("yaml", "a: !!mpa {b: 1}\n"),
        ("json", '{"pool": 5 // why\n}'),
        ("json", "[1 /* open]"),
        ("json", "[1, // last\n]"),
    ],
)
def test_other_tags_and_comments_are_faults(type, content):
    assert not parses(type, content)


@pytest.mark.parametrize(
    ("type", "old", "new", "is_old"),
    [
        ("yaml", MAVEN, MAVEN.replace("5", "6"), True),
        ("yaml", MAVEN, f"first: 1\n{MAVEN}last: 1\n", True),
        ("yaml", MAVEN, MAVEN.replace("@project.version@", "1"), True),
        ("yaml", MAVEN, MAVEN.replace("5", "[6"), False),
        ("yaml", MAVEN, MAVEN + "password: *x9\n", False),
        ("yaml", MAVEN, "password: *x9\n" + MAVEN, False),
        ("yaml", TWICE, TWICE.replace("b: 2", "b: 3\n  c: 4"), True),
        ("yaml", TWICE, TWICE + "pool: 6\n", False),
        ("yaml", "hosts: [a\npool: 5\n", "hosts: [a\npool: 6\nname: b\n", True),
        ("yaml", "pool: 5\nhosts: [a\n", "pool: 6\nhosts: [a\nname: b\n", True),
        ("yaml", "pool: 5\nhosts: [a\n", "user: b\nword: *x9\n", False),
        ("yaml", "password: !old\npool: 5\n", "password: !guess\npool: 5\n", True),
        ("json", '{\n"a": 1, // why\n"b": 2\n}', '{\n"a": 1, // why\n"b": 3\n}', True),
        ("json", '{\n"a": 1, // why\n"b": 2\n}', '{\n"a": 1, // why\n"b": x\n}', False),
        ("json", '{"a": 1, "b": 2,}', '{"a": 5, "b": 2,}', True),
        ("properties", "path=C:\\users\npool=5\n", "path=C:\\users\npool=6\n", True),
        ("properties", "path=C:\\users\npool=5\n", "path=C:\\users\nlog=C:\\usr\n", False),
        ("toml", "a = x\nb = 1\n", "a = x\nb = 2\n", True),
        ("toml", "a = x\nb = 1\n", "a = x\nb = y\n", False),
        ("xml", "<a>\n<b>x&y</b>\n<c>1</c>\n</a>", "<a>\n<b>x&y</b>\n<c>2</c>\n</a>", True),
        ("xml", "<a>\n<b>x&y</b>\n<c>1</c>\n</a>", "<a>\n<b>x&y</b>\n<c>2\n</a>", False),
    ],
)
def test_only_a_fault_of_the_old_version_is_inherited(type, old, new, is_old):
    assert (parses(type, old), parses(type, new)) == (False, False)
    assert is_inherited(type, old.encode(), new.encode()) == is_old
