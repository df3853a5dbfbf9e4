"""Every kind of write against every kind of open change: dry run, plan, receipt and the later fate must agree."""

import time
from contextlib import suppress

import pytest

from features.changes.list.wire.crossings import OPEN_CHANGES, REFUSED, WRITES, Case, Site
from nacos_core import ServerRefused
from nacos_core.node.features import FEATURES
from nacos_core.server.endpoint import Endpoint, Operation
from support import stopped
from support.accounts import ADMINISTRATOR_PASSWORD
from support.patience import PATIENCE_S

ENDS = {
    "aborts": {"aborted"},
    "outdates": {"not applied"},
    "outdated": {"not applied"},
    "blocks": {"not applied"},
    "competes": {"done", "aborted", "not applied"},
}
"""How an open change ends after a meeting. After any other one, and without one, it is done."""
NO_WRITES_OF_VERSIONS = {
    *("search_configs", "listen", "report_version", "set_quota", "compare_keys", "foresee_changes", "find_drift"),
    *("confirm_versions", "reveal_value", "preview_template", "find_configs", "find_contents", "preview_import"),
    *("pause_rollout", "continue_rollout", "protect_namespace", "unprotect_namespace", "resume_copy"),
}
ENDINGS_OF_CHANGES = {"abort_rollout", "withdraw_request", "reject_request", "revise_request"}
"""They write no version, and meet only the schedules that build on their own change: see `test_meetings.py`."""


@pytest.fixture
def server():
    with stopped.server(auth=True, password=ADMINISTRATOR_PASSWORD) as running:
        yield running


@pytest.fixture
def site(server, tmp_path):
    with Site(server.port, tmp_path) as opened:
        opened.prepare()
        yield opened


def finish(server, client):
    """Let the first schedules come due beside the rollouts, which wait for a person. Then let those end."""
    server.advance(seconds=2 * 3600)
    deadline = time.monotonic() + PATIENCE_S
    while rollouts := [each for each in client.changes.list(open_only=True) if each.percent is not None]:
        assert time.monotonic() < deadline, rollouts
        for each in rollouts:
            if each.state == "waiting":
                resume(client, each)
        server.advance(seconds=2)


def resume(client, rollout):
    """Allow the next step. The leader may notice only now that a schedule has aborted this rollout."""
    try:
        client.changes.resume(rollout)
    except ServerRefused:
        assert client.changes.get(rollout).change.state == "aborted"


def find_end(site, change):
    """Return how a change ends. One without a time gets its approval now."""
    if change.state == "open":
        with suppress(ServerRefused):
            site.ann.changes.approve(change, revision=site.ann.changes.review(change).request.revision)
    state = site.client.changes.get(change).change.state
    return "not applied" if state == "open" else state


def summarize(answer):
    """Return the part of an answer on which a dry run and the write must agree."""
    if answer is REFUSED:
        return REFUSED
    return answer.state == "unchanged", sorted((each.id, each.effect) for each in answer.meetings)


def cross(case, write, manner, other_id):
    """Make a write beside an open change. Return its answer, and the effect on that change which it has named."""
    terms, before = case.site.terms[manner], case.read()
    foreseen = write.attempt(case, dry_run=True, **terms) if manner in write.dry_manners else None
    assert case.read() == before
    answer = write.attempt(case, **terms)
    if foreseen is not None:
        assert summarize(foreseen) == summarize(answer), f"{summarize(foreseen)}, but {summarize(answer)}"
    if answer is REFUSED or answer.state == "unchanged":
        assert case.read() == before
    elif answer.state == "done":
        assert case.read() != before
    meetings = () if answer is REFUSED else answer.meetings
    return answer, next((each.effect for each in meetings if each.id == other_id), None)


def list_writes(manner):
    return [(name, write) for name, write in WRITES.items() if manner in write.manners]


def list_crossings():
    """Yield each open change with each manner. A request without a time waits for a person, so nothing objects."""
    for kind in (each for each in OPEN_CHANGES if each != "gray release"):
        for manner in ("now", "later", "steps", "review"):
            is_calm = manner != "later" if kind.startswith("request") else manner == "review" and "outdated" not in kind
            yield pytest.param(kind, manner, marks=() if is_calm else pytest.mark.confirms("ends-change"))


@pytest.mark.sweep(1)
@pytest.mark.parametrize(("kind", "manner"), list(list_crossings()))
@pytest.mark.confirms("undoes-change")
def test_answer_names_the_later_fate_of_an_open_change(server, site, kind, manner):
    crossed, wrong = {}, {}
    for number, (name, write) in enumerate(list_writes(manner)):
        case = Case(site, number)
        other = OPEN_CHANGES[kind](case)
        try:
            crossed[name] = case, other, *cross(case, write, manner, other.id)
        except AssertionError as error:
            wrong[name] = str(error)
    finish(server, site.client)
    for name, (_, other, _, effect) in crossed.items():
        is_revived = effect == "revives" and manner != "steps"  # that rollout ends after the time of the schedule
        unmet = {"not applied"} if kind.startswith("outdated") and not is_revived else {"done"}
        if (end := find_end(site, other)) not in ENDS.get(effect, unmet):
            wrong[name] = effect, end
    assert not wrong, "\n".join(f"{name}: {each}" for name, each in wrong.items())
    if manner == "later":
        server.advance(seconds=5400)
        accepted = {name: each[2] for name, each in crossed.items() if each[2] is not REFUSED and each[2].id}
        sure = {name: each for name, each in accepted.items() if crossed[name][3] != "competes"}
        assert [name for name, each in sure.items() if find_end(site, each) != "done"] == []


@pytest.mark.thorough
@pytest.mark.parametrize("manner", ["now", "later", "steps", "review"])
@pytest.mark.confirms("undoes-change")
def test_answer_names_the_gray_release_that_hides_or_ends(site, manner):
    for number, (name, write) in enumerate(list_writes(manner)):
        case = Case(site, number)
        case.start_gray()
        formal = case.stored()
        answer, effect = cross(case, write, manner, "gray:percent")
        if answer is not REFUSED and answer.state == "done":
            is_running = "percent" in dict(case.read()[3])
            has_other_content = case.stored() is not None and case.stored().content != formal.content
            expected = "ends" if case.stored() is None else "hidden-by" if is_running and has_other_content else None
            assert (name, effect) == (name, expected)


@pytest.mark.thorough
@pytest.mark.confirms("undoes-change")
def test_table_has_every_endpoint_that_writes_a_version(site, monkeypatch):
    handled, handle = set(), Operation.handle

    def record(operation, context, request):
        handled.add(operation.endpoint.handler.__name__)
        handle(operation, context, request)

    monkeypatch.setattr(Operation, "handle", record)
    writes = [(write, manner) for manner in ("now", "steps") for _, write in list_writes(manner)]
    for number, (write, manner) in enumerate(writes):
        case = Case(site, number)
        case.start_gray()
        write.attempt(case, **site.terms[manner])
    features = ("config", "keys", "changes")
    modules = [it for each in FEATURES for it in each.endpoints if it.__name__.split(".")[2] in features]
    endpoints = [it for each in modules for it in vars(each).values() if isinstance(it, Endpoint) and it.handler]
    writing = {each.handler.__name__ for each in endpoints if any(route.method != "GET" for route in each.routes)}
    assert writing - handled - NO_WRITES_OF_VERSIONS - ENDINGS_OF_CHANGES == set()
