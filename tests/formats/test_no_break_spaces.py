"""A no-break space in the place of a plain one changes no result, or an error names it."""

import pytest

from nacos_core.config_folders import folder
from nacos_core.container.documents import read_documents
from nacos_core.domain.ai import packages
from nacos_core.domain.config import metadata_yaml
from nacos_core.errors import NacosCoreError

SPACE = "\N{NO-BREAK SPACE}"
METADATA = "metadata:\n- dataId: a\n  group: G\n  type: yaml\n- dataId: b\n  group: G\n"


def list_variants(text):
    for at, each in enumerate(text):
        if each in " \n":
            yield text[:at] + SPACE + text[at + (each == " ") :]
    yield text.replace(" ", SPACE)


def read_mounted(name):
    def read(text, tmp_path):
        (tmp_path / name).write_text(text, "utf-8")
        return read_documents(tmp_path / name)

    return read


@pytest.mark.parametrize(
    ("read", "text"),
    [
        (lambda text, _: metadata_yaml.read(text), METADATA),
        (lambda text, _: folder._parse_yaml(text), "host: db\nport:\n  value: 5\n  sharedWith: [dev, test]\n"),
        (lambda text, _: packages.read_front_matter(text), "---\nname: shop\nmetadata:\n  version: 1.2.0\n---\n"),
        (
            lambda text, _: packages.AgentSpecReader().read_heading({"manifest.json": text.encode()}),
            '{\n  "worker": {"suggested_name": "shop"},\n  "tags": [1, 2]\n}\n',
        ),
        (read_mounted("application.yml"), "nacos:\n  core.auth.enabled: true\n"),
        (read_mounted("application.properties"), "nacos.core.auth.enabled = true\n"),
    ],
    ids=["metadata", "values", "skill", "manifest", "mounted yaml", "mounted properties"],
)
def test_no_break_space_changes_nothing_or_is_named(read, text, tmp_path):
    def find_result(variant):
        try:
            return read(variant, tmp_path)
        except (ValueError, NacosCoreError) as error:
            return clean if "no-break" in str(error) else error

    clean = read(text, tmp_path)
    assert [each for each in list_variants(text) if find_result(each) != clean] == []


def test_description_in_metadata_keeps_its_no_break_space():
    assert metadata_yaml.read(f"{METADATA}  desc: {SPACE}shop\n")[1]["desc"] == f"{SPACE}shop"
