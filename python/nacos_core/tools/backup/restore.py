"""``nacos-core restore``: restore a backup into a new data folder, or show its content. It needs no server."""

from pathlib import Path

from nacos_core.common.optional_core import require_core
from nacos_core.features.backup.kinds import KINDS
from nacos_core.tools.backup import key_options
from nacos_core.tools.shared import streams
from nacos_core.tools.shared.parser import Parser


def build_parser() -> Parser:
    """Build the parser."""
    parser = Parser(
        prog="nacos-core restore",
        description="Restore a backup into the data folder of a new node, the first member of a new cluster. Or show "
        "the content of the backup. Works without a server.",
        epilog="Exit codes: 0 success, 1 the backup or the folder cannot be used, or the configuration is not in the "
        "backup, 2 invalid arguments, 130 interrupted.",
    )
    add = parser.add_argument
    add("file", metavar="FILE", type=streams.parse_file, help="file of nacos-core backup; - for standard input")
    actions = parser.add_mutually_exclusive_group(required=True)
    actions.add_argument("--data", metavar="DIR", type=Path, help="restore into this data folder, which must be empty")
    actions.add_argument("--inspect", action="store_true", help="show the number of items, or names with a filter")
    actions.add_argument("--config", metavar="NAMESPACE/GROUP/NAME", help="print the content of this configuration")
    add("--replace", action="store_true", help="with --data: move the files of a stopped node into a subfolder first")
    add("--kind", choices=KINDS, metavar="KIND", help=f"with --inspect: list the names of {', '.join(KINDS)}")
    add("--match", metavar="PATTERN", help="with --inspect: list the names that match, such as 'dev/*' or '*/app.yaml'")
    key_options.add(parser)
    add("--json", action="store_true", help="print JSON")
    return parser


def main(arguments: list[str]) -> int:
    """Run the command. Return 0, or 1 with a message if the backup or the folder cannot be used."""
    parser = build_parser()
    args = parser.parse_args(arguments)
    if not args.inspect and (args.kind or args.match):
        parser.error("--kind and --match need --inspect")
    if args.replace and args.data is None:
        parser.error("--replace needs --data")
    if args.config is not None and args.config.count("/") != 2:
        parser.error(
            f"--config {args.config}: name the configuration as NAMESPACE/GROUP/NAME, such as public/shop/a.yaml"
        )
    require_core("reading a backup")
    from nacos_core.tools.backup.restore_work import run

    return run(args)
