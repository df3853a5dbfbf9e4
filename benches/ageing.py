"""Age three members of an ordinary site for two skipped years, and print what a member needs every three months.

Each month, a random member is killed and started, and a person takes back a random recent change. Needs Linux.
"""

import argparse
import sys
import tempfile
from pathlib import Path

sys.path.append(str(Path(__file__).parents[1] / "tests"))

from support.node_process import read_cpu_seconds
from support.ordinary_site import LARGE, SMALL, Site, open_site

UPGRADE_MONTH = 6
MIB = 1024 * 1024


def play_month(site: Site, python: str) -> None:
    site.play_day()
    days = site.chance.randrange(1, 30)
    site.skip(days)
    site.restart(site.chance.choice(site.cluster.nodes), python)
    site.take_back_one()
    site.skip(30 - days)


def report(site: Site, month: int, python: str) -> None:
    node = site.cluster.nodes[-1]
    memory_kib = int(Path(f"/proc/{node.process.pid}/status").read_text().split("VmRSS:")[1].split()[0])
    disk_bytes = sum(each.stat().st_blocks * 512 for each in node.data.rglob("*") if each.name != "reserve")
    site.restart(node, python)
    start_seconds = read_cpu_seconds(node.process.pid)
    print(f"| {month} | {memory_kib // 1024} | {disk_bytes // MIB} | {start_seconds:.1f} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--begin-with", metavar="PYTHON", default=sys.executable, help="version of the first months")
    parser.add_argument("--small", action="store_true", help="use the size of the tests")
    parser.add_argument("--seed", type=int, default=1)
    arguments = parser.parse_args()
    python, size = arguments.begin_with, SMALL if arguments.small else LARGE
    print("| Month | memory MiB | disk MiB | processor seconds of a start |\n|--:|--:|--:|--:|")
    with (
        tempfile.TemporaryDirectory() as folder,
        open_site(Path(folder), size, seed=arguments.seed, members_count=3, python=python) as site,
    ):
        for month in range(1, 25):
            play_month(site, python)
            if month % 3 == 0:
                report(site, month, python)
            if month == UPGRADE_MONTH:
                python = sys.executable
                for node in site.cluster.nodes:
                    site.restart(node)
                site.user().do("POST", "/nacos/v3/admin/core/cluster/upgrade/finish")
        if failed := [node.errors for node in site.cluster.nodes if "Traceback" in node.errors]:
            sys.exit(failed[0])


if __name__ == "__main__":
    main()
