"""The further columns in the lists of users, roles and tokens. Scripts get them only when they ask."""

from collections.abc import Callable, Iterable, Sequence
from typing import TYPE_CHECKING, Final

import nacos_core
from nacos_core.cli.shared.commands import flag
from nacos_core.client.administration.notes import format_time

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.results.accounts import AccountDetails


details_flag: Final = flag("--details", help="show last uses and restrictions also in a pipe and in JSON")
_HEADS: Final = {"lastUse": "LAST USE", "disabled": "DISABLED", "networks": "NETWORKS"}


def load_details(out: Printer, client: BlockingClient, is_asked: bool) -> AccountDetails | None:
    """Return the details if they are asked for, or if a person reads the list and the server has them."""
    try:
        found = client.access.details() if is_asked or out.is_for_person else None
    except nacos_core.NotSupported:
        if is_asked:
            raise
        return None
    if found is not None and found.missing_members:
        out.note(f"later uses may be missing: no answer from {', '.join(found.missing_members)}")
    return found


def show_list[Item](
    out: Printer,
    items: Iterable[Item],
    heads: Sequence[str],
    row: Callable[[Item], Sequence[object]],
    **more: Callable[[Item], object],
) -> None:
    """Print a list like ``Printer.items``, with further fields."""
    found = [(each, {name: read(each) for name, read in more.items()}) for each in items]
    out.result([out.merge(each, **fields) for each, fields in found])
    out.table(
        (*heads, *(_HEADS[name] for name in more)),
        ((*row(each), *map(_show, fields.values())) for each, fields in found),
    )


def _show(value: object) -> str:
    match value:
        case bool():
            return "yes" if value else ""
        case int():
            return format_time(value)
        case list():
            return " ".join(value) or "any"
        case _:
            return "none known"
