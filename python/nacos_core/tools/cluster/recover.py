"""``nacos-core cluster recover`` and ``set-aside``: make a new cluster from the folders of stopped members."""

import argparse
import http.client
import os
import ssl
from contextlib import closing, suppress
from pathlib import Path
from typing import TYPE_CHECKING, Final

from nacos_core.common.optional_core import require_core
from nacos_core.errors import MembershipRefused, NacosCoreError
from nacos_core.tools.backup import key_options
from nacos_core.tools.shared.remote import DONE, REFUSED, print_json, print_line, print_message

if TYPE_CHECKING:
    from nacos_core.node.survivor import Survivor

DESCRIPTION = (
    "Make a new cluster from the data folder of one member, after a majority of the members was lost for good. Stop "
    "the member first. Its files are kept. Works without a server, and refuses if the majority still runs."
)
EPILOG = "Exit codes: 0 success, 1 a folder cannot be used or the majority runs, 2 invalid arguments, 130 interrupted."
_PROBE_SECONDS: Final = 1.0


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of the command."""
    parser.add_argument("survivor", metavar="FOLDER", type=Path, help="data folder of the stopped member")
    actions = parser.add_mutually_exclusive_group(required=True)
    actions.add_argument("--data", metavar="DIR", type=Path, help="new data folder, for the first member")
    actions.add_argument("--inspect", action="store_true", help="only show how new the data is, to compare survivors")
    replace = "with --data: move the files in DIR into a subfolder first; DIR may be FOLDER"
    parser.add_argument("--replace", action="store_true", help=replace)
    parser.add_argument("--force", action="store_true", help="make a second cluster even if the first one still runs")
    accept = "with --data: if the log is damaged, use the changes before the damage"
    parser.add_argument("--accept-loss", action="store_true", help=accept)
    key_options.add(parser)
    parser.add_argument("--json", action="store_true", help="print JSON")


def recover(args: argparse.Namespace) -> int:
    """Run the command. Return 0, or 1 with a message if it is refused."""
    require_core("the data folder of a node")
    from nacos_core.features.backup.restoration import check_folder, restore
    from nacos_core.node.survivor import read_survivor
    from nacos_core.system.data_keys import open_keyring
    from nacos_core.tools.backup.in_place import describe_old, write_folder

    cluster_id, old = "", None
    try:
        if args.data is not None and not args.replace:
            check_folder(args.data)
        keyring = open_keyring(args.data_key_file)
        survivor = read_survivor(args.survivor, keyring)
        if survivor.loss and not (survivor.index and (args.data is None or args.accept_loss)):
            remedy = "Give --accept-loss to go on without the later changes" if survivor.index else "Restore a backup"
            raise NacosCoreError(f"{survivor.loss}. {remedy}, or use the folder of another member")
        if not survivor.index:
            raise NacosCoreError(
                f"the node of {args.survivor} has never received data: use the folder of another member"
            )
        if args.data is not None and not args.force:
            _check_majority_is_lost(survivor)
        keyring = None if args.decrypt else keyring
        if args.data is not None:
            with write_folder(args.data, is_replacing=args.replace) as folders:
                cluster_id = restore(
                    survivor.snapshot,
                    folders.new,
                    os.urandom,
                    keyring=keyring,
                    shift_ms=survivor.shift_ms,
                    site=survivor.site,
                    is_successor=bool(survivor.others) and not (args.force or survivor.was_removed),
                )
            old = folders.old
    except NacosCoreError as error:
        print_message("cluster recover", str(error))
        return REFUSED
    warnings = _warnings(survivor)
    if args.json:
        changed = None if survivor.changed is None else survivor.changed.isoformat()
        position = {"term": survivor.term, "index": survivor.index, "changed": changed}
        print_json(
            {**position, "clusterId": cluster_id or None, "warnings": warnings} | ({"old": str(old)} if old else {})
        )
        return DONE
    changed = "never" if survivor.changed is None else f"{survivor.changed:%Y-%m-%d %H:%M:%S} UTC"
    print_line(f"{args.survivor}: term {survivor.term}, entry {survivor.index}, last change {changed}")
    for warning in warnings:
        print_line(f"- {warning}")
    if old:
        print_line(describe_old(args.data, old))
    if cluster_id and "STATEFULSET_NAME" in os.environ:
        print_line(
            f"{args.data}: first member of the new cluster {cluster_id}. Run `cluster set-aside` in all other pods"
        )
    elif cluster_id and survivor.loss and not survivor.others:
        print_line(f"{args.data}: start the node as before")
    elif cluster_id and survivor.standby_site:
        print_line(f"{args.data}: first member of the new cluster {cluster_id}. Start it with its usual options, and")
        print_line("then the other members of both sites, after you have moved their data folders aside")
    elif cluster_id:
        print_line(
            f"{args.data}: first member of the new cluster {cluster_id}. Start it with --advertise HOST:PORT, and"
        )
        print_line("all others with --join HOST:PORT, after you have moved their data folders aside")
    return DONE


def set_aside(args: argparse.Namespace) -> int:
    """Run ``cluster set-aside``. Return 0, or 1 with a message if it is refused."""
    require_core("the data folder of a node")
    from nacos_core.tools.backup.in_place import describe_old, write_folder

    try:
        if not args.folder.is_dir():
            raise NacosCoreError(f"{args.folder} is not a folder: name the data folder of a stopped member")
        with write_folder(args.folder, is_replacing=True) as folders:
            pass
    except NacosCoreError as error:
        print_message("cluster set-aside", str(error))
        return REFUSED
    if args.json:
        print_json({"old": folders.old and str(folders.old)})
    else:
        print_line(describe_old(args.folder, folders.old))
    return DONE


def _check_majority_is_lost(survivor: "Survivor") -> None:
    """Raise MembershipRefused if the voters that still serve clients are a majority together with the survivor."""
    voters = survivor.voters
    running = [address for node_id, address in voters.items() if node_id != survivor.node_id and _serves(address)]
    if running and 2 * (len(running) + (survivor.node_id in voters)) > len(voters):
        raise MembershipRefused(
            f"the majority is not lost: the members at {', '.join(running)} still serve clients, and a new cluster "
            "would compete with them. Start this member again; if its data folder is unusable, move it aside first. "
            "--force makes a second cluster anyway"
        )


def _serves(address: str) -> bool:
    """Return whether a node is ready at this address. One that has returned without data is not."""
    # No secret is sent, and the answer can only cause a refusal, so any certificate will do.
    encrypted = http.client.HTTPSConnection(address, timeout=_PROBE_SECONDS, context=ssl._create_unverified_context())
    for connection in (http.client.HTTPConnection(address, timeout=_PROBE_SECONDS), encrypted):
        with closing(connection), suppress(OSError, http.client.HTTPException):
            connection.request("GET", "/health/ready")
            if connection.getresponse().status == 200:
                return True
    return False


def _warnings(survivor: "Survivor") -> list[str]:
    """Describe the differences between the new cluster and the confirmed changes of the old one."""
    found = [f"missing: all later changes, because {survivor.loss}"] if survivor.loss else []
    if site := survivor.standby_site:
        found.append(
            f"if a majority of the site {site} is intact, `nacos-core cluster promote {site} --force` is enough"
        )
    if not survivor.node_id:
        found.append(
            "node.json is missing or damaged, so it is unknown which member this was; its data is not affected"
        )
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
