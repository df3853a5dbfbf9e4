"""`config edit` never reverts a change that its author has not seen."""

import re
import shutil
import signal
from pathlib import Path

import pytest

from nacos_core.cli.config.merging import has_conflict, merge
from support import stopped
from support.terminals import type_in


@pytest.fixture
def server(tmp_path, monkeypatch):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    with stopped.server() as running:
        running.config.publish("a.yaml", "host: old\npool: 1\n")
        yield running


@pytest.fixture
def edit(server, monkeypatch):
    def edit(options="", answers="", change=lambda text: text):
        monkeypatch.setattr(
            "click.edit", lambda filename: Path(filename).write_text(change(Path(filename).read_text()))
        )
        return type_in(f"config edit a.yaml --server {server.url} {options}", answers)

    return edit


@pytest.fixture
def kept(edit):
    return find_kept(edit("", "n\n", lambda text: text.replace("1", "2")))


def find_kept(printed):
    return re.search(r"--resume (.*)", printed.err)[1]


def test_resumed_edit_merges_a_later_change(server, edit, kept):
    server.config.publish("a.yaml", "host: new\npool: 1\n")
    assert "merged" in edit(f"--resume {kept} --yes").err
    assert server.config.get("a.yaml").text == "host: new\npool: 2\n"


def test_conflict_is_refused_until_a_person_resolves_it(server, edit, kept):
    server.config.publish("a.yaml", "host: old\npool: 3\n")
    for options in ("--yes", "--yes", "", "--yes --force"):
        kept = find_kept(edit(f"--resume {kept} {options}", "n\n"))
    assert "pool: 2\n=======\npool: 3\n" in Path(kept).read_text()
    assert server.config.get("a.yaml").text == "host: old\npool: 3\n"
    assert edit(f"--resume {kept}", "y\n", lambda _: "pool: 4\n").code == 0


def test_kept_text_is_refused_for_another_target(edit, kept):
    with stopped.server() as other:
        for options in ("--group other", "-n other", f"--server {other.url}"):
            assert "is an edit of" in edit(f"--resume {kept} --yes --create {options}").err


def test_text_without_its_base_needs_a_person(edit, kept, tmp_path):
    kept = find_kept(edit(f"--resume {shutil.copy(kept, tmp_path)}", "n\n"))
    assert edit(f"--resume {kept} --yes").code == 1
    assert edit(f"--resume {kept}", "y\n").code == 0


@pytest.mark.parametrize(("options", "code"), [("", 0), ("--yes", 130)])
def test_ctrl_c_in_the_editor_loses_no_text(server, edit, options, code):
    done = edit(options, "y\n", lambda _: signal.raise_signal(signal.SIGINT) or "pool: 2")
    assert done.code == code
    assert (Path(find_kept(done)).read_text() if code else server.config.get("a.yaml").text) == "pool: 2"


@pytest.mark.parametrize(
    ("base", "one", "other", "merged"),
    [
        ("a b c ", "A b c ", "a B c ", "A B c "),
        ("a b c ", "b c ", "a b c d ", "b c d "),
        ("a b c ", "A b C ", "A b c ", "A b C "),
        ("a b", "A b ", "a B", "A B "),
        ("a\r b", "A\r b", "a\r B", "A\r B"),
        ("a b ", "a b c ", "a b d ", None),
        ("a b c ", "a c ", "a b x c ", None),
        ("", "a", "b", None),
    ],
)
def test_merge_keeps_both_edits_or_marks_them(base, one, other, merged):
    for texts in ((base, one, other), (base, other, one)):
        result = merge(*(each.replace(" ", "\n") for each in texts))
        assert (None if has_conflict(result) else result.replace("\n", " ")) == merged
