"""`make results` writes the figures of one commit, or nothing."""

import subprocess
import sys
from pathlib import Path

import pytest

from project.test_compare import module

pytestmark = pytest.mark.external  # git
results = module("results")
PROGRAMS = results.Programs(Path("generator"), Path(sys.executable), Path(sys.executable), *[sys.executable] * 2)


def commit(checkout, text):
    (checkout / "benches" / "RESULTS.md.in").write_text(f"{text}\n$facts\n$first $second\n")
    git = ["git", "-C", checkout, "-c", "user.name=test", "-c", "user.email=test@example.com"]
    for words in (["init"], ["add", "benches"], ["commit", "--no-gpg-sign", "--message", text]):
        subprocess.run([*git, *words], check=True, capture_output=True)


@pytest.fixture
def checkout(tmp_path):
    for name in ("benches", "docs"):
        (tmp_path / name).mkdir()
    commit(tmp_path, "old")
    return tmp_path


@pytest.fixture
def measure(checkout, monkeypatch):
    """Return a function that measures `figure` in two sections, and calls `between` between them."""

    def run(figure, between=lambda: None):
        def measure_second(*_):
            between()
            return {"second": figure, "chart": "<svg/>"}

        monkeypatch.setattr(results, "SECTIONS", {"first": lambda *_: {"first": figure}, "second": measure_second})
        results.write_page(checkout, PROGRAMS)
        return (checkout / results.PAGE).read_text()

    return run


def test_page_has_the_versions_that_peers_report(measure):
    assert f"r-nacos {sys.version.split()[0]}," in measure("1")


@pytest.mark.parametrize(("has_new_commit", "figures"), [(False, "1 2"), (True, "2 2")])
def test_interrupted_run_continues_only_at_its_commit(measure, checkout, has_new_commit, figures):
    with pytest.raises(SystemExit):
        measure("1", between=sys.exit)
    assert not (checkout / results.PAGE).exists()
    if has_new_commit:
        commit(checkout, "new")
    assert measure("2").splitlines()[-1] == figures


def test_change_of_the_checkout_ends_the_run(measure, checkout):
    with pytest.raises(SystemExit, match="the commit has changed"):
        measure("1", between=lambda: commit(checkout, "new"))
    (checkout / "benches" / "RESULTS.md.in").write_text("edited")
    with pytest.raises(SystemExit, match="commit or restore benches/RESULTS"):
        measure("1")
