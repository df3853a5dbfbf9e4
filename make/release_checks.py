"""Run the checks for a release in turn, and print the state of each for the present commit.

A check that has passed for this commit does not run again, so the same command resumes after an interruption.
The exit code is 0 only if all checks have passed.
"""

import argparse
import json
import os
import signal
import subprocess
import sys
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple


class Check(NamedTuple):
    """One check: a command of the shell, which runs in the checkout."""

    name: str
    command: str
    variables: tuple[str, ...] = ()
    """The check does not run without these variables."""
    after: str = ""
    """It does not run unless this check has passed, because it uses the files of that one."""


CHECKS: Final = (
    Check("tests", ".ci/run all"),
    Check("pauses", "make pauses-bench"),
    Check("packages", "make release-all"),
    Check("soak", "make soak SOAKED_WHEEL=$(echo dist/*manylinux*_$(uname -m).whl)", after="packages"),
    Check("kubernetes", "make test-kubernetes ARGS='--image-profile release'"),
    Check("durability", "make test-durability"),
    Check(
        "windows",
        'make test-windows && make test-windows-node ARGS="--wheel $(echo dist/*win_amd64.whl)"',
        after="packages",
    ),
    Check("arm64", "make test-arm64", after="packages"),
    Check("nacos", 'env -u NACOS_TEST_PASSWORD make test-nacos NACOS="$NACOS_OPEN"', ("NACOS_OPEN",)),
    Check("nacos-locked", 'make test-nacos NACOS="$NACOS_LOCKED"', ("NACOS_LOCKED", "NACOS_TEST_PASSWORD")),
    Check(
        "newest-python",
        "rm -rf target/newest && git clone --quiet . target/newest && env -u CI -u CARGO_TARGET_DIR"
        ' make -C target/newest test PYTHON="$NEWEST_PYTHON"',
        ("NEWEST_PYTHON",),
    ),
    Check("audit", "make audit"),
    Check("results", "make results"),  # last, because it changes the checkout
)


class Outcome(NamedTuple):
    """The last finished run of a check."""

    commit: str
    has_passed: bool
    minutes: float


class Ledger:
    """The outcomes and the logs, in a folder of the checkout."""

    def __init__(self, checkout: Path) -> None:
        self.checkout, self.folder = checkout, checkout / "target" / "release-checks"
        self.folder.mkdir(parents=True, exist_ok=True)
        self._file = self.folder / "outcomes.json"
        saved = json.loads(self._file.read_text()) if self._file.exists() else {}
        self._outcomes = {name: Outcome(*each) for name, each in saved.items()}
        self.commit = _git(checkout, "rev-parse", "HEAD")

    def has_passed(self, name: str) -> bool:
        """Return whether a check has passed for this commit."""
        outcome = self._outcomes.get(name)
        return outcome is not None and outcome.commit == self.commit and outcome.has_passed

    def record(self, name: str, outcome: Outcome | None) -> None:
        """Store the outcome of a check. None forgets it, so that an interrupted run leaves no earlier pass."""
        if outcome is None:
            self._outcomes.pop(name, None)
        else:
            self._outcomes[name] = outcome
        written = self._file.with_suffix(".new")
        written.write_text(json.dumps(self._outcomes))
        written.replace(self._file)

    def find_obstacle(self, check: Check, environment: Mapping[str, str]) -> str:
        """Return why a check cannot run; empty if it can."""
        if missing := [each for each in check.variables if not environment.get(each)]:
            return f"set {' and '.join(missing)}"
        return f"{check.after} must pass first" if check.after and not self.has_passed(check.after) else ""

    def describe(self, check: Check, environment: Mapping[str, str]) -> str:
        """Return the state of a check for this commit."""
        outcome = self._outcomes.get(check.name)
        if outcome is not None and outcome.commit == self.commit:
            log = (self.folder / f"{check.name}.log").relative_to(self.checkout)
            return f"passed in {outcome.minutes:.0f} min" if outcome.has_passed else f"FAILED: see {log}"
        earlier = outcome and f"it {'passed' if outcome.has_passed else 'failed'} at {outcome.commit[:8]}"
        return "; ".join(filter(None, ("did not run on this code", earlier, self.find_obstacle(check, environment))))


def _git(checkout: Path, *words: str) -> str:
    return subprocess.check_output(["git", "-C", checkout, *words], text=True).strip()


def find_changes(ledger: Ledger) -> list[str]:
    """Return how the checkout differs from the commit, apart from the figures that the last check writes."""
    figures = (":!benches/RESULTS.md", ":!docs/site.svg")
    changes = _git(ledger.checkout, "status", "--porcelain", "--", ".", *figures).splitlines()
    has_moved = _git(ledger.checkout, "rev-parse", "HEAD") != ledger.commit
    return ["a new commit"] if has_moved else [line.split(maxsplit=1)[1] for line in changes]


def run_check(check: Check, ledger: Ledger, environment: Mapping[str, str]) -> None:
    """Run one check and record its outcome. An interruption ends all its processes."""
    log, began = ledger.folder / f"{check.name}.log", time.monotonic()
    print(f"{time.strftime('%X')} {check.name}: {check.command} >{log.relative_to(ledger.checkout)}", flush=True)
    ledger.record(check.name, None)
    with log.open("wb") as output:
        process = subprocess.Popen(
            ["sh", "-c", check.command],
            cwd=ledger.checkout,
            env={**environment, "CI": "true"},  # a skipped test then fails
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=subprocess.STDOUT,
            process_group=0,
        )
        try:
            process.wait()
        except KeyboardInterrupt:
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGINT)
            process.wait()
            raise
    if not find_changes(ledger):
        ledger.record(check.name, Outcome(ledger.commit, process.returncode == 0, (time.monotonic() - began) / 60))


def main(words: Sequence[str], checkout: Path, checks: Sequence[Check], environment: Mapping[str, str]) -> int:
    """Run the command, and return its exit code."""
    parser = argparse.ArgumentParser(prog="make release-checks", description=__doc__)
    names = [each.name for each in checks]
    parser.add_argument("--only", nargs="+", choices=names, default=[], help="run these, even if they have passed")
    parser.add_argument("--status", action="store_true", help="run nothing")
    arguments, ledger = parser.parse_args(words), Ledger(checkout)
    wanted = [] if arguments.status else arguments.only or [each for each in names if not ledger.has_passed(each)]
    with suppress(KeyboardInterrupt):
        for check in checks:
            if check.name in wanted and not find_changes(ledger) and not ledger.find_obstacle(check, environment):
                run_check(check, ledger, environment)
    print(f"\nChecks of {ledger.commit[:8]}:")
    for check in checks:
        print(f"  {check.name:<15}{ledger.describe(check, environment)}")
    if changes := find_changes(ledger):
        print(f"The checkout differs from that commit, so no check runs: commit or restore {', '.join(changes)}")
    return 0 if not changes and all(map(ledger.has_passed, names)) else 1


if __name__ == "__main__":
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)
    # The variables of the calling `make`, such as ARGS, must not reach the targets of the checks.
    inherited = {"ARGS", "MAKEFLAGS", "MAKELEVEL", "MAKEOVERRIDES", "MFLAGS", "PYO3_PYTHON", "VIRTUAL_ENV"}
    own = {name: value for name, value in os.environ.items() if name not in inherited}
    sys.exit(main(sys.argv[1:], Path(__file__).resolve().parent.parent, CHECKS, own))
