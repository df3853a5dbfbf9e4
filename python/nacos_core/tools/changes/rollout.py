"""``python -m nacos_core rollout``: the older names of ``config set --steps`` and of parts of ``changes``."""

import argparse
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from nacos_core.client.errors import NoSuchRoute, NotFound, ServerRefused
from nacos_core.common import rollout_defaults
from nacos_core.features.config.rules import known_type
from nacos_core.features.rollouts import survey
from nacos_core.tools.changes import options, steps
from nacos_core.tools.changes.steps import ROLLOUT_PATH
from nacos_core.tools.config import content as config_content
from nacos_core.tools.config.gray import format_time, key_of, warn_of_releases
from nacos_core.tools.shared import remote, review_options
from nacos_core.tools.shared.exit_codes import NEEDS_PERSON
from nacos_core.tools.shared.parser import Parser
from nacos_core.tools.shared.remote import DONE, administer, print_json, print_line, print_table

if TYPE_CHECKING:
    from nacos_core.client.admin import Admin

_EPILOG: Final = (
    f"{remote.EPILOG} After waiting: 5 taken back or aborted, 6 the rollout or its review waits for a person."
)


def build_parser() -> Parser:
    """Build a parser with one subcommand per operation."""
    description = "Older names: use `nacos-core config set --steps`, and then `nacos-core changes`."
    parser = Parser(prog="nacos-core rollout", description=description, epilog=_EPILOG)
    commands = parser.add_subparsers(
        dest="command", required=True, metavar="start|list|status|wait|pause|continue|abort"
    )

    def command(name: str, help: str, *, of_one: bool = True) -> argparse.ArgumentParser:
        common = remote.common_options() if of_one else remote.common_options(group="")
        added = commands.add_parser(name, parents=[common], help=help, description=help, epilog=_EPILOG)
        added.set_defaults(wait=name == "wait", data_id="")
        if of_one:
            added.add_argument("data_id", metavar="DATA_ID")
        return added

    start = command("start", "start a rollout")
    config_content.add_arguments(start, "that of the formal version")
    start.add_argument("-m", "--message", default="", help="reason for the change, for the history and the audit log")
    options.add_plan(start, rollout_defaults.STEPS_DEFAULT)
    review_options.add(start)
    remote.add_force(start)
    command("list", "list the active and the latest rollouts; --namespace '*' lists all", of_one=False)
    command("status", "show the latest rollout of a configuration")
    command("wait", "follow the latest rollout of a configuration until it ends or needs a person")
    command("pause", "take no further step; the rollout is still taken back if its clients fail")
    resume = command("continue", "resume a paused rollout, or allow the next step of one that waits for a person")
    command("abort", "end a rollout; its clients return to the formal version")
    for each in (start, resume):
        each.add_argument("--wait", action="store_true", help="then follow the rollout like `rollout wait`")
    return parser


def main(arguments: list[str]) -> int:
    """Run the command. Return one of the exit codes that ``remote`` and this module define."""
    args = build_parser().parse_args(arguments)
    name = f"rollout {args.command}"
    if args.command == "start":
        config_content.read_stdin(args, name)
    return remote.run(name, partial(_run, args), key=(args.namespace, args.group, args.data_id))


def _build_form(args: argparse.Namespace) -> dict[str, str]:
    return {name: str(value) for name, value in options.read_plan(args).items()} | {
        "content": config_content.read_content(args, "rollout start"),
        "type": known_type(args.type) if args.type else "",
        "encryptedDataKey": args.encrypted_data_key,
        "changeMessage": args.message,
    }


async def _run(args: argparse.Namespace) -> int:
    form = key_of(args) | (_build_form(args) if args.command == "start" else {})
    async with administer(args, args.namespace) as admin:
        found = await steps.load(admin, key_of(args))
        if args.command == "list":
            _print_list(args, found)
            return DONE
        if args.command == "start":
            form |= await config_content.read_template_flag(admin, args)
            try:
                rollout = await _start(admin, args, form)
            except ServerRefused as error:
                if error.code != remote.SUBMITTED or not args.wait:
                    raise
                print_json({"request": error.data}, is_line=True) if args.json else print_line(str(error))
                return NEEDS_PERSON
            await config_content.warn_if_unfilled(admin, args, form["content"], "rollout start", survey.RELEASE)
            await warn_of_releases(admin, args, "rollout start", survey.RELEASE)
        elif args.command not in ("status", "wait"):
            rollout = await admin.request("POST", f"{ROLLOUT_PATH}/{args.command}", form)
        elif found:
            rollout = found[0]
        else:
            raise NotFound(f"{args.data_id} of group {args.group} in namespace {args.namespace} has no rollout")
        return await steps.report(admin, args, rollout, "rollout {id} of {dataId}".format(**rollout))


async def _start(admin: "Admin", args: argparse.Namespace, form: dict[str, str]) -> Any:
    if not (args.health_path or args.prometheus or args.check_url):
        return await admin.request("POST", ROLLOUT_PATH, form)
    try:
        return await admin.request("POST", f"{ROLLOUT_PATH}/checked", form)
    except NoSuchRoute:
        raise ServerRefused("this server has no outside checks for rollouts: they need version 0.3.0") from None


def _print_list(args: argparse.Namespace, found: list[dict[str, Any]]) -> None:
    if args.json:
        print_json(found)
        return
    names = ("id", "namespaceId", "groupName", "dataId", "state")
    rows = [
        (
            *(str(each[name]) for name in names),
            steps.describe_step(each),
            format_time(each["startTime"]),
            "; ".join(filter(None, (each["reason"], steps.summarize(each)))),
        )
        for each in found
    ]
    print_table(("ID", "NAMESPACE", "GROUP", "DATA ID", "STATE", "STEP", "STARTED", "REASON"), rows)
