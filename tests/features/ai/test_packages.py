"""The front matter of skills, as people and editors write it."""

import pytest

from nacos_core.domain.ai.packages import Heading, complete_front_matter, normalize_version, read_front_matter
from nacos_core.domain.ai.rules import Refused
from nacos_core.features.ai.packages import SKILL
from nacos_core.features.ai.state import Resource

PLAIN = "---\nname: pdf\ndescription: Use when: a file\nversion: 1.10\n---\nname: body\n"


@pytest.mark.parametrize(
    "content",
    [
        PLAIN.encode(),
        PLAIN.replace("\n", "\r\n").encode("utf-8-sig"),
        PLAIN.encode("utf-16"),
        b"\n--- \n# comment\n'name' : \"pdf\" # short\n\ndescription: >-\n  Use when:\n  a file\nversion: '1.10'\n---",
        b"---\nname: pdf\ntools:\n- name: x\ndescription: Use when:\n  a file\nmetadata:\n  version: 1.10\n---\n",
        b'---\n  name: pdf\n  description: "Use when: a file"\n  metadata: {"a": 1, "version": "1.10"}\n...\n',
    ],
)
def test_forms_of_front_matter_give_the_same_heading(content: bytes) -> None:
    assert SKILL.read_heading({"SKILL.md": content}) == Heading("pdf", "Use when: a file", ("1.10",))
    stored = SKILL.prepare(Resource("public", "skill", "pdf"), "1", {"SKILL.md": content}).files["SKILL.md"]
    assert stored.lstrip().startswith(b"---")


def test_version_beside_the_skill_counts_last() -> None:
    for beside, versions in [(b'{"version": "2"}', ("1.10", "2")), (b"[", ("1.10",))]:
        assert SKILL.read_heading({"SKILL.md": PLAIN.encode(), "_meta.json": beside}).versions == versions
    found = [normalize_version(each) for each in ("2", "v2", "v1.2", "1.2.3-rc1", "1.2.3.4", "latest", "")]
    assert found == ["2.0.0", "v2", "1.2.0", "1.2.3-rc1", "", "", ""]


def test_yaml_tricks_stay_text() -> None:
    found = read_front_matter("---\na: &x [1]\nb: *x\nc: !!python/name:os.system x\nd: " + "[" * 9000 + "\n---\n")
    assert found == {"a": "&x [1]", "b": "*x", "c": "x", "d": "[" * 9000}
    with pytest.raises(Refused, match="must end"):
        read_front_matter("---\na: " + "b" * 20_000 + "\n---\n")


def test_other_name_or_unsafe_path_is_refused_on_every_route() -> None:
    with pytest.raises(Refused, match="but the skill is other"):
        SKILL.prepare(Resource("public", "skill", "other"), "1", {"SKILL.md": PLAIN.encode()})
    with pytest.raises(ValueError, match="could leave"):
        SKILL.prepare(Resource("public", "skill", "pdf"), "1", {"SKILL.md": PLAIN.encode(), "../a": b""})


def test_only_missing_fields_are_added() -> None:
    assert complete_front_matter(PLAIN, name="other", description="other") == PLAIN
    assert (
        complete_front_matter("---\nname: a\n---\nb", description='"\n')
        == '---\ndescription: "\\"\\n"\nname: a\n---\nb'
    )
