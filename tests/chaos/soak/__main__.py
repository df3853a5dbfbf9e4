"""`make soak`: the ordinary site runs for hours, and the needs of one member must level off (chaos.md)."""

import argparse
import signal
import sys
import tempfile
from pathlib import Path

from chaos.soak.plot import plot
from chaos.soak.run import soak

MINUTES_MIN = 4
MINUTES_DEFAULT = 120


def main() -> int:
    parser = argparse.ArgumentParser(prog="make soak", description=__doc__)
    parser.add_argument("--minutes", type=float, default=MINUTES_DEFAULT, help="time of the watch (default: 120)")
    parser.add_argument("--seed", type=int, default=1, help="default: 1")
    parser.add_argument("--before", type=Path, required=True, help="interpreter with the previous release")
    parser.add_argument("--python", type=Path, required=True, help="interpreter with the new one and its extras")
    args = parser.parse_args()
    if not args.minutes >= MINUTES_MIN:
        parser.error(f"--minutes must be at least {MINUTES_MIN}, got {args.minutes}")
    for interpreter in (args.before, args.python):
        if not interpreter.is_file():
            parser.error(f"{interpreter} is not a program")
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)  # so that members and clients are stopped
    folder = Path(tempfile.mkdtemp(prefix="nacos-soak-"))
    print(f"seed {args.seed}; logs, samples.csv and samples.svg in {folder}", flush=True)
    before, python = str(args.before.absolute()), str(args.python.absolute())
    result = soak(folder, args.minutes * 60, args.seed, before, python)
    print(f"\n{result.report}")
    if args.minutes < MINUTES_DEFAULT:
        print(f"slow growth may have been missed: the allowed rises are meant for {MINUTES_DEFAULT} minutes")
    plot(result.samples, folder / "samples.svg")
    return 0 if result.has_held else 1


if __name__ == "__main__":
    sys.exit(main())
