"""Values, templates and common files in start data."""

from pathlib import Path

import pytest

import nacos_core.testing
from nacos_core.config_folders.folder import SeedFolder
from nacos_core.errors import SettingsError
from nacos_core.testing.planting import plan_changes
from testing.test_seeds import write

COMMON = {"common/a/namespaces.yaml": "- public\n- dev", "common/a/configs/a.txt": "a"}
TEMPLATE = COMMON | {
    "common/a/configs/a.txt": "${{ a }}",
    "common/a/configs/.metadata.yml": "metadata: [{dataId: a.txt, group: DEFAULT_GROUP, values: True}]",
}


@pytest.mark.parametrize("text", ["010", "1.10", "0x1F", "1e3", "no", "On", "12:30", "2024-01-02", "1_000", "="])
def test_value_is_the_text_as_written(tmp_path: Path, text: str) -> None:
    seeds = SeedFolder(write(tmp_path, {"values.yaml": f"007: {text}"})).read()
    assert {key: each.text for key, each in seeds.values.items()} == {("public", "007"): text}


@pytest.mark.sweep(6)
@pytest.mark.parametrize(
    ("files", "reason"),
    [
        ({"values.yaml": "a:"}, "value a: it has no text"),
        ({"values.yaml": "a: null"}, "in quotes"),
        ({"values.yaml": "a: [hunter2]"}, "put it in quotes"),
        ({"values.yaml": "a: !!int 010"}, "put it in quotes"),
        ({"values.yaml": 'a: "\\ud83d"'}, "surrogate"),
        ({"values.yaml": "db:\n  password: hunter2"}, "nested name with dots"),
        ({"values.yaml": "a: {secret: true, value: hunter2}"}, "a folder has no secrets"),
        ({"values.yaml": "a: {secret: hunter2}"}, "true or false"),
        ({"values.yaml": "a: {value: b, sharedWith: dev}"}, "a list of namespaces"),
        ({"values.yaml": "a: 1\na: 2"}, "line 2: a is there twice"),
        ({"values.yaml": "a=hunter2"}, "must be a map"),
        ({"values.yaml": "a b: 1"}, "not the name of a value"),
        ({"values.yaml": "a: " + "[" * 2000}, "nested too deeply"),
        ({"values.yaml": "a: " + "x" * 70_000}, "the limit is"),
        ({"values.yaml": "", "values.yml": ""}, "keep one of them"),
        ({"common/a/configs/a": "a"}, "needs configs/, and namespaces.yaml"),
        (COMMON | {"common/a/namespaces.yaml": "dev, prod"}, "a list of namespaces"),
        (COMMON | {"common/a/namespaces.yaml": "[../a]"}, "namespaces.yaml"),
        (COMMON | {"common/a/values.yaml": "a: 1"}, "values.yaml is not used"),
        (COMMON | {"namespaces/dev/configs/a.txt": "own"}, "a.txt in namespace dev is in"),
        (COMMON | {"configs/.metadata.yml": "metadata: [{dataId: a.txt, group: DEFAULT_GROUP}]"}, "as well"),
        (
            COMMON
            | {"common/a/configs/.metadata.yml": "metadata: [{dataId: a.txt, group: DEFAULT_GROUP, values: ja}]"},
            "use true",
        ),
    ],
)
def test_mistake_names_its_file_and_no_text(tmp_path: Path, files: dict[str, str], reason: str) -> None:
    with pytest.raises(SettingsError) as raised:
        SeedFolder(write(tmp_path, files)).read()
    text = str(raised.value)
    assert (reason in text, str(tmp_path) in text, "hunter2" in text, "\n" in text) == (True, True, False, False), text


def test_secret_gets_a_stand_in(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    files = {"values.yaml": "a: {secret: true}\ndb.pass-word: {secret: true}", "namespaces/dev/values.yaml": "a: 010"}
    monkeypatch.setenv("NACOS_CORE_STAND_IN_A", "from outside")
    with nacos_core.testing.server(seeds=write(tmp_path, TEMPLATE | files)) as server:
        server.reset()
        found = [server.config.get("a.txt", namespace=each) for each in ("public", "dev")]
    assert [each and each.text for each in found] == ["from outside", "010"]
    assert "set NACOS_CORE_STAND_IN_DB_PASS_WORD" in caplog.text


def test_missing_value_stops_the_start(tmp_path: Path) -> None:
    with (
        pytest.raises(SettingsError, match=r"a\.txt refers to a missing value"),
        nacos_core.testing.server(seeds=write(tmp_path, TEMPLATE)),
    ):
        pass


def test_saved_values_are_set_before_their_users_and_removed_after(tmp_path: Path) -> None:
    folder = SeedFolder(write(tmp_path, {"values.yaml": "a: 1\nsame: 1", "configs/a": "1"}))
    old = folder.read()
    write(tmp_path, {"values.yaml": "new: 1\nsame: 1", "configs/a": "22"})
    folder.refresh()
    folder.refresh()
    done = [each.done for each in plan_changes(old, folder.seeds)]
    assert done == ["set the value public/new", "published a", "removed the value public/a"]
