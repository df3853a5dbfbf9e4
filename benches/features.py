"""Time the features that ``waits.py`` leaves out, each with a small and a large input. It takes a minute, on Linux."""

import argparse
import http.server
import json
import logging
import threading
from collections.abc import Callable, Iterator
from itertools import count
from typing import Any
from urllib.parse import urlencode
from urllib.request import urlopen

import httpx2
from pydantic_settings import BaseSettings

import nacos_core
from cluster_nodes import GROUP, Node
from compare_report import table
from nacos_core.client.blocking import BlockingClient
from nacos_core.integrations.httpx import ServiceTransport
from nacos_core.integrations.pydantic import ConfigSource
from waits import Receiver, register_persistent
from waits_tools import PASSWORD, Action, accept_all, command, make_content, run_node, time_processor

type Actions = Iterator[tuple[str, Action, int]]
"""Titles, actions, and how often to call them."""

NAME = "orders.yaml"
LOGIN = {"username": "nacos", "password": PASSWORD}


def post(node: Node, path: str, **fields: object) -> Any:
    with urlopen(f"http://{node.address.http}/nacos/v3/{path}", urlencode(fields).encode()) as response:
        return json.load(response)


def list_content_actions(node: Node, client: BlockingClient, size_bytes: int) -> Actions:
    text, numbers = make_content("yaml", size_bytes), count(1)

    class Settings(BaseSettings, extra="ignore"):
        release: int

        @classmethod
        def settings_customise_sources(cls, settings_cls: type[BaseSettings], *_: Any, **others: Any) -> Any:
            return (ConfigSource(settings_cls, client, NAME),)

    def edit() -> str:
        return text.replace("0", str(next(numbers)), 1)

    def foresee(_: int) -> None:
        post(
            node, f"console/forecast/admin/cs/config?accessToken={token}", dataId=NAME, groupName=GROUP, content=edit()
        )

    def release(_: int) -> None:
        client.gray.start(NAME, edit(), percent=10)
        client.gray.stop(NAME)

    def review(_: int) -> None:
        change = client.config.set(NAME, edit(), review="Please check")
        client.changes.review(change)
        client.changes.withdraw(change)

    def publish_prompt(number: int) -> None:
        (file := node.folder / "greeting.txt").write_text(edit())
        client.ai.publish("prompt", file, name="greeting", version=f"1.0.{number}")

    token = post(node, "auth/user/login", **LOGIN)["accessToken"]
    client.namespaces.create("next")
    with nacos_core.connect(node.address.http, namespace="next", **LOGIN) as other:
        other.config.publish(NAME, edit(), type="yaml")
    yield "a login", lambda _: post(node, "auth/user/login", **LOGIN), 3
    yield "`config.set`", lambda _: client.config.set(NAME, edit()), 8
    first = next(iter(client.config.history(NAME))).id
    yield "the console's forecast of a write", foresee, 8
    yield "`config.diff`", lambda _: client.config.diff(NAME, first), 8
    yield "`config.history`", lambda _: list(client.config.history(NAME)), 8
    yield "`changes.list` with keys", lambda _: list(client.changes.list(with_keys=True)), 4
    yield "`config.set` and `changes.undo`", lambda _: client.changes.undo(client.config.set(NAME, edit())), 4
    yield "`keys.get`", lambda _: client.keys.get(NAME, "release"), 8
    yield "`keys.list`", lambda _: list(client.keys.list(NAME)), 4
    yield "`keys.set` of a new key", lambda it: client.keys.set(NAME, f"extra{it}", 1), 4
    yield "`keys.remove`", lambda it: client.keys.remove(NAME, f"extra{it}"), 4
    yield (
        "`config.set` and `config.promote` of a key",
        lambda _: (client.config.set(NAME, edit()), client.config.promote(NAME, ["release"], source="next")),
        3,
    )
    yield "a review: request, read, withdraw", review, 4
    yield "a rollout: start, abort", lambda _: client.changes.abort(client.config.set(NAME, edit(), steps=[10, 100])), 4
    yield "a gray release: start, stop", release, 4
    client.values.set("release", "0")
    client.config.set("template.yaml", text.replace("0", "${{ release }}", 1), values=True)
    yield "`values.set` with one template", lambda it: client.values.set("release", str(it + 1)), 8
    yield "`Settings()` of pydantic with a `ConfigSource`", lambda _: Settings(), 20
    yield "`ai.publish` of a prompt", publish_prompt, 4
    yield "`ai.read`", lambda _: client.ai.read("prompt", "greeting"), 8


def list_folder_actions(node: Node, files_count: int) -> Actions:
    """Each call writes a folder of its own, because the second apply of a folder changes nothing."""
    for number in range(2):
        (folder := node.folder / f"git{number}" / "configs" / f"G{number}").mkdir(parents=True)
        for each in range(files_count if number else 1):
            (folder / f"{each}.yaml").write_text(make_content("yaml", 1500, each))
    yield "first `config apply`", command(node.address.http, "config", "apply", node.folder / "git{}", "--yes"), 1


def list_site_actions(node: Node, client: BlockingClient, size: int) -> Actions:
    def run(*words: object) -> Action:
        return command(node.address.http, *words)

    def lock(_: int) -> None:
        with client.locks.hold("job"):
            pass

    yield from list_folder_actions(node, size)
    yield "`config export --folder`", run("config", "export", "--folder", node.folder / "out{}", "--reveal"), 1
    client.config.export_archive(archive := node.folder / "all.zip")
    for number in range(2):
        client.namespaces.create(f"copy{number}")
    yield "`config import`", run("config", "import", archive, "-n", "copy{}"), 1
    yield "`backups.save`", lambda it: client.backups.save(node.folder / f"{it}.backup"), 2
    yield "`config.list` by content", lambda _: list(client.config.list(content="*ledger-7*")), 4
    yield "`changes.list`", lambda _: list(client.changes.list()), 4
    yield "`locks.hold`", lock, 50
    with accept_all(lambda it: it.close()) as port, http.server.HTTPServer(("127.0.0.1", 0), Receiver) as receiver:
        threading.Thread(target=receiver.serve_forever, daemon=True).start()
        client.naming.register("prices", "127.0.0.1", receiver.server_port)
        with httpx2.Client(transport=ServiceTransport(client)) as caller:
            yield "a call by service name", lambda _: caller.post("http://prices/", content=b"1"), 50
        receiver.shutdown()
        client.naming.register_batch("wide", [nacos_core.Instance(ip="127.0.0.1", port=it + 1) for it in range(size)])
        yield "`naming.list`", lambda _: client.naming.list("wide"), 10
        yield "`naming.history`", lambda _: client.naming.history("wide"), 10
        register_persistent(node, port, size)
        yield "`naming.services`", lambda _: client.naming.services(), 4
        yield "`cluster.overview`, as the console's first page", lambda _: client.cluster.overview(), 4
        yield "`status`", run("status"), 1


def measure_contents(size_bytes: int) -> dict[str, float]:
    with (
        run_node("--auth", "on") as node,
        nacos_core.connect(node.address.http, request_timeout_seconds=60, **LOGIN) as client,
    ):
        return measure(node, list_content_actions(node, client, size_bytes))


def measure_site(size: int) -> dict[str, float]:
    with run_node() as node, nacos_core.connect(node.address.http, request_timeout_seconds=60) as client:
        return measure(node, list_site_actions(node, client, size))


def measure_checked(size: int) -> dict[str, float]:
    with (
        http.server.HTTPServer(("127.0.0.1", 0), Receiver) as receiver,
        run_node("--config-validation", "error", "--webhook-networks", "127.0.0.1/32") as node,
        nacos_core.connect(node.address.http) as client,
    ):
        threading.Thread(target=receiver.serve_forever, daemon=True).start()
        client.webhooks.create("receiver", f"http://127.0.0.1:{receiver.server_port}/", events=["config.changed"])
        ((title, apply, _),) = list_folder_actions(node, size)
        ms = time_processor(apply, 1, node, settle_seconds=size / 400)
        receiver.shutdown()
        return {f"{title} with validation and a webhook": ms}


def measure(node: Node, actions: Actions) -> dict[str, float]:
    return {title: time_processor(action, calls_count, node) for title, action, calls_count in actions}


PARTS: dict[str, tuple[Callable[[int], dict[str, float]], tuple[int, int], str]] = {
    "contents": (measure_contents, (1000, 100_000), "1 KB · 100 KB"),
    "site": (measure_site, (10, 1000), "10 · 1,000 items"),
    "checked": (measure_checked, (10, 1000), "10 · 1,000 items"),
}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", choices=PARTS, help="one part of the table")
    logging.disable(logging.WARNING)  # the client advises people
    rows, only = list[list[str]](), parser.parse_args().only
    for measure_part, sizes, label in [PARTS[only]] if only else PARTS.values():
        small, large = (measure_part(each) for each in sizes)
        rows += ([title, label, f"{ms:,.1f}", f"{large[title]:,.1f}"] for title, ms in small.items())
    print(table(["Operation", "Inputs", "Small: CPU ms", "Large: CPU ms"], rows))


if __name__ == "__main__":
    main()
