"""Prints how far a change is, and with ``--wait`` follows it through its review, its time and its steps."""

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final, cast

import nacos_core
from nacos_core.cli.changes.meetings import report_meetings
from nacos_core.cli.changes.verdicts import judge_verdicts
from nacos_core.cli.shared.exit_codes import DONE, NEEDS_PERSON, NOT_AS_PLANNED, Finished
from nacos_core.client.administration.notes import PENDING, describe_state, format_time
from nacos_core.client.administration.terms import NOTE_CODE
from nacos_core.common.names import Key
from nacos_core.common.wording import Message, action

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.client.administration.rollouts import Status
    from nacos_core.client.administration.terms import Change
    from nacos_core.results.reviews import ReviewRequest
    from nacos_core.results.rollouts import RolloutStatus, WatchedAddresses


_RESTING: Final = ("finished", "taken-back", "aborted", "waiting")


def settle[Details](
    out: Printer, client: BlockingClient, change: Change[Details], *, keys: Sequence[Key] = ()
) -> Details:
    """Return the details of a write that has ended. Any other one is printed or followed, and ends the command.

    Args:
        keys: the configurations that ``--wait`` asks for if nothing has changed: a repeated job must fail again.
    """
    if change.request_id is None:  # the note of a request names them
        report_meetings(out, client, change)
    if change.request_id is not None:
        report_submitted(out, change)
    elif change.state == "unchanged" and change.details is None:  # such as steps that would release nothing
        out.result(describe_outcome(out, change), "Nothing was changed: all is as this change would leave it.")
        await_verdicts(out, client, change, keys)
        raise Finished(DONE)
    elif change.state != "running":
        await_verdicts(out, client, change, keys)
        return cast("Details", change.details)
    if out.is_stream:
        raise Finished(Reporter(out).follow(client, change))
    if change.state == "running":
        try:
            Reporter(out)(client.changes.status(change.id))
        except (
            nacos_core.NotFound,
            nacos_core.Unreachable,
        ):  # it has begun, and a pipeline must not take it for failed
            out.result({"changeId": change.id}, f"{change.id}: running")
    raise Finished(DONE)


def await_verdicts(out: Printer, client: BlockingClient, change: Change[object], keys: Sequence[Key]) -> None:
    """With ``--wait``, end the command unless the applications accept a write that has ended."""
    if out.is_stream and (code := judge_verdicts(out, client, change.id, None if change.state == "done" else keys)):
        raise Finished(code)


def report_change(out: Printer, change: Change[object], fields: dict[str, object], text: str) -> None:
    """Print the result of a write that has ended, with its id if that is known."""
    out.result(fields | describe_outcome(out, change), text)
    hint_at_undo(out, change)


def describe_outcome(out: Printer, change: Change[object]) -> dict[str, object]:
    """Return the fields that the JSON of a write gets beside its details."""
    fields = {"state": change.state, "changeId": change.id, "meetings": out.reword(change.meetings)}
    return {name: each for name, each in fields.items() if each}


def hint_at_undo(out: Printer, change: Change[object]) -> None:
    """Show a person the command that takes a write back."""
    if change.id and not out.is_json:
        out.hint(t"{action('changes undo', change.id)} takes it back")


def report_write(
    out: Printer, change: Change[object], fields: dict[str, object], *, piped: str, done: str, unchanged: str
) -> None:
    """Do as ``report_change`` for a command whose scripts read ``piped``. A person gets one of the two sentences."""
    sentence = unchanged if change.state == "unchanged" else done
    report_change(out, change, fields, sentence if out.is_for_person else piped)
    if change.state == "unchanged" and not out.is_for_person:
        out.hint(unchanged)


def report_submitted(out: Printer, change: Change[object], *details: object) -> None:
    """Print a change that waits for a review or a time."""
    request = {"id": change.request_id, "state": change.state, "changeId": change.id}
    meetings = {"meetings": out.reword(change.meetings)} if change.meetings else {}
    out.result(
        out.merge(*details, request=request | meetings), *(it for it in change.diagnostics if it.code == NOTE_CODE)
    )


class Reporter:
    """Prints each status whose line is new."""

    def __init__(self, out: Printer) -> None:
        self._out, self._shown = out, ""
        self._id, self._state = "", ""

    def follow(self, client: BlockingClient, change: str | Change[object]) -> int:
        """Print the progress of a change, and return the exit code. The last line has the reason."""
        id = change if isinstance(change, str) else change.id
        try:
            with self._out.noting_interrupt(lambda: _describe_unwatched(self._id or id, self._state)):
                client.changes.wait(change, progress=self)
        except nacos_core.ChangeFailed:
            return NOT_AS_PLANNED
        except nacos_core.NeedsPerson:
            return NEEDS_PERSON
        if self._state == "finished":  # its steps have judged the clients
            return DONE
        return judge_verdicts(self._out, client, self._id or id)

    def __call__(self, status: Status) -> None:
        """Print a status."""
        from nacos_core.results.reviews import ReviewRequest
        from nacos_core.results.rollouts import RolloutStatus

        id = status.change_id
        self._id, self._state = id, status.state
        if isinstance(status, RolloutStatus):
            name = f"{id} ({and_more(status.data_id, status.configs_count)})"
            self._print(status, describe_rollout(status, name))
        elif isinstance(status, ReviewRequest):
            failure = status.comment if status.state == "open" else ""  # why it was not applied at its time
            self._print({"changeId": id, "request": status}, id, describe_request(status), failure)
        else:
            self._print({"changeId": id, "change": status}, id, describe_state(status), status.reason)

    def _print(self, value: object, *words: str) -> None:
        if (line := ": ".join(filter(None, words))) != self._shown:
            self._shown = line
            self._out.result(value, line)


def _describe_unwatched(id: str, state: str) -> Message:
    """Return what a change does after its wait was interrupted. The state is empty if none has arrived yet."""
    withdraw, abort = t"{action('changes withdraw', id)} cancels it", t"{action('changes undo', id)} stops it"
    if state in PENDING:
        remedy = withdraw
    elif state:
        remedy = t"{abort} and takes it back, and {action('changes pause', id)} holds its steps"
    else:
        remedy = t"{withdraw} before it begins, and {abort} later"
    return t"only the wait has ended: {id} goes on at the server. {remedy}"


def and_more(first: str, count: int) -> str:
    """Return the first of some names, and the number of the others."""
    return f"{first} and {count - 1} more" if count > 1 else first


def describe_applied(change_id: str | None) -> Message:
    """Return the sentence about an apply that has taken effect."""
    return t"Applied as {change_id}. {action('changes undo', str(change_id))} takes it back."


def describe_request(request: ReviewRequest) -> str:
    """Return the state of a request, with its time."""
    time = f" for {format_time(request.scheduled_time)}" if request.scheduled_time and request.state in PENDING else ""
    return f"{request.state}{time}{', must be renewed or repeated' if request.is_stale else ''}"


def describe_step(rollout: RolloutStatus) -> str:
    """Return the current step, with its percentage."""
    step, steps = rollout.step, rollout.steps
    return f"{step} of {len(steps)} ({steps[step - 1]} %)" if step else f"0 of {len(steps)}"


def describe_rollout(rollout: RolloutStatus, name: str) -> str:
    """Return the line about a rollout. Once it has ended or waits, that names its evidence."""
    text = f"{name}: {rollout.state}, step {describe_step(rollout)}"
    if rollout.step and not rollout.end_time:
        groups = {"new version": rollout.selected, "old version": rollout.others}
        if counts := [
            f"{label}: {_describe_health(group, rollout.state)}" for label, group in groups.items() if group.count
        ]:
            text += ", " + "; ".join(counts)
    text += f": {rollout.reason}" if rollout.reason else ""
    if rollout.state not in _RESTING:
        return text
    rejection = rollout.evidence.rejection
    return text + (f'. A client says: "{rejection}"' if rejection else "") + f". It {rollout.evidence.summary}."


def _describe_health(group: WatchedAddresses, state: str) -> str:
    """A step begins with all its addresses behind. That is no trouble until the rollout stops because of it."""
    failed_count = sum(getattr(group, field) for field in group.__struct_fields__ if field != "count")
    awaited_count = 0 if state == "waiting" else group.behind_count
    awaited = f" ({awaited_count} not reached yet)" if awaited_count else ""
    return f"{group.count - failed_count + awaited_count} of {group.count} healthy{awaited}"
