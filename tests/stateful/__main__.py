"""Run random steps until their number is reached or a promise is broken, and print what has happened."""

import argparse
import gc
import logging
import time
from collections import Counter
from itertools import count

from stateful.search import play
from support.fork_server import use_quick_hashes


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--steps", type=int, default=100_000)
    parser.add_argument("--seed", type=int, default=1, help="the first seed")
    parser.add_argument("--members", type=int, choices=(1, 3), default=1, help="three have pauses and cuts")
    given = parser.parse_args()

    use_quick_hashes()
    gc.set_threshold(20_000)
    logging.getLogger("nacos_core.client").setLevel(logging.ERROR)
    counts, seeds = Counter(), count(given.seed)
    while counts["steps"] < given.steps:
        seed = next(seeds)
        print(f"seed {seed}, after {counts['steps']:,} steps", flush=True)
        play(seed, counts, members_count=given.members)
    for name, number in sorted(counts.items()):
        print(f"{number:9,}  {name}")
    print(f"{counts['steps']:,} steps broke no promise, in {time.process_time():.0f} s of processor time")


main()
