"""Rules that the readers, the masking and the edits of keys keep for any text, however broken it is."""

import json
from contextlib import suppress

import nacos_core.formats.validation.yaml_rules
import nacos_core.formats.yaml_values  # noqa: F401 - validation loads these two later, when no fuzzer would see them
from nacos_core.formats.bracket_reader import read_json
from nacos_core.formats.comparison.pairs import Pair
from nacos_core.formats.keys.content import KeyedContent
from nacos_core.formats.keys.editing import edit_keys
from nacos_core.formats.keys.outline import Uncertain
from nacos_core.formats.keys.reading import StoredContent
from nacos_core.formats.masking.hiding import hide
from nacos_core.formats.masking.secret_values import read_secrets
from nacos_core.formats.parse_errors import Malformed
from nacos_core.formats.tree import Tolerance, spend_nothing
from nacos_core.formats.validation.schema_process import find_verdict
from nacos_core.formats.yaml_reader import read_yaml
from nacos_core.results.keys import KeyEdit

VALIDATED_TYPES = ("yaml", "json", "properties", "toml", "xml")
KEYED_TYPES = ("yaml", "json", "properties", "toml", "env")


def check_input(data):
    """Check a type, a key, its new value and a content, with `~~` between them."""
    match data.decode(errors="ignore").split("~~", 3):
        case [type, key, value, text] if type in (*VALIDATED_TYPES, "env", "text"):
            check_masks(type, text)
            if type in VALIDATED_TYPES:
                assert find_verdict(type, "{}", text.encode())[0] in ("fits", "type", "content")
            if type == "yaml":
                check_yaml_parsers_agree(text)
            if type == "json":
                check_strict_json_is_json(text)
            if type in KEYED_TYPES:
                check_keys(StoredContent(text, type, is_template="${{" in text), key, value)


def check_masks(type, text):
    at = 0
    for secret in read_secrets(text, type, ["known-secret"]):
        assert at <= secret.start < secret.end <= len(text), "secrets follow each other within the text"
        at = secret.end
    hide(text, type, "a").encode()


def describe(node):
    children = [] if node.is_alias else [describe(each) for each in node.children]
    return node.kind, node.start, node.end, node.text, node.style, node.tag, children


def check_yaml_parsers_agree(text):
    try:
        roots = read_yaml(text, Tolerance.NONE)
    except Malformed:
        return
    ported = read_yaml(text, Tolerance.NONE, spend_nothing)  # a budget never takes libyaml
    assert list(map(describe, roots)) == list(map(describe, ported))


def check_strict_json_is_json(text):
    try:
        read_json(text, Tolerance.NONE)
    except Malformed:
        return
    json.loads(text)


def check_keys(stored, key, value):
    try:
        content = KeyedContent(stored, stored.type)
        content.list_keys()
    except Uncertain:
        return
    # A random key would hardly ever exist, so its length also chooses one that does.
    present = list(content.settings) or [key]
    chosen = present[len(key) % len(present)]
    for edit in (KeyEdit(key, value), KeyEdit(chosen, value, "json"), KeyEdit(chosen, None)):
        with suppress(Uncertain):
            result = edit_keys(content, [edit])
            edited, (respelled,) = result.content, result.edits or [edit]  # `minIdle` may mean `min-idle`
            check_other_keys_stay(content, edited, respelled.key)
            way_back = Pair("a", stored, edited.stored)
            way_back.copy(way_back.choose([]))
    with suppress(Uncertain):
        edited = edit_keys(content, [KeyEdit(chosen, value, "text")]).content
        assert "${{" in value or edited.find(chosen, reveals=True).value == value


def check_other_keys_stay(before, after, key):
    """A section without keys is a key itself, so it may come or go."""
    for other in set(after.list_changed(before)) - {key}:
        assert (before.settings | after.settings)[other].type in ("section", "null"), other
