"""``nacos-core dev``: a node for development and tests."""

from nacos_core import settings
from nacos_core.errors import NacosCoreError, SettingsError
from nacos_core.system.hosts import resolve
from nacos_core.system.platforms import PLATFORM
from nacos_core.tools.dev.options import build_parser, print_error


def main(arguments: list[str]) -> int:
    """Run the node until it is stopped. Return 0, or 1 if it failed, or 2 if the options or the seeds are wrong."""
    has_parent_ended = PLATFORM.watch_parent()
    args = build_parser().parse_args(arguments)
    try:
        if args.watch and args.seed is None:
            raise SettingsError("--watch needs --seed FOLDER")
        _check_hosts(args.host)
        from nacos_core.tools.dev.server import run

        run(args, has_parent_ended if args.exit_with_parent else None)
    except SettingsError as error:
        print_error(error)
        return 2
    except (NacosCoreError, OSError) as error:
        print_error(error)
        return 1
    return 0


def _check_hosts(host: str) -> None:
    for _, address in resolve(host):
        if not settings.is_loopback(address):
            raise SettingsError(
                f"{address} is not a loopback address. Everyone who can reach a node for development controls it, so "
                "it accepts connections from this machine only. Use nacos-core serve for clients on other machines."
            )
