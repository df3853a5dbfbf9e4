"""The options with which a command makes its change after a review, at a time or in steps, and waits for its end."""

import argparse
from functools import partial
from typing import Any, Final

from nacos_core.common.rollout_defaults import PAUSE_SECONDS_DEFAULT, STEPS_DEFAULT, TOLERANCE_PERCENT_DEFAULT
from nacos_core.errors import InvalidParameter, SettingsError
from nacos_core.features.rollouts import plan
from nacos_core.tools.shared import credentials, remote, review_options

EPILOG: Final = f"{remote.EPILOG} After waiting: 5 taken back, rejected or withdrawn, 6 a person must act."
_PLAN: Final = {
    "steps": ("steps", STEPS_DEFAULT),
    "pause": ("pauseSeconds", PAUSE_SECONDS_DEFAULT),
    "tolerance": ("tolerancePercent", TOLERANCE_PERCENT_DEFAULT),
    "health_path": ("healthPath", ""),
    "health_service": ("healthService", ""),
    "prometheus": ("prometheusUrl", ""),
    "query": ("prometheusQuery", ""),
    "check_url": ("checkUrl", ""),
}
"""The parameter and the default of each option, in the order of ``parse_plan`` and then of ``Checks``."""
_UNITS: Final = {"s": 1, "m": 60, "h": 3600}


def add(parser: argparse.ArgumentParser, *, lists_steps: bool = True) -> None:
    """Add all options to the parser of a command that changes configurations or values.

    Args:
        lists_steps: False if the command gives no client a new content, so that servers refuse its steps.
    """
    review_options.add(parser)
    add_plan(parser)
    for each in parser._actions:
        each.help = argparse.SUPPRESS if each.dest in _PLAN and not lists_steps else each.help
    add_wait(parser)
    parser.set_defaults(complete=_complete)


def add_wait(parser: argparse.ArgumentParser) -> None:
    """Add ``--wait``, with its exit codes."""
    parser.add_argument("--wait", action="store_true", help="follow the change through its review, time and steps")
    parser.epilog = EPILOG


def add_plan(parser: argparse.ArgumentParser, default_steps: str = "all clients at once") -> None:
    """Add the options of a rollout."""
    add = partial(parser.add_argument_group("in steps (docs/reference/rollouts.md)").add_argument, type=_refuse_empty)
    add("--steps", metavar="PERCENTS", help=f"rising shares of the clients, as in 5,25,100 (default: {default_steps})")
    pause = f"how long each step is watched, as in 90, 10m or 1h ({PAUSE_SECONDS_DEFAULT} seconds)"
    add("--pause", type=parse_duration, metavar="TIME", help=pause)
    tolerance = f"share of a step's addresses that may fail without consequence ({TOLERANCE_PERCENT_DEFAULT})"
    add("--tolerance", type=int, metavar="PERCENT", help=tolerance)
    add("--health-path", metavar="PATH", help="must stay good on the instances of a step: /PATH or :PORT/PATH")
    add("--health-service", metavar="NAME", help="only the instances of this service have the health path")
    add("--prometheus", metavar="URL", help="the Prometheus server for --query")
    add("--query", metavar="PROMQL", help="must stay 1, as in '(sum(rate(errors[1m])) or vector(0)) < bool 1'")
    add("--check-url", metavar="URL", help="its status must stay 2xx")


def _refuse_empty(text: str) -> str:
    if not text.strip():  # such as an unset variable, which must not mean "no check" or "at once"
        raise argparse.ArgumentTypeError("it is empty: give a value, or leave the option out")
    return text


def parse_duration(text: str) -> int:
    """Return a time such as 90, 90s or 10m in seconds."""
    number, unit = (text[:-1], text[-1]) if text.endswith(tuple(_UNITS)) else (text, "s")
    if not (number.isascii() and number.isdigit()):
        raise argparse.ArgumentTypeError(f"{text!r} is no time such as 90, 90s, 10m or 1h")
    return int(number) * _UNITS[unit]


def read_plan(args: argparse.Namespace) -> dict[str, Any]:
    """Return the parameters of the rollout. Raise ``SettingsError`` if one is invalid."""
    from nacos_core.features.rollouts import checks

    found = {
        name: default if (it := getattr(args, option)) is None else it for option, (name, default) in _PLAN.items()
    }
    terms: list[Any] = list(found.values())
    try:
        plan.parse_plan(*terms[:3])
        checks.validate(checks.Checks(*terms[3:]))
    except InvalidParameter as error:
        raise SettingsError(str(error)) from None
    return {name: value for name, value in found.items() if value != ""}


def _complete(args: argparse.Namespace) -> None:
    """Refuse options that do not fit together, before a secret is typed and before anything is written at once."""
    given = [f"--{option.replace('_', '-')}" for option in _PLAN if getattr(args, option) is not None]
    if given and args.steps is None:
        raise SettingsError(f"{given[0]} belongs to a rollout: add --steps, as in --steps {STEPS_DEFAULT}")
    if given and getattr(args, "one_by_one", False):
        raise SettingsError("a rollout gives its clients the whole apply: omit --one-by-one or --steps")
    if given and getattr(args, "dry_run", False):
        raise SettingsError("--dry-run changes nothing, and takes no steps: omit --dry-run or --steps")
    if args.wait and all(each is None for each in (args.steps, args.review, args.at, args.request)):
        raise SettingsError("--wait follows a change that takes time: add --steps, --review or --at")
    if given:
        read_plan(args)
    credentials.complete(args)
