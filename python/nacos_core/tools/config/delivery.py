"""``python -m nacos_core config delivery``: which clients have received, applied or rejected a version."""

import argparse
from collections import Counter
from functools import partial
from typing import Any, Final

from nacos_core.tools.config.gray import key_of
from nacos_core.tools.shared import remote
from nacos_core.tools.shared.remote import DONE, REFUSED, administer, print_json, print_line, print_table

SUMMARY: Final = "show which clients have received, applied or rejected a configuration; exit code 1 after a rejection"
_DELIVERY: Final = "/nacos/v3/console/cs/config/delivery"
_STATES: Final = ("rejected", "behind", "received", "applied")
_MD5_CHARACTERS: Final = 8


async def show(args: argparse.Namespace) -> int:
    """Print the clients of a configuration, the rejections first."""
    async with administer(args, args.namespace) as admin:
        delivery = await admin.request("GET", _DELIVERY, key_of(args))
    clients = [*({**each, "state": "rejected"} for each in delivery.get("otherRejections", ())), *delivery["clients"]]
    clients.sort(key=lambda each: _STATES.index(_state_of(each)))
    counts = Counter(map(_state_of, clients))
    if args.json:
        print_json(delivery)
    elif clients:
        print_table(("CLIENT", "APPLICATION", "VERSION", "STATE", "REASON"), [_describe(each) for each in clients])
        print_line(", ".join(f"{counts[state]} {state}" for state in _STATES if counts[state]))
    warn = partial(remote.print_message, "config delivery")
    if not delivery["clients"]:
        warn(f"no client listens to {args.data_id} of group {args.group}")
    if counts["received"]:
        warn("received means that the client has not reported whether it uses the version")
    if silent_count := delivery["silentMemberCount"]:
        warn(f"clients are missing, because {silent_count} of the members did not respond")
    return REFUSED if counts["rejected"] else DONE


def _state_of(client: dict[str, Any]) -> str:
    """Return the state of a client. Servers of 0.2.0 know no reports."""
    return client.get("state") or ("behind" if client["isBehind"] else "received")


def _describe(client: dict[str, Any]) -> tuple[str, ...]:
    address = client["clientIp"] + (f":{client['clientPort']}" if client.get("clientPort") else "")
    version = client["md5"][:_MD5_CHARACTERS] or "none"
    return (
        address if "currentMd5" in client else f"{address} (does not listen)",
        client["appName"] or "",
        f"{version} (gray release {client['grayName']})" if client["grayName"] else version,
        _state_of(client),
        client.get("reason", ""),
    )
