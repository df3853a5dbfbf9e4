"""Differences of contents: only what has changed. Revealed, they can be applied like those of ``diff -u``."""

import difflib
from functools import cache, partial

import pytest
from hypothesis import given
from hypothesis import strategies as st

from nacos_core.formats import difference
from nacos_core.formats.difference import DIFF_LINES_MAX
from support.work import within_steps

unified = partial(difference.unified, reveals=True)
SECRET = "hunter-two-lantern"


def patched(old: str, text: str) -> str:
    """Apply a unified difference with a minimal parser."""
    old_lines = old.splitlines(keepends=True)
    new: list[str] = []
    at = 0
    last_mark = ""
    for line in text.splitlines(keepends=True)[2:]:
        if line.startswith("@@"):
            first, _, count = line.split()[1][1:].partition(",")
            place = int(first) if count == "0" else int(first) - 1
            new += old_lines[at:place]
            at = place
        elif line.startswith("\\"):
            new[-1:] = [new[-1][:-1]] if last_mark in " +" else new[-1:]
        else:
            last_mark, content = line[0], line[1:]
            if last_mark in " -":
                assert old_lines[at].rstrip("\n") == content.rstrip("\n")
                at += 1
            if last_mark in " +":
                new.append(content)
    return "".join(new + old_lines[at:])


LINES = st.lists(st.sampled_from(["a", "b", "c", ""]), max_size=12)
TEXTS = st.builds(lambda lines, ends: "\n".join(lines) + ("\n" if ends and lines else ""), LINES, st.booleans())


@given(TEXTS, TEXTS)
def test_difference_can_be_applied(old: str, new: str) -> None:
    text = unified(old, new, "old", "new")
    assert (text == "") == (old == new)
    if text:
        assert patched(old, text) == new


def test_difference_looks_like_diff_u() -> None:
    old = "".join(f"line {number}\n" for number in range(20))
    new = old.replace("line 3\n", "line three\n").replace("line 17\n", "")
    expected = difflib.unified_diff(old.splitlines(keepends=True), new.splitlines(keepends=True), "a", "b")
    assert unified(old, new, "a", "b") == "".join(expected)
    assert "@@ -1,7 +1,7 @@" in unified(old, new, "a", "b")


def test_many_changed_lines_are_not_compared() -> None:
    count = DIFF_LINES_MAX + 1
    old, new = "x\n" + "a\nb\n" * count + "y\n", "x\n" + "b\na\n" * count + "y\n"
    text = unified(old, new, "old", "new")
    assert patched(old, text) == new
    assert text.count("\n-") == text.count("\n+") - 1 == 2 * count


@given(TEXTS, TEXTS)
def test_difference_changes_the_fewest_lines(old: str, new: str) -> None:
    a, b = old.splitlines(keepends=True), new.splitlines(keepends=True)

    @cache
    def distance(i: int, j: int) -> int:
        if i == len(a) or j == len(b):
            return len(a) - i + len(b) - j
        return distance(i + 1, j + 1) if a[i] == b[j] else 1 + min(distance(i + 1, j), distance(i, j + 1))

    assert sum(line[0] in "+-" for line in unified(old, new, "a", "b").splitlines()[2:]) == distance(0, 0)


@pytest.mark.parametrize("count", [500, DIFF_LINES_MAX // 2])
def test_renamed_hosts_take_linear_work_and_keep_their_other_lines(count: int) -> None:
    old, new = ("".join(f"- host: {name}{n}.example\n  enabled: true\n" for n in range(count)) for name in "ab")
    text = within_steps(200 * count, unified, old, new, "old", "new")
    hosts = (f"-- host: a{n}.example\n+- host: b{n}.example\n   enabled: true\n" for n in range(count))
    assert text == f"--- old\n+++ new\n@@ -1,{2 * count} +1,{2 * count} @@\n{''.join(hosts)}"


def test_million_short_lines_are_not_split() -> None:
    same = "=\n" * 1_000_000
    text = within_steps(1000, unified, same + "a\n" * 1_000_000 + same, same + "b\n" + same, "old", "new")
    assert text.startswith("--- old\n+++ new\n@@ -999998,1000006 +999998,7 @@\n =\n =\n =\n-a\n")
    assert text.endswith("-a\n+b\n =\n =\n =\n")


@given(TEXTS, TEXTS)
def test_plain_difference_has_only_changed_lines(old: str, new: str) -> None:
    text = difference.unified(old, new, "old", "new")
    assert not any(line.startswith(" ") for line in text.splitlines())
    assert patched(old, text) == new


@pytest.mark.parametrize(
    ("old", "new", "added"),
    [
        ("jwt: §\npool: 5\n", "jwt: §\npool: 6\n", ["pool: 6"]),
        ("jwt: §", "jwt: §\npool: 6", ["jwt: ...", "pool: 6"]),
        ("jwt=§\r\n", "jwt=§\n", ["jwt=..."]),
        ("jwt: §\n", "app:\n  jwt: §\n", ["app:", "  jwt: ..."]),
        ("jwt: |\n  §==", "jwt: |\n  §==\npool: 6", ["  ...", "pool: 6"]),
        ('{\n "jwt": "§"\n}', '{\n "jwt": "§",\n "pool": 6\n}', [' "jwt": ...,', ' "pool": 6']),
        ('{"jwt":"§","pool":5}', '{"jwt":"§","pool":6}', ['{"jwt":...,"pool":6}']),
        ('{"a":["§"],"h":"old-host"}', '{"a":["§"],"h":"new-host"}', ['{"a":[...],"h":"new-host"}']),
        (
            '{"pin":12345 /**/,"n":5, /**/ "m":1}',
            '{"pin":12345 /**/,"n":6, /**/ "m":1}',
            ['{"pin":... /**/,"n":6, /**/ "m":1}'],
        ),
        ('{"pool":{"jwt":"§","max":5}}', '{"pool":{"jwt":"§","max":6}}', ['{"pool":{"jwt":...,"max":6}}']),
        ("a: {jwt: §, pool: 5}", "a: {jwt: §, pool: 6}", ["a: {jwt: ..., pool: 6}"]),
        ("a = {pool = 5, jwt = '§'}", "a = {pool = 6, jwt = '§'}", ["a = {pool = 6, jwt = ...}"]),
        ("<a><jwt>§</jwt><p>5</p></a>", "<a><jwt>§</jwt><p>6</p></a>", ["<a><jwt>...</jwt><p>6</p></a>"]),
        ('<a jwt="§" p="5"/>', '<a jwt="§" p="6"/>', ['<a jwt=... p="6"/>']),
    ],
)
def test_unchanged_value_is_left_out(old: str, new: str, added: list[str]) -> None:
    text = difference.unified(old.replace("§", SECRET), new.replace("§", SECRET), "old", "new")
    assert SECRET not in text
    assert [line[1:] for line in text.split("\n")[2:] if line.startswith("+")] == added


def test_swapped_values_are_shown() -> None:
    old, new = (
        f"a:\n  host: {a}\nb:\n  port: 1\n  path: /\n  host: {b}\n" for a, b in (("first", "other"), ("other", "first"))
    )
    assert "..." not in difference.unified(old, new, "old", "new")


def test_lines_that_are_not_compared_keep_their_values_back() -> None:
    same = f"jwt: {SECRET}\n" + "".join(f"key{n}: value-{n}\n" for n in range(DIFF_LINES_MAX))
    text = difference.unified(f"a: first\n{same}z: 1\n", f"a: second\n{same}z: 2\n", "old", "new")
    assert (SECRET in text, "value-" in text, "+a: second\n" in text) == (False, False, True)
