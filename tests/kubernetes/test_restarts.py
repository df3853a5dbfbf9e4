"""Pods stop and return with other addresses, while applications run and DNS answers are cached."""

import json
import time

import pytest

from kubernetes.applications import Applications
from kubernetes.cluster import CHART, block
from kubernetes.control_plane import LONG_DNS_CACHE_NAMESPACE

WRITE_PAUSE_S = 2.0
EXPIRY_S = 35
"""An instance whose client has not registered again is gone after this time."""

with_each_dns_cache = pytest.mark.parametrize(
    "release", [None, LONG_DNS_CACHE_NAMESPACE], ids=["usual-cache", "long-cache"], indirect=True
)


def restart(release):
    release.type("kubectl rollout restart statefulset/nacos-core")


def upgrade(release):
    release.type(f"helm upgrade nacos-core {CHART} --reuse-values --set settings.log-level=info")


def evict(release):
    """Evict each pod as soon as the disruption budget allows it, as the drain of one node after another does."""
    for pod in ("nacos-core-0", "nacos-core-1", "nacos-core-2"):
        eviction = json.dumps({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}})
        command = f"kubectl create --raw /api/v1/namespaces/{release.namespace}/pods/{pod}/eviction --filename -"
        release.wait(lambda: release.attempt(command, eviction).returncode == 0, f"the eviction of {pod}")  # noqa: B023


def report(name, applications):
    time.sleep(EXPIRY_S)
    observed = applications.take()
    print(f"{name}: {observed}")
    return observed


@with_each_dns_cache
def test_planned_restarts_go_unnoticed(release):
    release.install()
    seen = []
    with Applications(release) as applications:
        for replace_pods in (restart, upgrade, evict):
            before = release.pod_ids()
            replace_pods(release)
            release.settle()
            assert not before & release.pod_ids()
            seen.append(report(replace_pods.__name__, applications))
    assert [(each.failures, each.short_lists) for each in seen] == [([], [])] * 3
    assert max(max(each.longest_pause_s.values()) for each in seen) < WRITE_PAUSE_S


@with_each_dns_cache
def test_no_list_is_short_after_all_pods_were_deleted_at_once(release):
    release.install()
    with Applications(release) as applications:
        release.type("kubectl delete pod --wait=false --selector app.kubernetes.io/name=nacos-core")
        release.settle()
        assert report("all deleted", applications).short_lists == []


def test_scaling_and_a_lost_volume_go_unnoticed(release):
    release.install()
    with Applications(release) as applications:
        release.type(block("kubernetes.md", "replicaCount=5"))
        release.settle(5)
        release.type("kubectl scale statefulset/nacos-core --replicas 3")
        release.settle(3)
        release.type("kubectl delete pvc data-nacos-core-1 --wait=false; kubectl delete pod --wait=false nacos-core-1")
        release.settle()
        observed = report("scaling", applications)
    assert (observed.failures, observed.short_lists) == ([], [])
    members = json.loads(release.tool(1, "cluster", "list", "--json"))["members"]
    assert [member["extendInfo"]["part"] for member in members] == ["voter"] * 3
