"""The codes of the reasons of rollouts."""

import ast
import re
from pathlib import Path
from typing import get_args

import msgspec
import pytest

from nacos_core.features.changes import rollouts
from nacos_core.features.changes.rollouts.cohorts import Cohort, add_names
from nacos_core.features.changes.rollouts.commands import DecideWithEvidence, EndRollout
from nacos_core.features.changes.rollouts.evidence import Evidence, Verdict
from nacos_core.features.changes.rollouts.findings import Trouble
from nacos_core.features.changes.rollouts.reasons import PHRASES, say
from nacos_core.features.changes.rollouts.state import Tally
from nacos_core.features.changes.rollouts.tasks.probes import explain_failure
from nacos_core.features.changes.store.reasons import Reason, to_stored
from nacos_core.old_data.stored_reasons import hide_names, list_parts
from nacos_core.replication.commands import encode
from nacos_core.system.outbound import CAUSES, NotReached
from support.rollout_reasons import check_translated, read_translations

KEY = "prod", "G", "a"
TAKERS_OF_REASONS = ("verbatim", "with_examples", "Verdict", "Reading", "CheckStatus", "Choice", "_hold", "_end")
"""The functions and types that would accept an English sentence in the place of a reason."""


def find_calls() -> list[tuple[str, ast.Call]]:
    """Return all calls in the sources of rollouts, with the names of their functions."""
    calls = []
    for path in Path(rollouts.__file__).parent.rglob("*.py"):
        for node in ast.walk(ast.parse(path.read_text())):
            if isinstance(node, ast.Call):
                calls.append((ast.unparse(node.func), node))
    return calls


def invent_arguments(template: str) -> dict[str, str]:
    names = [each for each in re.findall(r"{(\w+)}", template) if each != "plural"]
    return {name: "--7" if name == "option" else "7" for name in names}


def test_each_code_is_produced_with_its_arguments():
    produced = set(get_args(Trouble)) | CAUSES.keys()
    for name, call in find_calls():
        if name == "say" and isinstance(call.args[0], ast.Constant):
            code = call.args[0].value
            assert {each.arg for each in call.keywords} == invent_arguments(PHRASES[code]).keys(), code
            produced.add(code)
    assert produced == PHRASES.keys()


def test_no_reason_is_written_in_english():
    for name, call in find_calls():
        given = [each.value for each in call.keywords if each.arg == "reason"]
        if name in TAKERS_OF_REASONS:
            given += call.args
        for argument in given:
            texts = [each.value for each in ast.walk(argument) if isinstance(each, ast.Constant)]
            sentences = [each for each in texts if re.search(r"\w \w", re.sub(r"`.*`", "", str(each)))]
            assert not sentences, ast.unparse(call)


@pytest.mark.parametrize("cause", CAUSES)
def test_failed_request_has_codes_for_its_message(cause):
    error = NotReached(cause, **invent_arguments(CAUSES[cause]))
    assert str(explain_failure(error)) == str(error)
    check_translated(explain_failure(error))


def test_each_phrase_has_a_translation_and_is_found_in_an_old_text():
    assert read_translations().keys() == {*PHRASES, "text"}
    for code, phrase in PHRASES.items():
        reason = say(code, **invent_arguments(phrase))
        (part,) = list_parts(reason)
        assert list_parts(str(reason)) == [part]
        assert set(re.findall(r"{(\w+)}", read_translations()[code])) <= part.arguments.keys()


def test_old_text_is_split_into_codes_with_arguments():
    parts = list_parts("in the step of 5 %, 1 of 20 addresses disconnected; odd; 2 addresses rejected the new version")
    assert [(each.code, each.arguments) for each in parts] == [
        ("in-step", {"percent": "5"}),
        ("gone", {"count": "1", "total": "20"}),
        ("semicolon", {}),
        ("text", {"text": "odd"}),
        ("semicolon", {}),
        ("rejected", {"count": "2"}),
    ]


def test_argument_that_looks_like_a_phrase_stays_an_argument():
    (part,) = list_parts(say("paused-by", user="a person"))
    assert (part.code, part.arguments) == ("paused-by", {"user": "a person"})


@pytest.mark.parametrize("version", [5, 6])
@pytest.mark.parametrize("count", [1, 9])
def test_names_are_hidden_in_both_forms(version, count):
    cohorts = [Cohort(KEY, ("prod", "G", f"s{number}"), (), 1) for number in range(count)]
    stored = to_stored(add_names(say("no-canary"), cohorts), version)
    assert isinstance(stored, Reason) == (version == 6)
    check_translated(stored)
    assert hide_names(stored) == to_stored(say("no-canary"), version)


@pytest.mark.parametrize("reason", [say("query-zero"), "the result is 0"])
def test_decision_is_decoded_with_both_forms(reason):
    decision = EndRollout(KEY, 1, 1, Tally(), Tally(), "taken-back", reason)
    command = DecideWithEvidence(decision, Evidence(verdicts=(Verdict("url", "bad", reason),)))
    assert msgspec.msgpack.decode(encode(command), type=DecideWithEvidence) == command
