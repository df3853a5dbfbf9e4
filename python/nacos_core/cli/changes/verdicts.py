"""The last part of ``--wait``: what the applications have done with a change that has taken effect."""

from collections import Counter
from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

import nacos_core
from nacos_core.cli.shared.exit_codes import DONE, NEEDS_PERSON, NOT_AS_PLANNED, UNKNOWN
from nacos_core.client.administration.notes import count_of
from nacos_core.common.names import Key
from nacos_core.common.wording import action

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.results.config import Delivery

VERDICT_SECONDS: Final = 60.0
_STATES: Final = ("rejected", "behind", "received", "applied")


def judge_verdicts(out: Printer, client: BlockingClient, id: str, keys: Sequence[Key] | None = None) -> int:
    """Wait for the verdicts, print them, and return the exit code.

    Args:
        id: that of the change; empty if nothing has changed.
        keys: its configurations. None: the server names them.
    """
    try:
        with out.noting_interrupt(lambda: "only the wait has ended: the change is published"):
            keys = _list_keys(out, client, id) if keys is None else keys
            deliveries = client.config.await_verdicts(keys, timeout_seconds=VERDICT_SECONDS)
    except nacos_core.NacosCoreError as error:
        out.note(f"the change is published, but the verdicts of the applications are unknown: {error}")
        return UNKNOWN
    for key, found in deliveries.items():
        if found.clients or found.other_rejections:
            _print(out, id, key, found)
    if any(each.rejections for each in deliveries.values()):
        remedy = t"{action('changes undo', id)} takes it back" if id else "publish another version"
        out.note(t"an application has rejected the change, which is still published: {remedy}")
        return NOT_AS_PLANNED
    if unsettled := [key[2] for key, each in deliveries.items() if not each.is_settled]:
        out.note(f"verdicts on {unsettled[0]} are missing after {VERDICT_SECONDS:g} s: `config delivery` names them")
        return NEEDS_PERSON
    if not any(each.clients for each in deliveries.values()):
        out.hint("no client listens, so no application has tried the change")
    return DONE


def _list_keys(out: Printer, client: BlockingClient, id: str) -> list[Key]:
    change = client.changes.get(id).change
    items = [*change.items, *change.filled]
    if rest_count := change.items_count + change.filled_count - len(items):
        out.note(f"the clients of {rest_count} further items of {id} are not awaited")
    return [(it.namespace, it.group, it.name) for it in items if it.type == "config" and not it.gray_name]


def _print(out: Printer, id: str, key: Key, found: Delivery) -> None:
    counts = Counter(each.state for each in found.formal_clients)
    counts["rejected"] = len(found.rejections)
    parts = [f"{counts[state]} {state}" for state in _STATES if counts[state]]
    if gray_count := len(found.clients) - len(found.formal_clients):
        parts.append(f"{count_of(gray_count, 'client')} of gray releases without it")
    remarks = [("rejected", each.reason or "no reason given") for each in found.rejections]
    people = [each for each in found.formal_clients if each.is_interactive and each.state == "rejected"]
    if people:
        parts.append(f"{count_of(len(people), 'interactive client')} rejected it")
    remarks += [("rejected in an interactive client", each.reason or "no reason given") for each in people]
    remarks += [("warning", each.warning) for each in found.formal_clients if each.warning]
    fields = {"changeId": id or None, "namespaceId": key[0], "groupName": key[1], "dataId": key[2], "delivery": found}
    out.result(fields, f"{key[2]}: {', '.join(parts)}")
    out.text(*(f"  {kind}: {text}" for kind, text in dict.fromkeys(remarks)))
