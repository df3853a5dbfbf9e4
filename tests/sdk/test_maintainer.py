"""The Java maintainer client with authentication: 3.2 on one node and on three, and 3.1 on one node.

The tests call each method, overloads included; test_java_ai.py does that for the AI registry of 3.2. Calls go to the
members in turn, so another member confirms each effect. `LACKS` has the methods that cannot pass, with the reasons.
"""

import contextlib
import time
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any

import pytest

from harness import GROUP as DEFAULT_GROUP
from harness import Client, ClientError, ClientKind, instance, unique
from java_objects import (
    MAINTAINER,
    OLD_MAINTAINER,
    Ask,
    Site,
    assert_all_called,
    connect_maintainer,
    names_with,
    open_jvm,
    open_site,
    outcomes,
)
from scenarios import md5, wait_until
from support.patience import PATIENCE_S
from test_java import V3

GROUP, PUBLIC, IP = "g", "public", "127.0.0.1"
APPLICATION, USER, DESCRIPTION = "app", "somebody", "for a test"
ABSENT, CONFLICT, NOT_EMPTY, NO_SERVICE = "20004", "21007", "21009", "21008"
NO_NAMESPACE, NOT_OFFERED, NO_AGENT = "22001", "40001", "50100"
NO_MCP_SERVER, NO_MCP_VERSION, TAKEN = "50000", "50001", "20005"
UNREADABLE = "NacosDeserializationException"
"""The SDK expects a bare value, but Nacos servers of the same version, like this one, return a Result."""
LACKS: dict[str, tuple[list[Any], str, str]] = {
    "core.updateLookupMode": (["file"], NOT_OFFERED, "Raft manages the members, so there is no lookup"),
    "naming.getClientList": ([], UNREADABLE, "a bug in the SDK"),
    "naming.getHealthCheckers": ([], UNREADABLE, "a bug in the SDK"),
    "naming.listSelectorTypes": ([], UNREADABLE, "a bug in the SDK"),
    "core.updatePluginConfig": (["auth", "nacos", {"k": "v"}], "does not support", "only options configure logins"),
    "core.getPluginAvailability": (["auth", "nacos"], "404", "Nacos serves this route for its console only"),
}
"""Operation → arguments, expected error of the client, and reason."""

pytestmark = [pytest.mark.sdk, pytest.mark.timeout(600)]  # the first test builds the program


@pytest.fixture(
    scope="module",
    params=[
        pytest.param((OLD_MAINTAINER, 1), id="3.1-1"),
        *(pytest.param((MAINTAINER, count), id=f"3.2-{count}", marks=pytest.mark.slow) for count in (1, 3)),
    ],
)
def ask(
    request: pytest.FixtureRequest,
    command_of: Callable[[ClientKind], list[str]],
    tmp_path_factory: pytest.TempPathFactory,
) -> Iterator[Ask]:
    kind, nodes_count = request.param
    folder = tmp_path_factory.mktemp(kind.name)
    with open_jvm(kind, command_of(kind), folder / "jvm") as jvm, open_site(folder / "site", nodes_count) as site:
        yield Ask(jvm, site)


@pytest.fixture
def namespace(ask: Ask) -> str:
    """Create a namespace for one test."""
    name = unique("ns")
    assert ask("core.createNamespace", name, name, "")
    return name


@pytest.fixture(params=[0, 1, 2], ids=["name", "group", "namespace"])
def place(request: pytest.FixtureRequest, namespace: str) -> tuple[str, ...]:
    """Return the first arguments of an overload: none, a group, or a namespace and a group."""
    return ((), (GROUP,), (namespace, GROUP))[int(request.param)]


def completed(place: tuple[str, ...]) -> tuple[str, ...]:
    """Return the namespace and the group that an overload means."""
    return (PUBLIC, DEFAULT_GROUP)[: 2 - len(place)] + place


@pytest.fixture(scope="module")
def application(
    ask: Ask, command_of: Callable[[ClientKind], list[str]], tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Client]:
    """Start a normal client and move it to the last member, where the maintainer client inspects it."""
    login = ask.site.properties(*reversed(ask.members))  # a redirect leads to the first entry with that IP address
    environment = {"CLIENT_USERNAME": login["username"], "CLIENT_PASSWORD": login["password"]}
    client = Client(V3, command_of(V3), login["serverAddr"], tmp_path_factory.mktemp(V3.name), environment)
    with contextlib.closing(client):
        assert client.wait_ready().publish("first", "opens the connection for configurations")
        gather_clients(ask)
        yield client


def count_clients(ask: Ask) -> dict[str, int]:
    """Return the number of connections of each member that has any."""
    metrics = ask("core.getClusterLoaderMetrics")
    assert (metrics["completed"], metrics["memberCount"]) == (True, len(ask.members))
    assert metrics["total"] == sum(each["sdkConCount"] for each in metrics["detail"])
    return {each["address"]: each["sdkConCount"] for each in metrics["detail"] if each["sdkConCount"]}


def gather_clients(ask: Ask) -> None:
    """Redirect the connections of the application (services, configurations, locks) to the last member."""
    last = ask.site.nodes[-1].address
    wait_until(lambda: sum(count_clients(ask).values()) == 3, PATIENCE_S, "the application has connected")
    for at in ask.members[:-1]:
        assert ask("core.reloadConnectionCount", 0, last, at=at) == "ok"
    wait_until(lambda: count_clients(ask) == {last: 3}, PATIENCE_S, "the connections move to the last member")


def refused(code: str, ask: Ask, operation: str, *arguments: Any) -> None:
    with pytest.raises(ClientError, match=code):
        ask(operation, *arguments)


def becomes(ask: Ask, read: Callable[[int], object], expected: object) -> None:
    """Wait until each member shows it: members exchange the data of clients after the response."""
    wait_until(lambda: all(read(at) == expected for at in ask.members), PATIENCE_S, f"it becomes {expected}")


def lacks_of(ask: Ask) -> list[str]:
    return [operation for operation in LACKS if not (ask.is_old and "Plugin" in operation)]


def test_unsupported_operations_still_fail(ask: Ask) -> None:
    for operation in lacks_of(ask):
        arguments, error, _ = LACKS[operation]
        refused(error, ask, operation, *arguments)


# namespaces and the node


def test_namespaces_are_created_changed_listed_and_removed(ask: Ask) -> None:
    name = unique("ns")
    assert not ask("core.checkNamespaceIdExist", name)
    assert ask("core.createNamespace", name, "First", "one")
    assert ask("core.checkNamespaceIdExist", name)
    assert ask("core.updateNamespace", name, "Second", "two")
    shown = ask("core.getNamespace", name)
    assert (shown["namespaceShowName"], shown["namespaceDesc"], shown["configCount"]) == ("Second", "two", 0)
    assert shown in ask("core.getNamespaceList")
    assert ask("core.deleteNamespace", name)
    refused(NO_NAMESPACE, ask, "core.getNamespace", name)
    assert ask("core.createNamespace", name, "without an id")
    [created] = (each for each in ask("core.getNamespaceList") if each["namespaceShowName"] == name)
    assert (len(created["namespace"]), created["namespaceDesc"]) == (36, "without an id")


def test_state_and_metrics_of_the_node_are_shown(ask: Ask) -> None:
    for at, node in enumerate(ask.site.nodes):
        assert ask("core.liveness", at=at)
        assert ask("core.readiness", at=at)
        state, mode = ask("core.getServerState", at=at), "standalone" if len(ask.members) == 1 else "cluster"
        assert (state["startup_mode"], state["server_port"], state["auth_enabled"]) == (mode, str(node.port), "true")

    def members(at: int) -> set[tuple[str, str]]:
        return {(f"{each['ip']}:{each['port']}", each["state"]) for each in ask("core.listClusterNodes", "", "", at=at)}

    becomes(ask, members, {(node.address, "UP") for node in ask.site.nodes})
    assert ask("core.listClusterNodes", "", "DOWN") == []
    assert ask("naming.getMetrics", True) == {"status": "UP"}
    assert ask("naming.getMetrics", False).keys() > {"serviceCount", "instanceCount", "connectionBasedClientCount"}


@pytest.mark.parametrize("operation", ["core.updateLogLevel", "config.setLogLevel", "naming.setLogLevel"])
def test_snapshot_appears_in_the_log_at_level_debug(ask: Ask, namespace: str, operation: str) -> None:
    node = ask.site.nodes[0]
    before = node.errors.count("snapshot saved")
    assert ask(operation, "core-raft", "DEBUG", at=0) == (None if operation == "core.updateLogLevel" else "ok")
    assert ask("core.raftOps", "doSnapshot", "", "naming_persistent_service", at=0) is None
    wait_until(lambda: node.errors.count("snapshot saved") > before, PATIENCE_S, "the node logs its snapshot")
    refused("there is no logger 'absent'", ask, operation, "absent", "DEBUG")
    ask(operation, "nacos_core", "INFO", at=0)


def test_raft_operations_and_id_generators(ask: Ask, namespace: str) -> None:
    last = ask.site.nodes[-1].address
    if len(ask.members) == 1:
        refused("stands alone", ask, "core.raftOps", "transferLeader", last, "")
    else:
        for node in (ask.site.nodes[0], ask.site.nodes[-1]):  # at most one of them leads already
            assert ask("core.raftOps", "transferLeader", node.address, "") is None
            wait_until(partial(leads, ask.site, node.address), PATIENCE_S, "the member leads")
    refused("changePeers is not offered", ask, "core.raftOps", "changePeers", last, "")
    publish(ask, namespace, "d", "x")
    [counter] = ask("core.getIdGenerators")
    assert counter == {"resource": "config", "info": {"currentId": id_of(ask, namespace, "d"), "workerId": 0}}


def leads(site: Site, address: str) -> bool:
    members = site.get("admin/core/cluster/node/list")
    return [each["address"] for each in members if each["extendInfo"]["leader"]] == [address]


def test_plugins_are_shown_and_keep_their_status(ask: Ask) -> None:
    if ask.is_old:
        refused("no method listPlugins", ask, "core.listPlugins", "auth")
        return
    for local_only in ((), (True,)):
        ask("core.updatePluginStatus", "auth", "nacos", True, *local_only)
        refused("does not support", ask, "core.updatePluginStatus", "auth", "nacos", False, *local_only)
        refused("does not support", ask, "core.updatePluginConfig", "auth", "nacos", {"k": "v"}, *local_only)
    assert [each["pluginName"] for each in ask("core.listPlugins", "auth") if each["enabled"]] == ["nacos"]
    shown = ask("core.getPluginDetail", "auth", "nacos")
    assert (shown["pluginId"], shown["enabled"], shown["config"]) == ("auth:nacos", True, {})


def test_credentials_are_needed_only_with_authentication(ask: Ask, server: str) -> None:
    open_node = connect_maintainer(ask.jvm, "config", {"serverAddr": server})
    key = (unique("open"), GROUP, PUBLIC)
    assert open_node.publishConfig(*key, "x", APPLICATION, USER, "", "", "text")
    [event] = open_node.listConfigHistory(*key, 1, 10)["pageItems"]
    assert open_node.getConfig(*key)["createUser"] == event["srcUser"] == USER
    with pytest.raises(ClientError, match="403"):
        connect_maintainer(ask.jvm, "naming", ask.site.properties(0, user="nacos", password="wrong")).getNamespaceList()
    open_node.shutdown()


# configurations


def publish(ask: Ask, namespace: str, data_id: str, content: str, tags: str = "", kind: str = "text") -> None:
    attributes = (APPLICATION, USER, tags, DESCRIPTION, kind)
    assert ask("config.publishConfig", data_id, GROUP, namespace, content, *attributes)


def id_of(ask: Ask, namespace: str, data_id: str) -> int:
    return int(ask("config.getConfig", data_id, GROUP, namespace)["id"])


def test_configuration_is_read_with_its_attributes(ask: Ask, namespace: str) -> None:
    began_ms = time.time() * 1000
    publish(ask, namespace, "d", "a: ü=&%", "t1,t2", "yaml")
    shown = ask("config.getConfig", "d", GROUP, namespace)
    assert began_ms - 1000 < shown.pop("createTime") == shown.pop("modifyTime") < began_ms + 60_000
    assert (shown.pop("id").isdigit(), shown.pop("createIp")) == (True, "127.0.0.1")
    assert shown == {
        "namespaceId": namespace,
        "groupName": GROUP,
        "dataId": "d",
        "content": "a: ü=&%",
        "md5": md5("a: ü=&%"),
        "encryptedDataKey": "",
        "type": "yaml",
        "configTags": "t1,t2",
        "desc": DESCRIPTION,
        "appName": APPLICATION,
        "createUser": "nacos",  # with authentication, the login replaces the given user
    }
    assert ask("config.deleteConfig", "d", GROUP, namespace)
    refused(ABSENT, ask, "config.getConfig", "d", GROUP, namespace)


def test_configuration_overloads_use_the_defaults(ask: Ask, place: tuple[str, ...]) -> None:
    data_id, (namespace, group) = unique("short"), completed(place)
    short, whole = (data_id, *reversed(place)), (data_id, group, namespace)
    assert ask("config.publishConfig", *short, "for all")
    assert ask("config.getConfig", *short) == ask("config.getConfig", *whole)
    assert ask("config.getConfig", *whole)["content"] == "for all"
    if place:
        assert ask("config.publishBetaConfig", *whole, "for some", "", "", "", "", "text", "10.0.0.1")
        assert ask("config.queryBeta", *short)["content"] == "for some"
        assert ask("config.stopBeta", *short)
        refused(ABSENT, ask, "config.queryBeta", *whole)
    for content, more, kind in (("a: 1", ("first",), "text"), ("a: 2", ("second", "yaml"), "yaml")):
        assert ask("config.publishConfig", *whole, content, *more)
        shown = ask("config.getConfig", *whole)
        assert (shown["content"], shown["desc"], shown["type"]) == (content, more[0], kind)
    assert ask("config.deleteConfig", *short)
    refused(ABSENT, ask, "config.getConfig", *whole)


def test_cache_update_succeeds_and_changes_nothing(ask: Ask, namespace: str) -> None:
    publish(ask, namespace, "d", "kept")
    assert ask("config.updateLocalCacheFromStore")
    assert ask("config.getConfig", "d", GROUP, namespace)["content"] == "kept"


def test_metadata_update_keeps_the_content(ask: Ask, namespace: str) -> None:
    publish(ask, namespace, "d", "a: 1", "t1", "yaml")
    before = ask("config.getConfig", "d", GROUP, namespace)
    assert ask("config.updateConfigMetadata", "d", GROUP, namespace, "in other words", "t2,t3")
    shown = ask("config.getConfig", "d", GROUP, namespace)
    assert (shown["desc"], shown["configTags"]) == ("in other words", "t2,t3")
    for name in ("id", "content", "md5", "type", "appName", "createTime"):
        assert shown[name] == before[name]
    refused(ABSENT, ask, "config.updateConfigMetadata", "absent", GROUP, namespace, "words", "t1")


def test_configurations_are_searched_by_all_attributes(ask: Ask, namespace: str) -> None:
    publish(ask, namespace, "alpha-1", "content: one", "t1", "yaml")
    publish(ask, namespace, "alpha-2", "content: two", "t2", "yaml")
    publish(ask, namespace, "beta", "content one", "t1", "text")

    def found(data_id: str, how: str, content: str = "", kind: str = "", tag: str = "", app: str = "") -> list[str]:
        group = "" if how == "blur" else GROUP
        page = ask("config.searchConfigByDetails", data_id, group, namespace, how, content, kind, tag, app, 1, 10)
        assert page["totalCount"] == len(page["pageItems"])
        return sorted(item["dataId"] for item in page["pageItems"])

    assert found("alpha-*", "blur") == ["alpha-1", "alpha-2"]
    assert found("beta", "accurate") == ["beta"]
    assert found("alph", "accurate") == []
    assert found("*", "blur", content="one") == ["alpha-1", "beta"]
    assert found("*", "blur", kind="yaml") == ["alpha-1", "alpha-2"]
    assert found("*", "blur", tag="t1") == ["alpha-1", "beta"]
    assert found("*", "blur", app=APPLICATION) == ["alpha-1", "alpha-2", "beta"]
    assert found("*", "blur", app="other") == []
    assert [each["dataId"] for each in ask("config.getConfigListByNamespace", namespace)] == found("*", "blur")

    def short(method: str, *arguments: Any) -> list[str]:
        return sorted(item["dataId"] for item in ask(f"config.{method}", *arguments)["pageItems"])

    assert short("listConfigs", namespace) == ["alpha-1", "alpha-2", "beta"]
    assert short("listConfigs", "beta", GROUP, namespace) == ["beta"]
    assert short("listConfigs", "", GROUP, namespace, "yaml") == ["alpha-1", "alpha-2"]
    assert short("listConfigs", "", GROUP, namespace, "yaml", "t2", APPLICATION) == ["alpha-2"]
    assert short("listConfigs", "", GROUP, namespace, "", "t1", APPLICATION, 2, 1) == ["beta"]
    assert ask("config.fillAllPattern", "lph") == "*lph*"
    assert short("searchConfigs", "lph", GROUP, namespace) == ["alpha-1", "alpha-2"]
    assert short("searchConfigs", "a", GROUP, namespace, "text") == ["beta"]
    assert short("searchConfigs", "a", GROUP, namespace, "one", "yaml") == ["alpha-1"]
    assert short("searchConfigs", "a", GROUP, namespace, "content", "", "t2", APPLICATION) == ["alpha-2"]
    assert short("searchConfigs", "a", GROUP, namespace, "one", "", "", "", 2, 1) == ["beta"]


def test_search_results_are_paged(ask: Ask, namespace: str) -> None:
    for number in range(3):
        publish(ask, namespace, f"d{number}", "x")
    pages = [
        ask("config.searchConfigByDetails", "*", "", namespace, "blur", "", "", "", "", number, 2) for number in (1, 2)
    ]
    assert [(page["totalCount"], page["pageNumber"], page["pagesAvailable"]) for page in pages] == [
        (3, 1, 2),
        (3, 2, 2),
    ]
    assert [item["dataId"] for page in pages for item in page["pageItems"]] == ["d0", "d1", "d2"]


def test_history_shows_the_content_before_each_change(ask: Ask, namespace: str) -> None:
    for content in ("one", "two"):
        publish(ask, namespace, "d", content)
    assert ask("config.deleteConfig", "d", GROUP, namespace)
    page = ask("config.listConfigHistory", "d", GROUP, namespace, 1, 10)
    assert [item["opType"].strip() for item in page["pageItems"]] == ["D", "U", "I"]
    removed, changed, _ = (int(item["id"]) for item in page["pageItems"])
    detail = ask("config.getConfigHistoryInfo", "d", GROUP, namespace, removed)
    assert (detail["content"], detail["publishType"]) == ("two", "formal")
    before = ask("config.getPreviousConfigHistoryInfo", "d", GROUP, namespace, removed)
    assert (int(before["id"]), before["content"], before["srcUser"]) == (changed, "one", "nacos")


def test_beta_is_shown_and_stopped(ask: Ask, namespace: str) -> None:
    publish(ask, namespace, "d", "for all")
    attributes = (APPLICATION, USER, "", DESCRIPTION, "text", "10.0.0.1,10.0.0.2")
    assert ask("config.publishBetaConfig", "d", GROUP, namespace, "for some", *attributes)
    beta = ask("config.queryBeta", "d", GROUP, namespace)
    assert (beta["content"], beta["grayName"]) == ("for some", "beta")
    assert "10.0.0.1,10.0.0.2" in beta["grayRule"]
    assert ask("config.getConfig", "d", GROUP, namespace)["content"] == "for all"
    assert ask("config.stopBeta", "d", GROUP, namespace)
    refused(ABSENT, ask, "config.queryBeta", "d", GROUP, namespace)


def test_configuration_is_cloned_under_another_name(ask: Ask, namespace: str) -> None:
    publish(ask, namespace, "d", "cloned", "t1", "yaml")
    one = {"configId": id_of(ask, namespace, "d"), "targetDataId": "copy", "targetGroupName": "other"}
    assert ask("config.cloneConfig", namespace, [one], USER, "ABORT")["succCount"] == 1
    copy = ask("config.getConfig", "copy", "other", namespace)
    assert (copy["content"], copy["type"], copy["configTags"]) == ("cloned", "yaml", "t1")
    assert ask("config.cloneConfig", namespace, [one], USER, "SKIP") == {"succCount": 0, "skipCount": 1} | {
        "skipData": [{"dataId": "copy", "group": "other"}]
    }


def test_configurations_are_removed_by_ids(ask: Ask, namespace: str) -> None:
    for number in range(3):
        publish(ask, namespace, f"d{number}", "x")
    assert ask("config.deleteConfigs", [id_of(ask, namespace, "d0"), id_of(ask, namespace, "d2")])
    assert [each["dataId"] for each in ask("config.getConfigListByNamespace", namespace)] == ["d1"]


# services and instances


def build_service(namespace: str, **changes: Any) -> dict[str, Any]:
    whole = {"namespaceId": namespace, "groupName": GROUP, "name": "s", "ephemeral": False, "protectThreshold": 0.5}
    return whole | {"metadata": {"a": "b"}, "selector": {"type": "none"}} | changes


def build_instance(port: int, **changes: Any) -> dict[str, Any]:
    whole = {"ip": IP, "port": port, "ephemeral": False, "weight": 2.0, "enabled": True, "healthy": True}
    return whole | {"clusterName": "east", "metadata": {"k": "v"}} | changes


def listed(ask: Ask, service: dict[str, Any], *, healthy_only: bool = False) -> dict[int, Any]:
    return {each["port"]: each for each in ask("naming.listInstances", service, "east", healthy_only)}


def test_service_is_created_changed_and_removed(ask: Ask, namespace: str) -> None:
    service = build_service(namespace)
    assert ask("naming.createService", service) == "ok"
    refused(CONFLICT, ask, "naming.createService", service)
    detail = ask("naming.getServiceDetail", service)
    assert (detail["serviceName"], detail["groupName"], detail["ephemeral"]) == ("s", GROUP, False)
    assert (detail["metadata"], detail["protectThreshold"], detail["selector"]["type"]) == ({"a": "b"}, 0.5, "none")
    assert ask("naming.updateService", build_service(namespace, metadata={"c": "d"}, protectThreshold=0.25)) == "ok"
    detail = ask("naming.getServiceDetail", service)
    assert (detail["metadata"], detail["protectThreshold"]) == ({"c": "d"}, 0.25)
    assert ask("naming.removeService", service) == "ok"
    refused(NO_SERVICE, ask, "naming.getServiceDetail", service)


def test_service_overloads_use_the_defaults(ask: Ask, place: tuple[str, ...]) -> None:
    name, (namespace, group) = unique("short"), completed(place)
    service = {"namespaceId": namespace, "groupName": group, "name": name}
    assert ask("naming.createService", *place, name) == "ok"
    assert ask("naming.updateService", *place, name, {"c": "d"}, 0.25, {"type": "none"}) == "ok"
    detail = ask("naming.getServiceDetail", *place, name)
    assert detail == ask("naming.getServiceDetail", service)
    assert (detail["ephemeral"], detail["metadata"], detail["protectThreshold"]) == (False, {"c": "d"}, 0.25)
    assert ask("naming.removeService", *place, name) == "ok"
    refused(NO_SERVICE, ask, "naming.getServiceDetail", service)


def test_service_overloads_set_kind_and_threshold(ask: Ask, namespace: str) -> None:
    def shown(name: str) -> tuple[bool, float]:
        detail = ask("naming.getServiceDetail", namespace, GROUP, name)
        return detail["ephemeral"], detail["protectThreshold"]

    assert ask("naming.createService", namespace, GROUP, "a", True) == "ok"
    assert ask("naming.createService", namespace, GROUP, "b", False, 0.5) == "ok"
    assert (shown("a"), shown("b")) == ((True, 0), (False, 0.5))
    assert ask("naming.updateService", namespace, GROUP, "a", True, {}, 0.25, {"type": "none"}) == "ok"
    assert shown("a") == (True, 0.25)


def test_services_are_listed_with_counts_or_instances(ask: Ask, namespace: str) -> None:
    full, empty = build_service(namespace), build_service(namespace, name="empty")
    for service in (full, empty):
        assert ask("naming.createService", service) == "ok"
    assert ask("naming.registerInstance", full, build_instance(80)) == "ok"
    page = ask("naming.listServices", namespace, "", "", False, 1, 10)
    assert sorted(item["name"] for item in page["pageItems"]) == ["empty", "s"]
    [view] = ask("naming.listServices", namespace, "", "", True, 1, 10)["pageItems"]
    assert view == {"name": "s", "groupName": GROUP, "triggerFlag": "false"} | dict.fromkeys(
        ("clusterCount", "ipCount", "healthyInstanceCount"), 1
    )
    [detail] = ask("naming.listServicesWithDetail", namespace, GROUP, "s", 1, 10)["pageItems"]
    assert [host["port"] for host in detail["clusterMap"]["east"]["hosts"]] == [80]
    for given in ((namespace,), (namespace, GROUP, "s")):
        assert [item["name"] for item in ask("naming.listServices", *given)["pageItems"]] == ["s"]
        names = sorted(item["serviceName"] for item in ask("naming.listServicesWithDetail", *given)["pageItems"])
        assert names == (["empty", "s"] if len(given) == 1 else ["s"])
    refused(NOT_EMPTY, ask, "naming.removeService", full)


def test_instances_are_registered_changed_and_deregistered(ask: Ask, namespace: str) -> None:
    service = build_service(namespace)
    assert ask("naming.registerInstance", service, build_instance(80)) == "ok"
    shown = ask("naming.getInstanceDetail", service, build_instance(80))
    assert shown.items() >= build_instance(80).items()
    assert listed(ask, service) == {80: shown}
    assert ask("naming.updateInstance", service, build_instance(80, weight=3.0, metadata={"k": "w"})) == "ok"
    shown = listed(ask, service)[80]
    assert (shown["weight"], shown["metadata"]) == (3.0, {"k": "w"})
    assert ask("naming.partialUpdateInstance", service, build_instance(80, enabled=False, metadata={"p": "q"})) == "ok"
    shown = ask("naming.getInstanceDetail", service, build_instance(80))
    assert (shown["enabled"], shown["metadata"]) == (False, {"k": "v", "p": "q"}), (
        "a partial update replaces the previous overrides"
    )
    assert ask("naming.deregisterInstance", service, build_instance(80)) == "ok"
    assert listed(ask, service) == {}


def test_instance_overloads_use_the_defaults(ask: Ask, place: tuple[str, ...]) -> None:
    name, (namespace, group) = unique("short"), completed(place)
    short, service = (*place, name), {"namespaceId": namespace, "groupName": group, "name": name}
    for given, cluster in (((IP, 80), "DEFAULT"), ((IP, 80, "east"), "east"), ((build_instance(80),), "east")):
        assert ask("naming.registerInstance", *short, *given) == "ok"
        [shown] = ask("naming.listInstances", *short, cluster, False)
        assert (shown["ip"], shown["port"], shown["clusterName"], shown["ephemeral"]) == (IP, 80, cluster, False)
        changed = build_instance(80, clusterName=cluster, weight=3.0)
        assert ask("naming.updateInstance", *short, changed) == "ok"
        assert ask("naming.getInstanceDetail", service, changed)["weight"] == 3.0
        assert ask("naming.getInstanceDetail", *short, IP, 80, *[cluster] * (cluster == "east"))["weight"] == 3.0
        assert ask("naming.deregisterInstance", *short, *given) == "ok"
        assert ask("naming.listInstances", service, cluster, False) == []


def test_instance_metadata_is_changed_in_batches(ask: Ask, namespace: str) -> None:
    service, both = build_service(namespace), [build_instance(80), build_instance(81)]
    for one in both:
        assert ask("naming.registerInstance", service, one) == "ok"
    assert len(ask("naming.batchUpdateInstanceMetadata", service, both, {"m": "n"})["updated"]) == 2
    assert [each["metadata"] for each in listed(ask, service).values()] == [{"k": "v", "m": "n"}] * 2
    assert len(ask("naming.batchDeleteInstanceMetadata", service, both[:1], {"m": "n"})["updated"]) == 1
    metadata = {port: each["metadata"] for port, each in listed(ask, service).items()}
    assert metadata == {80: {"k": "v"}, 81: {"k": "v", "m": "n"}}


def test_health_is_set_in_clusters_without_checks(ask: Ask, namespace: str) -> None:
    service = build_service(namespace)
    assert ask("naming.registerInstance", service, build_instance(80)) == "ok"
    cluster = {"clusterName": "east", "healthChecker": {"type": "NONE"}, "healthyCheckPort": 8080}
    cluster |= {"useInstancePortForCheck": False, "metadata": {"c": "m"}}
    assert ask("naming.updateCluster", service, cluster) == "ok"
    shown = ask("naming.getServiceDetail", service)["clusterMap"]["east"]
    assert shown == cluster
    assert ask("naming.updateInstanceHealthStatus", service, build_instance(80, healthy=False)) == "ok"
    assert not listed(ask, service)[80]["healthy"]
    assert listed(ask, service, healthy_only=True) == {}


# clients


def test_publications_and_subscriptions_of_a_client_are_shown(ask: Ask, application: Client) -> None:
    name, mine = unique("seen"), ("public", "DEFAULT_GROUP")
    service = build_service("public", name=name, groupName="DEFAULT_GROUP", ephemeral=True)
    assert application.register(name, instance(7001))
    application.subscribe(name)
    becomes(ask, lambda at: len(ask("naming.getPublishedClientList", *mine, name, IP, 7001, at=at)), 1)
    ask_last = partial(ask, at=-1)  # only its own member knows the connection of a client
    [publisher] = ask("naming.getPublishedClientList", *mine, name, "127.0.0.1", 7001)
    client_id = publisher["clientId"]
    assert publisher == {"clientId": client_id, "ip": "127.0.0.1", "port": 7001, "clusterName": "DEFAULT"}
    client = ask_last("naming.getClientDetail", client_id)
    assert (client["ephemeral"], client["connectType"], client["clientId"]) == (True, "GRPC", client_id)
    [published] = (each for each in ask("naming.getPublishedServiceList", client_id) if each["serviceName"] == name)
    assert (published["serviceName"], published["publisherInfo"]) == (name, publisher)
    [subscribed] = ask_last("naming.getSubscribeServiceList", client_id)
    assert (subscribed["serviceName"], subscribed["subscriberInfo"]["clientId"]) == (name, client_id)
    own = (client["clientIp"], client["clientPort"])
    [subscriber] = ask_last("naming.getSubscribeClientList", *mine, name, *own)
    assert subscriber == subscribed["subscriberInfo"]
    [shown] = ask("naming.getSubscribers", service, 1, 10, True)["pageItems"]
    # As in Nacos, the list contains the address of a client without its port.
    assert (shown["serviceName"], shown["ip"], shown["port"]) == (name, own[0], 0)
    for given in ((name,), (DEFAULT_GROUP, name), (*mine, name), (*mine, name, 1, 10)):
        assert ask_last("naming.getSubscribers", *given)["pageItems"] == [shown]
    assert ask("naming.getSubscribers", *mine, name, 1, 10, True, at=0)["pageItems"] == [shown]


def test_listeners_of_a_configuration_are_shown(ask: Ask, application: Client) -> None:
    data_id = unique("listened")
    assert application.publish(data_id, "heard")
    application.listen(data_id)

    def listeners() -> dict[str, str]:
        return dict(ask("config.getListeners", data_id, "DEFAULT_GROUP", "public", True)["listenersStatus"])

    wait_until(lambda: list(listeners().values()) == [md5("heard")], 5, "the listener is shown with its MD5")
    [address] = listeners()
    assert ask("config.getListeners", data_id, DEFAULT_GROUP)["listenersStatus"] == listeners()
    listened = ask("config.getAllSubClientConfigByIp", address, True, "public", True)["listenersStatus"]
    assert [held for key, held in listened.items() if data_id in key] == [md5("heard")]


def test_client_reports_its_cached_configuration(ask: Ask, application: Client) -> None:
    data_id = unique("held")
    assert application.publish(data_id, "held")
    application.listen(data_id)

    def is_reported() -> bool:
        addresses = ask("config.getListeners", data_id, "DEFAULT_GROUP", "public", True)["listenersStatus"]
        if not addresses:
            return False
        held = ask.site.get("admin/cs/metrics/cluster", ip=min(addresses), dataId=data_id, groupName=DEFAULT_GROUP)
        return f"held:{md5('held')}" in str(held)

    wait_until(is_reported, 10, "the client reports content and MD5")


def test_connections_are_shown_and_reset(ask: Ask, application: Client) -> None:
    name = unique("moved")
    assert application.register(name, instance(7001))

    def connections() -> list[str]:
        publishers = ask("naming.getPublishedClientList", "public", "DEFAULT_GROUP", name, IP, 7001, at=-1)
        return [each["clientId"] for each in publishers]

    def has_reconnected(previous: list[str]) -> bool:
        return len(connections()) == 1 and connections() != previous

    first = connections()
    meta = ask("core.getCurrentClients", at=-1)[first[0]]["metaInfo"]
    assert (meta["connectionId"], meta["connectType"]) == (first[0], "GRPC")
    assert meta["version"].startswith("Nacos-Java-Client")
    assert ask("core.reloadSingleClient", first[0], ask.site.nodes[-1].address, at=-1) == "ok"
    wait_until(lambda: has_reconnected(first), 20, "registered over another connection")
    second = connections()
    assert ask("core.reloadConnectionCount", 0, ask.site.nodes[-1].address, at=-1) == "ok"
    wait_until(lambda: has_reconnected(second), 20, "registered over a third connection")


@pytest.mark.usefixtures("application")
def test_rebalancing_redirects_the_surplus_connections(ask: Ask) -> None:
    """All members have one IP address, and the client ignores the port of a redirect, so the connections come back."""
    gather_clients(ask)
    before, is_cluster = set(ask("core.getCurrentClients", at=-1)), len(ask.members) > 1
    assert ask("core.smartReloadCluster", "0.1") == ("ok" if is_cluster else "ignore")

    def count_kept() -> int:
        return len(before & set(ask("core.getCurrentClients", at=-1)))

    wait_until(lambda: count_kept() == (1 if is_cluster else 3), PATIENCE_S, "the member keeps its share")


# MCP servers


def build_mcp_server(name: str, version: str, protocol: str = "stdio", **more: Any) -> dict[str, Any]:
    return {"name": name, "protocol": protocol, "versionDetail": {"version": version}, "description": version} | more


def test_mcp_server_is_created_changed_and_deleted(ask: Ask, namespace: str) -> None:
    tools = {"tools": [{"name": "t", "description": "d", "inputSchema": {"type": "object"}}]}
    server_id = ask("ai.createMcpServer", namespace, "a", build_mcp_server("a", "1"), tools, None)
    refused(TAKEN, ask, "ai.createMcpServer", namespace, "a", build_mcp_server("a", "2"), None, None)
    shown = ask("ai.getMcpServerDetail", namespace, "a", None, None)
    assert (shown["id"], shown["version"], shown["toolSpec"]["tools"]) == (server_id, "1", tools["tools"])
    assert ask("ai.updateMcpServer", namespace, "a", False, build_mcp_server("a", "2"), None, None)
    assert ask("ai.getMcpServerDetail", namespace, None, server_id, None)["version"] == "1"
    assert ask("ai.getMcpServerDetail", namespace, "a", None, "2")["description"] == "2"
    assert ask("ai.deleteMcpServer", namespace, "a", None, "2")
    refused(NO_MCP_VERSION, ask, "ai.getMcpServerDetail", namespace, "a", None, "2")
    assert ask("ai.deleteMcpServer", namespace, "a", None, None)
    refused(NO_MCP_SERVER, ask, "ai.getMcpServerDetail", namespace, "a", None, None)


def test_mcp_servers_are_listed_and_searched(ask: Ask, namespace: str) -> None:
    endpoint = {"type": "DIRECT", "data": {"address": "10.0.0.7", "port": "8080"}}
    for name in ("orders-b", "orders-a"):
        server = build_mcp_server(name, "1", "mcp-sse", remoteServerConfig={"exportPath": "/sse"})
        assert ask("ai.createMcpServer", namespace, name, server, None, endpoint)
    page = ask("ai.listMcpServer", namespace, "", 1, 1)
    assert (page["totalCount"], page["pagesAvailable"]) == (2, 2)
    assert [each["name"] for each in page["pageItems"]] == ["orders-a"]
    assert ask("ai.listMcpServer", namespace, "orders", 1, 10)["pageItems"] == []
    found = ask("ai.searchMcpServer", namespace, "orders", 1, 10)["pageItems"]
    assert [(each["name"], each["version"]) for each in found] == [("orders-a", "1"), ("orders-b", "1")]
    [shown] = ask("ai.getMcpServerDetail", namespace, "orders-a", None, None)["backendEndpoints"]
    assert (shown["address"], shown["port"], shown["path"]) == ("10.0.0.7", 8080, "/sse")


# agent cards


def test_agent_card_is_registered_changed_and_deleted(ask: Ask, namespace: str) -> None:
    card = {"name": "agent", "version": "1", "protocolVersion": "0.3.0", "preferredTransport": "JSONRPC"}
    card["url"] = "http://127.0.0.1:7000"
    assert ask("ai.registerAgent", card, namespace, "URL")
    assert ask("ai.updateAgentCard", card | {"version": "2"}, namespace, True, "URL")
    assert ask("ai.getAgentCard", "agent", namespace, "URL").items() >= (card | {"version": "2"}).items()
    assert [each["version"] for each in ask("ai.listAllVersionOfAgent", "agent", namespace)] == ["1", "2"]
    for operation, name in (("ai.listAgentCards", "agent"), ("ai.searchAgentCardsByName", "gen")):
        assert [each["name"] for each in ask(operation, namespace, name, 1, 10)["pageItems"]] == ["agent"]
    assert ask("ai.deleteAgent", "agent", namespace, "")
    refused(NO_AGENT, ask, "ai.getAgentCard", "agent", namespace, "URL")


def test_tests_above_called_every_overload(ask: Ask) -> None:
    """This test must be the last one, and needs all others of this file."""
    interfaces = (f"maintainer.client.{each}.{each.title()}MaintainerService" for each in ("config", "naming"))
    assert_all_called(outcomes(ask.jvm, *interfaces), failing={each.partition(".")[2] for each in lacks_of(ask)})
    if ask.is_old:
        found = outcomes(ask.jvm, "maintainer.client.ai.AiMaintainerService")
        ai = {key: outcome for key, outcome in found.items() if key.startswith(("Mcp", "A2a"))}
        assert names_with("never", ai) - names_with("returned", ai) <= {"createLocalMcpServer", "createRemoteMcpServer"}
