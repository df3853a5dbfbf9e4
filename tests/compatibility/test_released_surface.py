"""The interface of each released version stays available: the files `surface.json` in `released` describe it."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from released import surface

FILES = {"0.1.0": "surface.json"} | {
    release: f"{release}/surface.json" for release in ("0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0")
}


@pytest.fixture(scope="module", params=FILES)
def before(request: pytest.FixtureRequest) -> dict[str, dict[str, object]]:
    return json.loads((Path(surface.__file__).parent / FILES[request.param]).read_text())


@pytest.fixture(scope="module")
def now() -> dict[str, dict[str, object]]:
    return surface.describe()


def test_released_names_accept_released_parameters(before, now) -> None:
    gone = {name: "it is gone" for name in before["names"] if name not in now["names"]}
    broken = {
        name: breaks
        for name, released in before["names"].items()
        if name in now["names"] and (breaks := surface.breaks(released, now["names"][name]))
    }
    assert gone | broken == {}


def test_released_options_are_accepted(before, now) -> None:
    missing = {
        command: options
        for command, released in before["options"].items()
        if (options := surface.missing_options(released, now["options"].get(command, [])))
    }
    assert missing == {}


def test_released_routes_accept_released_parameters(before, now) -> None:
    missing = {
        route: names
        for route, released in before["routes"].items()
        if route not in now["routes"] or (names := sorted({*released} - {*now["routes"][route]}))
    }
    assert missing == {}


def test_released_metrics_keep_their_names_and_types(before, now) -> None:
    assert before.get("metrics", {}).items() - now["metrics"].items() == set()


@pytest.mark.parametrize(
    ("changed", "complaint"),
    [
        ([["a", "POSITIONAL_OR_KEYWORD", False], ["c", "KEYWORD_ONLY", True]], ["b is gone"]),
        ([["a", "POSITIONAL_OR_KEYWORD", False], ["b", "KEYWORD_ONLY", False]], ["b must be given now"]),
        (
            [["z", "POSITIONAL_OR_KEYWORD", True], ["a", "POSITIONAL_OR_KEYWORD", True], ["b", "KEYWORD_ONLY", True]],
            ["the order is ['z', 'a'], and was ['a']"],
        ),
        (None, ["it cannot be called any more"]),
    ],
)
def test_incompatible_function_is_reported(changed, complaint) -> None:
    released = [["a", "POSITIONAL_OR_KEYWORD", False], ["b", "KEYWORD_ONLY", True]]
    assert surface.breaks(released, released) == []
    assert surface.breaks(released, changed) == complaint


def test_missing_option_is_reported() -> None:
    released = ["--flag", "--name=", "--type=json|yaml"]
    assert surface.missing_options(released, ["--flag", "--name=", "--type=json|yaml|yml", "--new"]) == []
    assert surface.missing_options(released, ["--flag=", "--name=", "--type=yaml"]) == ["--flag", "--type=json|yaml"]
