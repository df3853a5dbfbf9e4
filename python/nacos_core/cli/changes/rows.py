"""The words for a change in a table, for ``changes`` and ``status``."""

from typing import TYPE_CHECKING, Final

from nacos_core.cli.changes.following import and_more
from nacos_core.client.administration.notes import describe_state, format_time
from nacos_core.common.names import DEFAULT_GROUP
from nacos_core.results.changes import ReturnedClients

if TYPE_CHECKING:
    from nacos_core.results.changes import ChangeClients, ChangedItem, ChangeRow


HEADS: Final = ("ID", "WHEN", "WHO", "NAMESPACES", "WHAT", "CLIENTS", "WHY")
_ACTIONS: Final = {"I": "created", "U": "changed", "D": "removed"}
_KEYS_COUNT_MAX: Final = 4
_MESSAGE_CHARACTERS_MAX: Final = 80
"""In the list. ``show`` prints the whole message."""


def build_row(change: ChangeRow) -> tuple[str, ...]:
    """Return the cells for ``HEADS``."""
    message = " ".join(change.message.split())
    if len(message) > _MESSAGE_CHARACTERS_MAX:
        message = f"{message[: _MESSAGE_CHARACTERS_MAX - 3]}..."
    names = (change.change_id, format_time(change.time), describe_people(change), ",".join(change.namespaces))
    return *names, describe_change(change), describe_clients(change.clients), message


def describe_people(change: ChangeRow) -> str:
    """Return the author, and the reviewer if there is one."""
    verb = change.state if change.state in ("rejected", "withdrawn") else "approved"
    user = (change.user or "-") + (" (override)" if change.is_override else "")
    user += f" (forced: {','.join(change.forced)})" if change.forced else ""
    return user + (f", {verb} by {change.reviewer}" if change.reviewer else "")


def describe_change(change: ChangeRow) -> str:
    """Return what a change does, and its state unless it is done."""
    first = change.items[0]
    text, names = describe_item(first), and_more(first.server_name or first.name, change.items_count)
    if change.server_name:
        text = names = f"MCP server {change.server_name}"
    elif change.items_count > 1:
        counts = {"created": change.created_count, "changed": change.changed_count, "removed": change.removed_count}
        text = f"{names}: {', '.join(f'{count} {name}' for name, count in counts.items() if count)}"
    if change.kind in ("import", "clone"):
        text = f"{change.kind}, {text}"
    if change.state != "done":
        text = f"{describe_state(change)}: {names}"
    links = {"takes back": change.undoes_id, "taken back by": change.undone_by_id}
    return text + "".join(f" ({words} {id})" for words, id in links.items() if id)


def describe_item(item: ChangedItem) -> str:
    """Return what a change does to one item."""
    action, instance = _ACTIONS[item.operation], item.instance
    if item.share:
        service = item.name if item.group == DEFAULT_GROUP else f"{item.group}/{item.name}"
        return f"{action} the share of {service}: {' -> '.join(str(each or 'none') for each in item.share)}"
    if item.gray_name and instance is None:
        return f"{action} gray release {item.gray_name} of {item.name}"
    if instance is None:
        return f"{action} value {item.name}" if item.type == "value" else f"{action} {item.name}{_list_keys(item)}"
    fields = [
        f"{name} " + " -> ".join("as registered" if it is None else str(it).lower() for it in pair)
        for name, pair in (("enabled", instance.enabled), ("weight", instance.weight))
        if pair
    ]
    if instance.metadata_keys:
        fields.append(f"metadata {', '.join(instance.metadata_keys)}")
    return f"{action} {instance.ip}:{instance.port} of {item.name}: {'; '.join(fields)}".removesuffix(": ")


def _list_keys(item: ChangedItem) -> str:
    if not item.keys_count:
        return ""
    named = item.keys[:_KEYS_COUNT_MAX]
    return f": {', '.join(named)}" + (f" and {item.keys_count - len(named)} more" * (item.keys_count > len(named)))


def describe_returned(clients: ReturnedClients | None) -> str:
    """Return who has the old content again, after a rollout without effect."""
    if clients is None:
        return ""
    count, silent_count = clients.count, clients.silent_member_count
    returned_count = count - clients.lacking_count - clients.gray_count
    first = f"{returned_count} of {count} have the old content again" if count else "no listeners"
    rest = (
        clients.gray_count and f"with a gray release: {clients.gray_count}",
        clients.lacking and f"without it: {', '.join(clients.lacking)}",
        silent_count and f"members without an answer: {silent_count}",
    )
    return "; ".join([first, *(each for each in rest if each)])


def describe_clients(clients: ChangeClients | None) -> str:
    """Return how many listeners have got a change."""
    if clients is None:
        return ""
    first = f"{clients.count - clients.behind_count} of {clients.count} received" if clients.count else "no listeners"
    details = {
        "{} applied": clients.applied_count,
        "{} rejected": clients.rejected_count,
        "{} rejected by a person (interactive)": clients.interactive_rejected_count,
        "some may have a gray release instead": clients.gray_count,
        "members without an answer: {}": clients.silent_member_count,
    }
    return ", ".join([first, *(text.format(count) for text, count in details.items() if count)])
