"""Two releases in two namespaces are the two sites of one cluster."""

import json

import pytest

from kubernetes.cluster import CHART, Release


@pytest.fixture
def standby(cluster, release):
    other = Release(cluster, f"{release.namespace}-b")
    yield other
    other.remove()


def site_values(name, domain, other):
    selector = r"networkPolicy.otherSite[0].namespaceSelector.matchLabels.kubernetes\.io/metadata\.name"
    return f"--set site.name={name},site.domain={domain} --set '{selector}={other.namespace}'"


def parts(release):
    """Return the part of each member by its host name."""
    members = json.loads(release.tool(0, "cluster", "list", "--json"))["members"]
    return {each["ip"]: each["extendInfo"]["part"] for each in members}


def test_running_release_gets_a_standby_that_takes_over(release, standby):
    """The primary gets new names, those of a Service for each pod. The standby has the names of its pods."""
    domain_a, domain_b = f"{release.namespace}.svc", f"nacos-core-headless.{standby.namespace}.svc"
    release.install()
    release.tool(0, "config", "set", "app.yaml", "one")
    values = site_values("a", domain_a, standby)
    release.type(f"helm upgrade nacos-core {CHART} --reuse-values {values} --set site.serviceType=ClusterIP")
    release.settle()

    copy = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "nacos-core"}}
    standby.type("kubectl create --filename -", json.dumps(copy | {"data": release.get("secret nacos-core")["data"]}))
    joining = f"site.standby=true,site.join=nacos-core-0.{domain_a}:8848,auth.existingSecret=nacos-core"
    standby.install(f"{site_values('b', domain_b, release)} --set {joining}")
    in_a, in_b = ([f"nacos-core-{number}.{domain}" for number in range(3)] for domain in (domain_a, domain_b))
    assert parts(standby) == dict.fromkeys(in_a, "voter") | dict.fromkeys(in_b, "learner")
    assert standby.tool(2, "config", "get", "app.yaml") == "one"
    standby.wait(
        lambda: standby.attempt("kubectl exec nacos-core-0 -- nacos-core doctor").returncode == 0, "no trouble"
    )

    standby.tool(0, "cluster", "promote", "b")
    release.type("kubectl scale statefulset nacos-core --replicas 1")
    release.settle(1)
    assert parts(standby) == {in_a[0]: "learner"} | dict.fromkeys(in_b, "voter")
    release.tool(0, "config", "set", "app.yaml", "two")
    assert standby.tool(1, "config", "get", "app.yaml") == "two"
