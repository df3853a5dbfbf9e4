"""The program as a whole: the options of ``serve``, and the tree of all commands for completions and suggestions."""

from collections.abc import Callable
from importlib import import_module
from typing import Any, Final

import click
from click.shell_completion import CompletionItem, shell_complete

from nacos_core.cli.catalog import COMPLETION_VARIABLE, SECTIONS, SUMMARIES, TOOLS
from nacos_core.cli.shared import kinds
from nacos_core.cli.shared.commands import Argument, Command, Group, Option, combine, flag, option
from nacos_core.cli.shared.guesses import hint_at_command
from nacos_core.common.optional_core import HAS_CORE, require_core
from nacos_core.common.suggestions import guess_of

_EPILOG: Final = """\
Each option of serve can also be set by NACOS_CORE_<OPTION> in the environment and in the TOML file
of --config. NACOS_CORE_ADMIN_PASSWORD sets the administrator's password; without it, the first start
generates a password and prints it."""
_EPILOG_WITHOUT_CORE: Final = """\
This installation has no Rust core. These commands need it: serve, dev, bench, restore,
cluster recover, cluster set-aside, value extract, and those that read or write a key file."""


class _Serve(Command):
    """The default command. Its help is that of the program."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        if args and not ctx.resilient_parsing:
            if not args[0].startswith("-") and args[0] != "serve":
                ctx.fail(f"unknown command {args[0]!r}{_guess_command(args[0])}")
            if {*args} - {"serve", "-h", "--help", "--help-all", "--version"}:
                require_core("a node")  # without the core, its options are unknown
        return super().parse_args(ctx, args)

    def invoke(self, ctx: click.Context) -> int:
        """Run the node, which reports its errors itself. Options that were not given leave it to other sources."""
        assert self.callback, "only a completion has none"
        given = {name: each for name, each in ctx.params.items() if each not in (None, False, ())}
        return int(self.callback({name: list(it) if isinstance(it, tuple) else it for name, it in given.items()}))

    def format_usage(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        formatter.write_usage("nacos-core", "[COMMAND] [OPTIONS]")


def build_serve(start: Callable[[dict[str, object]], int] | None = None, *, shows_all: bool = True) -> Command:
    """Build ``serve``, which calls ``start`` with its options.

    Args:
        shows_all: the help shows all options, not only the common ones.
    """
    parameters: list[click.Parameter] = [
        Argument(["command"], type=click.Choice(["serve"]), required=False, expose_value=False)
    ]
    if HAS_CORE:  # it decides some limits of the options
        from nacos_core.settings import OPTIONS

        for each in OPTIONS:
            kind = kinds.FILE_NAME if each.metavar in ("FILE", "DIR") else str
            form: dict[str, Any] = (
                {"type": kind, "metavar": each.metavar, "multiple": each.is_list} if each.metavar else {"is_flag": True}
            )
            is_hidden = not (shows_all or each.is_common)
            parameters.append(Option([each.flag], section=each.group.title, help=each.help, hidden=is_hidden, **form))
    sections = (
        f"\b\n{title}:\n" + "\n".join(f"  {name:<12}{summary}" for name, summary in section.items())  # \b keeps lines
        for title, section in SECTIONS.items()
    )
    title = "Service discovery and configuration server for Nacos clients. Each command has its own --help."
    description = "\n\n".join((title, *sections))
    epilog = _EPILOG if HAS_CORE else _EPILOG_WITHOUT_CORE
    return combine(
        flag("--version", help="print the version and exit"),
        click.help_option("--help-all", cls=Option, help="show all options and exit"),
        option("--config", metavar="FILE", type=kinds.FILE_NAME, help="TOML file with the same options"),
    )(_Serve(name="", callback=start, params=parameters, help=description, epilog=epilog))


class Program(Group):
    """All commands. Each is imported when it is asked for."""

    def __init__(self) -> None:
        super().__init__("", "", default="serve")

    def complete(self, instruction: str) -> int:
        """Answer a shell that asks for completions."""
        return shell_complete(self, {}, "nacos-core", COMPLETION_VARIABLE, instruction)

    def list_commands(self, ctx: click.Context) -> list[str]:
        """Return the commands of this installation."""
        return [name for name in SUMMARIES if HAS_CORE or name != "dev"]

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        """Return a command by any of its names."""
        if cmd_name == "serve":
            return build_serve()
        return import_module(TOOLS[cmd_name]).main if cmd_name in TOOLS else None

    def shell_complete(self, ctx: click.Context, incomplete: str) -> list[CompletionItem]:
        """Offer the commands without importing them."""
        if incomplete.startswith("-"):
            return super().shell_complete(ctx, incomplete)
        return [CompletionItem(it, help=SUMMARIES[it]) for it in self.list_commands(ctx) if it.startswith(incomplete)]


def _guess_command(word: str) -> str:
    """Return a question that suggests a similar command; an empty text if there is none."""
    if hint := hint_at_command("", word):
        return hint
    options = {"version": "--version", "start": "serve", "service": "naming", "services": "naming"}
    if word in options:
        return f"; did you mean nacos-core {options[word]}?"
    below = []
    for name in sorted(SUMMARIES.keys() - {"serve", "dev"}):
        if isinstance(group := import_module(TOOLS[name]).main, Group):
            below += [f"nacos-core {name} {each.name}" for each in group.commands.values() if not each.hidden]
    if exact := [text for text in below if text.endswith(f" {word}")]:
        return f"; did you mean {' or '.join(exact)}?"
    return guess_of(word, [f"nacos-core {name}" for name in SUMMARIES]) or guess_of(word, below)
