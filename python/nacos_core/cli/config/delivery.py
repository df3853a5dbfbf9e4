"""``nacos-core config delivery``."""

from collections import Counter
from typing import TYPE_CHECKING, Final

from nacos_core.cli.config.arguments import data_id_argument
from nacos_core.cli.shared.commands import command
from nacos_core.cli.shared.exit_codes import DONE, REFUSED
from nacos_core.cli.shared.remote import in_group
from nacos_core.client.administration.notes import describe_places
from nacos_core.errors import NacosCoreError

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.results.config import Delivery, ListeningClient, OtherRejection, Waiting

_STATES: Final = ("rejected", "behind", "waiting", "received", "applied")
_MD5_CHARACTERS: Final = 8
_NAMED_COUNT: Final = 10


@command("delivery")
@data_id_argument
@in_group()
def show(out: Printer, client: BlockingClient, data_id: str, group: str) -> int:
    """Show which clients have received, applied or rejected a configuration; exit code 1 after a rejection."""
    from nacos_core.results.config import Place

    found = client.config.delivery(data_id, group=group)
    places = [] if found.exists else client.places.find(data_id, group)
    waiting = _list_waiting(out, client, data_id, group)
    rows = [_row(each, " (does not listen)", "rejected") for each in found.other_rejections]
    rows += [_row(it, f":{it.client_port}" if it.client_port else "", _name_state(it)) for it in found.clients]
    rows.sort(key=lambda row: _STATES.index(row[3]))
    counts = Counter(row[3] for row in rows)
    clients = [out.merge(each, state=_name_state(each)) for each in found.clients]
    out.result(out.merge(found, clients=clients, existsIn=places, waitingElsewhere=waiting))
    if rows:
        out.table(("CLIENT", "APPLICATION", "VERSION", "STATE", "REASON"), rows)
        warned_count = sum(bool(each.warning) for each in found.clients)
        summary = ", ".join(f"{counts[state]} {state}" for state in _STATES if counts[state])
        out.text(summary + (f" ({warned_count} with a warning)" if warned_count else ""))
    asked = Place(client.namespace, group)
    if not found.exists:
        elsewhere = f"it exists in {describe_places(places, asked)}" if places else ""
        hints = elsewhere, client.places.explain_missing_namespace()
        out.note("; ".join(filter(None, (f"namespace {client.namespace} has no {data_id} of group {group}", *hints))))
    if not found.clients:
        out.note(f"no client listens to {data_id} of group {group}")
    for place in waiting:
        rest = f" and {len(place.clients) - _NAMED_COUNT} more" if len(place.clients) > _NAMED_COUNT else ""
        names = ", ".join(place.clients[:_NAMED_COUNT]) + rest
        out.note(f"waiting for {data_id} in {place.describe(asked)}, which lacks it: {names}")
    _note_limits(out, found, has_received=bool(counts["received"]))
    rejecting: list[ListeningClient | OtherRejection] = [
        *found.other_rejections,
        *(each for each in found.clients if each.state == "rejected"),
    ]
    return DONE if all(each.is_interactive for each in rejecting) else REFUSED


def _list_waiting(out: Printer, client: BlockingClient, data_id: str, group: str) -> list[Waiting]:
    try:
        return client.places.list_waiting(data_id, group)
    except NacosCoreError as error:
        out.note(f"listeners in other namespaces were not checked: {error}")
        return []


def _name_state(client: ListeningClient) -> str:
    """Return the state. The server counts a client as current if it has nothing, and there is nothing to get."""
    return "waiting" if client.state in ("received", "applied") and not client.current_md5 else client.state


def _note_limits(out: Printer, found: Delivery, *, has_received: bool) -> None:
    for each in found.not_listening:
        out.note(f"not counted: {each.application} at {each.address} {each.text}")
    if has_received:
        out.note("received means that the client has not reported whether it uses the version")
    if found.silent_member_count:
        out.note(f"clients are missing, because {found.silent_member_count} of the members did not respond")


def _row(each: ListeningClient | OtherRejection, suffix: str, state: str) -> tuple[str, ...]:
    version = (each.md5[:_MD5_CHARACTERS] or "none") + (f" (gray release {each.gray_name})" if each.gray_name else "")
    warning = getattr(each, "warning", "")
    return (
        each.client_ip + suffix,
        (each.application or "") + " (interactive)" * each.is_interactive,
        version,
        state,
        f"warning: {warning}" if warning else each.reason,
    )
