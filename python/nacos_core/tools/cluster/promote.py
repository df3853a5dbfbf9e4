"""``nacos-core cluster promote``: make a site the primary."""

import argparse
import sys
from typing import TYPE_CHECKING, Any, Final

from nacos_core.client.errors import NotFound, ServerRefused
from nacos_core.errors import OutcomeUnknown, SettingsError
from nacos_core.system.clock import timestamp
from nacos_core.tools.shared import remote
from nacos_core.tools.shared.remote import DONE, REFUSED, print_json, print_line, print_message

if TYPE_CHECKING:
    from nacos_core.client.admin import Admin

SITES_PATH: Final = "/nacos/v3/admin/core/cluster/sites"
PATIENCE_SECONDS: Final = 45.0
"""The server answers when the promotion has ended, and waits up to 30 s for that."""
_REVOCATIONS: Final = (
    "users, tokens, permissions and passwords that were revoked since then work again: revoke them again"
)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Add the arguments of the command."""
    parser.add_argument("site", metavar="SITE", help="name of the site, as in --site")
    force = "go on without the other site, and without the changes that only it has; ask a member of SITE"
    parser.add_argument("--force", action="store_true", help=force)
    parser.add_argument("--dry-run", action="store_true", help="only check, and show which changes would be missing")
    parser.add_argument("--yes", action="store_true", help="with --force in a terminal: do not ask")


async def promote(admin: "Admin", args: argparse.Namespace) -> int:
    """Run the command. A forced promotion first prints since when changes may be missing."""
    if not args.site.strip():
        raise SettingsError("SITE must name a site: `nacos-core cluster list` shows them")
    if args.force or args.dry_run:
        plan = await _send(admin, args, is_dry_run=True)
        if plan["source"] is not None:
            print_message("cluster promote", _explain_loss(plan))
            print_message("cluster promote", _REVOCATIONS)
            _print_open_work(plan)
        if args.dry_run:
            return _report(args, plan, f"{args.site} would become the primary site")
        is_asking = plan["source"] is not None and sys.stdin.isatty() and not args.yes
        if is_asking and not await remote.confirm(f"Promote {args.site} without these changes?"):
            print_message("cluster promote", "nothing was changed")
            return REFUSED
    result = await _send(admin, args, is_dry_run=False)
    if args.force and result.get("openWork") != plan.get("openWork"):  # another member had newer data
        _print_open_work(result)
    return _report(args, result, f"{args.site} is the primary site")


async def _send(admin: "Admin", args: argparse.Namespace, *, is_dry_run: bool) -> Any:
    fields = {"site": args.site, "force": str(args.force).lower(), "dryRun": str(is_dry_run).lower()}
    try:
        return await admin.request("POST", f"{SITES_PATH}/promote", fields)
    except NotFound:
        raise ServerRefused("this server has no sites: it is Nacos, or older than 0.4.0", 404) from None
    except OutcomeUnknown as error:
        if is_dry_run or not args.force or "--force" in str(error):  # the server may have given this advice
            raise
        raise OutcomeUnknown(
            f"{error}. An interrupted promotion does not go on by itself: when the members of {args.site} run, repeat "
            f"`nacos-core cluster promote {args.site} --force`"
        ) from None


def _explain_loss(plan: Any) -> str:
    until_ms, contact_ms = plan["completeUntilMs"], plan["lastContactMs"]
    changes = f"changes after {timestamp(until_ms)}" if until_ms else "all changes"
    contact = f"last heard the primary at {timestamp(contact_ms)}" if contact_ms else "has not heard it since its start"
    return f"{changes} may be missing. {plan['source']} has the newest data of {plan['site']}, and {contact}"


def _print_open_work(plan: Any) -> None:
    if "openWork" not in plan:
        print_message("cluster promote", "this server has 0.4.0, which does not hold scheduled changes and rollouts")
    elif plan["openWork"]:
        print_message(
            "cluster promote",
            "these changes will wait for a person, because the other site may have cancelled them. Withdraw or undo "
            "the unwanted ones, then run `nacos-core cluster resume`:",
        )
        for each in plan["openWork"]:
            print_message("cluster promote", f"  {each}")


def _report(args: argparse.Namespace, result: Any, text: str) -> int:
    if args.json:
        print_json(result)
    else:
        print_line(text if result["isNeeded"] else f"{args.site} is the primary site already")
    return DONE
