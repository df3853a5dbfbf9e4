"""The files in deploy/ fit together and to this version. Rendering the chart needs helm."""

import json
import re
import shutil
import subprocess
import tomllib
from pathlib import Path
from typing import Any

import pytest
import yaml

import nacos_core
from nacos_core.container.variables import translate
from nacos_core.settings import OPTIONS, OTHER_VARIABLES
from support.paths import ROOT
from support.tools import need

DEPLOY = ROOT / "deploy"
CHART = DEPLOY / "helm" / "nacos-core"
VARIABLES = {f"NACOS_CORE_{option.name.upper()}" for option in OPTIONS} | {
    f"NACOS_CORE_{name}" for name in OTHER_VARIABLES
}
STANDBY = (
    "site.name=b,site.standby=true,site.join=nacos-core-0.a.example:8848,site.domain=b.example,"
    "auth.existingSecret=own,networkPolicy.otherSite[0].ipBlock.cidr=10.1.0.0/16"
)
BALANCED = f"{STANDBY},site.serviceType=LoadBalancer"


def test_every_variable_in_deploy_exists() -> None:
    files = [path for path in DEPLOY.rglob("*") if path.is_file()]
    named = {name for path in files for name in re.findall(r"NACOS_CORE_[A-Z_]*[A-Z](?![A-Z_{<])", path.read_text())}
    assert len(named) > 5
    assert named - VARIABLES == set()


def test_chart_has_version_of_package_and_schema_of_its_values() -> None:
    chart = yaml.safe_load((CHART / "Chart.yaml").read_text())
    assert chart["appVersion"] == nacos_core.__version__
    schema = json.loads((CHART / "values.schema.json").read_text())["properties"]
    values = yaml.safe_load((CHART / "values.yaml").read_text())
    assert values.keys() - schema.keys() == set()
    for name, value in values.items():
        if isinstance(value, dict) and "properties" in schema[name]:
            assert value.keys() == schema[name]["properties"].keys(), name


def test_compose_file_starts_three_members() -> None:
    services = yaml.safe_load((DEPLOY / "container" / "compose.yaml").read_text())["services"]
    found = [
        translate(service["environment"], lambda host, own=service["hostname"]: host == own)  # type: ignore[misc]
        for service in services.values()
    ]
    assert len({each.settings["NACOS_CORE_ADVERTISE"] for each in found}) == 3
    assert [each.notes for each in found] == [[]] * 3


def render(*options: str, chart: Path = CHART, release: str = "nacos-core") -> list[dict[str, Any]]:
    need("helm")
    command = ["helm", "template", release, str(chart), "--namespace", "prod", *options]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return [each for each in yaml.safe_load_all(done.stdout) if each]


@pytest.mark.external
@pytest.mark.parametrize("name", ["2024", "no"])
def test_names_that_look_like_other_types_stay_texts(name: str) -> None:
    named = "fullnameOverride auth.existingSecret tls.secret encryption.secret priorityClassName image.tag"
    named += " persistence.storageClass serviceMonitor.tokenSecret.name serviceMonitor.tokenSecret.key"

    def render_with(text: str) -> str:
        values = ",".join(f"{each}={text}" for each in named.split())
        options = ("--namespace", text, "--set-string", values, "--set", "serviceMonitor.enabled=true")
        return json.dumps(render(*options, release=text))

    assert render_with(name) == render_with("harmless").replace("harmless", name)


@pytest.mark.external
@pytest.mark.parametrize(
    "options",
    [
        (),
        ("--set-json", 'extraVolumes=[{"name":"a","emptyDir":{}}],extraVolumeMounts=[{"name":"a","mountPath":"/a"}]'),
        ("--set", "replicaCount=1,persistence.enabled=false,auth.enabled=false,networkPolicy.enabled=false"),
        ("--set", "replicaCount=5,auth.existingSecret=own,tls.secret=own,settings.log-level=debug"),
        ("--set", "maintenance=true,encryption.secret=own,settings.dns-port=8853"),
        ("--set", "serviceMonitor.enabled=true,serviceMonitor.tokenSecret.name=own,service.type=LoadBalancer"),
        ("--set", f"{STANDBY},site.serviceType=LoadBalancer,site.serviceAnnotations.internal=yes"),
        ("--set", "site=null"),  # as after `helm upgrade --reuse-values` from a version without sites
    ],
)
def test_chart_renders_valid_objects(options: tuple[str, ...]) -> None:
    import kubernetes_validate  # slow to import

    objects = render(*options)
    for each in objects:
        if each["kind"] != "ServiceMonitor":  # defined by the Prometheus operator
            kubernetes_validate.validate(each, "1.31", strict=True)
    (container,) = next(
        each["spec"]["template"]["spec"]["containers"] for each in objects if each["kind"] == "StatefulSet"
    )
    named = {each["name"] for each in container["env"] if each["name"].startswith("NACOS_CORE_")}
    assert named - VARIABLES == set()


@pytest.mark.external
def test_chart_refuses_unknown_values() -> None:
    with pytest.raises(AssertionError, match=r"replicas.* not allowed"):
        render("--set", "replicas=3")


@pytest.mark.external
def test_settings_of_a_values_file_reach_the_node(tmp_path: Path) -> None:
    values = tmp_path / "values.yaml"
    values.write_text("settings: {config-quota-bytes: 1048576, slow-request-ms: 0, auth: console}")
    (pods,) = (each for each in render("--values", str(values)) if each["kind"] == "StatefulSet")
    listed = pods["spec"]["template"]["spec"]["containers"][0]["env"]
    found = {each["name"].removeprefix("NACOS_CORE_"): each.get("value") for each in listed}
    expected = {"CONFIG_QUOTA_BYTES": "1048576", "SLOW_REQUEST_MS": "0", "AUTH": "console", "CLUSTER_TLS": "required"}
    assert {name: found.get(name) for name in expected} == expected
    assert {"name": "POD_IPS", "valueFrom": {"fieldRef": {"fieldPath": "status.podIPs"}}} in listed
    assert len(found) == len(listed), "no variable is set twice"


@pytest.mark.external
def test_alerts_select_the_job_of_a_release_with_any_name() -> None:
    objects = render("--set", "fullnameOverride=registry,serviceMonitor.enabled=true,auth.enabled=false")
    (monitor,) = (each for each in objects if each["kind"] == "ServiceMonitor")
    (rule,) = monitor["spec"]["endpoints"][0]["relabelings"]
    (selector,) = set(re.findall(r'job=~"([^"]+)"', (DEPLOY / "monitoring" / "alerts.yaml").read_text()))
    assert rule["targetLabel"] == "job"
    assert re.fullmatch(selector, rule["replacement"])


def of_kind(objects: list[dict[str, Any]], kind: str) -> list[dict[str, Any]]:
    return [each for each in objects if each["kind"] == kind]


@pytest.mark.external
@pytest.mark.parametrize(
    ("values", "protocol"),
    [("tls.secret=", "http"), ("tls.secret=a", "https"), ("tls.secret=a,settings.tls=optional", "tcp")],
)
def test_service_meshes_get_the_protocol_of_each_port(values: str, protocol: str) -> None:
    objects = render("--set", f"{values},service.annotations.own=a,podAnnotations.own=b")
    clients, members = of_kind(objects, "Service")
    pod = of_kind(objects, "StatefulSet")[0]["spec"]["template"]
    opaque = {"config.linkerd.io/opaque-ports": "9848,9849"}
    annotations = [each["metadata"]["annotations"] for each in (clients, members, pod)]
    assert annotations == [opaque | {"own": "a"}, opaque, opaque | {"own": "b"}]
    assert [port["appProtocol"] for port in clients["spec"]["ports"]] == [protocol, "tcp"]
    assert [port["appProtocol"] for port in members["spec"]["ports"]] == [protocol, "tcp", "tcp"]


@pytest.mark.external
@pytest.mark.parametrize(
    ("options", "ids"),
    [
        ((), {"runAsUser": 10001, "runAsGroup": 10001, "fsGroup": 10001}),
        (("--api-versions", "security.openshift.io/v1"), {}),
        (("--set", "platformAssignsIds=true"), {}),
        (
            ("--set-json", 'podSecurityContext={"runAsUser":1000680000,"runAsGroup":0,"fsGroup":null}'),
            {"runAsUser": 1000680000, "runAsGroup": 0},
        ),
    ],
)
def test_ids_of_pods_can_be_replaced_or_removed(options: tuple[str, ...], ids: dict[str, int]) -> None:
    context = of_kind(render(*options), "StatefulSet")[0]["spec"]["template"]["spec"]["securityContext"]
    fixed = {
        "runAsNonRoot": True,
        "fsGroupChangePolicy": "OnRootMismatch",
        "seccompProfile": {"type": "RuntimeDefault"},
    }
    assert context == fixed | ids


@pytest.mark.external
def test_version_with_a_revision_gives_valid_labels(tmp_path: Path) -> None:
    chart = shutil.copytree(CHART, tmp_path / "chart")
    version = f"1.0.0+{'a' * 45}.{'b' * 20}"  # the cut falls after the dot
    described = yaml.safe_load((chart / "Chart.yaml").read_text()) | {"version": version, "appVersion": version}
    (chart / "Chart.yaml").write_text(yaml.safe_dump(described))
    for each in render(chart=chart):
        for value in each["metadata"]["labels"].values():
            assert re.fullmatch(r"[A-Za-z0-9]([\w.-]{0,61}[A-Za-z0-9])?", value)


@pytest.mark.external
def test_service_monitor_takes_its_own_tls_settings() -> None:
    def tls_config(more: str) -> object:
        objects = render("--set", f"serviceMonitor.enabled=true,auth.enabled=false,tls.secret=own{more}")
        return of_kind(objects, "ServiceMonitor")[0]["spec"]["endpoints"][0]["tlsConfig"]

    assert tls_config("") == {"ca": {"secret": {"name": "own", "key": "ca.crt"}}, "serverName": "nacos-core.prod.svc"}
    assert tls_config(",serviceMonitor.tlsConfig.serverName=a.example") == {"serverName": "a.example"}


def test_image_contains_every_extra_of_a_server() -> None:
    """Nobody can add one later: the image has no pip."""
    extras = tomllib.loads((DEPLOY.parent / "pyproject.toml").read_text())["project"]["optional-dependencies"]
    (installed,) = re.findall(r"'\.\[(.*)]'", (DEPLOY / "container" / "Dockerfile").read_text())
    always_installed = {"node"}
    assert extras.keys() - set(installed.split(",")) == {
        *always_installed,
        *("aiohttp", "django", "grpc", "sqlalchemy"),
        "testing",
        "migrate",
        "pydantic",
        "requests",
        "httpx",
    }


def test_compose_cluster_returns_after_a_reboot() -> None:
    """SIGTERM ends a node with 0, so on-failure would leave it stopped."""
    services = yaml.safe_load((DEPLOY / "container" / "compose.yaml").read_text())["services"]
    assert {each["restart"] for each in services.values()} == {"unless-stopped"}


def render_pod(values: str) -> dict[str, Any]:
    return dict(of_kind(render("--set", values), "StatefulSet")[0]["spec"]["template"]["spec"])


@pytest.mark.external
@pytest.mark.parametrize(
    ("values", "reason"),
    [
        ("settings.port=9000", "port must be 8848"),
        ("extraEnv[0].name=NACOS_CORE_PORT,extraEnv[0].value=9000", "port must be 8848"),
        ("settings.peer-port=9000", "peer-port must be 9849"),
        ("settings.tls-client-ca=/ca.pem", "probes have no client certificate"),
        ("settings.tls-cert=/a.pem", "use tls.secret"),
        ("settings.dns-port=0", "must be a fixed port"),
        ("encryption.secret=a,settings.data-key-file=/a", "both name a key file"),
        ("maintenance=true,persistence.enabled=false", "would lose all data"),
        *((f"{STANDBY},site.{name}=", "needs all of") for name in ("name", "join", "domain")),
        (f"{STANDBY},site.standby=false", "needs all of"),
        (f"{STANDBY},auth.existingSecret=", "needs the secrets of the other site"),
        (f"{STANDBY},settings.join=a:1", "already give the setting join"),
        ("site.name=a,site.domain=a.example", "set networkPolicy.otherSite"),
        ("site.name=a,site.serviceType=LoadBalancer", "needs site.domain"),
        (f"{BALANCED},networkPolicy.otherSite[0].ipBlock.cidr=0.0.0.0/0", "0.0.0.0/0 would open the members"),
        (f"{BALANCED},site.ownRanges[0]=::/0", "::/0 would open the members"),
        (f"{BALANCED},site.ownRanges[0]=10.2.0.0", "ownRanges"),
        ("site.domain=a.example,site.serviceType=LoadBalancer,networkPolicy.enabled=false", "as an ipBlock"),
        ("site.name=a/b", "site.name"),
    ],
)
def test_chart_refuses_values_that_cannot_work(values: str, reason: str) -> None:
    with pytest.raises(AssertionError, match=reason):
        render("--set", values)


@pytest.mark.external
def test_dns_port_is_open_in_service_and_network_policy() -> None:
    objects = render("--set", "settings.dns-port=8853,settings.port=8848")
    ports = of_kind(objects, "Service")[0]["spec"]["ports"]
    allowed = of_kind(objects, "NetworkPolicy")[0]["spec"]["ingress"][0]["ports"]
    assert {each.get("protocol", "TCP") for each in ports if each["port"] == 8853} == {"TCP", "UDP"}
    assert [(each["port"], each.get("protocol")) for each in allowed] == [
        (each["targetPort"], each.get("protocol")) for each in ports
    ]


@pytest.mark.external
@pytest.mark.parametrize(
    ("values", "request_bytes"),
    [("", "1Gi"), ("resources.limits.memory=256Mi", "256Mi"), ("resources.requests.memory=300Mi", "300Mi")],
)
def test_pod_requests_its_memory_limit_by_default(values: str, request_bytes: str) -> None:
    assert render_pod(values)["containers"][0]["resources"]["requests"] == {"cpu": "250m", "memory": request_bytes}


@pytest.mark.external
@pytest.mark.parametrize(("more", "mode"), [("", 0o440), (",podSecurityContext.fsGroup=null", 0o444)])
def test_key_file_has_the_strictest_mode_that_the_node_can_read(more: str, mode: int) -> None:
    assert {"secretName": "own", "defaultMode": mode} in [
        each.get("secret") for each in render_pod(f"encryption.secret=own{more}")["volumes"]
    ]


@pytest.mark.external
def test_pods_get_an_old_cluster_secret_if_there_is_one() -> None:
    source = {"secretKeyRef": {"name": "own", "key": "old-cluster-secret", "optional": True}}
    variables = render_pod("auth.existingSecret=own")["containers"][0]["env"]
    assert {"name": "NACOS_CORE_OLD_CLUSTER_SECRET", "valueFrom": source} in variables


@pytest.mark.external
def test_secret_lasts_as_long_as_the_volumes() -> None:
    assert of_kind(render(), "Secret")[0]["metadata"]["annotations"] == {"helm.sh/resource-policy": "keep"}
    assert "annotations" not in of_kind(render("--set", "persistence.enabled=false"), "Secret")[0]["metadata"]


@pytest.mark.external
def test_standby_is_reachable_for_the_other_site() -> None:
    objects = render("--set", BALANCED)
    (container,) = of_kind(objects, "StatefulSet")[0]["spec"]["template"]["spec"]["containers"]
    variables = {each["name"]: each.get("value") for each in container["env"]}
    names = ("NACOS_CORE_SITE", "NACOS_CORE_STANDBY", "NACOS_CORE_JOIN", "STATEFULSET_DOMAIN")
    assert [variables[name] for name in names] == ["b", "on", "nacos-core-0.a.example:8848", "b.example"]
    hosts = {
        each["spec"]["selector"]["statefulset.kubernetes.io/pod-name"]: host
        for each in of_kind(objects, "Service")
        if (host := each["metadata"]["annotations"].get("external-dns.alpha.kubernetes.io/hostname"))
    }
    assert hosts == {f"nacos-core-{number}": f"nacos-core-{number}.b.example" for number in range(3)}
    _, members = of_kind(objects, "NetworkPolicy")[0]["spec"]["ingress"]
    assert {"ipBlock": {"cidr": "10.1.0.0/16"}} in members["from"]


@pytest.mark.external
def test_example_of_the_manual_admits_only_the_two_sites(tmp_path: Path) -> None:
    page = (DEPLOY.parent / "docs" / "reference" / "kubernetes.md").read_text()
    (example,) = re.findall(r"```yaml\n(site:.*?)```", page, re.DOTALL)
    (file := tmp_path / "values.yaml").write_text(example)
    objects = render("--values", str(file))
    balancers = [each["spec"] for each in of_kind(objects, "Service") if each["spec"].get("type") == "LoadBalancer"]
    filters = [(each["externalTrafficPolicy"], each["loadBalancerSourceRanges"]) for each in balancers]
    assert filters == [("Local", ["10.1.0.0/16", "10.2.0.0/16"])] * 3
    assert all(rule.get("from") for rule in of_kind(objects, "NetworkPolicy")[0]["spec"]["ingress"])
