"""``nacos-core migrate`` neither copies nor flattens a template unless it is asked to."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

import nacos_core.testing
from migration.test_migrate import _own_state, other_server  # noqa: F401 - fixtures
from support.commands import Commands
from support.migration_sides import Side, named, open_bridge, open_http, treat_as_nacos

# ruff: noqa: F811 - the fixtures are imported

NAME = "public/DEFAULT_GROUP/a.txt"
SEEDS = {
    "values": {"word": {"secret": True, "value": "first"}},
    "configs": {"a.txt": {"content": "${{ word }}", "values": True}, "plain.txt": "plain"},
}


@pytest.fixture(scope="module")
def seeded() -> Iterator[nacos_core.testing.Server]:
    with nacos_core.testing.server(seeds=SEEDS) as running:
        yield running


@pytest.fixture
def ours(seeded: nacos_core.testing.Server) -> Commands:
    seeded.reset()
    return Commands(seeded.url)


@pytest.fixture
def other(other_server: nacos_core.testing.Server) -> Commands:
    other_server.reset()
    return Commands(other_server.url)


def migrate(source: object, target: Commands, *options: str, code: int = 0) -> Any:
    printed = target.run("migrate", getattr(source, "url", source), "--json", *options)
    assert printed.code == code, printed
    return printed._replace(code=0).json()


def reasons(report: Any, kind: str = "configurations") -> str:
    return " ".join(each["reason"] for each in report[kind]["refusedItems"])


@pytest.mark.thorough
@pytest.mark.parametrize("version", [1, 3])
def test_nacos_gets_finished_contents_only_on_request(
    ours: Commands, other: Commands, monkeypatch: pytest.MonkeyPatch, version: int
) -> None:
    treat_as_nacos(monkeypatch, other.url, version)
    for options in (("--dry-run",), ()):
        report = migrate(ours, other, *options, code=1)
        assert (named(report, "refused"), "--finished" in reasons(report)) == ({"configurations": [NAME]}, True)
    assert "which the target lacks" in other.refused("migrate", ours.url, "--templates", code=2)
    assert (other.run("config", "get", "a.txt").code, other.ok("config", "get", "plain.txt")) == (1, "plain")
    for text in ("second", "third"):
        ours.ok("value", "set", "word", "--secret", stdin=text.encode())
        migrate(ours, other, "--finished")
        assert other.ok("config", "get", "a.txt", "--template") == text


@pytest.mark.thorough
def test_template_is_copied_on_request_to_a_server_with_its_values(ours: Commands, other: Commands) -> None:
    ours.ok("config", "gray", "start", "plain.txt", "--tag", "t", "--values", "gray ${{ word }}")
    report = migrate(ours, other, code=1)
    assert ("--templates" in reasons(report), "--templates" in reasons(report, "gray releases")) == (True, True)
    assert "missing value" in reasons(migrate(ours, other, "--templates", code=1))
    other.ok("value", "set", "word", "its own")
    migrate(ours, other, "--templates")
    assert other.ok("config", "get", "a.txt") == "its own"
    assert other.run("value", "show", "word", "--json").json()["value"]["usersCount"] == 2


@pytest.mark.thorough
@pytest.mark.parametrize("options", [(), ("--finished",)])
def test_plain_copy_never_replaces_a_template(ours: Commands, other: Commands, options: tuple[str, ...]) -> None:
    other.ok("config", "set", "a.txt", "flat")
    assert "a template on the target" in reasons(migrate(other, ours, "--overwrite", *options, code=1))
    assert ours.ok("config", "get", "a.txt", "--template") == "${{ word }}"


@pytest.mark.thorough
def test_template_on_the_target_names_the_option_that_compares_it(ours: Commands, other: Commands) -> None:
    migrate(ours, other, "--finished")
    assert "--finished compares it" in reasons(migrate(other, ours, code=1))
    assert migrate(other, ours, "--finished")["configurations"]["equal"] == 2
    other.ok("config", "set", "a.txt", "edited")
    assert "--no-values" in reasons(migrate(other, ours, "--finished", code=1))


def test_history_and_archives_bring_no_template_as_plain_text(ours: Commands, other: Commands, tmp_path: Path) -> None:
    ours.ok("config", "export", tmp_path / "a.zip")
    assert "it is a template" in reasons(migrate(tmp_path / "a.zip", other, code=1))
    ours.ok("config", "set", "a.txt", "--no-values", "flat")
    migrate(ours, other, "--history")
    assert len(other.run("config", "history", "a.txt", "--json").json()) == 1


@pytest.mark.thorough
@pytest.mark.parametrize("is_finished", [False, True])
def test_follower_copies_a_new_value_only_on_request(
    ours: Commands, other: Commands, monkeypatch: pytest.MonkeyPatch, tmp_path: Path, is_finished: bool
) -> None:
    treat_as_nacos(monkeypatch, other.url)
    with open_http(other.url) as first, open_http(ours.url) as second:
        sides = Side(other.url, first, "public"), Side(ours.url, second, "public")
        with open_bridge(*sides, tmp_path / "state.db") as bridge:
            bridge.follower._servers[1].gives_finished = is_finished
            assert ("refused configuration" in bridge.sync(2)) != is_finished
            ours.ok("value", "set", "word", "--secret", stdin=b"second")
            bridge.sync(2)
            assert other.run("config", "get", "a.txt").out == ("second" if is_finished else "")
            other.ok("config", "set", "a.txt", "edited in Nacos")
            assert "refused configuration" in bridge.sync(2)
    assert ours.ok("config", "get", "a.txt", "--template") == "${{ word }}"
