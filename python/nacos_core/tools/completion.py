"""``python -m nacos_core completion``: a completion script for bash and zsh, built from the parsers of all commands."""

from collections.abc import Iterator
from typing import Final

from nacos_core.tools import SUMMARIES, TOOLS
from nacos_core.tools.shared.parser import Parser, load_parsers

_SHELLS: Final = {"bash": "~/.bashrc", "zsh": "~/.zshrc"}
_ZSH_HEAD: Final = "autoload -U +X compinit && compinit\nautoload -U +X bashcompinit && bashcompinit\n"
_SCRIPT: Final = """\
_nacos_core() {{
    local word=${{COMP_WORDS[COMP_CWORD]}} before=${{COMP_WORDS[COMP_CWORD-1]}} path="" words="" index
    for ((index = 1; index < COMP_CWORD && index < 3; index++)); do
        [[ ${{COMP_WORDS[index]}} == -* ]] && break
        path+=" ${{COMP_WORDS[index]}}"
    done
    case "$path $before" in
{values}
    *)
        case "$path" in
{words}
        esac
    esac
    COMPREPLY=($(compgen -W "$words" -- "$word"))
}}
complete -o default -F _nacos_core nacos-core
"""


def build_parser() -> Parser:
    """Build a parser for the name of the shell."""
    lines = ", ".join(f'eval "$(nacos-core completion {shell})" in {file}' for shell, file in _SHELLS.items())
    parser = Parser(
        prog="nacos-core completion",
        description="Print a script for the completion of commands and options with Tab.",
        epilog=f"To enable completion in every shell, add {lines}.",
    )
    parser.add_argument("shell", metavar="SHELL", choices=list(_SHELLS), help=" or ".join(_SHELLS))
    return parser


def main(arguments: list[str]) -> int:
    """Print the script and return the exit code."""
    shell = build_parser().parse_args(arguments).shell
    paths = dict(_paths())
    words = "\n".join(f'        "{path}") words="{" ".join(_words(parser))}" ;;' for path, parser in paths.items())
    values = "\n".join(
        f'    "{path}"*" {option}") words="{" ".join(map(str, action.choices or ()))}" ;;'
        for path, parser in paths.items()
        for action in parser._actions
        for option in action.option_strings
        if action.choices
    )
    print((_ZSH_HEAD if shell == "zsh" else "") + _SCRIPT.format(words=words, values=values), end="")
    return 0


def _paths() -> Iterator[tuple[str, Parser]]:
    """Yield each command with its parser, as `` config get``. The empty command is the program itself."""
    from nacos_core.tools.cli import build_parser

    root = build_parser()
    yield "", root
    yield " serve", root
    for name, parser in load_parsers().items():
        yield f" {name}", parser
        for below, parser_below in parser.subcommands().items():
            yield f" {name} {below}", parser_below


def _words(parser: Parser) -> list[str]:
    options = [option for action in parser._actions for option in action.option_strings if option.startswith("--")]
    places = [str(word) for action in parser._actions if not action.option_strings for word in action.choices or ()]
    older = TOOLS.keys() - SUMMARIES.keys()
    return (parser.listed_commands() or [each for each in places if each not in older]) + options
