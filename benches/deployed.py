"""Measure the cost of the features of a deployed site, in processor time of the node and its helper processes.

Each set-up is a new node that gets the same one-line edits of YAML of 5 KB over HTTP. Needs Linux.
"""

import argparse
import json
import math
import random
import resource
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from dataclasses import replace
from functools import partial
from pathlib import Path
from urllib.parse import urlencode

from compare_report import table
from compare_servers import rnacos
from scale_clients import Http

sys.path.append(str(Path(__file__).parents[1] / "tests"))

from collections.abc import Callable

from support.accounts import ADMINISTRATOR_PASSWORD, Accounts
from support.changes import CHANGE, list_changes
from support.node_process import COMMAND, NodeProcess, read_cpu_seconds
from support.ordinary_site import edit_one_line, make_yaml
from support.reviews import User
from support.webhook_receiver import Receiver
from support.wire.client import call_http

WRITERS_COUNT = 8
PUBLICATIONS_COUNT = 600
LINES_COUNT = 112
FORM = "application/x-www-form-urlencoded"


class Bench:
    """The measurements of one version."""

    def __init__(self, python: str, folder: Path) -> None:
        self._command, self._folder = [python, *COMMAND[1:]], folder
        subprocess.run([*self._command, "key", "new", str(folder / "key")], check=True, capture_output=True)
        self._secured = ["--auth", "on", "--data-key-file", str(folder / "key")]

    def measure(self) -> dict[str, float]:
        """Return seconds by the title of each row."""
        return {
            "publication, bare node": self._publish(),
            "with a restricted user, audit and encryption": self._publish(*self._secured),
            "the same with validation": self._publish(*self._secured, "--config-validation", "error"),
            "the same with a webhook instead": self._publish(*self._secured, "--webhook-networks", "127.0.0.0/8"),
            "change of one key, bare node": self._change_keys(),
            "change of one key with a restricted user, audit and encryption": self._change_keys(*self._secured),
            **self._list_changes(),
            **self._export("1,000 files, a password in every third", 3),
            **self._export("1,000 files, one password", 1000),
        }

    def _node(self, *options: str) -> NodeProcess:
        folder = Path(tempfile.mkdtemp(dir=self._folder))
        environment = {"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD} if options else {}
        return NodeProcess(folder, "--host", "127.0.0.1", *options, environment=environment, command=self._command)

    def _publish(self, *options: str) -> float:
        forms, has_webhook = make_edits(), "--webhook-networks" in options
        with self._node(*options) as node, Receiver() as receiver:
            token = Accounts(node.port).add("team", public="rw") if options else ""
            publish_all(node.port, token, forms[:WRITERS_COUNT])
            if has_webhook:
                admin = User(node.port, Accounts(node.port).token)
                admin.do("POST", "/nacos/v3/admin/core/webhook", name="bench", url=receiver.url)
            before = read_tree_seconds(node)
            publish_all(node.port, token, forms[WRITERS_COUNT:])
            for count in range(PUBLICATIONS_COUNT if has_webhook else 0):
                receiver.wait(count + 1)
            time.sleep(0.3)  # for the audit log
            return (read_tree_seconds(node) - before) / PUBLICATIONS_COUNT

    def _change_keys(self, *options: str) -> float:
        """A version without that route gets no figure."""
        with self._node(*options) as node:
            token = Accounts(node.port).add("team", public="rw") if options else ""
            publish_all(node.port, token, make_edits()[:WRITERS_COUNT])
            try:
                change_keys(node.port, token, range(WRITERS_COUNT))
            except RuntimeError:
                return math.nan
            before = read_tree_seconds(node)
            change_keys(node.port, token, range(WRITERS_COUNT, WRITERS_COUNT + PUBLICATIONS_COUNT))
            time.sleep(0.3)  # for the audit log
            return (read_tree_seconds(node) - before) / PUBLICATIONS_COUNT

    def _list_changes(self) -> dict[str, float]:
        """The restricted user has the oldest of 500 namespaces, so that each list passes all the others."""
        with self._node(*self._secured) as node:
            accounts = Accounts(node.port)
            forms = [{"tenant": f"n{(at + 50) // 100}", "dataId": str(at), "content": "a: 1"} for at in range(50_000)]
            publish_all(node.port, accounts.token, forms)
            admin, team = User(node.port, accounts.token), User(node.port, accounts.add("team", n0="r"))
            return {
                "50 changes of 50,000, administrator": repeat(node, partial(admin.do, "GET", f"{CHANGE}/list")),
                "50 changes of 50,000, restricted user": repeat(node, partial(list_changes, team)),
            }

    def _export(self, title: str, secret_interval: int) -> dict[str, float]:
        """These rows have the time of the command."""
        chance, folder = random.Random(1), tempfile.mkdtemp(dir=self._folder)
        secrets = ["" if at % secret_interval else "password: hunter2\n" for at in range(1000)]
        forms = [
            {"dataId": f"{at}.yaml", "content": make_yaml(chance, LINES_COUNT) + it} for at, it in enumerate(secrets)
        ]
        with self._node() as source:
            publish_all(source.port, "", forms)
            return {
                f"export of {title}": self._time_command(source, "export", "--folder", folder, "--reveal"),
                f"apply of {title}, unchanged": self._time_command(source, "apply", folder, "--yes"),
            }

    def _time_command(self, node: NodeProcess, *words: str) -> float:
        before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
        subprocess.run([*self._command, "config", *words, "--server", node.address], check=True, capture_output=True)
        return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before


def make_edits() -> list[dict[str, str]]:
    """Return the first content of each writer, and then their edits."""
    chance = random.Random(1)
    contents = [make_yaml(chance, LINES_COUNT) for _ in range(WRITERS_COUNT)]
    for _ in range(PUBLICATIONS_COUNT):
        contents.append(edit_one_line(chance, contents[-WRITERS_COUNT]))
    return [{"dataId": str(at % WRITERS_COUNT), "content": each} for at, each in enumerate(contents)]


def measure_rnacos(program: Path, folder: Path) -> str:
    """Return a sentence on the same publications to r-nacos with authentication."""
    plain, forms = rnacos(program, folder), make_edits()
    secured = {"RNACOS_ENABLE_OPEN_API_AUTH": "true", "RNACOS_INIT_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
    server = replace(plain, environment=lambda address, data: plain.environment(address, data) | secured)
    for _ in range(server.start_attempts_count):  # a start that loses all writes also loses the administrator
        with server.running():
            port, user = server.address.http_port, {"username": "admin", "password": ADMINISTRATOR_PASSWORD}
            time.sleep(3)  # it creates that user after it is ready, and limits failed logins
            if (login := call_http(port, "POST", "/nacos/v1/auth/login", form=user)).status == 200:
                before = read_cpu_seconds(server.pid)
                publish_all(port, login.json["accessToken"], forms)
                milliseconds = (read_cpu_seconds(server.pid) - before) * 1000 / len(forms)
                return f"{server.name} with authentication needs {milliseconds:.2f} ms for such a publication."
    raise RuntimeError(f"{server.name} accepts no login: {login.text}")


def publish_all(port: int, token: str, forms: list[dict[str, str]]) -> None:
    def write(number: int) -> None:
        with closing(Http(port)) as http:
            for form in forms[number::WRITERS_COUNT]:
                body = urlencode(form | {"group": "G", "type": "yaml", "accessToken": token}).encode()
                http.ask("POST", "/nacos/v1/cs/configs", None, body, FORM)

    with ThreadPoolExecutor(WRITERS_COUNT) as pool:
        list(pool.map(write, range(WRITERS_COUNT)))


def change_keys(port: int, token: str, numbers: range) -> None:
    def write(writer: int) -> None:
        query = {"dataId": str(writer), "groupName": "G", "accessToken": token}
        with closing(Http(port)) as http:
            for number in numbers[writer::WRITERS_COUNT]:
                edit = {"key": f"client-of-service-{number % (LINES_COUNT // 4)}.timeout-ms", "value": str(number)}
                body = json.dumps({"edits": [edit]}).encode()
                http.ask("POST", "/nacos/v3/admin/cs/config/key", query, body, "application/json")

    with ThreadPoolExecutor(WRITERS_COUNT) as pool:
        list(pool.map(write, range(WRITERS_COUNT)))


def read_tree_seconds(node: NodeProcess) -> float:
    children = subprocess.run(["pgrep", "-P", str(node.process.pid)], capture_output=True, check=False).stdout.split()
    return sum(map(read_cpu_seconds, [node.process.pid, *map(int, children)]))


def repeat(node: NodeProcess, request: Callable[[], object]) -> float:
    """Return the seconds of one request, from as many as fit into two seconds."""
    before, end, count = read_tree_seconds(node), time.monotonic() + 2, 0
    while time.monotonic() < end:
        request()
        count += 1
    return (read_tree_seconds(node) - before) / count


def measure_table(pythons: dict[str, str]) -> str:
    """Return a column for each interpreter."""
    columns = []
    for python in pythons.values():
        with tempfile.TemporaryDirectory() as folder:
            columns.append(Bench(python, Path(folder)).measure())
    rows = [[title, *(f"{each[title] * 1000:,.2f}" for each in columns)] for title in columns[0]]
    return table(["Milliseconds of processor time", *pythons], rows)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--beside", metavar="PYTHON", help="also measure the version that this interpreter has")
    beside = parser.parse_args().beside
    print(measure_table({"nacos-core": sys.executable} | ({"beside": beside} if beside else {})))


if __name__ == "__main__":
    main()
