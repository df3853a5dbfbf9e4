"""On the ordinary site, an apply in steps has one fatal configuration. No service loses all its instances."""

import hashlib
import re
from contextlib import ExitStack

import pytest

from support.accounts import ADMINISTRATOR_PASSWORD, Accounts
from support.commands import Commands
from support.discovery_clients import instance
from support.ordinary_site import SERVICE_SIZES, open_site
from support.patience import wait_until
from support.reviews import User
from support.wire.client import GrpcConnection

pytestmark = [pytest.mark.process, pytest.mark.thorough]
SIZES = {f"service-of-{size}": size for size in SERVICE_SIZES} | {"dubbo": 2, "workers": 2}


class Process:
    """It listens to the configuration of its service and to a common one, and ends when one is fatal for it."""

    def __init__(self, node, token, service, ip):
        self.service, self.is_alive, self._headers = service, True, {"accessToken": token}
        self.connection = GrpcConnection(node.grpc_port)
        self.connection.set_up(client_ip=ip)
        for name in (service, *(f"providers:shop.Api{number}::" for number in range(10 * (service == "dubbo")))):
            self._call(
                "InstanceRequest", namespace="prod", serviceName=name, type="registerInstance", instance=instance(ip)
            )
        self._read()

    def work(self):
        self._call("HealthCheckRequest")
        if self.connection.pushes:
            self.connection.pushes.clear()
            self._read()

    def _read(self):
        for name in (self.service, "common"):
            key = {"tenant": "prod", "group": "DEFAULT_GROUP", "dataId": f"{name}.yaml"}
            content = self._call("ConfigQueryRequest", **key)["content"]
            if f"fatal: {self.service}\n" in content:
                self.is_alive = False
                self.connection.close()
                return
            known = key | {"md5": hashlib.md5(content.encode()).hexdigest()}
            self._call("ConfigBatchListenRequest", listen=True, configListenContexts=[known])

    def _call(self, kind, **body):
        return self.connection.call(kind, body, self._headers).body


@pytest.mark.timeout(900)
@pytest.mark.parametrize(("members_count", "applies_count"), [(1, 1), pytest.param(3, 12, marks=pytest.mark.slow)])
def test_no_service_loses_all_its_instances(tmp_path, members_count, applies_count):
    with open_site(tmp_path / "site", members_count=members_count) as site:
        site.age(days=30)
        configs = tmp_path / "git/namespaces/prod/configs"
        configs.mkdir(parents=True)
        pipeline = Commands(site.cluster.members, "--username", "programs", "--password", "password of programs")
        reviewer = Commands(site.cluster.members, "--username", "nacos", "--password", ADMINISTRATOR_PASSWORD)
        accounts = Accounts(site.port)
        outsider = User(site.port, accounts.add("outsider"))
        accounts.permit("outsider", "prod:*:config/service-of-50.yaml", "r")

        def apply(contents, *options):
            for name, content in contents.items():
                (configs / f"{name}.yaml").write_text(content)
            said = pipeline.ok("config", "apply", tmp_path / "git", "--review", "release", *options)
            id = re.findall(r"change-\d+", said)[-1]
            return id, said + reviewer.ok("changes", "approve", id, "--revision", 1)

        def start(stack, service, ip):
            process = Process(site.chance.choice(site.cluster.nodes), site.user("programs").token, service, ip)
            stack.enter_context(process.connection)
            return process

        def follow(id, processes):
            def has_ended():
                for each in filter(lambda it: it.is_alive, processes):
                    each.work()
                return site.user().do("GET", "/nacos/v3/admin/change", id=id)["change"]["state"] != "running"

            wait_until(has_ended)
            return [each.do("GET", "/nacos/v3/admin/change", id=id)["change"] for each in (site.user(), outsider)]

        apply(dict.fromkeys((*SIZES, "common"), "pool: 0\n"))
        for number in range(1, applies_count + 1):
            victim = list(SIZES)[number % len(SIZES)]
            with ExitStack() as stack:
                ips = [
                    (name, f"10.{number}.{at}.{each}") for at, name in enumerate(SIZES) for each in range(SIZES[name])
                ]
                processes = [start(stack, name, ip) for name, ip in ips for _ in range(4 if name == "workers" else 1)]
                contents = dict.fromkeys((*SIZES, "common"), f"pool: {number}\n")
                contents[site.chance.choice((victim, "common"))] += f"fatal: {victim}\n"
                id, said = apply(contents, "--steps", "5,25,100", "--pause", "2", "--tolerance", "20")
                assert "no canary is possible for service-of-1:" in said
                assert "its steps have begun" in said
                change, partial = follow(id, processes)
            assert (change["state"], "concerns" in partial["reason"]) == ("taken-back", False)
            assert f"this concerns {victim}" in change["reason"]
            assert ("step of 100 %" if SIZES[victim] == 1 else "step of 5 %") in change["reason"]
            assert {name for name in SIZES if SIZES[name] > 1} <= {each.service for each in processes if each.is_alive}
