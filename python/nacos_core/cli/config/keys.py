"""``nacos-core config key`` (docs/reference/keys.md)."""

from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import click
from msgspec.structs import replace

import nacos_core
from nacos_core.cli.changes.following import report_change, settle
from nacos_core.cli.config.arguments import data_id_argument
from nacos_core.cli.config.key_input import read_values
from nacos_core.cli.shared import kinds
from nacos_core.cli.shared.commands import Group, argument, combine, flag, option
from nacos_core.cli.shared.exit_codes import REFUSED, Finished
from nacos_core.cli.shared.remote import in_group, live_names
from nacos_core.cli.shared.writing import consent_option, in_steps
from nacos_core.client.administration.notes import count_of, format_time
from nacos_core.common.names import DEFAULT_GROUP
from nacos_core.common.objections import name_confirmation

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.client.administration.terms import Change, Terms
    from nacos_core.results.keys import ConfigKey, KeyChange, KeyEvent, KeysChanged

_SHOWN_CHARACTERS: Final = 200
_UNMASKED: Final = "not masked: all viewers can see it"
_NAMED_COUNT: Final = 5
"""Keys that the sentence about a change names. Beyond that, it counts them."""


def _list_names(client: BlockingClient, _typed: str) -> Iterator[str]:
    given = click.get_current_context().params
    found = client.keys.list(given["data_id"], group=given.get("group") or DEFAULT_GROUP)
    return (each.key for each in found)


_KEYS: Final = live_names(_list_names)


def _complete_pair(context: click.Context, parameter: click.Parameter, typed: str) -> list[str]:
    """Offer keys, but nothing in the place of a value."""
    return [] if len(context.params.get("words") or ()) % 2 else _KEYS(context, parameter, typed)


_key_argument: Final = argument("key", shell_complete=_KEYS, help="as `config key list` prints it")
_reading: Final = combine(flag("--reveal", help="show secrets; the audit log records this"), in_group())
_writing: Final = combine(
    flag("--dry-run", help="change nothing: print the difference"), consent_option, in_steps(), in_group()
)
_spelling: Final = option(
    "--as",
    "spelling",
    metavar="TYPE",
    type=click.Choice(["text", "boolean", "number", "json"]),
    help="text, boolean, number, or json, as for a list (default: the present type, if the value fits it)",
)
main: Final = Group("key", "Read and change single keys of YAML, properties, JSON, TOML and env files.")


@main.command("list")
@data_id_argument
@_reading
def list_keys(out: Printer, client: BlockingClient, data_id: str, group: str, reveal: bool) -> None:
    """List the keys of a configuration, with their secrets masked."""
    found = client.keys.list(data_id, group=group, reveal=reveal)
    out.items(found, ("KEY", "TYPE", "VALUE"), lambda each: (each.key, each.type, _show(each)))


@main.command("get")
@data_id_argument
@_key_argument
@_reading
def get(out: Printer, client: BlockingClient, data_id: str, key: str, group: str, reveal: bool) -> None:
    """Print the value of a key. Without --reveal, only a terminal gets one with a mask."""
    found = client.keys.get(data_id, key, group=group, reveal=reveal)
    if found.is_hidden and not out.is_for_person:
        raise nacos_core.ServerRefused("nothing was printed, because a script would take the mask for the value")
    if "${{" in found.value and found.obstacle:
        out.note(f"{key} is printed with its reference, but clients get it filled in")
    out.content(found, found.value)


@main.command("set", has_secrets=True)
@data_id_argument
@argument(
    "words",
    metavar="[KEY VALUE]...",
    nargs=-1,
    shell_complete=_complete_pair,
    help="- reads a value from stdin, and a terminal then hides it. Put -- before a value such as -Xmx2g",
)
@option("--file", metavar="FILE", type=kinds.PATH, help="read the value of the last key from this file")
@flag("--keep-line-break", help="keep the last line break of stdin or the file (default: remove one)")
@option("--remove", metavar="KEY", multiple=True, shell_complete=_KEYS, help="also remove this key; may be repeated")
@_spelling
@flag("--exact", help="add a key such as maxSize beside max-size (default: change that key, as Spring sees only one)")
@_writing
def set_keys(
    out: Printer,
    client: BlockingClient,
    data_id: str,
    words: Sequence[str],
    file: Path | None,
    keep_line_break: bool,
    terms: Terms,
    **choice: Any,
) -> None:
    """Set or add keys, as one change."""

    def find(key: str) -> str | None:
        try:
            return client.keys.get(data_id, key, group=choice["group"]).value
        except nacos_core.NotFound:
            return None

    values = read_values(out, words, file, find, keeps_line_break=keep_line_break)
    change = client.keys.set(data_id, values, spelling=choice.pop("spelling") or "auto", **choice, **terms)
    typed = {key for key, word in zip(words[::2], words[1::2], strict=False) if word != "-"}
    private = [key for key in values if key not in typed]
    _report(out, client, choice["group"], data_id, change, [*values, *choice["remove"]], private)


@main.command("remove")
@data_id_argument
@argument("keys", metavar="KEY...", nargs=-1, required=True, shell_complete=_KEYS)
@_writing
def remove(
    out: Printer, client: BlockingClient, data_id: str, keys: Sequence[str], terms: Terms, **choice: Any
) -> None:
    """Remove keys, as one change."""
    _report(out, client, choice["group"], data_id, client.keys.remove(data_id, keys, **choice, **terms), keys)


@main.command("add-item", has_secrets=True)
@data_id_argument
@_key_argument
@argument("items", metavar="ITEM...", nargs=-1, required=True, help="an object is given as JSON")
@option(
    "--index", metavar="N", type=int, help="insert before this item, counted from 0 (default: at the end, if missing)"
)
@_spelling
@_writing
def add_item(
    out: Printer, client: BlockingClient, data_id: str, key: str, items: Sequence[str], terms: Terms, **choice: Any
) -> None:
    """Add items to a list. The other items and their comments stay."""
    choice["spelling"] = choice["spelling"] or "auto"
    _report(out, client, choice["group"], data_id, client.keys.add_item(data_id, key, *items, **choice, **terms), [key])


@main.command("remove-item", has_secrets=True)
@data_id_argument
@_key_argument
@argument("items", metavar="[ITEM]...", nargs=-1, help="an object is given as JSON")
@option("--index", metavar="N", type=int, help="remove this item instead, counted from 0")
@_spelling
@_writing
def remove_item(
    out: Printer, client: BlockingClient, data_id: str, key: str, items: Sequence[str], terms: Terms, **choice: Any
) -> None:
    """Remove items from a list. The other items and their comments stay."""
    choice["spelling"] = choice["spelling"] or "auto"
    _report(
        out, client, choice["group"], data_id, client.keys.remove_item(data_id, key, *items, **choice, **terms), [key]
    )


@main.command("history")
@data_id_argument
@_key_argument
@_reading
def history(out: Printer, client: BlockingClient, data_id: str, key: str, group: str, reveal: bool) -> None:
    """List the changes of a key, newest first, and say how far back they reach."""

    def row(each: KeyEvent) -> tuple[str, ...]:
        message = " ".join(each.message.split())
        return each.change_id, _show(each.before), _show(each.after), format_time(each.time), each.user, message

    found = client.keys.history(data_id, key, group=group, reveal=reveal)
    out.result(found)
    if found.events:
        out.table(("CHANGE", "BEFORE", "AFTER", "WHEN", "WHO", "WHY"), map(row, found.events))
    else:
        out.text(f"No change of {key} was found.")
    out.text(f"This reaches back to {format_time(found.reach.since)}: {found.reach.reason}.")


def _report(
    out: Printer,
    client: BlockingClient,
    group: str,
    data_id: str,
    change: Change[KeysChanged],
    keys: Sequence[str],
    private: Sequence[str] = (),
) -> None:
    """Print the result. The values of the keys in ``private`` came from stdin or a file, and must not reach a log."""
    done = settle(out, client, change, keys=[(client.namespace, group, data_id)])
    if private:
        done = _withhold(out, done, {*keys} - {*private}, private)
    out.patch(done.difference.split("\n")[:-1])
    changed = [each.key for each in done.changes] or keys
    names = ", ".join(changed) if len(changed) <= _NAMED_COUNT else count_of(len(changed), "key")
    earlier = [each.id for each in change.meetings if each.effect == "repeats"]
    holder = f"after {earlier[-1]}, it" if earlier else "it"
    texts = {
        "unchanged": f"{data_id} is unchanged: {holder} has these values already.",
        "checked": "Nothing was changed.",
        "done": f"Changed {names} of {data_id} in {client.namespace}.",
    }
    fields = {
        "changes": done.changes,
        "difference": done.difference,
        "warnings": list(map(str, out.reword(change.diagnostics))),
    }
    fields |= {"objections": done.objections} if done.objections else {}
    report_change(out, change, dict(fields), texts[change.state])
    force = click.get_current_context().params["force"]
    if done.objections and force is not True:  # of a dry run, whose warnings have named them
        needed = name_confirmation((*(force or ()), *(each.code for each in done.objections)))
        out.note(t"the write would need a confirmation: a terminal asks, and {needed} gives it")
        raise Finished(REFUSED)


def _withhold(out: Printer, done: KeysChanged, public: set[str], private: Sequence[str]) -> KeysChanged:
    """Mask all keys but the public ones. The server may spell a key differently, or mask only a part of a value."""
    from nacos_core.formats.masking.hiding import CHANGED_MASK, MASK, NEW_MASK  # it takes long to import

    def mask(each: KeyChange) -> KeyChange:
        before, after = (it and replace(it, value=MASK, typed=MASK, is_hidden=True) for it in (each.before, each.after))
        return replace(each, before=before, after=after)

    written = [each.after for each in done.changes if each.key not in public and each.after]
    unmasked = [each for each in written if each.value not in (MASK, CHANGED_MASK, NEW_MASK)]
    if unmasked:
        how = "masked only in part: all viewers can see the rest" if unmasked[0].is_hidden else _UNMASKED
        out.note(f"no difference is printed, because the value of {unmasked[0].key} is {how}")
    elif len(written) >= len(private):  # otherwise an unchanged value may stand beside a changed line
        return done
    return replace(done, changes=[each if each.key in public else mask(each) for each in done.changes], difference="")


def _show(key: ConfigKey | None) -> str:
    """Return a value for a table."""
    if key is None:
        return "(missing)"
    text = key.value
    return f"{text[:_SHOWN_CHARACTERS]}…" if len(text) > _SHOWN_CHARACTERS else text or "(empty)"
