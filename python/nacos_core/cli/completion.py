"""``nacos-core completion``."""

from typing import TYPE_CHECKING, Final

import click
from click.shell_completion import get_completion_class

from nacos_core.cli.catalog import COMPLETION_VARIABLE
from nacos_core.cli.shared.commands import argument, command

if TYPE_CHECKING:
    from nacos_core.cli.shared.printer import Printer

_ZSH_HEAD: Final = "(( $+functions[compdef] )) || { autoload -U compinit && compinit }\n"
_EPILOG: Final = (
    'To enable it in every shell, add eval "$(nacos-core completion bash)" to ~/.bashrc (bash 4.4 or newer), '
    'eval "$(nacos-core completion zsh)" to ~/.zshrc, or `nacos-core completion fish | source` to config.fish.'
)


@command("completion", epilog=_EPILOG)
@argument("shell", metavar="SHELL", type=click.Choice(["bash", "zsh", "fish"]), help="bash, zsh or fish")
def main(out: Printer, shell: str) -> None:
    """Print a script that completes commands, options, and the names on the server with Tab."""
    completion = get_completion_class(shell)
    assert completion, "click knows these shells"
    out.raw((_ZSH_HEAD if shell == "zsh" else "") + completion(main, {}, "nacos-core", COMPLETION_VARIABLE).source())
