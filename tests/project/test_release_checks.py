"""`make release-checks` resumes, and calls a check passed only for the code on which it ran."""

import os
import re
import runpy
import subprocess

import pytest

from support.paths import ROOT

PROGRAM = runpy.run_path(str(ROOT / "make" / "release_checks.py"))
Check = PROGRAM["Check"]
COUNTED = Check("counted", "echo run >>target/runs")
COMMIT = "git -c user.name=a -c user.email=a@example.org commit --quiet --allow-empty --message change"


@pytest.fixture
def run(tmp_path, capsys):
    (tmp_path / ".gitignore").write_text("/target/\n")
    subprocess.run(f"git init --quiet && git add . && {COMMIT}", shell=True, cwd=tmp_path, check=True)

    def run(checks, *words, **variables):
        code = PROGRAM["main"](words, tmp_path, checks, os.environ | variables)
        return code, dict(re.findall(r"^  (\S+) +(.*)$", capsys.readouterr().out, re.MULTILINE))

    return run


def test_second_run_repeats_only_the_failed_check(run, tmp_path):
    checks = [Check("mended", "test -e target/mend"), COUNTED]
    failed = "FAILED: see target/release-checks/mended.log"
    assert run(checks) == (1, {"mended": failed, "counted": "passed in 0 min"})
    (tmp_path / "target" / "mend").touch()
    assert run(checks)[0] == 0
    assert (tmp_path / "target" / "runs").read_text() == "run\n"


def test_pass_of_another_commit_does_not_count(run, tmp_path):
    assert run([COUNTED])[0] == 0
    subprocess.run(COMMIT, shell=True, cwd=tmp_path, check=True)
    code, states = run([COUNTED], "--status")
    assert (code, states["counted"][:-8]) == (1, "did not run on this code; it passed at ")


def test_check_without_its_prerequisite_does_not_run(run):
    checks = [Check("wheel", "false"), Check("soak", "true", after="wheel"), Check("nacos", "true", ("ADDRESS",))]
    states = run(checks)[1]
    assert states["soak"] == "did not run on this code; wheel must pass first"
    assert states["nacos"] == "did not run on this code; set ADDRESS"
    assert run(checks, ADDRESS="here")[1]["nacos"] == "passed in 0 min"


@pytest.mark.parametrize("change", ["touch new.py", "echo x >>.gitignore", COMMIT])
def test_change_during_a_check_voids_it_and_ends_the_run(run, change):
    absent = "did not run on this code"
    assert run([Check("changing", change), COUNTED]) == (1, {"changing": absent, "counted": absent})


def test_new_figures_void_nothing(run):
    assert run([Check("results", "mkdir benches && touch benches/RESULTS.md")])[0] == 0


def test_only_repeats_a_passed_check_and_keeps_the_later_outcome(run, tmp_path):
    checks = [Check("flaky", "test ! -e target/break"), COUNTED]
    assert run(checks)[0] == 0
    (tmp_path / "target" / "break").touch()
    assert run(checks, "--only", "flaky")[1]["flaky"].startswith("FAILED")


def test_skipped_tests_fail_in_each_check(run):
    assert run([Check("strict", 'test "$CI" = true')], CI="")[0] == 0


def test_checks_name_existing_targets_and_stand_in_the_manual():
    makefile = "".join(path.read_text() for path in (ROOT / "Makefile", *ROOT.glob("make/*.mk")))
    manual = (ROOT / "docs/development/releasing.md").read_text()
    for check in PROGRAM["CHECKS"]:
        assert f"| `{check.name}` |" in manual
        for target in re.findall(r"make ([a-z][\w-]*)", check.command):
            assert f"\n{target}:" in makefile
