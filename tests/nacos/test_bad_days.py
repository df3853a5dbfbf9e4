"""The Python client while Nacos restarts or withdraws a permission."""

import logging
from collections.abc import Callable
from contextlib import ExitStack
from typing import TYPE_CHECKING, Any

import pytest

from support.patience import PATIENCE_S, wait_until

if TYPE_CHECKING:
    from support.client_clock import ClientClock
    from support.nacos_target import Nacos

pytestmark = pytest.mark.live


def wait_for(states: Any, holds: Callable[[Any], bool]) -> None:
    while not holds(states.next(timeout_seconds=PATIENCE_S)):
        pass


def count_lines(caplog: pytest.LogCaptureFixture) -> tuple[int, int]:
    """Return the numbers of warnings and of recoveries."""
    records = [each for each in list(caplog.records) if each.name.startswith("nacos_core.client")]
    recoveries = [each for each in records if "up to date again" in each.getMessage()]
    return sum(each.levelno >= logging.WARNING for each in records), len(recoveries)


@pytest.mark.with_restart
def test_clients_repair_everything_after_a_restart(nacos: Nacos, caplog: pytest.LogCaptureFixture) -> None:
    """The providers return at different moments, so the pushes of Nacos overtake its differences for the watch."""
    caplog.set_level(logging.INFO, "nacos_core.client")
    with ExitStack() as stack:
        client, *providers = (stack.enter_context(nacos.connect()) for _ in range(5))
        names = stack.enter_context(client.naming.watch("web*"))
        for port, provider in enumerate(providers, 1):
            provider.naming.register(f"web{port}", "127.0.0.1", port)
            provider.naming.register("db", "127.0.0.1", port)
        client.config.publish("a.yaml", "fee: 1")
        events: list[object] = []
        settings = client.config.live("a.yaml", dict, optional=True, on_change=events.append, on_error=events.append)
        configs = stack.enter_context(client.config.watch("a.yaml"))
        services = stack.enter_context(client.naming.subscribe("db"))
        wait_for(names, lambda found: len(found) == 4)

        with nacos.restart():
            wait_until(lambda: settings.is_stale and count_lines(caplog) == (5, 0))
        wait_until(lambda: count_lines(caplog) == (5, 5))
        assert (settings.is_stale, events) == (False, []), "the configuration has never looked missing"

        providers[0].config.publish("a.yaml", "fee: 2")
        providers[0].naming.register("web5", "127.0.0.1", 5)
        providers[0].naming.register("db", "127.0.0.1", 5)
        wait_for(configs, lambda found: found.content == "fee: 2")
        wait_for(services, lambda found: len(found.hosts) == 5)
        wait_for(names, lambda found: len(found) == 5)
        wait_until(lambda: events)
        assert (events, count_lines(caplog)) == ([{"fee": 2}], (5, 5))


@pytest.mark.with_login
@pytest.mark.thorough
def test_settings_are_stale_without_the_permission(
    nacos: Nacos, caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch, client_clock: ClientClock
) -> None:
    caplog.set_level(logging.INFO, "nacos_core.client")
    monkeypatch.setenv("NACOS_CORE_NEW_PASSWORD", "first-password")
    user, role = nacos.unique("ann"), nacos.unique("devs")
    permission = role, f"{nacos.namespace}:*:*", "r"
    for command in (("user", "add", user), ("role", "add", role, user), ("permission", "add", *permission)):
        assert nacos.run(*command).code == 0
    with nacos.connect(username=user, password="first-password") as client, nacos.connect() as administrator:
        settings = client.config.live(["a.yaml", "b.yaml"], dict, optional=True)
        assert not settings.is_stale
        assert nacos.run("permission", "remove", *permission).code == 0
        client_clock.skip_until(lambda: settings.is_stale)
        administrator.config.publish("a.yaml", "fee: 2")
        assert nacos.run("permission", "add", *permission).code == 0
        client_clock.skip_until(lambda: settings.value == {"fee": 2} and not settings.is_stale)
        assert count_lines(caplog) == (1, 1)
