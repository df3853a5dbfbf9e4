"""Count the Java clients that read at their first attempt after a restart. Each has a user of its own.

`make logins-bench` runs it. All clients share one JVM, and they use one member of three: the leader.
"""

import argparse
import subprocess
import sys
import tempfile
from pathlib import Path

from java_build import SHORT_RUN, build
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts
from support.cluster_process import ClusterProcess, ask
from support.node_process import NodeProcess


def add_applications(node: NodeProcess, count: int) -> None:
    accounts = Accounts(node.port)
    for user in (f"app{number}" for number in range(count)):
        ask(
            node,
            "POST",
            "/nacos/v1/cs/configs",
            dataId=user,
            group="G",
            content=user,
            accessToken=accounts.add(user, public="rw"),
        )


def start_clients(node: NodeProcess, count: int) -> int:
    *_, class_path, _ = build("v2", "Logins", Path(__file__).with_name("Logins.java"))
    with tempfile.TemporaryDirectory() as home:  # without the snapshots of an earlier run
        command = ["java", *SHORT_RUN, f"-Duser.home={home}", "-cp", class_path, "Logins", node.address, str(count)]
        return int(subprocess.run(command, capture_output=True, check=True, timeout=300).stdout.split()[-1])


def measure(cluster: ClusterProcess, count: int) -> str:
    for node in cluster.nodes:
        node.kill()
    cluster.start()
    leader = cluster.leader()
    before_count = count_elections(cluster)
    served_count = start_clients(leader, count)
    return f"{served_count} of {count} clients have read; {count_elections(cluster) - before_count} elections"


def count_elections(cluster: ClusterProcess) -> int:
    return sum(node.errors.count("this node leads") for node in cluster.nodes)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("counts", type=int, nargs="*", default=[50, 100])
    parser.add_argument("--python", default=sys.executable, help="interpreter with another version")
    asked = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder, ClusterProcess(Path(folder), "--auth", "on") as cluster:
        for node in cluster.nodes:
            node.use(asked.python, may_fork=False)
            node.environment |= {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
        cluster.start()
        add_applications(cluster.nodes[0], max(asked.counts))
        for count in asked.counts:
            print(measure(cluster, count))


if __name__ == "__main__":
    main()
