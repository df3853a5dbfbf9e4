"""``nacos-core cluster unmerged``: the changes that only the former primary had after a forced promotion."""

import argparse
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from nacos_core.client.errors import NotFound, ServerRefused
from nacos_core.errors import SettingsError
from nacos_core.system.clock import timestamp
from nacos_core.tools.shared.remote import DONE, REFUSED, print_json, print_line, print_message, print_table

if TYPE_CHECKING:
    from nacos_core.client.admin import Admin

_NAME: Final = "cluster unmerged"
_PATH: Final = "/nacos/v3/admin/core/cluster/unmerged"


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of the command."""
    actions = parser.add_mutually_exclusive_group()
    folder = "write the configurations that differ from the cluster's into a new folder, for `config apply`"
    actions.add_argument("--folder", metavar="DIR", type=Path, help=folder)
    actions.add_argument("--dismiss", action="store_true", help="delete the changes and their backups on all members")


async def run(admin: "Admin", args: argparse.Namespace) -> int:
    """Run the command. Return 1 if a member has not answered, because the result may be incomplete then."""
    if args.folder is not None and args.folder.exists() and (not args.folder.is_dir() or any(args.folder.iterdir())):
        raise SettingsError(f"{args.folder} is not an empty folder: give a new one")
    try:
        found = await admin.request("DELETE" if args.dismiss else "GET", _PATH, {})
    except NotFound:
        raise ServerRefused("this server has no sites: it is Nacos, or older than 0.4.0", 404) from None
    written_count = 0 if args.folder is None else await _write_folder(admin, found, args.folder)
    if args.json:
        print_json(found)
    elif args.dismiss:
        print_line(f"changes dismissed: {len(found['changes'])}")
    else:
        _print_changes(found)
        if written_count:
            print_line(
                f"{args.folder}: {written_count} configurations. Check them with `nacos-core config plan {args.folder}`"
            )
    if not found["isComplete"] and not args.dismiss:
        print_message(_NAME, "there were further changes, which only a backup has")
    if found["silent"]:
        print_message(_NAME, f"no answer from {', '.join(found['silent'])}: further changes may be kept there")
    return REFUSED if found["silent"] else DONE


def _print_changes(found: Any) -> None:
    if not found["changes"]:
        print_line(
            "no member that answers has unmerged changes" if found["silent"] else "there are no unmerged changes"
        )
    else:
        equal, rows = set(map(tuple, found["equal"])), []
        for each in found["changes"]:
            now = "" if each["key"] is None else "equal" if tuple(each["key"]) in equal else "differs"
            change = each["action"], each["object"], each["detail"]
            rows.append((timestamp(each["timeMs"]), each["user"] or "", *change, now))
        print_table(("TIME", "USER", "ACTION", "OBJECT", "DETAIL", "NOW"), rows)
    for address, folder in found["backups"].items():
        print_line(f"{address} has a backup of its former data in {folder}")


async def _write_folder(admin: "Admin", found: Any, root: Path) -> int:
    from nacos_core.migration.model import Config
    from nacos_core.tools.config.folder import write_new_folder

    equal, configs = set(map(tuple, found["equal"])), {}
    for each in found["changes"]:
        if each["md5"] and tuple(each["key"]) not in equal:
            namespace, group, data_id = each["key"]
            fields = {"namespaceId": namespace, "groupName": group, "dataId": data_id}
            kept = await admin.request("POST", f"{_PATH}/reveal", fields)
            content = kept["content"], kept["type"], kept["encryptedDataKey"]
            configs[namespace, group, data_id] = Config(group, data_id, *content, **kept["attributes"])
    write_new_folder(root, configs)
    return len(configs)
