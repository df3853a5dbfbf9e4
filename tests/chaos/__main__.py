"""`make chaos`: official clients use a cluster while faults follow each other. See docs/development/chaos.md."""

import argparse
import random
import shutil
import signal
import sys
import tempfile
from pathlib import Path

import pytest

from chaos.faults import KINDS, random_faults
from chaos.run import run


def main() -> int:
    parser = argparse.ArgumentParser(prog="make chaos", description=__doc__)
    parser.add_argument("--minutes", type=float, default=5.0, help="start no fault after this time (default: 5)")
    parser.add_argument("--seed", type=int, default=random.randrange(10**6), help="default: a random seed")
    parser.add_argument("--members", type=int, choices=(3, 5), default=3, help="default: 3")
    parser.add_argument("--faults", nargs="+", choices=KINDS, default=list(KINDS), help="default: all")
    parser.add_argument("--auth", action="store_true", help="members demand a login, and clients log in")
    parser.add_argument("--tls", action="store_true", help="members demand TLS, and clients use it")
    parser.add_argument(
        "--memory-minutes",
        type=float,
        help="watch the memory for this time after the faults (default: a third of theirs)",
    )
    parser.add_argument("--python", default=sys.executable, help="interpreter whose nacos-core the members run")
    parser.add_argument("--keep", action="store_true", help="keep the logs even if all promises held")
    args = parser.parse_args()
    if not args.minutes > 0:
        parser.error(f"--minutes must be positive, got {args.minutes}")
    memory_minutes = args.minutes / 3 if args.memory_minutes is None else args.memory_minutes
    if not memory_minutes >= 0:
        parser.error(f"--memory-minutes must not be negative, got {memory_minutes}")
    if (interpreter := shutil.which(args.python)) is None:
        parser.error(f"--python: {args.python} is not a program")
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, _interrupt)
    folder, is_kept = Path(tempfile.mkdtemp(prefix="nacos-chaos-")), args.keep
    print(f"seed {args.seed}, {args.members} members, logs in {folder}", flush=True)
    try:
        faults = random_faults(args.seed, args.faults)
        has_held, report = run(
            faults,
            folder,
            args.minutes * 60,
            args.members,
            str(Path(interpreter).absolute()),
            has_auth=args.auth,
            has_tls=args.tls,
            watch_s=memory_minutes * 60,
        )
        print(f"\n{report}")
        is_kept = is_kept or not has_held
        return 0 if has_held else 1
    except pytest.skip.Exception as missing:
        print(f"make chaos {missing}", file=sys.stderr)
        return 2
    except KeyboardInterrupt:
        return 130
    except Exception:
        is_kept = True
        raise
    finally:
        if not is_kept:
            shutil.rmtree(folder)


def _interrupt(*_arguments: object) -> None:
    """End the run. Further signals are ignored, because they would interrupt the cleanup."""
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.SIG_IGN)
    raise KeyboardInterrupt


if __name__ == "__main__":
    sys.exit(main())
