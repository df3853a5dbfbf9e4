"""The commands for services."""

from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from support.commands import Printed
    from support.nacos_target import Nacos

pytestmark = pytest.mark.releases("2", "3")
over_http = pytest.param("http", marks=[pytest.mark.without_grpc, pytest.mark.releases("1", "2", "3.0", "3.1")])
both_transports = pytest.mark.parametrize("transport", ["grpc", over_http])


def naming(nacos: Nacos, *arguments: object) -> Printed:
    return nacos.run("naming", *arguments, "--namespace", nacos.namespace)


@both_transports
def test_persistent_instance_is_registered_and_removed(nacos: Nacos, transport: str) -> None:
    given = ("--persistent", "--weight", "3", "--metadata", "zone=a", "--cluster", "C", "--group", "G")
    assert naming(nacos, "register", "db", "127.0.0.1:1", *given)[::2] == (0, "")
    nacos.settle()
    assert naming(nacos, "list", "--group", "G") == (0, "db\n", "")
    listed = naming(nacos, "list", "db", "--group", "G", "--json")
    [found] = listed.json()["hosts"]
    assert (found["clusterName"], found["weight"], found["metadata"], listed.err) == ("C", 3, {"zone": "a"}, "")
    assert naming(nacos, "deregister", "db", "127.0.0.1:1", "--cluster", "C", "--group", "G") == (0, "done\n", "")
    nacos.settle()
    assert naming(nacos, "list", "db", "--group", "G", "--json").json()["hosts"] == []
    absent = naming(nacos, "list", "other")
    assert (absent.code, "there is no service other" in absent.err) == (1, True)


@pytest.mark.thorough
def test_list_shows_all_clusters_with_their_real_state(nacos: Nacos) -> None:
    """There is no cluster DEFAULT, clients see nothing of B, and the threshold makes all instances look healthy."""
    service = {"namespaceId": nacos.namespace, "serviceName": "db", "ephemeral": "false"}
    for port, cluster, state in (("1", "A", "healthy"), ("2", "A", "enabled"), ("3", "B", "enabled")):
        fields = {"ip": "127.0.0.1", "port": port, "clusterName": cluster, "healthy": "false", state: "false"}
        nacos.call("POST", "v3/admin/ns/instance", **service, **fields)
    nacos.settle()

    def rows(*more: str) -> list[str]:
        listed = naming(nacos, "list", "db", *more)
        assert listed[::2] == (0, "")
        return [" ".join(line.split()) for line in listed.out.splitlines()[1:]]

    everything = ["127.0.0.1:1 A 1 no", "127.0.0.1:2 A 1 no - disabled", "127.0.0.1:3 B 1 no - disabled"]
    assert rows() == everything
    assert rows("--clusters", "absent,B") == everything[2:]
