"""The options with which a command makes its change after a review, at a time or in steps. They become its terms."""

from collections.abc import Callable
from functools import partial, wraps
from typing import TYPE_CHECKING, Any, Final, cast

import click

import nacos_core
from nacos_core.cli.shared import kinds
from nacos_core.cli.shared.commands import check_choice, combine, flag, option
from nacos_core.cli.shared.questions import Forced, choose_force, quiet_option
from nacos_core.common.objections import ObjectionCode, explain_unknown_code
from nacos_core.common.rollout_defaults import PAUSE_SECONDS_DEFAULT, STEPS_DEFAULT, TOLERANCE_PERCENT_DEFAULT
from nacos_core.common.text_files import from_system

if TYPE_CHECKING:
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.cli.shared.remote import Handler

TIME_HELP: Final = (
    "apply it at this time, after its review if it has one, as in 2027-03-01T02:00+08:00 (default zone: local)"
)
WAITING_EPILOG: Final = "After waiting: 5 taken back, rejected or withdrawn, 6 a person must act."
_TERMS: Final = ("message", "review", "override", "draft", "at", "request", "force")
_STEPS: Final = {
    "steps": "percents",
    "pause": "pause_seconds",
    "tolerance": "tolerance_percent",
    "health_path": "health_path",
    "health_service": "health_service",
    "prometheus": "prometheus_url",
    "query": "prometheus_query",
    "check_url": "check_url",
}
"""The field of ``Steps`` for each option."""

message_option: Final = option("-m", "--message", default="", help="reason for the change, for the history")


def _read_codes(context: click.Context, parameter: click.Parameter, given: tuple[str, ...]) -> Forced:
    """Return the codes of all `--force` options, or True if one has none."""
    if _ALL_CODES in given:
        return True
    codes = tuple(code.strip() for each in given for code in each.split(","))
    if "" in codes:  # such as an unset variable in a script, which must not confirm everything
        raise click.BadParameter("a code is empty")
    if why := explain_unknown_code(codes):
        raise click.BadParameter(why)
    return cast("tuple[ObjectionCode, ...]", codes) or False


_ALL_CODES: Final = "\0"
"""No command line can contain this."""
force_option: Final = option(
    "--force",
    metavar="CODE,...",
    multiple=True,
    bare=_ALL_CODES,
    callback=_read_codes,
    help="confirm the objections with these codes, which a refusal names (docs/reference/objections.md)",
)
consent_option: Final = combine(force_option, quiet_option)
"""For a command whose only questions are objections."""
wait_option: Final = flag(
    "--wait",
    help="follow the change through its review, time and steps, until the applications have applied or rejected it",
)


def reviewed(handler: Handler) -> Handler:
    """Add the options for review and time. The command gets them as ``terms``, with message, force and steps."""

    @wraps(handler)
    def run(out: Printer, /, **options: Any) -> int | None:
        terms: dict[str, Any] = {name: options.pop(name) for name in _TERMS if name in options}
        terms["force"] = choose_force(out, terms.get("force", False))
        check_choice({"--review": terms["review"], "--override": terms["override"]})
        if "steps" in options:
            terms["steps"] = _take_steps(options)
            out.is_stream = options.pop("wait")
            if out.is_stream and options.get("one_by_one"):
                raise click.UsageError("--wait follows one change: omit --one-by-one or --wait")
            if out.is_stream and options.get("dry_run"):
                raise click.UsageError("--dry-run changes nothing to wait for: omit --dry-run or --wait")
        return handler(out, terms=terms, **options)

    add = partial(option, section="review and time (docs/reference/review.md)")
    return combine(
        add("--review", metavar="MESSAGE", type=from_system, help="change nothing yet: ask a second person to approve"),
        add("--override", metavar="REASON", type=from_system, help="skip the review of a namespace; needs the right o"),
        add("--draft", is_flag=True, help="save the request without asking for its review"),
        add("--at", metavar="TIME", type=kinds.moment, help=TIME_HELP),
        add("--request", metavar="ID", help="put the change into this pending change of yours"),
    )(run)


def in_steps(*, is_listed: bool = True) -> Callable[[Handler], Handler]:
    """Do as ``reviewed``, with the options for a message, for steps and for waiting.

    Args:
        is_listed: False if the command gives no client a new content, so that servers refuse its steps.
    """

    def name_exit_codes(handler: Handler) -> Handler:
        vars(handler)["epilog"] += f" {WAITING_EPILOG}"
        return handler

    add = partial(option, section="in steps (docs/reference/rollouts.md)", type=kinds.filled, hidden=not is_listed)
    steps = "rising shares of the clients, as in 5,25,100 (default: all clients at once)"
    pause = f"how long each step is watched, as in 90, 10m or 1h ({PAUSE_SECONDS_DEFAULT} seconds)"
    tolerance = f"share of a step's addresses that may fail without consequence ({TOLERANCE_PERCENT_DEFAULT})"
    return combine(
        name_exit_codes,
        message_option,
        wait_option,
        reviewed,
        add("--steps", metavar="PERCENTS", help=steps),
        add("--pause", metavar="TIME", type=kinds.duration, help=pause),
        add("--tolerance", metavar="PERCENT", type=int, help=tolerance),
        add("--health-path", metavar="PATH", help="must stay good on the instances of a step: /PATH or :PORT/PATH"),
        add("--health-service", metavar="NAME", help="only the instances of this service have the health path"),
        add("--prometheus", metavar="URL", help="the Prometheus server for --query"),
        add("--query", metavar="PROMQL", help="must stay 1, as in '(sum(rate(errors[1m])) or vector(0)) < bool 1'"),
        add("--check-url", metavar="URL", help="its status must stay 2xx"),
    )


def _take_steps(options: dict[str, Any]) -> nacos_core.Steps | None:
    """Refuse options that do not fit together before a secret is typed."""
    given = {name: each for name in _STEPS if (each := options.pop(name)) is not None}
    if not given:
        return None
    if "steps" not in given:
        first = next(iter(given)).replace("_", "-")
        raise click.UsageError(f"--{first} belongs to a rollout: add --steps, as in --steps {STEPS_DEFAULT}")
    if options.get("one_by_one"):
        raise click.UsageError("a rollout gives its clients the whole apply: omit --one-by-one or --steps")
    if options.get("dry_run"):
        raise click.UsageError("--dry-run changes nothing, and takes no steps: omit --dry-run or --steps")
    return nacos_core.Steps(**{_STEPS[name]: each for name, each in given.items()})
