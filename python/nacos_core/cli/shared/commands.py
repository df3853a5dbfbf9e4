"""Commands and groups on click, with errors of two lines, and exit codes.

A command is a function that takes a ``Printer`` and its options. It returns its exit code, or None for a success.
"""

import re
import sys
from collections import UserDict
from collections.abc import Callable, Sequence
from functools import partial
from importlib import import_module
from itertools import groupby
from typing import TYPE_CHECKING, Any, Final

import click

from nacos_core.cli.examples import find_examples
from nacos_core.cli.shared.guesses import hint_at_command, hint_at_missing
from nacos_core.cli.shared.spellings import put_command_first
from nacos_core.cli.shared.words import Words
from nacos_core.common.suggestions import guess_of

if TYPE_CHECKING:
    from click.shell_completion import CompletionItem


_CONTEXT: Final[dict[str, Any]] = {"help_option_names": ["-h", "--help"], "max_content_width": 120}
_QUOTED: Final = re.compile(r""":? ['"].*['"]""", re.DOTALL)


class Option(click.Option):
    """An option with the heading of its help.

    Args:
        alone: its value if none follows it.
        bare: its value unless `=` attaches one. So the next word stays an argument.
    """

    def __init__(
        self, names: Sequence[str], *, section: str = "options", alone: str | None = None, bare: str = "", **more: Any
    ) -> None:
        super().__init__(["-n", *names] if "--namespace" in names else names, **more)
        self.section, self.alone, self.bare = section, alone, bare

    def get_help_record(self, ctx: click.Context) -> tuple[str, str] | None:
        """Return its line of the help, with the `=` that it needs."""
        record = super().get_help_record(ctx)
        return (f"{self.opts[-1]}={self.metavar}", record[1]) if record and self.bare else record


class Argument(click.Argument):
    """An argument with a help."""

    def __init__(self, names: Sequence[str], *, help: str = "", **more: Any) -> None:
        super().__init__(names, **more)
        self.text = help


option: Final = partial(click.option, cls=Option)
flag: Final = partial(option, is_flag=True)
argument: Final = partial(click.argument, cls=Argument)
json_option: Final = flag("--json", help="print JSON")


def combine[Function: Callable[..., Any]](*decorators: Callable[[Any], Any]) -> Callable[[Function], Function]:
    """Return one decorator for several options, which keep their order."""

    def decorate(function: Function) -> Function:
        for each in reversed(decorators):
            function = each(function)
        return function

    return decorate


def check_choice(given: dict[str, object], *, is_required: bool = False) -> None:
    """Refuse more than one of some options. None and False stand for those that are not given."""
    names = [name for name, value in given.items() if value is not None and value is not False]
    if len(names) > 1:
        raise click.UsageError(f"{names[1]} is not allowed with {names[0]}")
    if is_required and not names:
        raise click.UsageError(f"one of {', '.join(given)} is required")


class _Program(click.Command):
    def __call__(self, arguments: Sequence[str]) -> int:
        """Run with these arguments, and return the exit code. Help and wrong usage raise ``SystemExit``."""
        name = f"nacos-core {self.name}".strip()
        try:
            with self.make_context(name, list(arguments), **_CONTEXT) as opened:
                return int(self.invoke(opened))
        except click.exceptions.Exit as left:
            raise SystemExit(left.exit_code) from None
        except click.UsageError as error:
            name = error.ctx.command_path if error.ctx else name
            print(f"{name}: {_explain(error)}\n`{name} --help` lists the arguments.", file=sys.stderr)
            raise SystemExit(2) from None

    def format_help_text(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """Write the examples, and then the description."""
        if examples := find_examples(ctx.command_path):
            with formatter.section("examples"):
                formatter.write("".join(f"  {each}\n" for each in examples))
        super().format_help_text(ctx, formatter)


def _explain(error: click.UsageError) -> str:
    text = error.message
    if isinstance(error, click.BadParameter) and (parameter := error.param):
        name = parameter.opts[-1] if isinstance(parameter, click.Option) else parameter.human_readable_name
        hint = hint_at_missing(error.ctx.command_path, name) if error.ctx else ""
        text = f"{name} is required{hint}" if isinstance(error, click.MissingParameter) else f"argument {name}: {text}"
    has_secrets = error.ctx and isinstance(error.ctx.command, Command) and error.ctx.command.has_secrets
    return _QUOTED.sub("", text) if has_secrets else text


class Command(_Program):
    """A command.

    Args:
        is_endless: it normally ends by a signal, which is then a success.
        has_secrets: a misplaced argument may be a secret, which no error may repeat.
        takes_program: all words from its first argument on belong to another program.
    """

    def __init__(
        self,
        *,
        is_endless: bool = False,
        has_secrets: bool = False,
        takes_program: bool = False,
        **more: Any,
    ) -> None:
        super().__init__(**more)
        self.is_endless, self.has_secrets = is_endless, has_secrets
        self._takes_program = takes_program
        self.epilog = " ".join(filter(None, (self.epilog, getattr(self.callback, "epilog", ""))))
        self.short_help = " ".join((self.help or "").partition("\n\n")[0].split())

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Parse the arguments."""
        if not ctx.resilient_parsing:
            words = Words(ctx, self.get_params(ctx), has_secrets=self.has_secrets)
            args = words.sort(args, takes_program=self._takes_program)
        return super().parse_args(ctx, args)

    def invoke(self, ctx: click.Context) -> int:
        """Run the function, and print its error."""
        from nacos_core.cli.shared.failures import run_reporting_errors  # a help page needs neither
        from nacos_core.cli.shared.printer import Printer

        assert self.callback, "a command is made from a function"
        name = ctx.command_path.removeprefix("nacos-core ").replace("changes list", "changes")
        out = Printer(name, is_json=ctx.params.pop("json", False))
        out.is_stream = self.is_endless
        out.never_asks = ctx.params.pop("never_asks", False)
        work = partial(ctx.invoke, self.callback, out, **ctx.params)
        return run_reporting_errors(out, work, ctx.params, is_endless=self.is_endless)

    def format_options(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """Write the arguments, and the options under their headings."""
        rows = [
            ("arguments", (it.human_readable_name, it.text))
            for it in self.params
            if isinstance(it, Argument) and it.text
        ]
        rows += [(it.section, row) for it in self.params if isinstance(it, Option) and (row := it.get_help_record(ctx))]
        order = [section for section, _ in rows]
        for section, own in groupby(sorted(rows, key=lambda row: order.index(row[0])), lambda row: row[0]):
            with formatter.section(section):
                formatter.write_dl([row for _, row in own])


class _Commands(UserDict[str, Any]):
    """The commands of a group by name. A text ``MODULE:NAME`` stands for one that is imported when it is used."""

    def __getitem__(self, name: str) -> Any:
        found = self.data[name]
        if not isinstance(found, str):
            return found
        module, _, attribute = found.partition(":")
        return getattr(import_module(module), attribute)


class Group(_Program, click.Group):
    """Commands under one name.

    Args:
        default: the command that runs if none is named.
    """

    command_class = Command

    def __init__(self, name: str, help: str, *, default: str = "", epilog: str = "") -> None:
        super().__init__(name, help=help, short_help=help, epilog=epilog)
        self._default = default
        self.commands = self._commands = _Commands()

    def add_from(self, module: str, **attributes: str) -> None:
        """Add commands by their names, and import their module only for one of them."""
        self._commands.update({name: f"{module}:{attribute}" for name, attribute in attributes.items()})

    def list_commands(self, ctx: click.Context) -> list[str]:
        """Return the commands in the order of their definition."""
        return list(self.commands)

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Find the command."""
        args = put_command_first(args, self.list_commands(ctx))
        first, path = next(iter(args), "-"), ctx.command_path
        if first in (*self.list_commands(ctx), *ctx.help_option_names) or (ctx.resilient_parsing and not args):
            return super().parse_args(ctx, args)
        if self._default and first.startswith("-"):
            return super().parse_args(ctx, [self._default, *args])
        if ctx.resilient_parsing:
            return super().parse_args(ctx, args)
        listed = [name for name, each in self.commands.items() if not each.hidden]
        if not args:
            ctx.fail(f"name a command: {', '.join(listed)}")
        if first.startswith("-"):
            named = next((word for word in args if word in self.commands), "COMMAND")
            ctx.fail(f"options follow the command: {path} {named} {first}")
        hint = hint_at_command(path, first) or guess_of(first, [f"{path} {name}" for name in listed])
        ctx.fail(f"unknown command {first!r}{hint}")
        return None

    def shell_complete(self, ctx: click.Context, incomplete: str) -> list[CompletionItem]:
        """Offer the commands, or the options of the default one."""
        if incomplete.startswith("-") and (default := self.get_command(ctx, self._default)):
            return default.shell_complete(ctx, incomplete)
        return super().shell_complete(ctx, incomplete)


def command(name: str, **more: Any) -> Callable[[Callable[..., int | None]], Command]:
    """Make a function a command outside of any group."""
    return click.command(name, cls=Command, **more)
