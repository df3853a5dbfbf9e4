"""``nacos-core cluster recover`` and ``set-aside``: make a new cluster from the folders of stopped members."""

import http.client
import os
import ssl
from contextlib import closing, suppress
from pathlib import Path
from typing import TYPE_CHECKING, Final

from nacos_core.cli.backup.restore import key_options, on_folders
from nacos_core.cli.shared import kinds
from nacos_core.cli.shared.commands import argument, check_choice, command, flag, json_option, option
from nacos_core.errors import MembershipRefused, NacosCoreError

if TYPE_CHECKING:
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.node.survivor import Survivor

EPILOG = "Exit codes: 0 success, 1 a folder cannot be used or the majority runs, 2 invalid arguments, 130 interrupted."
_PROBE_SECONDS: Final = 1.0


@command("recover", epilog=EPILOG)
@argument("survivor", metavar="FOLDER", type=kinds.PATH, help="data folder of the stopped member")
@option("--data", metavar="DIR", type=kinds.PATH, help="new data folder, for the first member")
@flag("--inspect", help="only show how new the data is, to compare survivors")
@flag("--replace", help="with --data: move the files in DIR into a subfolder first; DIR may be FOLDER")
@flag("--force", help="make a second cluster even if the first one still runs")
@flag("--accept-loss", help="with --data: if the log is damaged, use the changes before the damage")
@key_options
@json_option
def recover(
    out: Printer,
    *,
    survivor: Path,
    data: Path | None,
    inspect: bool,
    replace: bool,
    force: bool,
    accept_loss: bool,
    data_key_file: Path | None,
    decrypt: bool,
) -> None:
    """Make a new cluster from the folder of one member, after a majority was lost for good.

    Stop the member first. Its files are kept. Works without a server, and refuses if the majority still runs.
    """
    check_choice({"--data": data, "--inspect": inspect}, is_required=True)
    with on_folders("the data folder of a node"):
        from nacos_core.cli.backup.in_place import describe_old, write_folder
        from nacos_core.features.backup.restoration import check_folder, restore
        from nacos_core.node.survivor import read_survivor
        from nacos_core.system.data_keys import open_keyring

        if data is not None and not replace:
            check_folder(data)
        keyring = open_keyring(data_key_file)
        found = read_survivor(survivor, keyring)
        if found.loss and not (found.index and (data is None or accept_loss)):
            remedy = "Give --accept-loss to go on without the later changes" if found.index else "Restore a backup"
            raise NacosCoreError(f"{found.loss}. {remedy}, or use the folder of another member")
        if not found.index:
            raise NacosCoreError(f"the node of {survivor} has never received data: use the folder of another member")
        if data is None:
            _print_survivor(out, survivor, found, None, None)
            return
        if not force:
            _check_majority_is_lost(found)
        with write_folder(data, is_replacing=replace) as folders:
            cluster_id = restore(
                found.snapshot,
                folders.new,
                os.urandom,
                keyring=None if decrypt else keyring,
                shift_ms=found.shift_ms,
                site=found.site,
                is_successor=bool(found.others) and not (force or found.was_removed),
            )
    _print_survivor(out, survivor, found, cluster_id, folders.old)
    if folders.old:
        out.text(describe_old(data, folders.old))
    _print_next_step(out, data, found, cluster_id)


def _print_survivor(out: Printer, folder: Path, found: Survivor, cluster_id: str | None, old: Path | None) -> None:
    warnings = _warnings(found)
    position = {"term": found.term, "index": found.index, "changed": found.changed and found.changed.isoformat()}
    out.result({**position, "clusterId": cluster_id, "warnings": warnings} | ({"old": str(old)} if old else {}))
    changed = "never" if found.changed is None else f"{found.changed:%Y-%m-%d %H:%M:%S} UTC"
    out.text(f"{folder}: term {found.term}, entry {found.index}, last change {changed}")
    out.text(*(f"- {each}" for each in warnings))


def _print_next_step(out: Printer, data: Path, survivor: Survivor, cluster_id: str) -> None:
    if "STATEFULSET_NAME" in os.environ:
        out.text(f"{data}: first member of the new cluster {cluster_id}. Run `cluster set-aside` in all other pods")
    elif survivor.loss and not survivor.others:
        out.text(f"{data}: start the node as before")
    elif survivor.standby_site:
        out.text(f"{data}: first member of the new cluster {cluster_id}. Start it with its usual options, and")
        out.text("then the other members of both sites, after you have moved their data folders aside")
    else:
        out.text(f"{data}: first member of the new cluster {cluster_id}. Start it with --advertise HOST:PORT, and")
        out.text("all others with --join HOST:PORT, after you have moved their data folders aside")


@command("set-aside", epilog=EPILOG)
@argument("folder", type=kinds.PATH, help="data folder of the stopped member")
@json_option
def set_aside(out: Printer, folder: Path) -> None:
    """Move the files of a stopped member into a subfolder, so that it starts empty and joins again."""
    with on_folders("the data folder of a node"):
        from nacos_core.cli.backup.in_place import describe_old, write_folder

        if not folder.is_dir():
            raise NacosCoreError(f"{folder} is not a folder: name the data folder of a stopped member")
        with write_folder(folder, is_replacing=True) as folders:
            pass
    out.result({"old": folders.old and str(folders.old)}, describe_old(folder, folders.old))


def _check_majority_is_lost(survivor: Survivor) -> None:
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


def _warnings(survivor: Survivor) -> list[str]:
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
