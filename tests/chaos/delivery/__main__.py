"""`make delivery`: real applications must be current after each event. See docs/development/chaos.md."""

import argparse
import shutil
import signal
import sys
import tempfile
from pathlib import Path

from chaos.delivery.clients import KINDS, USUAL_KINDS
from chaos.delivery.run import EVENTS, WITH_LOGINS, run
from chaos.delivery.site import open_site


def main() -> int:
    parser = argparse.ArgumentParser(prog="make delivery", description=__doc__)
    parser.add_argument("--clients", nargs="+", choices=KINDS, default=USUAL_KINDS, help="default: all but go-2.2.9")
    parser.add_argument(
        "--copies", type=int, choices=range(1, 31), metavar="1-30", default=2, help="of each client (2)"
    )
    parser.add_argument("--events", nargs="+", choices=EVENTS, help="default: all")
    parser.add_argument("--auth", action="store_true", help="members demand a login, and clients log in")
    parser.add_argument("--python", default=sys.executable, help="interpreter whose nacos-core the members run")
    args = parser.parse_args()
    possible = [name for name, event in EVENTS.items() if args.auth or event not in WITH_LOGINS]
    if impossible := set(args.events or ()) - set(possible):
        parser.error(f"these events need --auth: {', '.join(sorted(impossible))}")
    if (interpreter := shutil.which(args.python)) is None:
        parser.error(f"--python: {args.python} is not a program")
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    folder = Path(tempfile.mkdtemp(prefix="nacos-delivery-"))
    print(f"logs in {folder}", flush=True)
    with open_site(folder, args.clients, args.copies, str(Path(interpreter).absolute()), has_auth=args.auth) as site:
        broken = run(site, args.events or possible)
    print(f"broken promises: {len(broken)}")
    if not broken:
        shutil.rmtree(folder)
    return 1 if broken else 0


if __name__ == "__main__":
    sys.exit(main())
