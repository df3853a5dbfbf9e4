"""Clients of a member that is cut off, over real sockets and with authentication."""

import nacos_core
from support import stopped
from support.cluster_process import wait_until
from support.patience import PATIENCE_S
from support.wire.client import GrpcConnection

PASSWORD = "correct horse battery staple"


def test_clients_with_a_login_leave_and_one_that_ignores_the_request_is_closed() -> None:
    with (
        stopped.cluster(auth=True, password=PASSWORD) as cluster,
        nacos_core.connect(cluster.address, username="nacos", password=PASSWORD) as client,
    ):
        client.config.publish("app", "old")
        cut = next(number for number, address in enumerate(cluster.addresses) if address in (client.server or ""))
        with GrpcConnection(int(cluster.addresses[cut].rpartition(":")[2]) + 1000) as deaf:
            deaf.set_up(version="Nacos-Python-Client:v3.2.0")
            cluster.partition({cut})
            cluster.advance(seconds=4)
            assert deaf.wait_push("ConnectResetRequest").body["serverIp"].endswith(".invalid")
            cluster.advance(seconds=2)
            deaf.wait_hang_up()
        wait_until(lambda: cluster.addresses[cut] not in (client.server or cluster.addresses[cut]), PATIENCE_S, str)
        client.config.publish("app", "new")
