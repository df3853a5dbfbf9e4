"""The first login at a new cluster."""

import pytest

from nacos_core.features.accounts.state import Accounts
from nacos_core.features.accounts.tasks.administrator import AdministratorPassword
from support.distro_nodes import NAMES, Nodes, play
from support.rollout_fleet import Fleet, call_http

LOGIN = {"username": "nacos", "password": "password of the tests"}
SETTINGS = {"auth": "on", "admin_password": LOGIN["password"]}


def test_member_is_ready_only_with_an_administrator(monkeypatch: pytest.MonkeyPatch) -> None:
    known = []

    def on_ready(self: Nodes, process, nursery) -> None:
        known.append(process.node.state_machine[Accounts].administrator is not None)

    async def story(nodes: Nodes) -> None:
        assert known == [True] * len(NAMES)

    monkeypatch.setattr(Nodes, "on_ready", on_ready)
    play(story, SETTINGS)


@pytest.mark.thorough
def test_member_under_a_leader_without_authentication_starts_and_explains(monkeypatch: pytest.MonkeyPatch) -> None:
    """Otherwise a rolling restart that turns authentication on would never reach the leader."""

    async def set_nothing(self: AdministratorPassword) -> None:
        pass

    async def story(nodes: Nodes) -> None:
        async with Fleet(nodes, None).connect("n1", "10.0.0.1") as stream:
            status, text = await call_http(stream, "POST", "/nacos/v1/auth/login", LOGIN)
        assert (status, "administrator's password" in text) == (503, True)

    monkeypatch.setattr(AdministratorPassword, "_run", set_nothing)
    play(story, SETTINGS)
