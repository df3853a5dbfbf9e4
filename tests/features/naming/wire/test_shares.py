"""A share of the calls for the instances with some metadata."""

import json
from collections import Counter

import pytest

import nacos_core
import nacos_core.cli
from nacos_core import Instance, NotFound, ServerRefused
from nacos_core.integrations.balancing import Balancer, Failure, NoInstance, selecting
from support.commands import Commands
from support.node_thread import NodeThread
from support.patience import wait_until
from support.terminals import type_in
from support.wire.client import call_http

NEW = {"version": "2"}


@pytest.fixture
def naming(nacos_client):
    return nacos_client.naming


@pytest.fixture
def run(nacos_server, nacos_client):
    nacos_client.namespaces.create(nacos_client.namespace)

    def run(line):
        namespace = "" if line.startswith("changes") else f"--namespace {nacos_client.namespace}"
        return type_in(f"{line} --server {nacos_server.url} {namespace}", piped="stdin stdout stderr")

    return run


def register(naming, old, new, service="shop"):
    """Register instances with these weights, at the ports from 1 on."""
    sides = [(each, {"version": "1", "zone": "a"}) for each in old] + [(each, NEW | {"zone": "a"}) for each in new]
    naming.register_batch(
        service,
        [Instance(ip="10.0.0.1", port=at, weight=it, metadata=pairs) for at, (it, pairs) in enumerate(sides, 1)],
    )


def listed(naming):
    return {each.port: each.weight for each in naming.list("shop").hosts}


def test_share_follows_instances_that_come_and_go(naming):
    naming.share("shop", 10, NEW)
    register(naming, [1, 1, 1], [1])
    assert listed(naming) == {1: 3, 2: 3, 3: 3, 4: 1}
    with naming.subscribe("shop") as states:
        naming.deregister("shop", "10.0.0.1", 1)
        naming.register("shop", "10.0.0.2", 5, metadata=NEW)
        assert any({it.port: it.weight for it in each.hosts} == {2: 9, 3: 9, 4: 1, 5: 1} for each in states)
        naming.share("shop", 0, NEW)
        assert any([len(each.hosts), len(each.withheld)] == [2, 2] for each in states)
    assert [(each.weight, each.is_withheld) for each in naming.weights("shop").instances] == [
        *[(1, False)] * 2,
        *[(0, True)] * 2,
    ]


def test_balancer_follows_the_share(nacos_client, naming):
    register(naming, [1, 1, 1], [1])
    naming.share("shop", 10, NEW)
    balancer = Balancer(nacos_client)
    assert 400 < Counter(balancer.start("shop").address[1] for _ in range(5000))[4] < 600


@pytest.mark.parametrize("path", ["/nacos/v1", "/nacos/v2", "/nacos/v3/client"])
def test_stopped_version_leaves_the_lists_over_http(nacos_server, nacos_client, naming, path):
    register(naming, [1], [1])
    naming.share("shop", 0, NEW)
    query = {"serviceName": "shop", "namespaceId": nacos_client.namespace}
    answer = call_http(int(nacos_server.url.rpartition(":")[2]), "GET", f"{path}/ns/instance/list", query).text
    assert ('"version":"1"' in answer, '"version":"2"' in answer) == (True, False)


@pytest.mark.parametrize(("percent", "usual", "withheld"), [(0, 1, 2), (100, 2, 1)])
def test_only_a_selection_that_names_the_version_reaches_a_withheld_one(nacos_client, naming, percent, usual, withheld):
    register(naming, [1], [1])
    naming.share("shop", percent, NEW)
    balancer = Balancer(nacos_client, metadata={"zone": "a"})
    assert {balancer.start("shop").address[1] for _ in range(30)} == {usual}
    assert {naming.select_one("shop", metadata={"zone": "a"}).port for _ in range(30)} == {usual}
    with selecting("shop", {"version": str(withheld)}):
        assert {balancer.start("shop").address[1] for _ in range(30)} == {withheld}
    assert naming.select_one("shop", metadata={"version": str(withheld)}).port == withheld


def test_testers_reach_the_first_version_of_a_service(nacos_client, naming):
    naming.share("shop", 0, NEW)
    register(naming, [], [1])
    balancer = Balancer(nacos_client)
    with pytest.raises(NoInstance, match="the share 0% for version=2 withholds 1"):
        balancer.start("shop")
    with selecting("shop", NEW):
        assert balancer.start("shop").address[1] == 1


@pytest.mark.parametrize(("percent", "is_retried"), [(100, True), (0, False)])
def test_call_goes_to_the_withheld_side_before_the_server_notices_a_failure(nacos_client, naming, percent, is_retried):
    register(naming, [1], [1])
    naming.share("shop", percent, NEW)
    call = Balancer(nacos_client).start("shop")
    assert call.retry_after(Failure.NOT_SENT) == is_retried
    assert call.address[1] == 1


def test_change_of_a_share_is_listed_and_can_be_rolled_back(nacos_client, naming, run):
    register(naming, [1, 2], [1])
    first, second = naming.share("shop", 10, NEW), naming.share("shop", 100, NEW)
    assert naming.share("shop", 100, NEW).id == ""
    assert "the share of shop: 10% for version=2 -> 100% for version=2" in run(f"changes show {second.id}").out
    with pytest.raises(ServerRefused, match="the share of shop"):
        nacos_client.changes.undo(first)
    nacos_client.changes.undo(second)
    assert listed(naming) == {1: 3, 2: 6, 3: 1}
    removal = naming.reset_weights("shop")
    assert listed(naming) == {1: 1, 2: 2, 3: 1}
    nacos_client.changes.undo(removal)
    assert listed(naming) == {1: 3, 2: 6, 3: 1}


def test_weights_of_an_operator_count_until_the_reset(naming, run):
    register(naming, [1, 1, 1], [1])
    naming.update("shop", "10.0.0.1", 1, weight=0)
    naming.update("shop", "10.0.0.1", 2, enabled=False)
    assert "--reset removes them" in run("naming share shop 10 version=2").err
    assert listed(naming) == {1: 0, 3: 9, 4: 1}
    assert run("naming list shop").out.splitlines()[1].endswith("weight-set")
    assert run("naming share shop --reset").out.startswith("share: none")
    assert listed(naming) == {1: 1, 3: 1, 4: 1}


@pytest.mark.parametrize(
    ("percent", "metadata", "text"),
    [(101, NEW, "0 to 100"), (float("nan"), NEW, "number"), (10, {}, "metadata"), (0.0001, NEW, "steps of 0.01")],
)
def test_invalid_share_changes_nothing(naming, percent, metadata, text):
    with pytest.raises(ServerRefused, match=text):
        naming.share("shop", percent, metadata)
    assert list(naming.shares()) == []


@pytest.mark.parametrize(
    "wrong", ["10", "10 version=2 --reset", "101 version=2", "10 version=1 version=2", "0 version=2,zone=a"]
)
def test_wrong_arguments_are_a_usage_error(run, wrong):
    with pytest.raises(SystemExit, match="2"):
        run(f"naming share shop {wrong}")


def test_share_can_be_set_and_removed_without_instances(naming, run):
    assert "shop has no instances" in run("naming share shop 0 version=2").err
    assert "shop has a share: 0% for version=2" in run("naming list").err
    assert run("naming share shop --reset").code == 0
    assert list(naming.shares()) == []
    with pytest.raises(NotFound):
        naming.reset_weights("shop")


def test_share_that_stops_the_only_version_needs_a_confirmation(naming, run):
    register(naming, [], [1])
    assert "--force=cuts-off" in run("naming share shop 0 version=2").err
    assert listed(naming) == {1: 1}
    assert "no instance of shop gets calls" in run("naming share shop 0 version=2 --force=cuts-off").err
    assert listed(naming) == {}


def test_undo_that_stops_the_only_version_needs_a_confirmation(naming, run):
    register(naming, [], [1])
    naming.share("shop", 0, NEW, force=["cuts-off"])
    change = naming.share("shop", 100, NEW)
    assert "--force=cuts-off" in run(f"changes undo {change.id} --yes").err
    assert listed(naming) == {1: 1}


@pytest.mark.parametrize("before", [0, 10])
def test_typo_does_not_release_a_version(naming, run, before):
    register(naming, [1], [1])
    naming.share("shop", before, NEW)
    assert "--force=undoes-change" in run("naming share shop 0 verison=2").err
    assert naming.weights("shop").share.metadata == NEW
    assert "did you mean shop?" in run("naming share shpo 0 version=2").err
    assert "no instance has verison=2 now" in run("naming share shop 0 verison=2 --force=undoes-change").err


def test_share_of_the_next_version_replaces_that_of_a_finished_release(naming):
    register(naming, [], [1])
    naming.share("shop", 100, NEW)
    assert naming.share("shop", 0, {"version": "3"}).id


@pytest.mark.parametrize(("percent", "port", "count"), [(0, 1, 1), (100, 2, 0)])
def test_drain_counts_on_a_withheld_version_unless_it_is_stopped(naming, percent, port, count):
    register(naming, [1], [1])
    naming.share("shop", percent, NEW)
    assert len(list(naming.served_only_by("10.0.0.1", port, service="shop"))) == count


def test_command_names_the_callers_for_which_the_share_does_not_hold(naming, run):
    register(naming, [1], [1])
    partial, stopped = run("naming share shop 10 version=2"), run("naming share shop 0 version=2")
    assert "Spring Cloud's default load balancer" in partial.err
    assert (partial.out.count("%"), stopped.err) == (1, "")
    shown = run("naming list shop")
    assert [each.endswith("withheld") for each in shown.out.splitlines()[1:]] == [False, True]
    assert "shop has a share: 0% for version=2" in shown.err
    naming.register("shop", "10.0.0.2", 1, cluster="west")
    assert "callers that keep to one cluster" in run("naming share shop 10 version=2").err


def test_command_names_the_other_services_of_a_dubbo_provider(naming, run):
    interface = "providers:shop.Prices::"
    naming.register("shop", "10.0.0.1", 1, metadata={"dubbo.metadata.revision": "1"})
    naming.register(interface, "10.0.0.1", 1, metadata={"dubbo": "2.0.2", "application": "shop"})
    naming.register("providers:other.Stock::", "10.0.0.1", 2, metadata={"dubbo": "2.0.2", "application": "other"})
    assert f"Dubbo consumers that read {interface}: " in run("naming share shop 0 tag=new").err
    assert "Dubbo consumers that read shop: " in run(f"naming share {interface} 10 tag=new").err
    assert "Dubbo" not in run(f"naming share {interface} 0 tag=new").err


def test_status_says_when_one_side_gets_all_calls(naming, run):
    register(naming, [1], [1])
    for percent, port, side in [(100, 2, "with"), (10, 2, "with"), (10, 1, "without"), (100, 1, ""), (0, 2, "")]:
        naming.share("shop", percent, NEW)
        naming.update("shop", "10.0.0.1", port, enabled=False)
        assert listed(naming) == {3 - port: 1}
        status = run("status")
        assert (status.code, f"no instance {side} version=2 can serve" in status.out) == (bool(side), bool(side)), (
            status
        )
        naming.update("shop", "10.0.0.1", port, enabled=True)


@pytest.mark.parametrize(("weight", "reason"), [(0, "weight-0"), (1, "share-0")])
def test_service_whose_instances_get_no_calls_is_down(tmp_path, weight, reason):
    def count_down():
        server.advance(seconds=20)
        return 'services_in_trouble{state="down"} 1' in call_http(server.port, "GET", "/metrics").text

    with NodeThread(tmp_path) as server, nacos_core.connect(f"127.0.0.1:{server.port}") as client:
        if weight:
            client.naming.share("shop", 0, NEW)
        register(client.naming, [], [weight, weight])
        found = client.cluster.overview()
        assert (found.is_well, [(each.state, each.reason) for each in found.services]) == (False, [("down", reason)])
        wait_until(count_down)
        client.naming.register("shop", "10.0.0.2", 1)
        assert client.cluster.overview().services == []
        wait_until(lambda: not count_down())


def test_share_outlasts_its_instances_a_restart_and_a_restore(tmp_path):
    def check(folder):
        with NodeThread(folder) as server, nacos_core.connect(f"127.0.0.1:{server.port}") as client:
            register(client.naming, [1], [1])
            assert listed(client.naming) == {1: 1}

    with NodeThread(tmp_path / "first") as server:
        commands = Commands(f"127.0.0.1:{server.port}")
        with nacos_core.connect(f"127.0.0.1:{server.port}") as client:
            register(client.naming, [1], [1])
            commands.ok("naming", "share", "shop", "0", "version=2")
        server.advance(seconds=30 * 86_400)
        assert json.loads(commands.ok("naming", "share", "shop", "--json"))["share"] == {"percent": 0, "metadata": NEW}
        commands.ok("backup", str(tmp_path / "saved"))
    check(tmp_path / "first")
    assert nacos_core.cli.main(["restore", str(tmp_path / "saved"), "--data", str(tmp_path / "second/data")]) == 0
    check(tmp_path / "second")
