"""A pytest plugin that makes skipped tests visible: the run ends with a list of them, and with CI=true they fail."""

import os
from collections import Counter, defaultdict
from collections.abc import Generator

import pytest


def is_ci() -> bool:
    return os.environ.get("CI", "").lower() == "true"


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport() -> Generator[None, pytest.TestReport, pytest.TestReport]:
    return _fail_skip_in_ci((yield))


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_make_collect_report() -> Generator[None, pytest.CollectReport, pytest.CollectReport]:
    return _fail_skip_in_ci((yield))


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    """List the skipped tests by reason and file. Only reports are read, because they arrive from xdist workers, too."""
    groups: defaultdict[str, list[pytest.TestReport | pytest.CollectReport]] = defaultdict(list)
    for report in terminalreporter.stats.get("skipped", []):
        groups[_reason(report)].append(report)
    if groups:
        terminalreporter.section("NOT TESTED", yellow=True, bold=True)
    for reason, reports in sorted(groups.items()):
        terminalreporter.line(reason, yellow=True)
        uncollected = {report.fspath for report in reports if isinstance(report, pytest.CollectReport)}
        for path, count in sorted(Counter(report.fspath for report in reports).items()):
            tests = "all tests" if path in uncollected else "1 test" if count == 1 else f"{count} tests"
            terminalreporter.line(f"    {path}: {tests}")


def _fail_skip_in_ci[Report: (pytest.TestReport, pytest.CollectReport)](report: Report) -> Report:
    is_expected_failure = hasattr(report, "wasxfail")  # pytest reports it as a skip
    if report.skipped and not is_expected_failure and is_ci():
        report.longrepr = f"with CI=true no test may be skipped: {_reason(report)}"
        report.outcome = "failed"
    return report


def _reason(report: pytest.TestReport | pytest.CollectReport) -> str:
    assert isinstance(report.longrepr, tuple)
    _path, _line, reason = report.longrepr
    return reason.removeprefix("Skipped: ")
