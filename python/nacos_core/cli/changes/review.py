"""Shows requests, and adds the commands that decide them to ``nacos-core changes``."""

from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from datetime import datetime
from typing import TYPE_CHECKING, Final

import nacos_core
from nacos_core.cli.changes.following import describe_request
from nacos_core.cli.shared import kinds
from nacos_core.cli.shared.commands import Group, check_choice, flag, option
from nacos_core.cli.shared.questions import Forced, choose_force
from nacos_core.cli.shared.writing import TIME_HELP, force_option
from nacos_core.common.wording import action

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.cli.shared.remote import Handler
    from nacos_core.results.reviews import ReviewedChange, ReviewRequest, ShownRequest

_REVISION_HELP: Final = "the revision that `changes show` printed; without it, a terminal shows the difference and asks"

reveal_option: Final = flag(
    "--reveal", help="show the secrets in the difference of a request; the audit log records this"
)
_comment_option: Final = option("-m", "--comment", "--message", default="", help="comment for the others")
_message_option: Final = option("-m", "--message", default="", help="new message of the request")


def add_decisions(group: Group, of_one: Callable[[Handler], Handler]) -> None:
    """Add the commands that decide a request. ``of_one`` gives them a client and an id."""

    def report(out: Printer, request: ReviewRequest) -> None:
        out.result(request, f"{request.change_id}: {describe_request(request)}")

    @group.command("approve")
    @option("--revision", type=int, help=_REVISION_HELP)
    @force_option
    @_comment_option
    @of_one
    def approve(
        out: Printer, client: BlockingClient, id: str, revision: int | None, force: Forced, comment: str
    ) -> None:
        """Approve the request of another person, which applies or schedules it."""
        shown = client.changes.review(id)
        if revision is None:
            revision = _confirm(out, shown)
        else:  # a release may have begun since the user has read the request
            for text in _describe_releases(shown):
                out.note(text)
        request = client.changes.approve(id, revision=revision, message=comment, force=choose_force(out, force))
        if request.state == "applied" and any(each.startswith("rollout.start") for each in shown.notes):
            following = t"{action('changes wait', request.change_id)} follows it"
            out.result(request, t"{request.change_id}: approved, and its steps have begun. {following}")
        else:
            report(out, request)

    @group.command("reject")
    @_comment_option
    @of_one
    def reject(out: Printer, client: BlockingClient, id: str, comment: str) -> None:
        """Reject a request."""
        report(out, client.changes.reject(id, message=comment))

    @group.command("withdraw")
    @_comment_option
    @of_one
    def withdraw(out: Printer, client: BlockingClient, id: str, comment: str) -> None:
        """Withdraw a request of yours."""
        report(out, client.changes.withdraw(id, message=comment))

    @group.command("submit")
    @_message_option
    @of_one
    def submit(out: Printer, client: BlockingClient, id: str, message: str) -> None:
        """Ask for the review of a draft."""
        report(out, client.changes.submit(id, message=message))

    @group.command("renew")
    @_message_option
    @of_one
    def renew(out: Printer, client: BlockingClient, id: str, message: str) -> None:
        """Compare a request with the present configurations and values, and print the new difference."""
        request = client.changes.renew(id, message=message)
        out.result(request)
        _print(out, client.changes.review(id))

    @group.command("schedule")
    @option("--at", metavar="TIME", type=kinds.moment, help=TIME_HELP)
    @flag("--now", help="apply it as soon as it is approved")
    @of_one
    def schedule(out: Printer, client: BlockingClient, id: str, at: datetime | None, now: bool) -> None:
        """Set the time of a request; a reviewed one then needs a new approval."""
        check_choice({"--at": at, "--now": now}, is_required=True)
        report(out, client.changes.schedule(id, at=at))


def _confirm(out: Printer, shown: ShownRequest) -> int:
    """Show a request in the terminal and ask. Return the revision that was shown."""
    if out.is_json or not out.can_ask():
        id = shown.request.change_id
        raise nacos_core.SettingsError(t"give --revision: {action('changes show', id)} prints it with the difference")
    _print(out, shown)
    with suppress(EOFError):
        if input("Approve this difference? [y/N] ").strip().lower() in ("y", "yes"):
            return shown.request.revision
    raise nacos_core.NacosCoreError("nothing was approved")


def _describe_change(change: ReviewedChange) -> str:
    if change.kind:
        return f"{change.kind} {change.namespace}/{change.data_id}"
    name = "/".join(filter(None, (change.namespace, change.group, change.data_id)))  # a value has no group
    return f"{change.action} {name}" + (change.gray_name and f", release {change.gray_name}")


def _describe_releases(shown: ShownRequest) -> Iterator[str]:
    for each in shown.changes:
        effect = "runs, and its clients do not get this change" if each.remains else "ends with the removal"
        for name in each.running_releases:
            yield f"the gray release {name} of {each.namespace}/{each.group}/{each.data_id} {effect}"


def _print(out: Printer, shown: ShownRequest) -> None:
    it = shown.request
    out.text(f"{it.change_id}, revision {it.revision}: {describe_request(it)}")
    lines = [("author", it.user), ("message", it.message), ("reviewer", it.reviewer), ("comment", it.comment)]
    print_difference(out, shown, lines, 9)


def print_difference(out: Printer, shown: ShownRequest, lines: list[tuple[str, str]], width: int = 1) -> None:
    """Print named lines and a request."""
    lines += (("also", each) for each in shown.notes)
    lines += (("warning", each) for each in _describe_releases(shown))
    print_named(out, lines, width)
    print_changes(out, shown.changes)


def print_named(out: Printer, lines: Iterable[tuple[str, str]], width: int = 1) -> None:
    """Print the lines that have a text, each after its name."""
    for name, text in lines:
        if text:
            out.text(f"{name + ':':{width}} {text}")


def print_changes(out: Printer, changes: list[ReviewedChange]) -> None:
    """Print the difference of each item."""
    for each in changes:
        out.text("", _describe_change(each) + (" (removed)" if not each.remains else "" if each.existed else " (new)"))
        out.text(*(f"{it.name}: {it.before or '(none)'} -> {it.after or '(none)'}" for it in each.fields))
        for value in each.used_values:
            text = "(secret)" if value.secret else "(not shown)" if value.text is None else repr(value.text)
            out.text(f"uses {value.namespace}/{value.name}: {text}" + ", which has changed since" * value.has_changed)
        out.patch(each.difference.split("\n")[:-1])
