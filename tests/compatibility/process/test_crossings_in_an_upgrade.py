"""Writes meet open changes while members of the last release and of this version apply one log."""

import sys
from itertools import count, cycle

import pytest

from compatibility.process import test_rolling_upgrade
from compatibility.process.test_rolling_upgrade import RELEASED, WITHIN_S, gauge, restart
from features.changes.list.wire.crossings import OPEN_CHANGES, REFUSED, WRITES, Case, Site
from support.accounts import ADMINISTRATOR_PASSWORD, wait_for_administrator
from support.cluster_process import wait_until

pytestmark = test_rolling_upgrade.pytestmark

COMPARED_WITH_RELEASE = """
import sys
from nacos_core import cli
from nacos_core.domain.releases import RELEASES
from nacos_core.features.cluster.replicas.tasks import comparisons
comparisons.__version__ = RELEASES[-2]
sys.exit(cli.main(sys.argv[1:]))
"""
"""Members compare their digests only with those of the same release."""


def cross_some(site, numbers, writes):
    """Make two writes beside each kind of open change, and return their answers."""
    answers = []
    for make_open in OPEN_CHANGES.values():
        for _ in range(2):
            case = Case(site, next(numbers))
            make_open(case)
            answers.append(next(writes).attempt(case))
    return [each for each in answers if each is not REFUSED]


@pytest.mark.confirms("ends-change", "undoes-change")
def test_members_of_both_versions_have_the_same_digests(cluster_of, tmp_path):
    cluster = cluster_of("--auth", "on")
    for node in cluster.nodes:
        node.use(RELEASED)
        node.environment["NACOS_CORE_ADMIN_PASSWORD"] = ADMINISTRATOR_PASSWORD
        node.environment["NACOS_CORE_CLUSTER_SECRET"] = 2 * ADMINISTRATOR_PASSWORD
    cluster.start()
    wait_for_administrator(cluster.nodes)
    new, old, _ = cluster.nodes
    numbers, writes = count(), cycle(WRITES.values())
    with Site(old.port, tmp_path) as site:
        site.prepare()
        assert cross_some(site, numbers, writes)
    restart(new, sys.executable, COMPARED_WITH_RELEASE)  # it replays the log of the release
    with Site(new.port, tmp_path) as site:
        effects = {it.effect for each in cross_some(site, numbers, writes) for it in each.meetings}
    assert effects >= {"aborts", "outdates"}

    def read_all(name):
        return [gauge(each, name, site.accounts.token) for each in cluster.nodes]

    last_index = max(read_all("raft_applied_index"))
    wait_until(lambda: min(read_all("compared_index")) >= last_index, 2 * WITHIN_S, lambda: "no comparison")
    assert read_all("repairs_total") == [0, 0, 0]
