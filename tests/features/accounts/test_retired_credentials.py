"""A retired password never returns, and a revocation names the members that it has missed."""

import json
from pathlib import Path

import pytest
import trio

from nacos_core.common.names import RECEIPT_HEADER
from support.accounts import AUTH, Accounts
from support.distro_nodes import NAMES, Nodes, play
from support.forks import run_command
from support.node_thread import NodeThread
from support.rollout_fleet import Fleet
from support.rollout_fleet import call_http as send
from support.wire.client import call_http

FIRST, SECOND, THIRD = "plum-river-lantern", "maple-harbor-violin", "cedar-window-anchor"


def list_working(node: NodeThread, *passwords: str) -> list[str]:
    form = {"username": "nacos"}
    answers = {it: call_http(node.port, "POST", f"{AUTH}/user/login", form=form | {"password": it}) for it in passwords}
    return [password for password, answer in answers.items() if answer.status == 200]


def rotate(node: NodeThread, present: str, new: str) -> None:
    Accounts(node.port, present).do("POST", "user/rotate", username="nacos", newPassword=new)
    Accounts(node.port, new).do("POST", "user/retire", username="nacos")


def test_first_password_stays_retired_after_many_rotations(tmp_path: Path) -> None:
    passwords = [FIRST, *(f"{SECOND}-{number}" for number in range(10))]
    with NodeThread(tmp_path, admin_password=FIRST) as node:
        for present, new in zip(passwords, passwords[1:], strict=False):  # noqa: RUF007
            rotate(node, present, new)
    with node:
        assert list_working(node, FIRST, passwords[-1]) == [passwords[-1]]


def test_rotation_retires_all_earlier_passwords(tmp_path: Path) -> None:
    for password in (FIRST, SECOND, FIRST, SECOND):
        with NodeThread(tmp_path, admin_password=password) as node:
            assert list_working(node, FIRST, SECOND) == [password], "a variable may undo the change of a variable"
    with node:
        rotate(node, SECOND, THIRD)
    with NodeThread(tmp_path, admin_password=FIRST) as node:
        assert list_working(node, FIRST, SECOND, THIRD) == [THIRD]


def test_variable_does_not_undo_the_change_of_a_person(tmp_path: Path) -> None:
    with NodeThread(tmp_path, admin_password=FIRST) as outdated:
        pass
    with NodeThread(tmp_path, "--auth", "on") as node:
        Accounts(node.port, FIRST).do("PUT", "user", username="nacos", newPassword=SECOND)
    with outdated:
        assert list_working(outdated, FIRST, SECOND) == [SECOND]


@pytest.mark.parametrize("line", ["user add ann", "user password bob", "user rotate bob"])
def test_short_password_is_only_for_the_routes_of_nacos(tmp_path: Path, line: str) -> None:
    with NodeThread(tmp_path, admin_password=FIRST) as node:
        Accounts(node.port, FIRST).do("POST", "user", username="bob", password="1")
        variables = {"NACOS_CORE_SERVER": node.url, "NACOS_CORE_ADMIN_PASSWORD": FIRST}
        refused = run_command(line.split(), tmp_path, variables | {"NACOS_CORE_NEW_PASSWORD": "1234567"})
        assert (bool(refused.returncode), "at least 8 characters" in refused.stderr) == (True, True)
        assert run_command(line.split(), tmp_path, variables | {"NACOS_CORE_NEW_PASSWORD": "12345678"}).returncode == 0


def test_revocation_names_the_member_that_has_missed_it() -> None:
    async def story(nodes: Nodes) -> None:
        cut_off, _, leader = sorted(NAMES, key=lambda name: nodes[name].raft.is_leader)

        async def remove(user: str) -> list[str]:
            async with Fleet(nodes, None).connect(leader, "10.0.0.1") as stream:
                headers = f"username: nacos\r\npassword: {FIRST}\r\n{RECEIPT_HEADER}: 2500\r\n"
                await send(stream, "POST", f"{AUTH}/user", {"username": user, "password": SECOND}, headers)
                _, text = await send(stream, "DELETE", f"{AUTH}/user", {"username": user}, headers)
            return list(json.loads(text)["change"].get("warnings", []))

        assert await remove("ann") == []
        nodes.isolate(cut_off)
        await trio.sleep(5)
        (warning,) = await remove("bob")
        assert warning.startswith(f"{cut_off}:8848 may still accept")

    play(story, {"auth": "on", "admin_password": FIRST})
