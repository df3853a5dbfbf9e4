"""``python -m nacos_core cluster``: show and change the members of a cluster."""

import argparse
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from nacos_core.client.errors import NotFound, ServerRefused
from nacos_core.common.names import DEFAULT_NAMESPACE
from nacos_core.tools.cluster import promote, recover, unmerged
from nacos_core.tools.shared import remote
from nacos_core.tools.shared.parser import Parser
from nacos_core.tools.shared.remote import DONE, administer, print_json, print_line, print_table

if TYPE_CHECKING:
    from nacos_core.client.admin import Admin

MEMBER_PATH = "/nacos/v3/admin/core/cluster/member"
_MEMBERS_PATH = "/nacos/v3/admin/core/cluster/node/list"
_UPGRADE_PATH = "/nacos/v3/admin/core/cluster/upgrade"
PATIENCE_SECONDS = 10.0
"""The server contacts a new member and commits the change before it responds."""


def build_parser() -> Parser:
    """Build a parser with one subcommand per operation."""
    parser = Parser(
        prog="nacos-core cluster",
        description="Show and change the members of a running cluster. Any member can be the server.",
        epilog=remote.EPILOG,
    )
    common = remote.server_options(PATIENCE_SECONDS)
    commands = parser.add_subparsers(
        dest="command",
        required=True,
        metavar="list|add|remove|transfer|promote|unmerged|finish-upgrade|resume|recover|set-aside",
    )

    def command(name: str, help: str) -> argparse.ArgumentParser:
        return commands.add_parser(name, parents=[common], help=help, description=help, epilog=remote.EPILOG)

    command("list", "list the members, the leader, and the replication lag of each member")
    add = command("add", "add an empty node that waits; nodes with --cluster or --join also join by themselves")
    add.add_argument(
        "member", metavar="HOST:PORT", help="address of the node, which was started with --join or --cluster"
    )
    command("remove", "remove a member permanently, unless the majority needs it").add_argument(
        "member", metavar="ID|HOST:PORT"
    )
    transfer = command("transfer", "transfer leadership to another voter")
    transfer.add_argument(
        "member", metavar="ID|HOST:PORT", nargs="?", default="", help="new leader (default: the most up-to-date voter)"
    )
    help = "make the standby site the primary, without any loss unless it is forced"
    patient = remote.server_options(promote.PATIENCE_SECONDS)
    promote.add_arguments(
        commands.add_parser("promote", parents=[patient], help=help, description=help, epilog=remote.EPILOG)
    )
    unmerged.add_arguments(
        command("unmerged", "list the changes that only the former primary had at a forced promotion")
    )
    command("finish-upgrade", "allow the features of the new version, once all members have it; ends the way back")
    command("resume", "release the work that waits after a restore or a forced promotion")
    help = "make a new cluster from one survivor after a majority was lost for good"
    recover.add_arguments(
        commands.add_parser("recover", help=help, description=recover.DESCRIPTION, epilog=recover.EPILOG)
    )
    help = "move the files of a stopped member into a subfolder, so that it starts empty and joins again"
    aside = commands.add_parser("set-aside", help=help, description=help, epilog=recover.EPILOG)
    aside.add_argument("folder", metavar="FOLDER", type=Path, help="data folder of the stopped member")
    aside.add_argument("--json", action="store_true", help="print JSON")
    return parser


def main(arguments: list[str]) -> int:
    """Run the command. Return one of the exit codes that ``remote`` defines."""
    args = build_parser().parse_args(arguments)
    if args.command == "recover":
        return recover.recover(args)
    if args.command == "set-aside":
        return recover.set_aside(args)
    return remote.run(f"cluster {args.command}", partial(run_command, args))


async def run_command(args: argparse.Namespace) -> int:
    """Send the request of the command and print the response."""
    async with administer(args, DEFAULT_NAMESPACE) as admin:
        if args.command == "promote":
            return await promote.promote(admin, args)
        if args.command == "unmerged":
            return await unmerged.run(admin, args)
        response = await _request(admin, args)
    if args.json:
        print_json(response)
    elif args.command == "list":
        (_print_sites if "sites" in response else _print_members)(response)
        if response["upgrade"] is not None:
            _print_upgrade(response["upgrade"])
    elif args.command == "finish-upgrade":
        print_line(
            f"the upgrade to {response['release']} is finished: going back to an earlier version is not possible"
        )
    else:
        print_line("done" if args.command != "transfer" else "begun")
    return DONE


async def _request(admin: "Admin", args: argparse.Namespace) -> Any:
    match args.command:
        case "list":
            members = await admin.request("GET", _MEMBERS_PATH, {})
            raft = await admin.request("GET", "/nacos/v3/admin/core/raft/state", {})
            listed = {"members": members, "raft": raft, "upgrade": await _read_upgrade(admin)}
            if any("site" in member["extendInfo"] for member in members):
                listed["sites"] = await admin.request("GET", promote.SITES_PATH, {})
            return listed
        case "finish-upgrade":
            if await _read_upgrade(admin) is None:
                text = "this server has no such step: it is Nacos, or older than 0.3.0 (upgrade all members first)"
                raise ServerRefused(text, 404)
            return await admin.request("POST", f"{_UPGRADE_PATH}/finish", {})
        case "resume":
            return await admin.request("POST", "/nacos/v3/admin/core/cluster/resume", {})
        case "add":
            return await _add(admin, args.member)
        case "remove":
            return await admin.request("DELETE", MEMBER_PATH, {"member": args.member})
        case _:
            named = {"member": args.member} if args.member else {}
            return await admin.request("POST", "/nacos/v3/admin/core/raft/transfer", named)


async def _read_upgrade(admin: "Admin") -> Any:
    """Return the state of the upgrade; None if the server is older than 0.3.0."""
    try:
        return await admin.request("GET", _UPGRADE_PATH, {})
    except NotFound:
        return None


async def _add(admin: "Admin", address: str) -> Any:
    """Add a member. One that has a vote is no error, although servers of 0.1.0 refuse it."""
    for member in await admin.request("GET", _MEMBERS_PATH, {}):
        if (member["address"], member["state"], member["extendInfo"].get("part")) == (address, "UP", "voter"):
            remote.print_message("cluster add", f"{address} is a voter already")
            return "ok"
    return await admin.request("POST", MEMBER_PATH, {"address": address})


def _print_upgrade(upgrade: Any) -> None:
    if not upgrade["isFinished"]:
        older = ", ".join(upgrade["olderMembers"])
        step = f"upgrade and start {older}, then run" if older else "all members have that version, so you can run"
        print_line(
            f"the upgrade to {upgrade['release']} is not finished: {step} `nacos-core cluster finish-upgrade`. "
            f"Until then, the members can go back as far as {upgrade['oldestRelease']}"
        )


def _print_members(response: Any) -> None:
    raft = response["raft"]
    lags = {follower["nodeId"]: follower["lag"] for follower in raft["followers"]}
    rows = []
    for member in response["members"]:
        info = member["extendInfo"]
        role = "leader" if info["leader"] else info["part"]
        lag = lags.get(info["nodeId"])
        rows.append((member["address"] or "-", info["nodeId"], role, member["state"], "" if lag is None else str(lag)))
    print_table(("ADDRESS", "ID", "PART", "STATE", "BEHIND"), sorted(rows))
    leader = next((member["address"] for member in response["members"] if member["extendInfo"]["leader"]), None)
    hint = f"; ask the leader {leader} for the lag of other members" if leader and raft["role"] != "leader" else ""
    print_line(f"cluster {raft['clusterId']}, term {raft['term']}, committed up to entry {raft['commitIndex']}{hint}")


def _print_sites(response: Any) -> None:
    raft, sites = response["raft"], response["sites"]
    lags = {follower["nodeId"]: str(follower["lag"]) for follower in raft["followers"]}
    lags |= {each["nodeId"]: _show_lag(each["entries"], each["seconds"]) for each in sites["lags"]}
    rows = []
    for member in response["members"]:
        info = member["extendInfo"]
        site, node_id = info.get("site", ""), info["nodeId"]
        part = "standby" if info["part"] == "learner" and site == sites["standby"] else info["part"]
        role = "leader" if info["leader"] else part
        rows.append((site or "-", member["address"], node_id, role, member["state"], lags.get(node_id, "")))
    print_table(("SITE", "ADDRESS", "ID", "PART", "STATE", "BEHIND"), sorted(rows))
    print_line(f"cluster {raft['clusterId']}, term {raft['term']}, committed up to entry {raft['commitIndex']}")
    standby = f"the standby is {sites['standby']}" if sites["standby"] else "there is no standby"
    promotion = "; a promotion has not ended" if sites["isPromoting"] else ""
    print_line(f"the primary site is {sites['primary']}, and {standby}{promotion}")


def _show_lag(entries_count: int | None, seconds: float | None) -> str:
    if seconds is None:
        return "unknown"
    return f"cut off for {seconds:.1f} s" if entries_count is None else f"{entries_count} ({seconds:.1f} s)"
