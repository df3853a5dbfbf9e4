"""Unmodified Spring Boot applications with Spring Cloud Alibaba register, call each other by name and follow changes of
their configuration.
"""

import json
import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any
from urllib.parse import urlencode
from urllib.request import Request, urlopen

import pytest

from harness import NOTIFY_TIMEOUT_S, ClientKind, unique
from java_build import TOOLCHAIN, build_spring
from scenarios import wait_until
from spring_application import ENDED_BY_SIGTERM, SpringApplication
from support.node_process import NodeProcess
from support.patience import PATIENCE_S

PASSWORD = "correct horse"
PROVIDER, CONSUMER = "provider", "consumer"

pytestmark = [pytest.mark.sdk, pytest.mark.slow, pytest.mark.timeout(600)]  # the first test builds the program


@dataclass(frozen=True)
class Environment:
    """The version of Spring Boot, and the login, namespace and group of the applications."""

    line: str
    guarded: bool
    namespace: str = ""
    group: str = "DEFAULT_GROUP"

    def __str__(self) -> str:
        return f"{self.line}-{'guarded' if self.guarded else 'open'}"

    @property
    def kind(self) -> ClientKind:
        return ClientKind(name=f"spring-{self.line}", toolchain=TOOLCHAIN, build=partial(build_spring, self.line))

    @property
    def settings(self) -> dict[str, str]:
        cloud = "spring.cloud.nacos"
        login = {f"{cloud}.username": "nacos", f"{cloud}.password": PASSWORD} if self.guarded else {}
        found = {"namespace": self.namespace, "group": self.group}
        return login | {f"{cloud}.{what}.{name}": found[name] for what in ("config", "discovery") for name in found}


PLACES = [
    Environment("boot3", guarded=False),
    Environment("boot3", guarded=True, namespace="shop", group="fruit"),
    Environment("boot4", guarded=True),
]


@dataclass
class Shop:
    """A node and the applications that use it."""

    place: Environment
    command: list[str]
    node: NodeProcess
    folder: Path
    applications: list[SpringApplication] = field(default_factory=list)
    token: str = ""

    def ask(self, method: str, path: str, **fields: str) -> Any:
        """Send a request as administrator and return the response."""
        query = urlencode({"groupName": self.place.group, "accessToken": self.token} | fields)
        in_body = method == "POST"
        url = f"http://{self.node.address}/nacos/v3/{path}" + ("" if in_body else f"?{query}")
        with urlopen(Request(url, query.encode() if in_body else None, method=method), timeout=60) as answer:
            return json.loads(answer.read())

    def open(self) -> None:
        """Log in and create the namespace and the configurations that the applications need."""
        if self.place.guarded:
            self.token = self.ask("POST", "auth/user/login", username="nacos", password=PASSWORD)["accessToken"]
        if self.place.namespace:
            name = self.place.namespace
            self.ask("POST", "admin/core/namespace", namespaceId=name, namespaceName=name)
        for application in (PROVIDER, CONSUMER):
            self.publish(application, "first")

    def publish(self, application: str, setting: str) -> None:
        named = {"namespaceId": self.place.namespace, "dataId": f"{application}.yaml", "type": "yaml"}
        published = self.ask("POST", "admin/cs/config", content=f"test:\n  setting: {setting}\n", **named)
        assert published["data"] is True

    def start(self, name: str, greeting: str) -> SpringApplication:
        """Start an application; call `wait_ready` before using it."""
        settings = {"spring.application.name": name, "greeting": greeting}
        settings |= {"spring.cloud.nacos.server-addr": self.node.address} | self.place.settings
        started = SpringApplication(self.command, self.folder / greeting, settings)
        self.applications.append(started)
        return started

    def listed(self, name: str) -> dict[int, Any]:
        """Return the instances of a service by port."""
        named = {"namespaceId": self.place.namespace, "serviceName": name}
        return {one["port"]: one for one in self.ask("GET", "admin/ns/instance/list", **named)["data"]}

    def is_registered_anew(self, name: str) -> bool:
        """Return whether the connections of all instances are open, not only remembered from the last run."""
        path = "admin/core/distro/consistency"
        publishers = self.ask("GET", path, namespaceId=self.place.namespace, serviceName=name)["data"]["publishers"]
        return all("is gone" not in each["why"] for each in publishers)


@dataclass(frozen=True)
class RunningShop:
    """A shop with a provider of greetings and a consumer that calls it."""

    shop: Shop
    provider: SpringApplication
    consumer: SpringApplication

    def greetings(self, times: int = 4) -> set[str]:
        """Let the consumer call the provider by name `times` times, and return the different greetings."""
        return {self.consumer.ask(f"/call/{PROVIDER}")["greeting"] for _ in range(times)}


@pytest.fixture(scope="module", params=PLACES, ids=str)
def opened(
    request: pytest.FixtureRequest,
    command_of: Callable[[ClientKind], list[str]],
    tmp_path_factory: pytest.TempPathFactory,
) -> Iterator[RunningShop]:
    place: Environment = request.param
    command, folder = command_of(place.kind), tmp_path_factory.mktemp(str(place))
    guard = ("--auth", "on") if place.guarded else ()
    with NodeProcess(folder / "node", *guard, environment={"NACOS_CORE_ADMIN_PASSWORD": PASSWORD}) as node:
        shop = Shop(place, command, node, folder)
        try:
            shop.open()
            started = shop.start(PROVIDER, "hello"), shop.start(CONSUMER, "nobody asks me")
            yield RunningShop(shop, *(one.wait_ready() for one in started))
        finally:
            for application in shop.applications:
                application.close()


def test_applications_are_registered_with_their_metadata(opened: RunningShop) -> None:
    for name, application, greeting in (
        (PROVIDER, opened.provider, "hello"),
        (CONSUMER, opened.consumer, "nobody asks me"),
    ):
        [instance] = opened.shop.listed(name).values()
        assert (instance["ip"], instance["port"]) == ("127.0.0.1", application.port)
        assert (instance["healthy"], instance["enabled"], instance["ephemeral"]) == (True, True, True)
        assert instance["metadata"] == {"preserved.register.source": "SPRING_CLOUD", "greeting": greeting}


def test_service_is_called_by_name(opened: RunningShop) -> None:
    assert opened.greetings() == {"hello"}
    assert opened.consumer.ask(f"/found/{PROVIDER}") == [opened.provider.port]


def has_setting(application: SpringApplication, setting: str) -> bool:
    """Return whether both beans have the setting: the one that is created again and the one that is updated."""
    return bool(application.ask("/settings") == {"refreshed": setting, "bound": setting})


def test_configuration_change_needs_no_restart(opened: RunningShop) -> None:
    application = opened.consumer
    life, setting = application.ask("/life"), unique("changed")
    opened.shop.publish(CONSUMER, setting)
    wait_until(lambda: has_setting(application, setting), NOTIFY_TIMEOUT_S, "the new setting")
    assert application.ask("/life") == life
    assert has_setting(opened.provider, "first"), "other applications keep their setting"


def test_second_instance_is_called_until_it_ends(opened: RunningShop) -> None:
    first, consumer, found = opened.provider, opened.consumer, f"/found/{PROVIDER}"
    second = opened.shop.start(PROVIDER, "good day").wait_ready()
    both = sorted([first.port, second.port])
    wait_until(lambda: consumer.ask(found) == both, NOTIFY_TIMEOUT_S, "the consumer finds the second instance")
    assert opened.greetings() == {"hello", "good day"}
    assert second.end() == ENDED_BY_SIGTERM
    assert opened.shop.listed(PROVIDER).keys() == {first.port}
    assert "De-registration finished" in second.log()
    assert "ERR_NACOS" not in second.log(), "the SDK logs this if the server refuses a request"
    wait_until(
        lambda: consumer.ask(found) == [first.port],
        NOTIFY_TIMEOUT_S,
        "the consumer no longer finds the second instance",
    )
    assert opened.greetings() == {"hello"}


def test_applications_log_no_errors(opened: RunningShop) -> None:
    for application in (opened.provider, opened.consumer):
        logged = application.log()
        assert "register finished" in logged, "the log must not be empty"
        assert re.findall(r"^.* ERROR .*| WARN .* (?:com\.alibaba|c\.a)\..*", logged, re.MULTILINE) == []


def test_applications_recover_from_a_server_crash(opened: RunningShop) -> None:
    shop, provider, consumer = opened.shop, opened.provider, opened.consumer
    lives = provider.ask("/life"), consumer.ask("/life")
    shop.node.kill()
    shop.node.start()

    assert [list(shop.listed(name)) for name in (PROVIDER, CONSUMER)] == [[provider.port], [consumer.port]]
    for name in (PROVIDER, CONSUMER):
        wait_until(lambda name=name: shop.is_registered_anew(name), PATIENCE_S, f"{name} is registered again")
    wait_until(lambda: opened.greetings() == {"hello"}, PATIENCE_S, "the provider is called by its name")
    setting = unique("later")
    shop.publish(PROVIDER, setting)
    wait_until(lambda: has_setting(provider, setting), PATIENCE_S, "the new setting")
    assert (provider.ask("/life"), consumer.ask("/life")) == lives


def test_application_is_removed_even_after_a_config_change(opened: RunningShop) -> None:
    """With Spring Boot 4, the application then skips the deregistration, so only the closed connection removes it."""
    application, setting = opened.consumer, unique("last")
    opened.shop.publish(CONSUMER, setting)
    wait_until(lambda: has_setting(application, setting), NOTIFY_TIMEOUT_S, "the new setting")
    assert application.end() == ENDED_BY_SIGTERM
    wait_until(lambda: opened.shop.listed(CONSUMER) == {}, NOTIFY_TIMEOUT_S, "the instance is removed")
