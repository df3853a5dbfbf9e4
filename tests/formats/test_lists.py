"""A list is one key, however it is spelled."""

from itertools import product

import pytest

from nacos_core.formats.comparison.pairs import Pair
from nacos_core.formats.keys.outline import Uncertain
from nacos_core.formats.keys.reading import StoredContent

SPELLINGS = {
    "yaml": [
        "t: 5\ns:\n  c: [{0}, {1}]\n",
        "s:\n  c:\n  - {0}\n  - {1}\nt: 5",
        "s:\n  c[0]: {0}\n  c[1]: {1}\nt: 5\n",
        "s.c[0]: {0}\r\nt: 5\r\ns.c[1]: {1}\r\n",
        "s.c[1]: {1}\nt: 5\ns:\n  c[0]: {0}\n",
        's:\n  c:\n    "[0]": {0}\n    "[1]": {1}\nt: 5\n',
        '{{"s.c[0]": {0}, t: 5, "s.c[1]": {1}}}',
    ],
    "json": [
        '{{"s": {{"c": ["{0}", "{1}"]}}, "t": 5}}',
        '{{\n  "s.c[0]": "{0}",\n  "t": 5,\n  "s.c[1]": "{1}"\n}}',
    ],
    "properties": [
        "s.c[0]={0}\ns.c[1]={1}\nt=5\n",
        "s.c[0]={0}\r\nt=5\r\ns.c[1]={1}\r\n",
        "s.c[1]={1}\nt=5\ns.c[0]={0}",
        "t=5\ns.c[]={0},{1}\n",
    ],
}
every_pair = pytest.mark.parametrize(
    ("type", "source", "target"),
    [(type, *both) for type, spellings in SPELLINGS.items() for both in product(spellings, repeat=2)],
)


def pair(type, source, target):
    return Pair("a", StoredContent(source, type), StoredContent(target, type))


@every_pair
def test_spelling_is_no_difference_but_each_item_is(type, source, target):
    assert pair(type, source.format("a", "b"), target.format("a", "b")).compare() == []
    for items in (("x", "b"), ("a", "x")):
        (found,) = pair(type, source.format(*items), target.format("a", "b")).compare()
        assert (found.key, found.state, found.obstacle) == ("s.c", "different", "")
        assert all(each in found.source for each in items)


@every_pair
def test_copy_replaces_all_items(type, source, target):
    source, target = source.format("x", "y"), target.format("a", "b")
    if target.startswith("{") and ("\n  - " in source or "\n    " in source):  # lines cannot stand in brackets
        with pytest.raises(Uncertain):
            pair(type, source, target).copy(["s.c"])
        return
    result = pair(type, source, target).copy(["s.c"]).content
    assert pair(type, source, result).compare() == []
    assert ("a" in result, "b" in result) == (False, False)


@pytest.mark.parametrize(
    ("type", "source", "target", "result"),
    [
        ("properties", "h[0]=x\nt=5\nh[1]=b\n", "h[0]=a\nt=6\nh[1]=b\nz=1\n", "h[0]=x\nh[1]=b\nt=6\nz=1\n"),
        ("properties", "h[0]=x\nt=5\nh[1]=y", "z=1", "z=1\nh[0]=x\nh[1]=y"),
        ("yaml", "h[0]: a\nh[1]: b\nh[2]: c", "h[0]: a # ours\nz: 1\n", "h[0]: a\nh[1]: b\nh[2]: c # ours\nz: 1\n"),
        ("yaml", "h[0].n: a\nt: 5\nh[1]:\n  n: b", "z: 1\n", "z: 1\nh[0].n: a\nh[1]:\n  n: b\n"),
    ],
)
def test_other_bytes_stay(type, source, target, result):
    assert pair(type, source, target).copy(["h"]).content == result


def test_one_item_cannot_be_chosen():
    with pytest.raises(Uncertain, match="a list is one key"):
        pair("yaml", "c[0]: a\nc[1]: b\nc[2]: c", "c[0]: a").choose(["c[2]"])


def test_item_with_a_dot_leaves_no_gap():
    both = pair("properties", "c.0=a\nc.1=b\nc.2=c\ncode.404=x\ncode.405=y", "c.0=a")
    with pytest.raises(Uncertain, match=r"gap in a list: copy c\.1 too"):
        both.copy(["c.2"])
    assert both.copy(["c.1", "c.2", "code.405"]).content == "c.0=a\nc.1=b\nc.2=c\ncode.405=y"


@pytest.mark.parametrize(
    ("type", "source", "target", "reason"),
    [
        ("properties", "h[0]=x", "h[0]=a\nt=1\nh[0]=b", "more than once"),
        ("properties", "h[0]=x", "h.0=a", "h is another spelling of h.0"),
        ("yaml", "h: [x]", "h[0]: a\nh[1]: b # ours", "comment"),
    ],
)
def test_uncertain_list_is_refused(type, source, target, reason):
    with pytest.raises(Uncertain, match=reason):
        pair(type, source, target).copy(["h"])


def test_secrets_of_all_items_are_masked():
    (found,) = pair("properties", "u[0]=redis://a:one@h\nt=5\nu[1]=redis://b:two@h", "t=5").compare()
    assert found.source == "u[0]=redis://a:******@h\nu[1]=redis://b:******@h"
