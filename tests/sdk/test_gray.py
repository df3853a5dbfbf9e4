"""Gray releases with the Go SDK and the Java SDKs with gRPC: by address, by tag and by another label.

These SDKs have no parameter for a tag, so the application sets it as a connection label.
"""

import json
import time
from typing import TYPE_CHECKING, Any, ClassVar
from urllib.parse import urlencode
from urllib.request import Request, urlopen

import pytest

import test_go
import test_java
from harness import GROUP, Client, ClientKind, unique
from scenarios import wait_listening

if TYPE_CHECKING:
    from conftest import Start

CONFIG = "/nacos/v3/admin/cs/config"
LABELS = "nacos_app_conn_labels"
ELSEWHERE = "10.255.0.1"


def administer(server: str, method: str, path: str, **fields: str) -> Any:
    """Send a request of an administrator and return the data of the response."""
    query = urlencode({"groupName": GROUP} | fields)
    in_body = method == "POST"
    url = f"http://{server}{path}" + ("" if in_body else f"?{query}")
    with urlopen(Request(url, query.encode() if in_body else None, method=method), timeout=60) as answer:
        return json.loads(answer.read())["data"]


def read_elsewhere(server: str, data_id: str) -> str:
    """Return the content that a client at another address gets."""
    url = f"http://{server}/nacos/v1/cs/configs?{urlencode({'dataId': data_id, 'group': GROUP})}"
    with urlopen(Request(url, headers={"X-Forwarded-For": ELSEWHERE}), timeout=60) as answer:
        return str(answer.read().decode())


@pytest.fixture(scope="class")
def carol(start: Start) -> Client:
    """Start a client whose application has a tag and another label."""
    return start(**{LABELS: "Vipserver-Tag=t1,zone=b"}).wait_ready()


@pytest.mark.sdk
@pytest.mark.timeout(600)  # the first test of a class builds the client program
class GrayReleases:
    kind: ClassVar[ClientKind]

    def test_beta_reaches_only_its_address_until_it_is_removed(self, server: str, alice: Client, bob: Client) -> None:
        data_id = unique("beta")
        assert alice.publish(data_id, "formal")
        listener = bob.listen(data_id)
        wait_listening(server, data_id)
        ips = list(administer(server, "GET", f"{CONFIG}/listener", dataId=data_id)["listenersStatus"])
        began = time.monotonic()
        assert administer(server, "POST", CONFIG, dataId=data_id, content="beta", betaIps=ips[0])
        listener.wait_for("beta", began)
        assert (bob.get(data_id), read_elsewhere(server, data_id)) == ("beta", "formal")
        began = time.monotonic()
        assert administer(server, "DELETE", f"{CONFIG}/beta", dataId=data_id)
        listener.wait_for("formal", began)
        assert bob.get(data_id) == "formal"

    @pytest.mark.needs("tagged_releases")
    def test_tagged_release_reaches_its_clients_then_all(
        self, server: str, carol: Client, alice: Client, bob: Client
    ) -> None:
        self.check_release_for_carol(server, (alice, bob, carol), "tag_t1", tag="t1")

    def test_labelled_release_reaches_its_clients_then_all(
        self, server: str, carol: Client, alice: Client, bob: Client
    ) -> None:
        self.check_release_for_carol(server, (alice, bob, carol), "label", grayLabels="zone in (a, b)")

    def check_release_for_carol(
        self, server: str, clients: tuple[Client, Client, Client], name: str, **release: str
    ) -> None:
        alice, bob, carol = clients
        data_id = unique(name)
        assert alice.publish(data_id, "formal")
        of_bob, of_carol = bob.listen(data_id), carol.listen(data_id)
        wait_listening(server, data_id, 2)
        began = time.monotonic()
        assert administer(server, "POST", CONFIG, dataId=data_id, content="gray", **release)
        of_carol.wait_for("gray", began)
        assert (carol.get(data_id), bob.get(data_id)) == ("gray", "formal")
        began = time.monotonic()
        assert administer(server, "POST", f"{CONFIG}/gray/promote", dataId=data_id, grayName=name)
        of_bob.wait_for("gray", began)
        assert (carol.get(data_id), bob.get(data_id)) == ("gray", "gray")


@pytest.mark.slow
class TestGrayOfGo(GrayReleases):
    kind = test_go.TestGo.kind


@pytest.mark.slow
class TestGrayOfJava2(GrayReleases):
    kind = test_java.V2


class TestGrayOfJava3(GrayReleases):
    kind = test_java.V3
