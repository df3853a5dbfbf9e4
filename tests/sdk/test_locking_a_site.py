"""The ordinary site goes from `--auth off` to `on` by docs/guides/lock-running-site.md, while official clients work."""

import shlex
import threading
import time
from contextlib import ExitStack
from dataclasses import replace
from functools import partial

import pytest

import test_go
import test_java
import test_python
from harness import Client, instance, ports, unique
from races import Publisher
from support.accounts import ADMINISTRATOR_PASSWORD, Accounts
from support.cluster_process import ask, wait_ready
from support.commands import Commands
from support.ordinary_site import open_site
from support.patience import PATIENCE_S, wait_until

JAVA_2_2 = replace(test_java.V2, name="java-2.2", build=partial(test_java.sdk_client, "v22"))
KINDS = [test_java.V1, JAVA_2_2, test_java.V3, test_go.TestGo.kind, test_python.TestPython3.kind]


class Application(Publisher):
    """Provides a service, follows another one and a configuration, and publishes all the time."""

    def __init__(self, client, name, port):
        super().__init__(client.wait_ready(), name)
        self.client, self.name, self.may_move = client, name, False
        assert client.register("orders", instance(port))
        self.subscription, self.listener = client.subscribe("pay"), client.listen("shared")
        self._is_over, self._thread = threading.Event(), threading.Thread(target=self._write)
        self._thread.start()

    def _write(self):
        while not self._is_over.wait(0.2):
            self.publish()

    def close(self):
        self._is_over.set()
        self._thread.join()
        self.client.close()


def switch(cluster, mode):
    for node in cluster.nodes:
        node.process.terminate()
        assert node.process.wait(PATIENCE_S) == 0
        node.stop()
        node.arguments = list(node.arguments)
        node.arguments[node.arguments.index("--auth") + 1] = mode
        node.launch()
        wait_ready(node)


def check_served(node, accounts, applications, port):
    """All instances are listed, and each application gets a changed list and a changed configuration."""
    send = partial(ask, node, namespaceId="dev", accessToken=accounts.token)
    wait_until(
        lambda: (
            len(ports(send("GET", "/nacos/v1/ns/instance/list", serviceName="orders").json["hosts"]))
            == len(applications)
        )
    )
    began, content = time.monotonic(), unique("content")
    send("POST", "/nacos/v1/ns/instance", serviceName="pay", ip="127.0.0.1", port=port, ephemeral="false")
    send("POST", "/nacos/v3/admin/cs/config", dataId="shared", groupName="DEFAULT_GROUP", content=content)
    for each in applications:
        each.listener.wait_for(content, began, PATIENCE_S)
        each.subscription.wait_for(list(range(1, port + 1)), began, PATIENCE_S)


@pytest.mark.sdk
@pytest.mark.slow
@pytest.mark.timeout(1800)  # the client programs may have to be built
def test_site_is_locked_without_a_failed_request(command_of, tmp_path, monkeypatch):
    programs = {kind.name: command_of(kind) for kind in KINDS}
    with open_site(tmp_path / "site", members_count=3) as site, ExitStack() as stack:
        site.play_day()
        nodes, accounts = site.cluster.nodes, Accounts(site.port)
        commands = Commands(f"http://{nodes[0].address}", "--username", "nacos", "--password", ADMINISTRATOR_PASSWORD)
        switch(site.cluster, "off")
        accounts.add("apps", dev="rw")
        accounts.add("cart", dev="r")
        accounts.permit("cart", "dev:*:config/*", "w")

        def start(kind, name, port, user):
            environment = {"CLIENT_NAMESPACE": "dev", "JAVA_TOOL_OPTIONS": f"-Dproject.name={name}"}
            if user:
                environment |= {"CLIENT_USERNAME": user, "CLIENT_PASSWORD": f"password of {user}"}
            servers = ",".join(node.address for node in nodes)
            client = Client(kind, programs[kind.name], servers, tmp_path / unique(name), environment)
            stack.callback(client.close)
            stack.callback((application := Application(client, name, port)).close)
            return application

        running = [start(kind, kind.name, port, "apps") for port, kind in enumerate(KINDS, 7001)]
        running += [start(test_java.V1, "cart", 7010, "cart"), start(JAVA_2_2, "legacy", 7011, "")]
        check_served(nodes[0], accounts, running, 1)

        def switch_while_running(mode, port):
            for each in running:
                each.may_move = True
            switch(site.cluster, mode)
            check_served(nodes[0], accounts, running, port)
            counts = {each: each.count for each in running}
            wait_until(lambda: all(each.count > count + 1 for each, count in counts.items()))
            for each in running:
                each.may_move = False

        switch_while_running("observe", 2)

        def name_refused():
            return {(it["application"], it["user"]) for it in accounts.do("GET", "access/report")["refused"]}

        wait_until(lambda: len(name_refused()) >= 2)  # Java 1.4 beats every 5 s
        print(report := commands.run("access", "report").out)
        assert name_refused() == {("cart", "cart"), ("legacy", "")}
        monkeypatch.setenv("NACOS_CORE_NEW_PASSWORD", "password of legacy")
        for line in report.splitlines():
            if line.startswith("nacos-core "):
                commands.ok(*shlex.split(line)[1:])
        (replaced := running.pop()).close()
        running.append(start(JAVA_2_2, "legacy", 7011, "legacy"))
        commands.ok("access", "report")
        commands.ok("access", "enforce", "dev", "--yes")
        check_served(nodes[0], accounts, running, 3)

        switch_while_running("on", 4)
        commands.ok("access", "report")
        assert accounts.do("GET", "audit/list", action="access.refused")["entries"] == []
        print({each.name: (each.count, each.failures) for each in running})
        assert {each.name: each.failures for each in (*running, replaced) if each.failures} == {}

        accounts.do("POST", "user/logout")
        assert {ask(node, "GET", "/nacos/v3/console/session", accessToken=accounts.token).status for node in nodes} == {
            403
        }
        nodes[2].kill()
        assert commands.run("access", "report").code == 4
