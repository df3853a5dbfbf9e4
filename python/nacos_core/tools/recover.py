"""``nacos-core cluster recover``: make a new cluster from one survivor after a majority was lost for good."""

import argparse
import os
from pathlib import Path
from typing import TYPE_CHECKING

from nacos_core.errors import NacosCoreError
from nacos_core.tools.remote import DONE, REFUSED, print_json, print_line, print_message

if TYPE_CHECKING:
    from nacos_core.node.survivor import Survivor

DESCRIPTION = (
    "Make a new cluster from the data folder of one member, after a majority of the members was lost for good. Stop "
    "the member first. Its folder stays as it is. Works without a server."
)
EPILOG = "Exit codes: 0 success, 1 a folder cannot be used, 2 invalid arguments, 130 interrupted."


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of the command."""
    parser.add_argument("survivor", metavar="FOLDER", type=Path, help="data folder of the stopped member")
    actions = parser.add_mutually_exclusive_group(required=True)
    actions.add_argument("--data", metavar="DIR", type=Path, help="new data folder, for the first member")
    actions.add_argument("--inspect", action="store_true", help="only show how new the data is, to compare survivors")
    parser.add_argument("--json", action="store_true", help="print JSON")


def recover(args: argparse.Namespace) -> int:
    """Run the command. Return 0, or 1 with a message if a folder cannot be used."""
    from nacos_core.features.backup.restoration import check_folder, restore
    from nacos_core.node.survivor import read_survivor

    try:
        if args.data is not None:
            check_folder(args.data)
        survivor = read_survivor(args.survivor)
        cluster_id = "" if args.data is None else restore(survivor.snapshot, args.data, os.urandom)
    except NacosCoreError as error:
        print_message("cluster recover", str(error))
        return REFUSED
    warnings = _warnings(survivor)
    if args.json:
        changed = None if survivor.changed is None else survivor.changed.isoformat()
        position = {"term": survivor.term, "index": survivor.index, "changed": changed}
        print_json({**position, "clusterId": cluster_id or None, "warnings": warnings})
        return DONE
    changed = "never" if survivor.changed is None else f"{survivor.changed:%Y-%m-%d %H:%M:%S} UTC"
    print_line(f"{args.survivor}: term {survivor.term}, entry {survivor.index}, last change {changed}")
    for warning in warnings:
        print_line(f"- {warning}")
    if cluster_id:
        print_line(
            f"{args.data}: first member of the new cluster {cluster_id}. Start it with --advertise HOST:PORT, and"
        )
        print_line("all others with an empty data folder and --join HOST:PORT")
    return DONE


def _warnings(survivor: "Survivor") -> list[str]:
    """Describe the differences between the new cluster and the confirmed changes of the old one."""
    found = []
    if survivor.was_removed:
        found.append("this member had been removed from its cluster: all later changes are missing")
    if survivor.others:
        others = ", ".join(survivor.others)
        found.append(
            f"missing: changes that the other members ({others}) confirmed without this one, usually those of its last "
            "moments. If another member survived, compare term and entry with --inspect, and use the highest"
        )
    if survivor.unconfirmed_count:
        found.append(
            f"included: {survivor.unconfirmed_count} last entries that may not have been confirmed to their clients"
        )
    found.append("missing: ephemeral instances, until their applications connect again")
    return found
