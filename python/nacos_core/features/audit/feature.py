"""The audit log."""

from collections.abc import Iterator, Sequence
from functools import partial
from typing import Final

import trio

from nacos_core.features.audit import api
from nacos_core.features.audit.attempts import WINDOW_SECONDS
from nacos_core.features.audit.recorder import Recorder
from nacos_core.features.audit.tasks import AttemptLog, AuditLog
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.replication.commands import Command
from nacos_core.replication.proposals import Complete, Result
from nacos_core.replication.state_machine import StateMachine
from nacos_core.server.context import Context
from nacos_core.server.feature import Basis, Feature, Host
from nacos_core.server.metrics import Family, single
from nacos_core.server.steps import Batch, Request, Step, Write, always, one_by_one


def _make_recorder(basis: Basis) -> Recorder:
    storage, wall_clock, days = basis.storage, basis.wall_clock, basis.settings.config_history_days
    log = basis.keep(AuditLog(storage=storage, wall_clock=wall_clock, run_in_thread=basis.run_in_thread, days=days))
    attempts = basis.keep(
        AttemptLog(
            storage=storage, wall_clock=wall_clock, run_in_thread=basis.run_in_thread, days=days, name="audit-access"
        )
    )
    return basis.keep(Recorder(log, basis.state, wall_clock, has_digests=storage.keyring is None, attempts=attempts))


def _open(host: Host) -> None:
    log, attempts, recorder = host.context.own(AuditLog), host.context.own(AttemptLog), host.context.own(Recorder)
    host.context.cluster_query.answer(api.TOPIC, partial(api.find_own, (log, attempts)))
    host.context.cluster_query.answer(api.REACH_TOPIC, partial(api.tell_reach, (log, attempts)))
    host.context.standing.sources.append(log.troubles)
    host.keep_running("audit log", log.run)
    host.resources.callback(log.close)
    if host.settings.auth:
        host.keep_running("audit log", attempts.run)
        host.keep_running("audit log", partial(_run_windows, recorder))
        host.resources.callback(attempts.close)
        host.resources.callback(recorder.end_window)


async def _run_windows(recorder: Recorder) -> None:
    while True:
        await trio.sleep(WINDOW_SECONDS)
        recorder.end_window()


def _abandon(context: Context) -> None:
    context.own(AuditLog).abandon()
    context.own(AttemptLog).abandon()


def _steps(host: Host) -> Iterator[Step]:
    if host.settings.auth:
        given = host.context.own(Recorder), host.context.state
        yield Step("results", always, one_by_one(partial(_watch, *given)), partial(_watch_batch, *given))


def _watch(recorder: Recorder, state: StateMachine, write: Write) -> None:
    """Note the change of a write in the moment in which its own entry is applied."""
    if write.origin != "request":
        return
    changes, complete = [""], write.complete
    write.complete = _add_record(recorder, write.request, write.command, complete, changes, write.forced)
    if write.complete is not complete:
        write.observers += (lambda: changes.append((state[ChangeStore].find_latest() or ("",))[0]),)


def _watch_batch(recorder: Recorder, state: StateMachine, batch: Batch) -> bool:
    for number, entry in enumerate(batch.publications.commands()):
        request, command = batch.publications.request(number), state.decode_command(entry)
        batch.completes[number] = _add_record(recorder, request, command, batch.completes[number])
    return True


def _add_record(
    recorder: Recorder,
    request: Request | None,
    command: Command,
    complete: Complete,
    changes: Sequence[str] = ("",),
    forced: tuple[str, ...] = (),
) -> Complete:
    """Return a callback that also records the write of an authenticated user. By then, its change ends ``changes``."""
    if request is None or request.user is None or (record := recorder.watch(request, command, forced)) is None:
        return complete

    def finish(result: Result) -> None:
        record(result, changes[-1])
        complete(result)

    return finish


def _metrics(context: Context) -> Iterator[Family]:
    text = "Publications of authenticated users that changed nothing. The audit log has no entries for them."
    yield single("unchanged_publications_total", "counter", text, context.own(Recorder).unchanged_count)


FEATURE: Final = Feature(
    endpoints=[api],
    auditor=_make_recorder,
    open=_open,
    steps=_steps,
    metrics=_metrics,
    abandon=_abandon,
)
