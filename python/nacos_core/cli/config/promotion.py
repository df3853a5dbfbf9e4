"""``nacos-core config compare`` and ``promote``."""

from collections.abc import Sequence
from functools import wraps
from typing import TYPE_CHECKING, Any, Final

import click

from nacos_core.cli.changes.following import report_change, settle
from nacos_core.cli.config.arguments import data_id_argument
from nacos_core.cli.shared import kinds
from nacos_core.cli.shared.commands import argument, check_choice, combine, command, flag, option
from nacos_core.cli.shared.exit_codes import DONE, judge_comparison
from nacos_core.cli.shared.questions import yes_option
from nacos_core.cli.shared.remote import NAMESPACES, Handler, in_group
from nacos_core.cli.shared.writing import force_option, in_steps
from nacos_core.client.administration.notes import count_of
from nacos_core.common.names import DEFAULT_GROUP

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.client.administration.terms import Terms
    from nacos_core.results.promotion import KeyDifference, KeyPromotion

_STATES: Final = {"missing": "only in the source", "extra": "only in the target", "different": "differs"}


def _between(handler: Handler) -> Handler:
    """Add both sides. The client of the command is that of the target."""

    @wraps(handler)
    def run(out: Printer, /, to: str | None, **options: Any) -> int | None:
        if to is not None:
            context, _, namespace = to.rpartition(":")
            check_choice({"--to": namespace or None, "--namespace": options["namespace"]})
            options["namespace"] = namespace or options["namespace"]
            if context:
                if ":" not in options["source"]:
                    raise click.UsageError("--to names a context, so --from must name one too: CONTEXT:NAMESPACE")
                if options["context"] not in (None, context):
                    raise click.UsageError(f"--to names the context {context}, but --context another: omit one")
                options |= _only_context(context, options["namespace"])
        return handler(out, **options)

    place: dict[str, Any] = {"metavar": "PLACE", "type": kinds.filled, "shell_complete": NAMESPACES}
    return combine(
        option("--from", "source", required=True, help="the source: NAMESPACE, CONTEXT: or CONTEXT:NAMESPACE", **place),
        option("--to", help="the target, in the same form (default: that of other commands)", **place),
    )(run)


def _only_context(name: str, namespace: str | None) -> dict[str, object]:
    """Return options that no variable changes. With two servers, a variable could mean either."""
    from nacos_core.client import contexts

    found = contexts.load(name)
    unset = dict.fromkeys(("username", "password", "ca_file", "cert_file", "key_file"))
    return {"context": name, "server": found.server, "namespace": namespace or found.namespace or "", **unset}


@command("compare")
@argument("data_id", metavar="[PATTERN]", default="", help="data id; * matches any text, as in app-*")
@flag("--missing", help="only missing keys and configurations, and contents that have no readable keys")
@flag("--exit-code", help="exit with 5 if anything is listed")
@_between
@in_group("")
def compare(
    out: Printer, client: BlockingClient, data_id: str, group: str, source: str, missing: bool, exit_code: bool
) -> int:
    """List the keys that are missing or differ between two namespaces or contexts."""
    with out.progress("compared", above=100) as bar:
        found = list(client.config.compare(data_id, source=source, group=group, progress=bar))
    if missing:
        for each in found:
            each.keys = [key for key in each.keys if key.state == "missing"]
        found = [each for each in found if each.keys or each.obstacle or each.state == "missing"]
    out.result(found)
    for each in found:
        name = each.data_id if each.group == DEFAULT_GROUP else f"{each.group}/{each.data_id}"
        out.heading(name if each.keys else f"{name}: {_STATES[each.state]}")
        if each.obstacle:
            out.text(f"not compared by key: {each.obstacle}")
        if each.keys:
            _print_keys(out, each.keys)
    if not found:
        out.text("The target lacks nothing." if missing else "No differences.")
    return judge_comparison(differs=bool(found), has_old_data=out.has_old_data) if exit_code else DONE


@command("promote")
@data_id_argument
@argument("keys", metavar="[KEY]...", nargs=-1, help="as `config compare` prints it; a section stands for all its keys")
@flag("--missing", help="only keys that the target lacks; without KEY, all of them")
@flag("--dry-run", help="change nothing: print the difference")
@yes_option
@_between
@force_option
@in_steps()
@in_group()
def promote(
    out: Printer, client: BlockingClient, data_id: str, keys: Sequence[str], yes: bool, terms: Terms, **choice: Any
) -> None:
    """Copy chosen keys from another namespace or context. All other bytes of the target stay."""

    async def confirm(plan: KeyPromotion) -> bool:
        if plan.difference:
            out.patch(plan.difference.split("\n")[:-1])
        else:
            _print_keys(out, plan.keys)
        asks = not (yes or choice["dry_run"] or out.is_json) and out.can_ask()
        return not asks or await out.confirm(f"Copy {count_of(len(plan.keys), 'key')}?")

    change = client.config.promote(data_id, keys, confirm=confirm, **choice, **terms)
    done = settle(out, client, change)
    texts = {"unchanged": "The target has these keys already.", "checked": "Nothing was changed."}
    copied = f"Copied {count_of(len(done.keys), 'key')} to {data_id} in {client.namespace}."
    report_change(out, change, out.merge(done), texts.get(change.state, copied))


def _print_keys(out: Printer, keys: Sequence[KeyDifference]) -> None:
    from nacos_core.formats.comparison.excerpts import shorten, shorten_pair  # masking takes long to import

    rows = []
    for each in keys:
        source, target = _in_one_line(each.source), _in_one_line(each.target)
        shown = shorten_pair(source, target) if each.state == "different" else (shorten(source), shorten(target))
        rows.append((each.key, *shown))
    out.table(("KEY", "SOURCE", "TARGET"), rows)


def _in_one_line(value: str | None) -> str:
    return "(missing)" if value is None else " ".join(map(str.lstrip, value.splitlines())) or "(empty)"
