"""Seata reads its settings from the server, and its applications find their coordinators there."""

import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from framework_site import Site, open_site
from scenarios import wait_until
from support.patience import PATIENCE_S

pytestmark = [pytest.mark.sdk, pytest.mark.slow]
GROUP = "SEATA_GROUP"
RETRIES = "client.rm.lock.retryTimes"


def publish_settings(site: Site, retries: int) -> None:
    site.publish("seata.properties", GROUP, f"service.vgroupMapping.orders=blue\n{RETRIES}={retries}\n")


@pytest.fixture(params=[False, True], ids=["open", "guarded"])
def site(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Site]:
    with open_site("seata", "SeataClient", tmp_path, is_guarded=request.param) as opened:
        publish_settings(opened, retries=7)
        yield opened


def test_settings_are_read_and_followed(site: Site) -> None:
    site.publish("client.tm.commitRetryCount", GROUP, "9")
    application = site.start()
    names = (RETRIES, "client.tm.commitRetryCount", "client.absent")
    assert [application.call("setting", name=name) for name in names] == ["7", "9", "default"]
    assert application.call("follow", name=RETRIES)
    began = time.monotonic()
    publish_settings(site, retries=8)
    application.wait_event(lambda event: event == {"event": "setting", "value": "8"}, began, PATIENCE_S)


def test_application_finds_the_coordinators_of_its_cluster(site: Site) -> None:
    def wait_found(ports: list[int]) -> None:
        wait_until(lambda: application.call("coordinators", transactions="orders") == ports, PATIENCE_S, f"{ports}")

    application, coordinator = site.start(), site.start()
    assert coordinator.call("register", port=8091)
    wait_found([8091])
    for cluster, port in (("green", "8093"), ("blue", "8092")):
        other = {"serviceName": "seata-server", "groupName": GROUP, "ip": "127.0.0.1", "port": port}
        metadata = '{"preserved.heart.beat.timeout": "600000", "preserved.ip.delete.timeout": "600000"}'
        assert site.ask("POST", "ns/instance", clusterName=cluster, metadata=metadata, **other) == "ok"
    wait_found([8091, 8092])
    assert coordinator.call("deregister", port=8091)
    wait_found([8092])
