"""One table of doubtful inputs for all readers. They differ only by their tolerance, and agree on each value."""

import json
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

import pytest

from nacos_core.client.building import choose_format
from nacos_core.container import documents as container
from nacos_core.errors import SettingsError
from nacos_core.formats.binding import documents
from nacos_core.formats.binding.budget import Budget
from nacos_core.formats.binding.model import Unbindable
from nacos_core.formats.bracket_reader import read_json
from nacos_core.formats.content_types import format_of
from nacos_core.formats.keys.outline import Uncertain
from nacos_core.formats.keys.reading import StoredContent, read_outline
from nacos_core.formats.masking.hiding import hide
from nacos_core.formats.masking.leaves import read_leaves
from nacos_core.formats.parse_errors import Malformed
from nacos_core.formats.tree import Tolerance
from nacos_core.formats.validation.schema_process import find_verdict
from nacos_core.formats.yaml_reader import read_yaml

NONE, OTHER_PARSERS, SOURCE_FILES, ANY = Tolerance
NEVER = ANY + 1


class Case(NamedTuple):
    format: str
    text: str
    """It gives a value to the key ``pwd``."""
    needs: int
    """The lowest tolerance that accepts it."""
    value: str = "Hunter2"


CASES = {
    "plain": Case("yaml", "pwd: Hunter2 # why", NONE),
    "byte order mark": Case("yaml", "\ufeffpwd: Hunter2", NONE),
    "line ends of Windows": Case("yaml", "a: 1\r\npwd: Hunter\r\n  2\r\n", NONE, "Hunter 2"),
    "line ends of old Macs": Case("yaml", "a: 1\rpwd: Hunter2\r", NONE),
    "tab after a value": Case("yaml", "pwd: Hunter2\t# why", NONE),
    "hash within a value": Case("yaml", "pwd: Hunter#2", NONE, "Hunter#2"),
    "beyond 16 bits": Case("yaml", "a: 😀\npwd: Hunter2😀", NONE, "Hunter2😀"),
    "block": Case("yaml", "pwd: |-\n  Hunter\n  2\n\na: 1", NONE, "Hunter\n2"),
    "anchor used again": Case("yaml", "a: &x 1\npwd: &x Hunter2", NONE),
    "tag": Case("yaml", "pwd: !!str Hunter2", NONE),
    "end of a document": Case("yaml", "---\npwd: Hunter2\n...\n", NONE),
    "escaped slash": Case("yaml", r'pwd: "Hunter\/2"', OTHER_PARSERS, "Hunter/2"),
    "placeholder of Maven": Case("yaml", "a: @project.version@\npwd: Hunter2", SOURCE_FILES),
    "placeholder in a text": Case("yaml", "a: @b@\npwd: 'Hunter: @c@'", SOURCE_FILES, "Hunter: @c@"),
    "tab before a value": Case("yaml", "pwd:\tHunter2", ANY),
    "anchor of another document": Case("yaml", "a: &x 1\n---\nb: *x\n---\npwd: Hunter2", ANY),
    "55 levels": Case("yaml", f"a: {'[' * 55}{']' * 55}\npwd: Hunter2", ANY),
    "70 levels": Case("yaml", f"a: {'[' * 70}{']' * 70}\npwd: Hunter2", NEVER),
    "open quote": Case("yaml", "pwd: 'Hunter2", NEVER),
    "tab as indentation": Case("yaml", "a:\n\tb: 1\npwd: Hunter2", NEVER),
    "alias without anchor": Case("yaml", "pwd: *Hunter2", NEVER),
    "alias within its anchor": Case("yaml", "a: &a [*a]\npwd: Hunter2", NEVER),
    "escapes of JSON": Case("json", r'{"pwd": "Hunter\/\u00e9\ud83d\ude00"}', NONE, "Hunter/é😀"),
    "marks of comments in a text": Case("json", '{"pwd": "Hunter//2/*"}', NONE, "Hunter//2/*"),
    "line comment": Case("json", '{"pwd": "Hunter2" // why\n}', SOURCE_FILES),
    "block comment": Case("json", '/* why */ {"pwd": "Hunter2"}', SOURCE_FILES),
    "final comma": Case("json", '{"a": [1,], "pwd": "Hunter2",}', SOURCE_FILES),
    "single quotes": Case("json", "{'pwd': 'Hunter2'}", ANY),
    "key without quotes": Case("json", '{pwd: "Hunter2"}', ANY),
    "comment with a hash": Case("json", '{"pwd": "Hunter2"} # why', ANY),
    "leading zero": Case("json", '{"a": 007, "pwd": "Hunter2"}', ANY),
    "unknown escape": Case("json", r'{"a": "C:\dir", "pwd": "Hunter2"}', ANY),
    "missing comma": Case("json", '{"a": 1 "pwd": "Hunter2"}', NEVER),
    "two commas": Case("json", '{"a": 1,, "pwd": "Hunter2"}', NEVER),
    "text after the end": Case("json", '{"pwd": "Hunter2"}}', NEVER),
    "continued value": Case("properties", "pwd = Hun\\\r\n   ter2", NONE),
    "continued separator": Case("properties", "pwd \\\n  = Hunter2", NONE),
    "backslash at the end": Case("properties", "pwd=Hunter2\\", NONE),
    "escaped backslash": Case("properties", "pwd=Hunter\\\\\na=1", NONE, "Hunter\\"),
    "comment is not continued": Case("properties", "# C:\\\npwd:Hunter2", NONE),
    "blank as separator": Case("properties", "  pwd Hunter2", NONE),
    "hash in a property": Case("properties", "pwd=Hunter #2", NONE, "Hunter #2"),
    "escapes of Java": Case("properties", r"p\u0077d=Hunter\:\ud83d\ude00", NONE, "Hunter:😀"),
    "byte order mark before a property": Case("properties", "\ufeffpwd=Hunter2", NONE),
}
every_case = pytest.mark.parametrize("case", CASES.values(), ids=CASES)


def expect(case, tolerance):
    return case.value if case.needs <= tolerance else None


@every_case
def test_validation_tolerates_nothing(case):
    assert find_verdict(case.format, "", case.text.encode())[0] == ("fits" if case.needs is NONE else "type")
    if case.format != "properties" and case.needs is NONE:
        schema = json.dumps({"properties": {"pwd": {"const": case.value}}, "required": ["pwd"]})
        assert find_verdict(case.format, schema, case.text.encode()) == ("fits", "")


@every_case
def test_typed_settings_tolerate_other_parsers(case):
    found = None
    with suppress(Unbindable):
        (properties,) = documents.parse(case.text, case.format, Budget())
        (found,) = (each.value.text for each in properties if each.steps[0].name == "pwd")
    assert found == expect(case, OTHER_PARSERS)


@every_case
def test_container_tolerates_other_parsers(case, tmp_path: Path):
    path, found = tmp_path / f"application.{case.format}", None
    path.write_bytes(case.text.encode())
    with suppress(SettingsError):
        read = container.parse_json(case.text, "") if case.format == "json" else container.read_documents(path)[0]
        found = read["pwd"]
    assert found == expect(case, OTHER_PARSERS)


@every_case
def test_keys_tolerate_source_files(case):
    found = None
    with suppress(Uncertain):
        found = read_outline(StoredContent(case.text, case.format), case.format, "it").settings["pwd"].single.text
    assert found == expect(case, SOURCE_FILES)


@every_case
def test_masking_tolerates_most_and_hides_in_any_case(case):
    leaves = read_leaves(case.text, case.format) or []
    assert next((each.value for each in leaves if each.path.last_word == "pwd"), None) == expect(case, ANY)
    assert "ter" not in hide(case.text, case.format, "a")


@pytest.mark.parametrize("tolerance", Tolerance)
@pytest.mark.parametrize("name", [name for name, case in CASES.items() if case.format != "properties"])
def test_tree_has_the_place_of_the_key_at_each_tolerance(name, tolerance):
    case, found = CASES[name], None
    with suppress(Malformed):
        root = read_json(case.text, tolerance) if case.format == "json" else read_yaml(case.text, tolerance)[-1]
        key, value = root.pairs[-1] if root.pairs[-1][0].text == "pwd" else root.pairs[0]
        assert case.text[key.start : key.end].strip("\"'") == "pwd"
        found = value.text
    assert found == expect(case, tolerance)


@pytest.mark.parametrize(
    ("data_id", "type", "for_servers", "for_settings"),
    [
        ("a.yml", "text", "yaml", "yaml"),
        ("a.YAML", "text", "yaml", "yaml"),
        ("a", "json", "json", "json"),
        ("a.xml", "yaml", "yaml", "yaml"),
        ("a.yaml", "json", "json", "yaml"),
    ],
)
def test_only_typed_settings_prefer_the_extension_to_a_type(data_id, type, for_servers, for_settings):
    assert (format_of(data_id, type), choose_format(data_id, type)) == (for_servers, for_settings)
