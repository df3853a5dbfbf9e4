"""The codes of the reasons of rollouts."""

import re

from nacos_core.features.rollouts.phrases import PHRASES, split_reason
from support.rollout_reasons import read_translations


def test_reason_is_split_into_codes_with_arguments():
    parts = split_reason(
        "in the step of 5 %, 1 of 20 addresses disconnected; odd; 2 addresses rejected the new version"
    )
    assert [(each.code, each.arguments) for each in parts] == [
        ("in-step", {"percent": "5"}),
        ("gone", {"count": "1", "total": "20"}),
        ("semicolon", {}),
        ("text", {"text": "odd"}),
        ("semicolon", {}),
        ("rejected", {"count": "2"}),
    ]


def test_each_phrase_has_its_own_code_and_a_translation():
    assert read_translations().keys() == {*PHRASES, "text"}
    for code, phrase in PHRASES.items():
        arguments = dict.fromkeys(re.findall(r"{(\w+)}", phrase), "7") | {"plural": "es", "option": "--a"}
        (part,) = split_reason(phrase.format(**arguments))
        assert part.code == code
        assert set(re.findall(r"{(\w+)}", read_translations()[code])) <= part.arguments.keys()
