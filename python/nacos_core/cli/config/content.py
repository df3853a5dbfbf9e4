"""The content and the schema that ``config set`` and ``config gray start`` publish."""

import json
import os
import sys
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from nacos_core.cli.shared import kinds
from nacos_core.cli.shared.commands import argument, combine, option
from nacos_core.cli.shared.remote import Handler
from nacos_core.cli.shared.writing import consent_option
from nacos_core.client.administration.files import decode_text, read_bytes
from nacos_core.common.wording import action
from nacos_core.errors import ConfigRefused, SettingsError
from nacos_core.formats.content_types import ALL_TYPES, DEFAULT_TYPE, TYPE_ALIASES, format_of
from nacos_core.formats.spaces import add_hint
from nacos_core.system.platforms import PLATFORM

if TYPE_CHECKING:
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.client.administration.terms import Terms


def content_options(default_type: str) -> Callable[[Handler], Handler]:
    """Add the arguments for a content. ``default_type`` describes the type of a publication without ``--type``."""
    types = f"{', '.join(sorted(ALL_TYPES))} (default: {default_type})"
    template = "the content is a template: fill in its references, such as ${{ db.host }} (default: as before)"
    return combine(
        argument("content", required=False, help="- or omitted: read stdin"),
        option("--file", metavar="FILE", type=kinds.PATH, help="read the content from this file"),
        option("--type", metavar="TYPE", type=click.Choice([*sorted(ALL_TYPES), *sorted(TYPE_ALIASES)]), help=types),
        option("--encrypted-data-key", metavar="KEY", default="", help="key of encrypted content"),
        option("--values/--no-values", default=None, help=template),
        consent_option,
    )


def take_content(out: Printer, data_id: str, options: dict[str, Any], terms: Terms) -> str:
    """Remove CONTENT and ``--file`` from the options of a command, and return the content. Note if it was typed."""
    content, file = options.pop("content"), options.pop("file")
    if file is not None and content is not None:
        raise SettingsError("the content is given twice: use either CONTENT or --file")
    if file is not None and file.is_dir():
        raise SettingsError(
            t"{file} is a folder: {action('config apply', rest='DIR')} publishes the files in DIR/configs/"
        )
    if file is not None:
        content = decode_text(read_bytes(file), str(file))
    elif content in (None, "-"):
        if out.can_ask():
            out.note(f"type the content, then press {PLATFORM.end_of_input_keys} at the beginning of a line")
        content = decode_text(sys.stdin.buffer.read(), "stdin")
    else:
        terms["typed"] = "path" if os.path.isfile(content.removeprefix("@")) else "text"
    if not content or content.isspace():
        raise ConfigRefused(f"cannot publish {data_id}: its content is blank, which servers refuse")
    return str(content)


def print_difference(out: Printer, data_id: str, type: str | None, old: str, new: str, label: str) -> None:
    """Print the difference of two contents with their secrets masked. ``label`` describes the new one."""
    from nacos_core.formats.masking.hiding import hidden_difference

    format = format_of(data_id, type or DEFAULT_TYPE)
    out.patch(hidden_difference(old, new, format, data_id, data_id, f"{data_id}, {label}").split("\n")[:-1])


def read_schema(file: Path) -> str:
    """Return the JSON Schema in a file. A server without validation would store any text instead of a working schema.

    Raises:
        SettingsError: the file cannot be read, or is no JSON Schema.
    """
    text = decode_text(read_bytes(file), str(file))
    if not text.strip():
        raise SettingsError(f"the schema {file} is empty; to remove the schema, use --no-schema")
    try:
        schema = json.loads(text)
    except (ValueError, RecursionError) as error:
        raise SettingsError(f"the schema {file} is not JSON: {add_hint(error, text)}") from None
    if not isinstance(schema, dict | bool):
        raise SettingsError(f"the schema {file} is not a JSON object")
    return text
