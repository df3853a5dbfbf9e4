"""A Dubbo consumer calls providers, with the server as registry, metadata centre and configuration centre."""

from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor, wait

import pytest

from framework_site import Site, open_site
from harness import START_TIMEOUT_S, Client
from scenarios import wait_until
from support.guide_hook import finish_hook, start_hook
from support.patience import PATIENCE_S
from support.ports import free_ports

pytestmark = [pytest.mark.sdk, pytest.mark.slow]
INTERFACE = "shop.Greeter"
CONDITION_RULE = """
configVersion: v3.0
scope: service
key: shop.Greeter
force: true
runtime: true
conditions: ["method=greet => port={port}"]
"""
TAG_RULE = """
key: shop
enabled: true
force: true
runtime: true
tags: [{{name: gray, addresses: ["[*:*:*:*:*:*:*:*]:{port}"]}}]
"""
"""Any host with this port. Dubbo compares loopback addresses only with patterns for IPv6."""


class Shop:
    """Two providers of the application "shop", and a consumer. Each test leaves them as it found them."""

    def __init__(self, site: Site, mode: str) -> None:
        self.site = site
        self.mode = mode
        self.service = f"providers:{INTERFACE}::" if mode == "interface" else "shop"
        self._environment = {"DUBBO_MODE": mode} if mode else {}
        site.publish("dubbo.properties", "dubbo", "shop.greeting=welcome")
        self.ports = sorted(free_ports(2))
        self.providers = [site.start(**self._environment) for _ in self.ports]
        starts = [
            each.send("provide", application="shop", port=port)
            for each, port in zip(self.providers, self.ports, strict=True)
        ]
        self.consumer = site.start(**self._environment)
        assert all(each.answer(start, START_TIMEOUT_S) for each, start in zip(self.providers, starts, strict=True))
        assert self.consumer.answer(self.consumer.send("consume"), START_TIMEOUT_S)
        self.wait_answering(*self.ports)

    def provide(self, application: str, port: int) -> Client:
        provider = self.site.start(**self._environment)
        assert provider.call("provide", application=application, port=port)
        return provider

    def answering(self, **tag: str) -> set[int]:
        """Call the service often enough to reach every provider, and return their ports."""
        return {int(self.consumer.call("greet", **tag).rpartition(" ")[2]) for _ in range(12)}

    def wait_answering(self, *ports: int) -> None:
        wait_until(lambda: self.answering() == set(ports), PATIENCE_S, f"calls reach exactly {ports}")


@pytest.fixture(scope="module", params=["", "instance", "interface"], ids=lambda mode: mode or "defaults")
def shop(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shop]:
    mode, folder = request.param, tmp_path_factory.mktemp("dubbo")
    with open_site("dubbo", "DubboApplication", folder, is_guarded=mode == "instance") as site:
        yield Shop(site, mode)


def test_consumer_calls_providers_that_read_their_settings(shop: Shop) -> None:
    assert shop.site.listed(shop.service) == shop.ports
    assert {shop.consumer.call("greet") for _ in range(12)} == {f"welcome from {port}" for port in shop.ports}


def test_providers_store_their_metadata(shop: Shop) -> None:
    definition = f"{INTERFACE}:::provider:shop"
    wait_until(lambda: '"greet"' in shop.site.read(definition, "dubbo"), PATIENCE_S, "the service definition")
    if shop.mode != "interface":
        assert shop.site.read(INTERFACE, "mapping") == "shop"


def test_condition_rule_routes_calls_until_it_is_removed(shop: Shop) -> None:
    rule = (f"{INTERFACE}::.condition-router", "dubbo")
    shop.site.publish(*rule, CONDITION_RULE.format(port=shop.ports[1]))
    shop.wait_answering(shop.ports[1])
    shop.site.remove(*rule)
    shop.wait_answering(*shop.ports)


def test_tag_rule_reserves_a_provider_for_tagged_calls(shop: Shop) -> None:
    gray, usual = shop.ports
    shop.site.publish("shop.tag-router", "dubbo", TAG_RULE.format(port=gray))
    shop.wait_answering(usual)
    assert shop.answering(tag="gray") == {gray}
    shop.site.remove("shop.tag-router", "dubbo")
    shop.wait_answering(*shop.ports)


def test_killed_provider_is_removed_until_it_returns(shop: Shop) -> None:
    kept, killed = shop.ports
    shop.providers[1].kill()
    wait_until(lambda: shop.site.listed(shop.service) == [kept], PATIENCE_S, "the instance is removed")
    shop.wait_answering(kept)
    shop.providers[1] = shop.provide("shop", killed)
    shop.wait_answering(*shop.ports)


def test_no_call_fails_during_a_crash_of_the_server(shop: Shop) -> None:
    def is_registered_anew() -> bool:
        publishers = shop.site.ask("GET", "core/distro/consistency", serviceName=shop.service)["publishers"]
        return sum("is gone" not in each["why"] for each in publishers) == len(shop.ports)

    def restart() -> None:
        shop.site.node.start()
        wait_until(is_registered_anew, PATIENCE_S, "the providers register again")

    shop.site.node.kill()
    assert shop.answering() == set(shop.ports)
    with ThreadPoolExecutor() as pool:
        restarted = pool.submit(restart)
        while not wait([restarted], timeout=0.1).done:
            assert shop.answering()
        restarted.result()
    shop.wait_answering(*shop.ports)


def test_second_application_is_called_until_it_shuts_down(shop: Shop) -> None:
    [port] = free_ports(1)
    outlet = shop.provide("outlet", port)
    shop.wait_answering(*shop.ports, port)
    outlet.close()
    service = shop.service if shop.mode == "interface" else "outlet"
    wait_until(lambda: port not in shop.site.listed(service), PATIENCE_S, "the instance is removed")
    shop.wait_answering(*shop.ports)


def test_no_call_fails_while_the_hook_replaces_every_provider(tmp_path) -> None:
    """One consumer discovers the application, and the other its interface."""
    with open_site("dubbo", "DubboApplication", tmp_path, is_guarded=False) as site, ThreadPoolExecutor() as pool:
        shop, by_interface = Shop(site, ""), site.start(DUBBO_MODE="interface")
        assert by_interface.answer(by_interface.send("consume"), START_TIMEOUT_S)

        def replace_all() -> None:
            for old, port, new_port in zip(shop.providers, shop.ports, free_ports(2), strict=True):
                (ip,) = {each["ip"] for each in site.ask("GET", "ns/instance/list", serviceName="shop")}
                shop.provide("shop", new_port)
                report = finish_hook(start_hook(site.node.address, ip, port, cache_seconds=10))
                assert {name for *_, name in report["services"]} == {"shop", f"providers:{INTERFACE}::"}
                old.kill()

        replacing, answers = pool.submit(replace_all), Counter()
        while not wait([replacing], timeout=0.02).done:
            answers.update((each, each.call("greet")) for each in (shop.consumer, by_interface))
        replacing.result()
        answers.update((each, each.call("greet")) for each in (shop.consumer, by_interface) * 12)
        assert len(answers) == 2 * 4, "each consumer has reached the old and the new providers"
        assert site.ask("GET", "ns/attention")["services"] == []
        callers = site.ask("GET", "ns/callers", serviceName=f"providers:{INTERFACE}::")["callers"]
        assert "shop" not in [each["name"] for each in callers]
