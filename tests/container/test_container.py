"""The entry point of the container image: variables of the Nacos image, and the data folders of pods."""

import json
import os
import socket
import ssl
import subprocess
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from typing import Any

import pytest

from nacos_core import settings
from nacos_core.consensus.membership.settings import cluster_settings
from nacos_core.consensus.raft.configuration import Configuration, Member
from nacos_core.container import __main__ as container
from nacos_core.container import kubernetes
from nacos_core.container.kubernetes import LEFT_FILE, StatefulSet
from nacos_core.container.variables import translate
from nacos_core.errors import SettingsError
from support.tools import need

PUBLISHED_TOKEN = "SecretKey012345678901234567890123456789012345678901234567890123456789"
OPEN = {"NACOS_AUTH_ENABLE": "false"}
CLUSTER_FILE = {
    "PREFER_HOST_MODE": "hostname",
    "NACOS_SERVERS": "nacos1:8848 nacos2:8848 nacos3:8848",
    "MYSQL_SERVICE_HOST": "mysql",
    "MYSQL_SERVICE_PASSWORD": "nacos",
    "NACOS_AUTH_IDENTITY_KEY": "2222",
    "NACOS_AUTH_IDENTITY_VALUE": "2xxx",
    "NACOS_AUTH_TOKEN": PUBLISHED_TOKEN,
    **OPEN,
}
"""The variables in the example of a Nacos cluster with MySQL, and the choice that the example lacks."""


def load(environment: dict[str, str], own_host: str = "nacos2") -> tuple[settings.Settings, str]:
    """Return the settings of a node in a container with these variables, and the messages."""
    translation = translate(environment, lambda host: host == own_host)
    merged = {"NACOS_CORE_HOST": "0.0.0.0"} | environment | translation.settings
    return settings.load({}, merged), "\n".join(translation.notes)


def test_container_without_variables_requires_authentication() -> None:
    chosen, notes = load({})
    assert (chosen.auth, chosen.insecure, notes) == (True, False, "")


def test_standalone_file_of_nacos_starts_single_node_without_authentication() -> None:
    chosen, notes = load({"MODE": "standalone", "NACOS_AUTH_TOKEN": PUBLISHED_TOKEN, "JVM_XMS": "512m", **OPEN})
    assert (chosen.auth, chosen.insecure, chosen.cluster) == (False, True, None)
    assert "authentication is off" in notes
    assert "JVM_XMS: not needed" in notes


def test_cluster_file_of_nacos_starts_members_with_common_secret() -> None:
    chosen, notes = load(CLUSTER_FILE)
    found = cluster_settings(chosen)
    assert found is not None
    assert (found.own.name, [each.name for each in found.listed]) == (
        "nacos2:8848",
        ["nacos1:8848", "nacos2:8848", "nacos3:8848"],
    )
    assert chosen.cluster_secret == load(CLUSTER_FILE, "nacos3")[0].cluster_secret
    assert "MYSQL_SERVICE_HOST, MYSQL_SERVICE_PASSWORD: not used" in notes
    assert "mysql" not in notes, "values may be secret"


def test_member_list_with_raft_ports_is_accepted() -> None:
    environment = {"MEMBER_LIST": "10.0.0.1:8847?raft_port=8807,10.0.0.2", "NACOS_SERVER_IP": "10.0.0.2", **OPEN}
    chosen, _ = load(environment)
    assert (chosen.cluster, chosen.advertise) == ("10.0.0.1:8847,10.0.0.2:8848", "10.0.0.2:8848")


def test_authentication_needs_secret_that_is_not_published() -> None:
    with_login = CLUSTER_FILE | {"NACOS_AUTH_ENABLE": "true"}
    with pytest.raises(SettingsError, match="NACOS_AUTH_TOKEN is published"):
        load(with_login)
    chosen, _ = load(with_login | {"NACOS_AUTH_TOKEN": "c2VjcmV0IG9mIHRoaXMgY2x1c3Rlcg=="})
    assert chosen.auth
    assert not chosen.insecure
    own = with_login | {"NACOS_CORE_CLUSTER_SECRET": "a secret of this server"}
    assert load(own)[0].cluster_secret == b"a secret of this server"


def test_container_outside_member_list_is_refused() -> None:
    with pytest.raises(SettingsError, match=r"0 of the members .* are this container"):
        load(CLUSTER_FILE, "other")


@pytest.mark.parametrize(
    ("name", "value", "message"),
    [
        ("NACOS_NEW_FEATURE", "1", "NACOS_NEW_FEATURE: unknown variable"),
        ("FUNCTION_MODE", "config", "FUNCTION_MODE=config: not supported, the server"),
        ("SERVER_SERVLET_CONTEXTPATH", "/nacos", ""),
        ("NACOS_PORT", "tcp://10.0.0.1:8848", ""),  # set by Kubernetes for a service named nacos
        ("NACOS_CORE_PORT", "8848", ""),
    ],
)
def test_variable_gets_one_clear_line_unless_it_changes_nothing(name: str, value: str, message: str) -> None:
    notes = [note for note in translate({name: value, **OPEN}, bool).notes if "authentication" not in note]
    assert len(notes) == (1 if message else 0)
    assert message in "".join(notes)


def test_settings_of_this_server_override_variables_of_nacos() -> None:
    chosen, _ = load({"NACOS_APPLICATION_PORT": "8850", "NACOS_CORE_PORT": "8860", "NACOS_CORE_AUTH": "on"})
    assert (chosen.port, chosen.auth, chosen.insecure) == (8860, True, False)
    assert load({"NACOS_APPLICATION_PORT": "8850", **OPEN})[0].port == 8850


def test_own_host_is_recognized_without_sending() -> None:
    assert container.is_own_host("127.0.0.1")
    assert container.is_own_host(socket.gethostname())
    assert not container.is_own_host("192.0.2.1")
    assert not container.is_own_host("unknown.invalid")


def test_foreign_data_folder_is_refused_with_remedy(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    container.check_data_folder(tmp_path)
    monkeypatch.setattr(os, "access", lambda path, mode: False)  # these tests may run as root
    with pytest.raises(SettingsError, match=r"chown -R \d+:\d+"):
        container.check_data_folder(tmp_path)


@pytest.mark.parametrize(
    ("stateful_set", "leaving"),
    [
        (StatefulSet(3), [3, 4]),
        (StatefulSet(0), []),  # paused: all members keep their data
        (StatefulSet(3, is_deleted=True), []),
        (StatefulSet(2, first=1), [0, 3, 4]),
    ],
)
def test_pod_leaves_only_when_it_was_scaled_away(stateful_set: StatefulSet, leaving: list[int]) -> None:
    assert [number for number in range(5) if stateful_set.gives_up(number)] == leaving


def test_pod_needs_api_server_only_until_it_is_a_member(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    sizes = [StatefulSet(3)]

    def load(namespace: str, name: str) -> StatefulSet:
        if not sizes:
            raise OSError("no answer")
        return sizes.pop()

    monkeypatch.setattr(kubernetes, "load_stateful_set", load)

    def start() -> dict[str, str]:
        pod = {"POD_NAME": "nacos-3", "POD_NAMESPACE": "prod"}
        environment = pod | {"STATEFULSET_NAME": "nacos", "STATEFULSET_SERVICE": "members"}
        kubernetes.prepare(environment, tmp_path, print)
        return environment

    first = start()
    assert first["NACOS_CORE_ADVERTISE"] == "nacos-3.members.prod.svc:8848"
    assert first["NACOS_CORE_CLUSTER"].count(",") == 3
    with pytest.raises(OSError, match="cannot read the size"):
        start()
    (tmp_path / "node.json").write_text('{"node_id": "ab", "boot": 1, "cluster_id": "cd"}')
    sizes.append(StatefulSet(4))
    assert "NACOS_CORE_CLUSTER" in start(), "the volume may be a copy of another one"
    assert "NACOS_CORE_CLUSTER" not in start()
    (tmp_path / LEFT_FILE).touch()
    (tmp_path / "log").mkdir()
    (tmp_path / "backups").mkdir()
    sizes.append(StatefulSet(4))
    assert "NACOS_CORE_CLUSTER" in start()
    backups, old = sorted(tmp_path.iterdir())
    assert backups.name == "backups"
    assert {path.name for path in old.iterdir()} == {LEFT_FILE, "log", "node.json"}, "no data is deleted"


@pytest.mark.parametrize(
    ("standby", "listed"), [("on", "nacos-0.b.example:8848,nacos-1.b.example:8848"), ("off", None)]
)
def test_standby_pod_lists_its_own_site(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, standby: str, listed: str | None
) -> None:
    monkeypatch.setattr(kubernetes, "load_stateful_set", lambda _namespace, _name: StatefulSet(2))
    environment = {"POD_NAME": "nacos-1", "POD_NAMESPACE": "prod", "STATEFULSET_NAME": "nacos"}
    environment |= {"STATEFULSET_SERVICE": "members", "STATEFULSET_DOMAIN": "b.example"}
    environment |= {"NACOS_CORE_STANDBY": standby, "NACOS_CORE_JOIN": "nacos-0.a.example:8848"}
    kubernetes.prepare(environment, tmp_path, print)
    assert environment["NACOS_CORE_ADVERTISE"] == "nacos-1.b.example:8848"
    assert environment.get("NACOS_CORE_CLUSTER") == listed


def test_standby_container_keeps_the_list_of_nacos() -> None:
    site = {"NACOS_CORE_SITE": "b", "NACOS_CORE_STANDBY": "on", "NACOS_CORE_JOIN": "a1:8848"}
    found = cluster_settings(load(CLUSTER_FILE | site)[0])
    assert found is not None
    assert (found.own.name, len(found.listed), found.is_standby) == ("nacos2:8848", 3, True)


def test_pod_removes_no_member_of_the_other_site(tmp_path: Path) -> None:
    places = {"a0": (0, "a"), "a1": (1, "a"), "b2": (2, "b")}
    members = [
        Member(node_id, f"nacos-{number}.members.prod.svc:8848", 9849, site=site)
        for node_id, (number, site) in places.items()
    ]
    pod = kubernetes.Pod("prod", "nacos", 1, tmp_path, "members")
    assert pod.find_surplus(Configuration.make("c", members), "a1", StatefulSet(1)) == ["a1"]


@pytest.mark.external
def test_pod_trusts_an_authority_without_key_identifier(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Older clusters have such authorities, and the default context of Python 3.13 refuses them."""
    need("openssl")
    new = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -config /dev/null"
    bare = "-addext subjectKeyIdentifier=none -addext authorityKeyIdentifier=none"
    for options in (
        "-subj /CN=ca -keyout ca.key -out ca.crt -addext basicConstraints=CA:TRUE",
        "-subj /CN=api -keyout api.key -out api.crt -CA ca.crt -CAkey ca.key -addext subjectAltName=IP:127.0.0.1",
    ):
        subprocess.run(f"openssl {new} {bare} {options}".split(), cwd=tmp_path, check=True, capture_output=True)
    (tmp_path / "token").write_text("token")
    create = ssl.create_default_context

    def create_strict(**options: Any) -> ssl.SSLContext:
        context = create(**options)
        context.verify_flags |= ssl.VERIFY_X509_STRICT
        return context

    class Answer(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            body = b'{"metadata": {}, "spec": {"replicas": 3}}'
            self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))

    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(tmp_path / "api.crt", tmp_path / "api.key")
    with HTTPServer(("127.0.0.1", 0), Answer) as server:
        server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.handle_request, daemon=True).start()
        monkeypatch.setattr(ssl, "create_default_context", create_strict)
        monkeypatch.setattr(kubernetes, "ACCOUNT", tmp_path)
        monkeypatch.setenv("KUBERNETES_SERVICE_HOST", "127.0.0.1")
        monkeypatch.setenv("KUBERNETES_SERVICE_PORT", str(server.server_port))
        assert kubernetes.load_stateful_set("prod", "nacos") == StatefulSet(3)


def test_pod_without_variables_of_chart_is_refused(tmp_path: Path) -> None:
    with pytest.raises(SettingsError, match="POD_NAMESPACE is missing"):
        kubernetes.prepare({"POD_NAME": "nacos-0"}, tmp_path, print)


@pytest.mark.parametrize("name", ["NACOS_AUTH_ADMIN_ENABLE", "NACOS_AUTH_CONSOLE_ENABLE"])
def test_switches_for_people_protect_the_console(name: str) -> None:
    chosen, notes = load({"MODE": "standalone", name: "true", **OPEN})
    assert (chosen.auth, chosen.insecure) == ("console", True)
    assert "only people log in" in notes
    assert load({name: "true", "NACOS_AUTH_ENABLE": "true"})[0].auth is True


def test_added_member_derives_the_same_secret() -> None:
    grown = CLUSTER_FILE | {"NACOS_SERVERS": "nacos4 nacos3 nacos2 nacos1"}
    assert load(grown, "nacos4")[0].cluster_secret == load(CLUSTER_FILE)[0].cluster_secret


def test_messages_follow_the_log_format(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    monkeypatch.setenv("NACOS_CORE_LOG_FORMAT", "json")
    container.say("100%")
    assert json.loads(capsys.readouterr().err)["message"] == "100%"
