"""The check of YAML and properties agrees with Spring Boot.

Each line of ``spring_verdicts.jsonl`` has a type, a content, and what ``YamlPropertySourceLoader`` or
``PropertiesPropertySourceLoader`` of Spring Boot 3.5.7 did with it: the class that it threw, if any, and the line that
it named, or 0. The later contents are random mutations of the earlier ones.
"""

import json
import re
from pathlib import Path

import pytest

from nacos_core.formats.validation.schema_process import find_verdict

CASES = [json.loads(line) for line in Path(__file__).with_name("spring_verdicts.jsonl").read_text().splitlines()]


@pytest.fixture(scope="module")
def reasons() -> list[str]:
    return [find_verdict(type, "", content.encode())[1] for type, content, _, _ in CASES]


def test_contents_are_refused_exactly_if_spring_refuses_them(reasons: list[str]) -> None:
    """The exception is a tag before a mapping or a list, which other readers such as ShardingSphere need."""
    differing = [(case[1], why) for case, why in zip(CASES, reasons, strict=True) if bool(why) != bool(case[2])]
    assert [(content, why) for content, why in differing if why or not re.search(r"![\w.]+\s+[{[\w-]", content)] == []
    assert len(differing) == 2


def test_every_refusal_names_a_place_and_no_password(reasons: list[str]) -> None:
    place = re.compile(r"at line \d+, column \d+(; line \d+ contains a no-break [\w :]+)?$")
    assert [why for why in reasons if why and (not place.search(why) or "unter" in why)] == []


def test_repeated_key_has_the_line_that_spring_names(reasons: list[str]) -> None:
    pairs = zip(CASES, reasons, strict=True)
    repeated = [(case, why) for case, why in pairs if case[2] == "DuplicateKeyException" and "is repeated" in why]
    assert len(repeated) > 40
    assert [(case, why) for case, why in repeated if f"at line {case[3]}," not in why] == []


def test_loadable_yaml_gets_a_verdict_against_a_schema() -> None:
    contents = [content.encode() for type, content, error, _ in CASES if type == "yaml" and not error]
    assert {find_verdict("yaml", "{}", each)[0] for each in contents} == {"fits", "content"}
