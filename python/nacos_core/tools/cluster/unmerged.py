"""``nacos-core cluster unmerged``: the changes that only the former primary had after a forced promotion."""

import argparse
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from nacos_core.client.errors import NotFound, ServerRefused
from nacos_core.features.backup.unmerged_list import REVOCATIONS
from nacos_core.system.clock import timestamp
from nacos_core.tools.shared.remote import DONE, REFUSED, print_json, print_line, print_message, print_table

if TYPE_CHECKING:
    from nacos_core.client.admin import Admin

_NAME: Final = "cluster unmerged"
_PATH: Final = "/nacos/v3/admin/core/cluster/unmerged"
_SHOWN: Final = {"conflict": "conflict: changed on both sides"}


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of the command."""
    actions = parser.add_mutually_exclusive_group()
    folder = "write the missing configurations and values into a new folder, for `config apply`; conflicts go beside it"
    actions.add_argument("--folder", metavar="DIR", type=Path, help=folder)
    actions.add_argument("--dismiss", action="store_true", help="delete the changes and their backups on all members")


async def run(admin: "Admin", args: argparse.Namespace) -> int:
    """Run the command. Return 1 if a member has not answered, or if an empty list may be incomplete."""
    from nacos_core.tools.cluster import unmerged_folders

    if args.folder is not None:
        unmerged_folders.check_new(args.folder)
    try:
        found = await admin.request("DELETE" if args.dismiss else "GET", _PATH, {})
    except NotFound:
        raise ServerRefused("this server has no sites: it is Nacos, or older than 0.4.0", 404) from None
    if "gaps" not in found:
        _complete_released(found)
    advice, is_written = list[str](), True
    if args.folder is not None:
        advice, is_written = await unmerged_folders.write(admin, _PATH, found["changes"], args.folder)
    if not args.dismiss and (count := sum(each["isRevocation"] for each in found["changes"])):
        print_message(
            _NAME,
            f"warning: lost revocations: {count}. Removed users, tokens, roles and permissions, and old passwords, "
            "work again until you repeat these changes. They stand first in the list",
        )
    if args.json:
        print_json(found)
    elif args.dismiss:
        print_line(f"changes dismissed: {len(found['changes'])}")
    else:
        _print_changes(found)
    for line in advice:
        print_message(_NAME, line) if args.json else print_line(line)
    if not args.dismiss:
        for gap in found["gaps"]:
            print_message(_NAME, f"the list may be incomplete: {gap}")
    if found["silent"]:
        print_message(_NAME, f"no answer from {', '.join(found['silent'])}: further changes may be kept there")
    is_unknown = not (args.dismiss or found["changes"] or found["isComplete"])
    return REFUSED if found["silent"] or is_unknown or not is_written else DONE


def _complete_released(found: Any) -> None:
    """Add the fields that a server of 0.4.0 does not send."""
    equal = set(map(tuple, found["equal"]))
    for each in found["changes"]:
        now = "" if each["key"] is None else "equal" if tuple(each["key"]) in equal else "differs"
        each.update(now=now, value=None, isRevocation=each["action"] in REVOCATIONS)
    found["changes"].sort(key=lambda each: not each["isRevocation"])
    gap = "this server runs 0.4.0, which omits values and does not notice newer changes: ask an upgraded member"
    found.update(gaps=[gap], damaged={})


def _print_changes(found: Any) -> None:
    if found["changes"]:
        rows = []
        for each in found["changes"]:
            change = each["action"], each["object"], each["detail"]
            rows.append((timestamp(each["timeMs"]), each["user"] or "", *change, _SHOWN.get(each["now"], each["now"])))
        print_table(("TIME", "USER", "ACTION", "OBJECT", "DETAIL", "NOW"), rows)
    elif found["silent"]:
        print_line("no member that answers has unmerged changes")
    else:
        print_line("there are no unmerged changes" if found["isComplete"] else "changes may be lost, but none is known")
    for address, folder in found["backups"].items():
        print_line(f"{address} has a backup of its former data in {folder}")
    for address, folder in found["damaged"].items():
        print_line(f"{address} has its damaged log in {folder}")
