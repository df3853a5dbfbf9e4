"""Real processes: machines that were replaced return with their folders, and a forced promotion is interrupted."""

from contextlib import closing

import pytest

from features.cluster.sites.process.test_two_sites import add, at, two_sites, wait_trouble
from nacos_core._core import Log
from nacos_core.consensus.raft.eras import ERA_TERMS
from support.cluster_process import is_published, publish, read, wait_published, wait_ready, wait_without_leader


@pytest.mark.thorough
def test_retired_machine_replaces_nothing_even_on_an_order(cluster_of) -> None:
    cluster, (primary,), (retired,) = two_sites(cluster_of, 1)
    wait_published(retired, "key", "old")
    retired.end()
    wait_ready(standby := add(cluster, "--site", "b", "--standby"))
    at(primary).ok("cluster", "remove", retired.address)
    wait_published(standby, "key", "new")
    primary.kill()
    wait_without_leader(standby)
    at(standby).ok("cluster", "promote", "b", "--force")
    primary.start()
    wait_published(primary, "key", "newest")

    retired.launch()
    wait_trouble(retired, "was removed")
    assert not is_published(publish(retired, "key", "at the retired machine"))

    primary.end()  # the only member that the retired machine knows
    retired.kill()
    retired.launch()
    wait_trouble(retired, "a site was promoted by force")
    wait_ready(retired)
    at(retired).ok("cluster", "promote", "b", "--force")
    primary.launch()
    wait_trouble(primary, f"{retired.address} follows a forced promotion by members that are out of date")
    wait_trouble(retired, f"a forced promotion that {primary.address} ignores")
    wait_published(primary, "other", "writes go on")
    assert (read(primary, "key"), read(standby, "key")) == ("newest", "newest")


@pytest.mark.thorough
def test_interrupted_promotion_waits_for_the_command(cluster_of) -> None:
    _, (primary,), (standby,) = two_sites(cluster_of, 1)
    wait_published(standby, "key", "kept")
    standby.end()
    with closing(Log.open(standby.data / "log")) as log:
        log.set_hard_state(ERA_TERMS, "")  # all that a candidate has stored before it saves its snapshot
    standby.start()
    for node in (primary, standby):
        wait_trouble(node, "run `nacos-core cluster promote SITE --force` again")
    assert at(primary).ok("cluster", "promote", "a", "--force") == "a is the primary site\n"
    wait_published(standby, "other", "writes go on")
    assert read(standby, "key") == "kept"
