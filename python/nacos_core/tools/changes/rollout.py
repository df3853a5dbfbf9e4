"""``python -m nacos_core rollout``: change a configuration in steps that stop themselves (reference/rollouts.md)."""

import argparse
from functools import partial
from typing import TYPE_CHECKING, Any, Final

import anyio

from nacos_core.client.errors import NoSuchRoute, NotFound, ServerRefused, Unreachable
from nacos_core.common import rollout_defaults
from nacos_core.errors import InvalidParameter, SettingsError
from nacos_core.features.config.rules import known_type
from nacos_core.features.rollouts import checks, plan, survey
from nacos_core.tools.config import content as config_content
from nacos_core.tools.config.gray import format_time, key_of, warn_of_releases
from nacos_core.tools.shared import remote, review_options
from nacos_core.tools.shared.exit_codes import NEEDS_PERSON, NOT_AS_PLANNED
from nacos_core.tools.shared.parser import Parser
from nacos_core.tools.shared.remote import DONE, administer, print_json, print_line, print_table

if TYPE_CHECKING:
    from nacos_core.client.admin import Admin

ENDED_EARLY: Final = NOT_AS_PLANNED
OUTAGE_SECONDS: Final = 120
"""How long ``wait`` tries to reach a server, such as during a restart."""

_PATH: Final = "/nacos/v3/admin/cs/rollout"
_CODES: Final = {"finished": DONE, "taken-back": ENDED_EARLY, "aborted": ENDED_EARLY, "waiting": NEEDS_PERSON}
_EPILOG: Final = (
    f"{remote.EPILOG} After waiting: 5 taken back or aborted, 6 the rollout or its review waits for a person."
)
_REFRESH_SECONDS: Final = 0.5
_UNITS: Final = {"s": 1, "m": 60, "h": 3600}


def build_parser() -> Parser:
    """Build a parser with one subcommand per operation."""
    description = "Give a new content to the clients of a configuration in steps, and take it back if they fail."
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
    add = start.add_argument
    add("--steps", default=rollout_defaults.STEPS_DEFAULT, help="rising percentages of the clients (%(default)s)")
    pause = "how long each step is watched, as in 90, 10m or 1h (%(default)s seconds)"
    add("--pause", type=_parse_duration, default=rollout_defaults.PAUSE_SECONDS_DEFAULT, metavar="TIME", help=pause)
    tolerance = "share of a step's addresses that may fail without consequence (%(default)s)"
    add("--tolerance", type=int, default=rollout_defaults.TOLERANCE_PERCENT_DEFAULT, metavar="PERCENT", help=tolerance)
    add("-m", "--message", default="", help="reason for the change, for the history and the audit log")
    _add_check_options(start)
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


def _add_check_options(start: argparse.ArgumentParser) -> None:
    add = partial(
        start.add_argument_group("outside checks (docs/reference/rollouts.md)").add_argument, type=_refuse_empty
    )
    add("--health-path", metavar="PATH", help="must stay good on the instances of a step: /PATH or :PORT/PATH")
    add("--health-service", metavar="NAME", help="only the instances of this service have the health path")
    add("--prometheus", metavar="URL", help="the Prometheus server for --query")
    add("--query", metavar="PROMQL", help="must stay 1, as in '(sum(rate(errors[1m])) or vector(0)) < bool 1'")
    add("--check-url", metavar="URL", help="its status must stay 2xx")


def _refuse_empty(text: str) -> str:
    if not text.strip():  # such as an unset variable, which must not mean "no check"
        raise argparse.ArgumentTypeError("it is empty: give a value, or leave the option out")
    return text


def main(arguments: list[str]) -> int:
    """Run the command. Return one of the exit codes that ``remote`` and this module define."""
    args = build_parser().parse_args(arguments)
    name = f"rollout {args.command}"
    if args.command == "start":
        config_content.read_stdin(args, name)
    return remote.run(name, partial(_run, args), key=(args.namespace, args.group, args.data_id))


def _parse_duration(text: str) -> int:
    number, unit = (text[:-1], text[-1]) if text.endswith(tuple(_UNITS)) else (text, "s")
    if not (number.isascii() and number.isdigit()):
        raise argparse.ArgumentTypeError(f"{text!r} is no time such as 90, 90s, 10m or 1h")
    return int(number) * _UNITS[unit]


def _read_checks(args: argparse.Namespace) -> dict[str, str]:
    """Return the parameters of the checks, in the order of the fields of ``Checks``."""
    return {
        "healthPath": args.health_path or "",
        "healthService": args.health_service or "",
        "prometheusUrl": args.prometheus or "",
        "prometheusQuery": args.query or "",
        "checkUrl": args.check_url or "",
    }


def _build_form(args: argparse.Namespace) -> dict[str, str]:
    try:
        plan.parse_plan(args.steps, args.pause, args.tolerance)
        checks.validate(checks.Checks(*_read_checks(args).values()))
    except InvalidParameter as error:
        raise SettingsError(str(error)) from None
    return {
        "content": config_content.read_content(args, "rollout start"),
        "type": known_type(args.type) if args.type else "",
        "encryptedDataKey": args.encrypted_data_key,
        "steps": args.steps,
        "pauseSeconds": str(args.pause),
        "tolerancePercent": str(args.tolerance),
        "changeMessage": args.message,
    }


async def _run(args: argparse.Namespace) -> int:
    form = key_of(args) | (_build_form(args) if args.command == "start" else {})
    async with administer(args, args.namespace) as admin:
        found = await _load(admin, args)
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
            rollout = await admin.request("POST", f"{_PATH}/{args.command}", form)
        elif found:
            rollout = found[0]
        else:
            raise NotFound(f"{args.data_id} of group {args.group} in namespace {args.namespace} has no rollout")
        if args.wait:
            return await _follow(admin, args, rollout)
    print_json(rollout) if args.json else print_line(_describe(rollout))
    return DONE


async def _start(admin: "Admin", args: argparse.Namespace, form: dict[str, str]) -> Any:
    if not any((given := _read_checks(args)).values()):
        return await admin.request("POST", _PATH, form)
    try:
        return await admin.request("POST", f"{_PATH}/checked", form | given)
    except NoSuchRoute:
        raise ServerRefused("this server has no outside checks for rollouts: they need version 0.3.0") from None


async def _load(admin: "Admin", args: argparse.Namespace) -> list[dict[str, Any]]:
    try:
        return list(await admin.request("GET", f"{_PATH}/list", key_of(args)))
    except NotFound:
        raise ServerRefused("this server has no rollouts: it is Nacos, or an older version") from None


async def _follow(admin: "Admin", args: argparse.Namespace, rollout: dict[str, Any]) -> int:
    """Print each change of a rollout, and return the exit code of its result."""
    shown, seen_at = "", anyio.current_time()
    while True:
        if (line := _describe(rollout)) != shown:
            shown = line
            print_json(rollout, is_line=True) if args.json else print_line(line)
        if rollout["state"] in _CODES:
            return _CODES[rollout["state"]]
        await anyio.sleep(_REFRESH_SECONDS)
        try:
            found = [each for each in await _load(admin, args) if each["id"] == rollout["id"]]
            if not found:  # a member that starts may not have applied it yet
                raise NotFound(f"the server no longer knows rollout {rollout['id']}")
            rollout, seen_at = found[0], anyio.current_time()
        except (Unreachable, NotFound):
            if anyio.current_time() - seen_at > OUTAGE_SECONDS:
                raise


def _describe_step(rollout: dict[str, Any]) -> str:
    step, steps = rollout["step"], rollout["steps"]
    return f"{step} of {len(steps)} ({steps[step - 1]} %)" if step else f"0 of {len(steps)}"


def _describe_health(group: dict[str, int]) -> str:
    failed_count = sum(count for field, count in group.items() if field != "count")
    return f"{group['count'] - failed_count} of {group['count']} healthy"


def _describe(rollout: dict[str, Any]) -> str:
    text = f"rollout {rollout['id']} of {rollout['dataId']}: {rollout['state']}, step {_describe_step(rollout)}"
    if rollout["step"] and not rollout["endTime"]:
        groups = {"new version": rollout["selected"], "old version": rollout["others"]}
        counts = [f"{name}: {_describe_health(group)}" for name, group in groups.items() if group["count"]]
        if counts:
            text += ", " + "; ".join(counts)
    text += f": {rollout['reason']}" if rollout["reason"] else ""
    if rollout["state"] not in _CODES:
        return text
    rejection = rollout.get("evidence", {}).get("rejection")
    return text + (f'. A client says: "{rejection}"' if rejection else "") + f". It {_summarize(rollout)}."


def _summarize(rollout: dict[str, Any]) -> str:
    """Return what the state rests on. Servers of 0.2.0 return only the number of addresses."""
    if "evidence" in rollout:
        return str(rollout["evidence"]["summary"])
    return f"watched addresses: {rollout['selected']['count']}"


def _print_list(args: argparse.Namespace, found: list[dict[str, Any]]) -> None:
    if args.json:
        print_json(found)
        return
    names = ("id", "namespaceId", "groupName", "dataId", "state")
    rows = [
        (
            *(str(each[name]) for name in names),
            _describe_step(each),
            format_time(each["startTime"]),
            "; ".join(filter(None, (each["reason"], _summarize(each)))),
        )
        for each in found
    ]
    print_table(("ID", "NAMESPACE", "GROUP", "DATA ID", "STATE", "STEP", "STARTED", "REASON"), rows)
