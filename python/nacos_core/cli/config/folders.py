"""``nacos-core config plan`` and ``apply`` (docs/reference/git.md)."""

from collections import Counter
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, Unpack

import click

from nacos_core.cli.changes.following import await_verdicts, describe_applied, settle
from nacos_core.cli.shared import kinds
from nacos_core.cli.shared.commands import argument, combine, command, flag, option
from nacos_core.cli.shared.exit_codes import DONE, REFUSED, judge_comparison
from nacos_core.cli.shared.remote import connected, namespace_option
from nacos_core.cli.shared.writing import force_option, in_steps
from nacos_core.client.administration.folders import line_ends

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.client.administration.terms import Scope, Terms
    from nacos_core.results.applies import OldAndNew, Plan

_SIGNS: Final = {"create": "+", "change": "~", "remove": "-"}
_SHOWN_CHARACTERS: Final = 200
_ENDS_HELP: Final = (
    "auto: CRLF in a file counts as LF, unless the server's version has CRLF (on Windows: auto, else exact)"
)

_scope_options: Final = combine(
    argument("folder", metavar="DIR", type=kinds.PATH, help="folder with configs/ and namespaces/ID/configs/"),
    namespace_option(help="only this namespace of the folder (all)"),
    option("--group", metavar="NAME", default="", help="only this group, also for --prune (all)"),
    flag("--prune", help="remove configurations that the folder lacks, within its namespaces"),
    flag("--reveal", help="show secrets; the server records this"),
    flag("--no-check", help="do not check the contents; the server still enforces schemas"),
    option("--line-ends", type=click.Choice(line_ends.MODES), default=lambda: line_ends.DEFAULT, help=_ENDS_HELP),
    flag("--stop-on-drift", help="never ask: fail if this may undo a change on the server, also at Nacos"),
    option(
        "--accept-drift",
        metavar="CODE",
        default="",
        help="undo only the changes for which a stop has printed this code",
    ),
)


@command("plan")
@_scope_options
@flag("--exit-code", help="exit with code 5 if there are differences")
@connected(passes=["namespace"])
def plan(
    out: Printer, client: BlockingClient, folder: Path, no_check: bool, exit_code: bool, **scope: Unpack[Scope]
) -> int:
    """Show the differences between a folder and the server."""
    scope["check"] = not no_check
    found = client.config.plan(folder, **scope)
    _print_plan(out, found)
    out.result(found)
    differs = found.has_changes or any(each.effect in ("replaced", "blocking") for each in found.open_changes)
    if found.errors:
        return REFUSED
    return judge_comparison(differs=differs, has_old_data=out.has_old_data) if exit_code else DONE


@command("apply")
@_scope_options
@flag("-y", "--yes", help="do not ask before removals; objections still need --force with their codes")
@flag("--one-by-one", help="give up all or nothing: for very many changes")
@force_option
@in_steps()
@connected(passes=["namespace"])
def apply(
    out: Printer,
    client: BlockingClient,
    folder: Path,
    no_check: bool,
    yes: bool,
    terms: Terms,
    **scope: Any,
) -> None:
    """Make the server match a folder, all or nothing."""
    plans: list[Plan] = []

    async def confirm(found: Plan) -> bool:
        plans.append(found)
        _print_plan(out, found, has_objections=bool(found.errors))  # otherwise the apply raises them
        if found.errors:
            return False
        is_refused = bool(found.objections) and not (
            terms["force"] is True or callable(terms["force"])
        )  # they matter more
        return await _confirm(out, 0 if yes or is_refused else _count_removals(found))

    change = client.config.apply(folder, confirm=confirm, check=not no_check, **scope, **terms)
    applied = change.details
    if change.request_id is None:
        id = applied.change_id if applied else change.id
        out.result(out.merge(plans[0], id=applied and applied.id, changeId=id or None, state=change.state))
    if change.state == "unchanged":  # the plan has said so
        await_verdicts(out, client, change, [(it.namespace, it.group, it.data_id) for it in plans[0].unchanged])
    elif change.state == "done":
        out.text(describe_applied(applied.change_id) if applied else "Applied one by one.")
        await_verdicts(out, client, change, ())
    elif change.request_id is not None or out.is_stream or not out.is_json:
        settle(out, client, change)


def _count_removals(found: Plan) -> int:
    return sum(each.action == "remove" for each in found.changes) + sum(
        each.action == "remove" for each in found.values
    )


async def _confirm(out: Printer, removed_count: int) -> bool:
    if removed_count and not out.can_ask():
        out.note(f"--prune would remove {removed_count}, and no terminal can confirm it: add --yes")
        return False
    return not removed_count or await out.confirm(f"Remove {removed_count} from the server?")


def _print_plan(out: Printer, found: Plan, *, has_objections: bool = True) -> None:
    _print_differences(out, found)
    objections = map(out.reader.render, found.objections if has_objections else ())
    for text in (*found.warnings, *objections, *found.errors):
        if text not in out.warnings:
            out.note(text)


def _print_differences(out: Printer, found: Plan) -> None:
    out.text(*(f"+ create namespace {each}" for each in found.new_namespaces))
    for value in found.values:
        out.text(f"{_SIGNS[value.action]} {value.action} value {value.namespace}/{value.name}")
        out.text(*_describe_fields(value.attributes), *(f"  fills in {user.name}" for user in value.users), "")
    for step in found.changes:
        out.text(f"{_SIGNS[step.action]} {step.action} {step.namespace}/{step.group}/{step.data_id}")
        out.text(*_describe_fields(step.attributes))
        out.patch([*step.diff.split("\n")[2:-1], ""])
    counts = _count_actions(each.action for each in found.changes) if found.has_changes else "No differences"
    out.text(f"{counts}, {found.unchanged_count} unchanged.")
    if found.values:
        out.text(f"Values: {_count_actions(each.action for each in found.values)}.")
    if found.prunable_count:
        out.text(f"{found.prunable_count} only on the server: --prune lists and removes them.")
    for each in found.open_changes:
        out.text(f"! {each.explanation}")
        if each.difference:
            out.text(f"Unless the folder has it too, the apply takes back this difference of {each.change_id}:")
            out.patch(each.difference.split("\n")[:-1])


def _count_actions(actions: Iterable[str]) -> str:
    counts = Counter(actions)
    return ", ".join(f"{counts[each]} to {each}" for each in _SIGNS)


def _describe_fields(fields: dict[str, OldAndNew]) -> Iterator[str]:
    for name, pair in fields.items():
        texts = (each for each in (pair.old, pair.new) if each is not None)
        shown = (each if len(each) <= _SHOWN_CHARACTERS else f"{each[:_SHOWN_CHARACTERS]}..." for each in texts)
        yield f"  {name}: {' -> '.join(map(repr, shown))}"
