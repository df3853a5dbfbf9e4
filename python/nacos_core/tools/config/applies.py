"""``nacos-core config applies`` and ``undo``: older names of parts of ``changes``."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import nacos_core
from nacos_core.client.administration.notes import count_of, format_time
from nacos_core.errors import ConfigRefused
from nacos_core.tools.changes.command import confirm_undo
from nacos_core.tools.changes.following import settle
from nacos_core.tools.shared import kinds
from nacos_core.tools.shared.commands import argument, command, option
from nacos_core.tools.shared.questions import require_consent, should_ask, yes_option
from nacos_core.tools.shared.remote import connected, namespace_option
from nacos_core.tools.shared.writing import force_option, message_option, reviewed

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.client.administration.terms import Terms
    from nacos_core.results.applies import ApplyDetails, ApplySummary
    from nacos_core.tools.shared.printer import Printer

_NUMBER: Final = kinds.numeral("the number of an apply: `config applies` lists them")
_ACTIONS: Final = {"I": "created", "U": "changed", "D": "removed"}


@command("applies", hidden=True)
@argument("apply", type=_NUMBER, required=False)
@namespace_option("only", help="only those with changes in this namespace (all)")
@option("--group", help="only those with changes in this group (all)")
@connected()
def list_applies(out: Printer, client: BlockingClient, apply: str | None, only: str | None, group: str | None) -> None:
    """List the latest applies, or the changes of one."""
    if apply is None:
        out.items(client._older.list_applies(only, group), ("APPLY", "WHEN", "WHO", "NAMESPACES", "WHAT", "WHY"), _row)
        return
    found = client._older.get_apply(apply)
    _keep_named(found, only, group)
    rows = [(_ACTIONS[it.operation], it.namespace_id, it.group_name, it.data_id, it.event_id) for it in found.changes]
    values = [(f"{_ACTIONS[it.operation]} value", it.namespace_id, "", it.name, "") for it in found.values]
    out.result(found)
    out.table(("WHAT", "NAMESPACE", "GROUP", "DATA ID", "EVENT"), [*rows, *values])


@command("undo", hidden=True)
@argument("apply", type=_NUMBER)
@namespace_option("only", help="refuse if it has changes outside of this namespace")
@option("--group", help="refuse if it has changes outside of this group")
@yes_option
@message_option
@force_option
@reviewed
@connected()
def undo(
    out: Printer, client: BlockingClient, apply: str, only: str | None, group: str | None, yes: bool, terms: Terms
) -> None:
    """Take an apply back as a whole."""
    found = client._older.get_apply(apply)
    if others := _keep_named(found, only, group):
        raise ConfigRefused(f"apply {apply} also changed {others[0]}, and is only taken back as a whole")
    if should_ask(out, yes):
        try:
            confirm_undo(out, client, f"apply-{found.summary.id}", terms)
        except nacos_core.NotSupported:  # 0.2.0 has applies, but no changes
            out.note(f"apply {apply} has changed:", *_list_names(found))
            require_consent(out, "Take it back?")
    done = settle(out, client, client._older.undo_apply(found, terms))
    if out.is_for_person and done.change_id:
        out.text(f"Took back {found.summary.change_id} as {done.change_id}: {_count(done)}.")
    else:
        out.result(done, f"Took back apply {apply} as apply {done.id}: {_count(done)}.")


def _keep_named(found: ApplyDetails, namespace: str | None, group: str | None) -> list[str]:
    """Remove the items outside of a namespace and a group, and return their names."""
    before = _list_names(found)
    found.changes = [
        it for it in found.changes if namespace in (None, it.namespace_id) and group in (None, it.group_name)
    ]
    found.values = [it for it in found.values if namespace in (None, it.namespace_id) and group is None]
    kept = set(_list_names(found))
    return [each for each in before if each not in kept]


def _list_names(found: ApplyDetails) -> list[str]:
    names = [f"{each.namespace_id}/{each.group_name}/{each.data_id}" for each in found.changes]
    return names + [f"the value {each.namespace_id}/{each.name}" for each in found.values]


def _row(each: ApplySummary) -> tuple[object, ...]:
    what = _count(each) + (f" (taken back by {each.undone_by})" if each.undone_by else "")
    return each.id, format_time(each.time), each.user, ",".join(each.namespaces), what, " ".join(each.message.split())


def _count(summary: ApplySummary) -> str:
    counts = {"created": summary.created_count, "changed": summary.changed_count, "removed": summary.removed_count}
    texts = [f"{count} {name}" for name, count in counts.items() if any(counts.values()) or not summary.values_count]
    if summary.values_count:
        texts.append(count_of(summary.values_count, "value"))
    return ", ".join(texts)
