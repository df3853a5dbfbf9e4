"""The comparison of two contents by key, and the copy of chosen keys."""

import json

import pytest
import yaml
from hypothesis import given
from hypothesis import strategies as st

from nacos_core.formats.comparison.pairs import Pair
from nacos_core.formats.keys.outline import Uncertain
from nacos_core.formats.keys.reading import StoredContent


def pair(type, source, target, templates=""):
    return Pair(
        "a", StoredContent(source, type, "source" in templates), StoredContent(target, type, "target" in templates)
    )


def promote(type, source, target, keys="", templates=""):
    both = pair(type, source, target, templates)
    return both.copy(both.choose(keys.split()))


@pytest.mark.parametrize(
    ("type", "source", "target", "keys", "result"),
    [
        (
            "yaml",
            "db:\n  host: s\n  pool: 5",
            "db:\n    host: p # ours\n# web\nw: 1\n",
            "db.pool",
            "db:\n    host: p # ours\n    pool: 5\n# web\nw: 1\n",
        ),
        ("yaml", "a: '010'", "a:   1  # why\n", "a", "a:   '010'  # why\n"),
        (
            "yaml",
            "z: 1\na:\n  b:\n    c: 1\n    d: 2",
            "\ufeffa:\r\n  x: 1",
            "",
            "\ufeffa:\r\n  x: 1\r\n  b:\r\n    c: 1\r\n    d: 2\r\nz: 1",
        ),
        ("yaml", "a:\n  l:\n  - 1\n  - 2\n", "a.l: [3]\nb: 1\n", "a", "a.l:\n- 1\n- 2\nb: 1\n"),
        ("yaml", "t: |\n  one\n\n  two\nu: 1\n", "t:\nv: >\n  x\n\n", "", "t: |\n  one\n\n  two\nv: >\n  x\nu: 1\n\n"),
        ("yaml", "a:\n  b: 1\nc:\n  d: 2", "a: # later\nc: {}\n", "", "a: # later\n  b: 1\nc: {d: 2}\n"),
        (
            "yaml",
            "a: 1\n---\nspring.profiles: x\na: 2",
            "a: 3\n---\nspring:\n  profiles: 'x'\n",
            "a@x",
            "a: 3\n---\nspring:\n  profiles: 'x'\na: 2\n",
        ),
        ("yaml", "b:\n  n: 1", "a: 1\n---\nb:\n  o: 1\n", "", "a: 1\n---\nb:\n  o: 1\n  n: 1\n"),
        (
            "properties",
            "db.pool=5\ndb.host=s",
            "# c\ndb.host = p\n\nw=1\n",
            "db.pool",
            "# c\ndb.host = p\ndb.pool=5\n\nw=1\n",
        ),
        ("properties", "b=1\na=x,\\\n  y", "a :  \r\n", "", "a :  x,\\\r\n  y\r\nb=1\r\n"),
        ("properties", "l[0]=a", "l[0]=b\nl[1]=c\nz=1", "l", "l[0]=a\nz=1"),
        (
            "json",
            '{"a": {"b": [1]}, "c": 1}',
            '{\n\t"c": 2 // ours\n}',
            "a",
            '{\n\t"c": 2, // ours\n\t"a": {\n\t\t"b": [1]\n\t}\n}',
        ),
        ("json", '{"a": 1.10, "b": "1"}', '{"b":1}', "", '{"b":"1", "a": 1.10}'),
    ],
)
def test_only_the_chosen_keys_change(type, source, target, keys, result):
    assert promote(type, source, target, keys).content == result


@pytest.mark.parametrize(
    ("type", "source", "target", "reason"),
    [
        ("yaml", "a:\n  n: 1", "a: &x\n  o: 1\nb: *x", "b.n would get a wrong value"),
        ("yaml", "b:\n  o: 2", "a: &x\n  o: 1\nb:\n  <<: *x", "comes from an alias"),
        ("yaml", "a:\n  b: 1", "a: text", "no section"),
        ("yaml", "a: 1", "a:\n  b: 1", "has a section"),
        ("yaml", "max-size: 1", "maxSize: 2", "may be the same setting"),
        ("yaml", "l: [1]", "l:\n- 2 # ours\n- 3", "comment"),
        ("yaml", "a:\n  b: x, y", "a: {c: 1}", "wrong value"),
        ("yaml", "spring.profiles: x\na: 1", "b: 1", "no document for x"),
        ("yaml", "a: 1", "spring.profiles: x\na: 2\n---\nb: 1", "would override a@x"),
        ("yaml", "a: 1", "a: [", "the target cannot be read"),
        ("properties", "a=1", "a=2\nb=1\na=3", "more than once"),
        ("properties", "b=1", "a=2\\", "wrong value"),
        ("json", "{}", "[" * 5000, "cannot be read"),
        ("yaml", "a: 1", f"a: &x {'b' * 10_000}\nc: [{'*x,' * 1000}]", "aliases are expanded"),
        ("xml", "<a/>", "<b/>", "only plain YAML"),
    ],
    ids=lambda text: text[:20],
)
def test_an_uncertain_place_is_refused(type, source, target, reason):
    with pytest.raises(Uncertain, match=reason):
        promote(type, source, target)


def test_references_stay_references():
    assert promote("json", '{"a": ${{ n }}}', "{}", templates="source") == ('{"a": ${{ n }}}', "json", True)
    for source, target, templates, reason in (
        ("a: 1", "a: ${{ n }}", "target", "would replace a reference"),
        ("a: ${{ n }}", "b: 1", "target", "would become a reference"),
        ("a: ${{ n }}", "b: ${{ github.sha }}", "source", "as plain text"),
    ):
        with pytest.raises(Uncertain, match=reason):
            promote("yaml", source, target, templates=templates)


def test_a_comparison_masks_secrets_and_ignores_the_layout():
    found = pair(
        "yaml", "a.b: 'x'\npassword: one\nurl: redis://u:two@s", "a: {b: x}\npassword: three\nold: 1"
    ).compare()
    assert [(each.key, each.state, each.source, each.target) for each in found] == [
        ("password", "different", "******", "******"),
        ("url", "missing", "redis://u:******@s", None),
        ("old", "extra", None, "1"),
    ]


VALUES = st.integers(0, 9) | st.text("ab #:'\u4e2d", max_size=4) | st.lists(st.integers(0, 2), max_size=2)
LEAVES = st.dictionaries(st.sampled_from("xyz"), VALUES, min_size=1)
TREES = st.recursive(
    LEAVES, lambda inner: st.builds(dict.__or__, st.dictionaries(st.sampled_from("ab"), inner), LEAVES)
)


def merge(old, new):
    return old | {
        name: merge(old.get(name, {}), each) if isinstance(each, dict) else each for name, each in new.items()
    }


@given(TREES, TREES, st.sampled_from([None, 2, 4]))
def test_another_parser_reads_the_merged_tree(source, target, indent):
    for type, write, read in (("yaml", yaml.safe_dump, yaml.safe_load), ("json", json.dumps, json.loads)):
        assert read(promote(type, write(source, indent=2), write(target, indent=indent)).content) == merge(
            target, source
        )


def test_copy_of_no_keys_leaves_a_target_with_only_comments():
    assert pair("yaml", "a: 1", "# later\n").copy([]).content == "# later\n"
