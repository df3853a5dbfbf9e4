"""The content and the schema that ``config set`` and ``config gray start`` publish."""

import argparse
import json
import sys
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Final

from nacos_core.client.values import require_values
from nacos_core.common.content_types import ALL_TYPES, TYPE_ALIASES
from nacos_core.errors import ConfigRefused, NacosCoreError, SettingsError
from nacos_core.features.config.references import find_reference
from nacos_core.system.platforms import PLATFORM
from nacos_core.tools.shared import remote

if TYPE_CHECKING:
    from nacos_core.client.admin import Admin

PAIR_PATH: Final = "/nacos/v3/console/cs/history/pair"


def add_arguments(parser: argparse.ArgumentParser, default_type: str) -> None:
    """Add the arguments for a content. ``default_type`` describes the type of a publication without ``--type``."""
    parser.add_argument("content", metavar="CONTENT", nargs="?", help="- or omitted: read stdin")
    parser.add_argument("--file", metavar="FILE", type=Path, help="read the content from this file")
    types = f"{', '.join(sorted(ALL_TYPES))} (default: {default_type})"
    parser.add_argument("--type", metavar="TYPE", choices=[*sorted(ALL_TYPES), *sorted(TYPE_ALIASES)], help=types)
    parser.add_argument("--encrypted-data-key", metavar="KEY", default="", help="key of encrypted content")
    template = "the content is a template: fill in its references, such as ${{ db.host }} (default: as before)"
    parser.add_argument("--values", action=argparse.BooleanOptionalAction, help=template)


def read_stdin(args: argparse.Namespace, name: str) -> None:
    """Read the content into ``args`` unless it is given. Call this before the event loop, so that Ctrl-C works."""
    if args.file is None and args.content in (None, "-"):
        if sys.stdin.isatty():
            keys = PLATFORM.end_of_input_keys
            remote.print_message(name, f"type the content, then press {keys} at the beginning of a line")
        args.content = sys.stdin.buffer.read()


def read_content(args: argparse.Namespace, name: str) -> str:
    """Return the content of the command ``name``.

    Raises:
        SettingsError: the content is given twice, or cannot be read.
        ConfigRefused: the content is blank.
    """
    if args.file is not None and args.content is not None:
        raise SettingsError("the content is given twice: use either CONTENT or --file")
    if args.file is not None:
        content = remote.read_text(args.file, name)
    elif isinstance(args.content, bytes):
        content = remote.decode_text(args.content, "stdin", name)
    else:
        content = str(args.content)
    if not content or content.isspace():
        raise ConfigRefused(f"cannot publish {args.data_id}: its content is blank, which servers refuse")
    return content


async def read_template_flag(admin: "Admin", args: argparse.Namespace) -> dict[str, str]:
    """Return the parameter for ``--values``. Raise ``ServerRefused`` if the server would ignore it for a template."""
    if args.values:
        await require_values(admin)
    return {} if args.values is None else {"values": str(args.values).lower()}


async def warn_if_unfilled(admin: "Admin", args: argparse.Namespace, content: str, name: str, gray: str = "") -> None:
    """Print a warning if a published content has references, but is no template. ``gray`` names its release."""
    if args.values is not None or not (reference := find_reference(content)):
        return
    query = {"namespaceId": args.namespace, "groupName": args.group, "dataId": args.data_id}
    with suppress(NacosCoreError):  # the publication has succeeded; Nacos has no such route
        pair = await admin.request("GET", PAIR_PATH, query | {"new": f"gray:{gray}" if gray else "current"})
        if pair["new"]["attributes"].get("values") == "":
            remedy = "--values fills it in, and --no-values confirms the text"
            remote.print_message(name, f"clients get {reference} as it is written: {remedy}")


def read_schema(file: Path, name: str) -> str:
    """Return the JSON Schema in a file. A server without validation would store any text instead of a working schema.

    Raises:
        SettingsError: the file cannot be read, or is no JSON Schema.
    """
    text = remote.read_text(file, name)
    if not text.strip():
        raise SettingsError(f"the schema {file} is empty; to remove the schema, use --no-schema")
    try:
        schema = json.loads(text)
    except (ValueError, RecursionError) as error:
        raise SettingsError(f"the schema {file} is not JSON: {error}") from None
    if not isinstance(schema, dict | bool):
        raise SettingsError(f"the schema {file} is not a JSON object")
    return text
