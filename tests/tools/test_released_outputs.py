"""Scripts keep working: the commands have the recorded spellings, exit codes, texts and JSON keys."""

import json

import pytest

from nacos_core.features.review.commands.guarded import Guarded
from released import outputs

pytestmark = pytest.mark.thorough


@pytest.mark.usefixtures("old_hashes")  # the recorded ids are those of a node that has not used later versions yet
def test_texts_and_exit_codes_are_as_recorded(monkeypatch):
    monkeypatch.setattr(Guarded, "min_version", 0)  # for the same reason
    pairs = zip(json.loads(outputs.RECORD.read_text())[0], outputs.record(is_json=False), strict=True)
    assert [(before, now) for before, now in pairs if before != now] == []


def test_json_has_all_recorded_keys_with_their_types():
    pairs = zip(json.loads(outputs.RECORD.read_text())[1], outputs.record(is_json=True), strict=True)
    lost = [(line, code - now[1], set(paths) - set(now[2])) for (line, code, paths), now in pairs]
    assert [each for each in lost if any(each[1:])] == []
