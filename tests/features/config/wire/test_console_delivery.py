"""The endpoints of Delivery and Gray releases hide neither clients that are behind, nor releases, nor members."""

from functools import partial
from pathlib import Path
from typing import Any

import pytest
import trio

import nacos_core
from features.config.wire.test_console_configs import CONSOLE, get, md5, new_key, publish
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts
from support.cluster_process import wait_until
from support.node_thread import NodeThread
from support.patience import PATIENCE_S
from support.wire import phrases
from support.wire.client import call_http


def poll_outdated(node: NodeThread, key: dict[str, str], held: str, ip: str = "10.6.0.1") -> None:
    """Poll with an outdated md5, and wait until Delivery lists the client."""
    form = {"Listening-Configs": "\x02".join((key["dataId"], key["groupName"], held, key["namespaceId"])) + "\x01"}
    headers = {"Long-Pulling-Timeout": "30000", "X-Forwarded-For": ip}
    assert key["dataId"] in call_http(node.port, "POST", phrases.V1_LISTEN, form=form, headers=headers).text

    def addresses() -> list[str]:
        return [each["clientIp"] for each in get(node, "config/delivery", **key)["clients"]]

    wait_until(lambda: ip in addresses(), PATIENCE_S, lambda: f"Delivery lists only {addresses()}")


def test_poll_with_an_old_md5_is_behind(node: NodeThread) -> None:
    key = new_key()
    publish(node, key, "a")
    publish(node, key, "b")
    for ip in ("10.6.0.1", "10.6.0.1", "10.6.0.2"):
        poll_outdated(node, key, md5("a"), ip)
    clients = get(node, "config/delivery", **key)["clients"]
    assert sorted((each["clientIp"], each["md5"], each["isBehind"]) for each in clients) == [
        ("10.6.0.1", md5("a"), True),
        ("10.6.0.2", md5("a"), True),
    ]
    (listed,) = get(node, "config/delivery/list", namespaceId=key["namespaceId"])["items"]
    assert (listed["clientCount"], listed["behindCount"]) == (2, 2)
    publish(node, key, "a")
    assert get(node, "config/delivery/list", namespaceId=key["namespaceId"], behind="true")["items"] == []


def test_lists_of_all_namespaces_show_gray_releases(node: NodeThread) -> None:
    key = new_key()
    publish(node, key, "a")
    publish(node, key, "b", grayPercent="20")
    poll_outdated(node, key, md5("old"))
    query = {"namespaceId": "*", "dataId": key["dataId"]}
    assert [each["grayCount"] for each in get(node, "config/delivery/list", **query)["items"]] == [1]
    assert [each["grayCount"] for each in get(node, "config/search", **query)["pageItems"]] == [1]
    assert key["dataId"] in [each["dataId"] for each in get(node, "config/gray/all", namespaceId="*")]


def test_lists_of_all_namespaces_count_only_readable_configurations(tmp_path: Path) -> None:
    with NodeThread(
        tmp_path, "--auth", "on", environment={"NACOS_CORE_ADMIN_PASSWORD": ADMINISTRATOR_PASSWORD}
    ) as node:
        accounts = Accounts(node.port)
        administrator, reader = {"accessToken": accounts.token}, {"accessToken": accounts.add("ann", dev="r")}
        for namespace in ("closed", "dev"):
            key = {"namespaceId": namespace, "groupName": "G", "dataId": "a"}
            publish(node, key | administrator, "secret")
            publish(node, key | administrator, "gray", grayPercent="5")
            form = {"Listening-Configs": f"a\x02G\x02old\x02{namespace}\x01"}
            call_http(node.port, "POST", phrases.V1_LISTEN, form=form, headers=administrator)

        def find(path: str, user: dict[str, str], **more: str) -> Any:
            return get(node, f"config/{path}", namespaceId="*", **user, **more)

        wait_until(lambda: find("delivery/list", administrator)["totalCount"] == 2, PATIENCE_S, lambda: "no polls")
        delivered, found = find("delivery/list", reader), find("search", reader, content="secret", pageSize="1")
        assert (delivered["totalCount"], found["totalCount"]) == (1, 1)
        for items in (delivered["items"], found["pageItems"], find("gray/all", reader)):
            assert [each["namespaceId"] for each in items] == ["dev"]


def test_gray_release_is_listed_without_a_formal_version(node: NodeThread) -> None:
    key = new_key()
    publish(node, key, "b", grayPercent="20")
    assert [each["dataId"] for each in get(node, "config/gray/all", namespaceId=key["namespaceId"])] == [key["dataId"]]


@pytest.mark.parametrize(
    ("steps", "author"),
    [
        ([], None),
        ([("c", {"srcUser": "ann"})], "ann"),
        ([("c", {"srcUser": "ann"}), ("c", {"srcUser": "bob", "desc": "only this"})], "ann"),
        ([("c", {"srcUser": "ann"}), ("b", {"grayPercent": "50"})], "ann"),
        ([("a", {"srcUser": "ann", "desc": "only this"})], None),
        ([("c", {"srcUser": "ann"}), ("a", {"srcUser": "bob"})], None),
        ([("b", {"srcUser": "ann"})], None),
    ],
    ids=["untouched", "changed", "then described", "then widened", "only described", "changed back", "equal"],
)
def test_gray_release_names_a_later_change_of_the_formal_content(
    node: NodeThread, steps: list[tuple[str, dict[str, str]]], author: str | None
) -> None:
    key = new_key()
    publish(node, key, "earlier")
    publish(node, key, "a")
    publish(node, key, "b", grayPercent="20")
    for content, more in steps:
        publish(node, key, content, **more)
    (release,) = get(node, "config/gray/versions", **key)
    assert (release["formalChange"] and release["formalChange"]["user"]) == author


@pytest.mark.thorough
async def test_delivery_counts_members_that_do_not_respond() -> None:
    async def count_silent(node: nacos_core.Node) -> list[Any]:
        ask = partial(call_http, int(node.address.rpartition(":")[2]), "GET", query=new_key())
        paths = (f"{CONSOLE}/config/delivery", f"{CONSOLE}/config/delivery/list")
        return [(await trio.to_thread.run_sync(ask, each)).json["data"]["silentMemberCount"] for each in paths]

    with trio.fail_after(PATIENCE_S):
        async with nacos_core.open_cluster(3) as cluster:
            leader = await cluster.leader()
            while await count_silent(leader) != [0, 0]:  # noqa: ASYNC110 - members meet without an event
                await trio.sleep(0.05)
            await cluster.kill(next(each for each in cluster.numbers if each != cluster.number_of(leader)))
            assert await count_silent(leader) == [1, 1]
