"""Settings for Nacos in all their places and spellings: each is understood, or the start is refused."""

import hashlib
import os
from pathlib import Path
from typing import Protocol

import pytest

from nacos_core import settings
from nacos_core.container import __main__ as container
from nacos_core.container.variables import find_port, translate
from nacos_core.errors import SettingsError
from support.command_lines import parse_flags

AUTH = "nacos.core.auth.enabled"
MAIN, CUSTOM, MEMBERS = "conf/application.properties", "init.d/custom.properties", "conf/cluster.conf"
ALONE = {"MODE": "standalone"}
OPEN = {"NACOS_AUTH_ENABLE": "false"}
Given = dict[str, str | bytes]
"""Variables, and files by their paths, which contain a slash."""


class Start(Protocol):
    def __call__(self, given: Given, *arguments: str) -> tuple[settings.Settings, str]: ...


@pytest.fixture
def start(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> Start:
    """Return a function that prepares the container b, and returns the settings of its node and the messages."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(container, "is_own_host", lambda host: host == "b")

    def prepare(given: Given, *arguments: str) -> tuple[settings.Settings, str]:
        environment = {"NACOS_CORE_HOST": "0.0.0.0", "NACOS_CORE_DATA": str(tmp_path / "data")}
        for name, value in given.items():
            if "/" in name:
                (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
                (tmp_path / name).write_bytes(value.encode() if isinstance(value, str) else value)
            else:
                environment[name] = str(value)
        with monkeypatch.context() as patch:
            patch.setattr(os, "environ", environment)
            container._prepare(list(arguments))
        flags = parse_flags(arguments)
        return settings.load(flags, environment), capsys.readouterr().err

    return prepare


@pytest.mark.parametrize(
    "given",
    [
        {"NACOS_AUTH_ENABLE": " TRUE\r"},
        {"NACOS_AUTH_ENABLE": "yes"},
        {"NACOS_AUTH_ENABLED": "true"},
        {"NACOS_CORE_AUTH_ENABLED": "true"},
        {"nacos_core_auth_enabled": "1"},
        {AUTH: "on"},
        {AUTH: "true", "NACOS_CORE_AUTH_ENABLED": "false"},
        *({name: f"-Xss1m -D{AUTH}=true"} for name in ("JAVA_OPT", "JAVA_OPT_EXT", "JAVA_OPTS", "JAVA_TOOL_OPTIONS")),
        *({name: f"-D{AUTH}=true"} for name in ("JDK_JAVA_OPTIONS", "_JAVA_OPTIONS", "CUSTOM_NACOS_MEMORY")),
        {"JAVA_OPT": f'"-Xss1m -D{AUTH}=true"'},
        {"JAVA_OPT": f"-D{AUTH}=false\n-D{AUTH}=true"},
        {"JAVA_OPT_EXT": f"--{AUTH}=true"},
        {"JAVA_OPT": f'-Dspring.application.json={{"{AUTH}":true}}'},
        {"SPRING_APPLICATION_JSON": '{"nacos": {"core.auth": {"enabled": true}}}'},
        {MAIN: f"{AUTH}=true"},
        {MAIN: f"{AUTH}=false\r\n  {AUTH} : true  \r\n"},
        {MAIN: f"# a comment does not continue \\\n{AUTH} true"},
        {MAIN: "nacos.core.\\\n   auth.enabled=\\u0074rue"},
        {MAIN: f"{AUTH}=true".encode("utf-8-sig")},
        {MAIN: f"{AUTH}=true".encode("utf-16")},
        {MAIN: "# \u9274\u6743\n".encode("gbk") + f"{AUTH}=true".encode()},
        {MAIN: f"{AUTH}=${{NACOS_AUTH_ENABLE:true}}"},
        {MAIN: f"{AUTH}=${{NACOS_AUTH_SWITCH:false}}", "NACOS_AUTH_SWITCH": "true"},
        {MAIN: f"{AUTH}=${{ABSENT:${{protect}}}}\nprotect=true"},
        {MAIN: f"{AUTH}=true\n#---\nspring.config.activate.on-profile=dev\n{AUTH}=false"},
        {CUSTOM: f"{AUTH}=true"},
        {"conf/application.yml": "nacos:\n  core:\n    auth: {enabled: true}\n"},
        {"conf/application.xml": f'<properties><entry key="{AUTH}">true</entry></properties>'},
        {"conf/application-prod.properties": f"{AUTH}=true", MAIN: f"{AUTH}=false\nspring.profiles.active=a,prod"},
        {"etc/own.properties": f"{AUTH}=true", MAIN: "spring.config.import=optional:file:etc/own.properties"},
        {"etc/application.properties": f"{AUTH}=true", "SPRING_CONFIG_ADDITIONALLOCATION": "file:etc/"},
        {"opt/conf/application.properties": f"{AUTH}=true", "BASE_DIR": "opt"},
    ],
    ids=str,
)
def test_authentication_in_any_spelling_is_turned_on(start: Start, given: Given) -> None:
    chosen, _ = start({**ALONE, **given})
    assert (chosen.auth, chosen.insecure) == (True, False)


PLACES = [
    ("JAVA_OPT_EXT", f"--{AUTH}=%s"),
    ("SPRING_APPLICATION_JSON", f'{{"{AUTH}": %s}}'),
    ("_JAVA_OPTIONS", f"-D{AUTH}=%s"),
    ("NACOS_AUTH_ENABLE", "%s"),
    ("JAVA_OPT", f"-D{AUTH}=%s"),
    ("JAVA_TOOL_OPTIONS", f"-D{AUTH}=%s"),
    ("NACOS_CORE_AUTH_ENABLED", "%s"),
    (MAIN, f"{AUTH}=%s"),
]
"""In the order of their precedence in the Nacos image."""


@pytest.mark.parametrize("index", range(len(PLACES) - 1))
def test_higher_place_overrides_lower_ones(start: Start, index: int) -> None:
    (name, text), *lower = PLACES[index:]
    chosen, _ = start({**ALONE, name: text % "true", **{each: other % "false" for each, other in lower}})
    assert chosen.auth is True
    overridden = {**ALONE, name: text % "false", **{each: other % "true" for each, other in lower}}
    if name != "NACOS_AUTH_ENABLE":
        with pytest.raises(SettingsError, match="Choose"):
            start(overridden)
    chosen, messages = start(overridden | OPEN)
    assert chosen.auth is False
    assert "turns authentication off and overrides" in messages


@pytest.mark.parametrize(
    "given",
    [
        ALONE,
        {"JVM_XMX": "512m", "NACOS_CORE_ADMIN_PASSWORD": "a secret of tests"},
        {"NACOS_CONSOLE_PORT": "8080"},
        {"NACOS_AUTH_ADMIN_ENABLE": "true"},
        {"NACOS_AUTH_ADMIN_ENABLE": "false", "NACOS_AUTH_CONSOLE_ENABLE": "false"},
        {"JAVA_OPT": f"-D{AUTH}=false"},
        {**ALONE, MAIN: f"{AUTH}=false"},
        {**ALONE, "NACOS_AUTH_ENABLE": "", "NACOS_CORE_INSECURE": "on"},
    ],
    ids=str,
)
def test_file_for_nacos_without_a_choice_is_refused(start: Start, given: Given) -> None:
    with pytest.raises(SettingsError, match=r"NACOS_AUTH_ENABLE=true requires .* with NACOS_AUTH_ENABLE=false"):
        start(given)
    assert start({**given, "NACOS_CORE_AUTH": "on"})[0].auth is True


@pytest.mark.parametrize(
    "given",
    [
        {"JAVA_OPTS": f"-D{AUTH}=false"},
        {"JAVA_OPT_EXT": f"-D{AUTH}=false"},
        {"NACOS_AUTH_ENABLED": "false"},
        {CUSTOM: f"{AUTH}=false"},
    ],
    ids=str,
)
def test_place_that_nacos_may_ignore_opens_nothing(start: Start, given: Given) -> None:
    chosen, messages = start({**ALONE, MAIN: f"{AUTH}=true", **given})
    assert chosen.auth is True
    assert "Nacos may not obey" in messages


@pytest.mark.parametrize(
    ("given", "auth"),
    [
        ({"NACOS_CORE_AUTH_CONSOLE_ENABLED": "true"}, "console"),
        ({MAIN: f"{AUTH}=false\nnacos.core.auth.admin.enabled=true"}, "console"),
        ({"NACOS_CONSOLE_PORT": "8080"}, "console"),
        ({"NACOS_AUTH_ADMIN_ENABLE": "false"}, "console"),
        ({"NACOS_AUTH_ADMIN_ENABLE": "false", "NACOS_AUTH_CONSOLE_ENABLE": "false"}, False),
        ({MAIN: f"#{AUTH}=true\nnacos.core.auth.caching.enabled=true\nspring.security.enabled=false"}, False),
        ({"conf/application-prod.properties": f"{AUTH}=true", "NACOS_AUTH_SERVICE_HOST": "10.0.0.1"}, False),
        ({"NACOS_AUTH_SYSTEM_TYPE": "ldap", "NACOS_CORE_LDAP_URL": "ldaps://a", "NACOS_AUTH_ENABLE": "true"}, True),
    ],
    ids=str,
)
def test_access_is_that_of_nacos(start: Start, given: Given, auth: object) -> None:
    assert start({**ALONE, **OPEN, **given})[0].auth == auth


def test_contradicting_switches_are_refused(start: Start) -> None:
    with pytest.raises(SettingsError, match="NACOS_CORE_AUTH=off contradicts"):
        start({"NACOS_AUTH_ENABLE": "true", "NACOS_CORE_AUTH": "off", "NACOS_CORE_INSECURE": "on"})
    assert start({"NACOS_CONSOLE_PORT": "8080", "NACOS_CORE_AUTH": "console"})[0].auth == "console"


def test_variable_of_nacos_does_not_weaken_the_settings_file(start: Start) -> None:
    given: Given = {"etc/node.toml": 'auth = "on"', "NACOS_AUTH_ADMIN_ENABLE": "true"}
    chosen, _ = start(given, "--config", "etc/node.toml")
    assert (chosen.auth, chosen.insecure) == (True, False)


@pytest.mark.parametrize(
    ("given", "message"),
    [
        ({"NACOS_AUTH_ENABLE": '"true"'}, "must be true or false"),
        ({"NACOS_CORE_AUTH_ENABLED": ""}, "must be true or false"),
        ({"JAVA_OPT": f"-D{AUTH}"}, "in JAVA_OPT = '': must be true or false"),
        ({MAIN: f"{AUTH}=true # now"}, "application.properties = 'true # now': must be"),
        ({MAIN: f"{AUTH}=${{ABSENT}}"}, "refers to ABSENT, which is not set"),
        ({MAIN: f"{AUTH}=${{a}}\na=${{b}}\nb=${{a}}"}, "refer to each other"),
        ({MAIN: "nacos.core.auth.enable=true"}, "nacos.core.auth.enable in .*: unknown setting about authentication"),
        ({MAIN: "nacos.core.auth.server.identity.value\uff1dhush"}, "unknown setting about authentication"),
        ({MAIN: "nacos:\n  core:\n    auth:\n      enabled: true"}, "unknown setting about authentication"),
        ({"NACOS_AUTH_PASSWORD": "hush"}, "NACOS_AUTH_PASSWORD: unknown setting about authentication"),
        ({"NACOS_CORE_AUTHENTICATION": "on"}, "unknown setting about authentication"),
        ({"NACOS_AUTH_SYSTEM_TYPE": "ldap"}, "set NACOS_CORE_LDAP_URL"),
        ({MAIN: "nacos.plugin.auth.type=oidc"}, "set NACOS_CORE_OIDC_ISSUER"),
        ({"NACOS_CORE_AUTH_SYSTEM_TYPE": "own"}, "runs no plugins"),
        ({MAIN: "nacos.remote.server.rpc.tls.mutualAuthEnable=true"}, "set NACOS_CORE_TLS_CLIENT_CA"),
        ({"SERVER_SSL_KEY_STORE": "keys.p12"}, "set NACOS_CORE_TLS_CERT"),
        ({"SPRING_APPLICATION_JSON": "{'a': 'hush'}"}, "not valid JSON"),
        ({"conf/application.yaml": "a: [hush"}, "not valid YAML"),
        ({"conf/application.yaml": "a: &a {b: *a}"}, "not valid YAML"),
        ({MAIN: f"{AUTH}=true".encode("utf-16-le")}, "UTF-16 without a byte-order mark"),
        ({f"{MAIN}/mounted-without-a-source": ""}, "cannot read .*application.properties: Is a directory"),
        ({"SPRING_CONFIG_LOCATION": "absent.properties"}, "cannot read .*absent.properties"),
        ({"SPRING_CONFIG_IMPORT": "configserver:http://a:hush@b"}, "cannot read the settings at configserver"),
        ({"JDK_JAVA_OPTIONS": "@options"}, "names a file of options"),
        ({"NACOS_DEPLOYMENT_TYPE": "console"}, "would be a second server"),
    ],
    ids=str,
)
def test_setting_that_is_not_understood_is_refused(start: Start, given: Given, message: str) -> None:
    with pytest.raises(SettingsError, match=message) as refusal:
        start({**ALONE, **given})
    assert "hush" not in str(refusal.value).replace(os.getcwd(), "")


def test_variables_of_spring_with_our_prefix_are_removed() -> None:
    spring = {"NACOS_CORE_AUTH_ENABLED": "true", "NACOS_CORE_AUTH_CACHING_ENABLED": "true"}
    spring |= {"NACOS_CORE_AUTH_SERVER_IDENTITY_KEY": "a", "NACOS_CORE_MEMBER_LOOKUP_TYPE": "file"}
    own = {"NACOS_CORE_CLUSTER_TLS": "required", "NACOS_CORE_LOG_LEVLE": "debug"}
    assert translate(ALONE | spring | own, bool).removed == sorted(spring)


@pytest.mark.parametrize(
    "given",
    [
        {MEMBERS: "# members\r\na:8848 # first\r\n\r\nb,c:8848\r\nb:8848"},
        {MEMBERS: "a\nb\nc\n".encode("utf-8-sig"), "MODE": "cluster", "NACOS_SERVERS": ""},
        {MEMBERS: "x\ny\nz", "NACOS_SERVERS": "a b c", "NACOS_REPLICAS": "3"},
        {MAIN: "nacos.member.list=a?raft_port=7848,b,c\nnacos.standalone=true"},
        {"JAVA_OPT": "-Dnacos.member.list=a,b,c"},
        {"NACOS_MEMBER_LIST": "a,b,c", "NACOS_CORE_MEMBER_LOOKUP_TYPE": "file"},
        {"conf/application.yml": "nacos.member.list: [a, b, c]"},
    ],
    ids=str,
)
def test_members_are_read_from_any_place(start: Start, given: Given) -> None:
    chosen, _ = start({"NACOS_AUTH_ENABLE": "false", **given})
    assert (chosen.cluster, chosen.advertise) == ("a:8848,b:8848,c:8848", "b:8848")


def test_members_with_ipv6_addresses_get_the_own_port(start: Start) -> None:
    given: Given = {MEMBERS: "[fd00::1]\nfd00::2", MAIN: "server.port=8850\nnacos.inetutils.ip-address=fd00::2"}
    chosen, _ = start({"MODE": "cluster", **OPEN, **given})
    assert (chosen.cluster, chosen.advertise) == ("[fd00::1]:8850,[fd00::2]:8850", "[fd00::2]:8850")


@pytest.mark.parametrize(
    ("given", "message"),
    [
        ({"MODE": "cluster"}, "asked for by MODE=cluster, but no members"),
        ({"NACOS_REPLICAS": "3"}, "asked for by NACOS_REPLICAS"),
        ({"NACOS_REPLICAS": "3", "NACOS_SERVERS": "b"}, "lists one member"),
        ({"NACOS_SERVERS": " "}, "asked for by NACOS_SERVERS"),
        ({MEMBERS: "# none"}, "asked for by .*cluster.conf"),
        ({"EMBEDDED_STORAGE": "embedded"}, "asked for by EMBEDDED_STORAGE"),
        ({"JAVA_OPT": "-Dnacos.standalone=false"}, "asked for by nacos.standalone in JAVA_OPT"),
        ({"SERVICE_NAME": "nacos-hs", "DOMAIN_NAME": "cluster.local"}, "peer finder"),
        ({"plugins/peer-finder/plugin.sh": ""}, "peer-finder"),
        ({"address_server_domain": "a"}, "asks no address server"),
        ({MAIN: "nacos.core.member.lookup.type=address-server", "NACOS_SERVERS": "a b"}, "asks no address server"),
        ({"NACOS_CLUSTER_NODES": "a,b,c"}, "NACOS_CLUSTER_NODES: unknown setting about members"),
    ],
    ids=str,
)
def test_cluster_without_known_members_is_refused(start: Start, given: Given, message: str) -> None:
    given = {**given, **OPEN}
    with pytest.raises(SettingsError, match=message):
        start(given)
    assert start({**given, **ALONE})[0].cluster is None
    assert start({**given, "JAVA_OPT": "-Dnacos.standalone=true"})[0].cluster is None


def test_cluster_with_members_in_own_settings_starts(start: Start) -> None:
    assert start({"MODE": "cluster", **OPEN}, "--cluster", "a:8848,b:8848")[0].cluster == "a:8848,b:8848"
    assert start({"MODE": "cluster", **OPEN, "NACOS_CORE_JOIN": "a:8848"})[0].join == "a:8848"


def test_secret_comes_from_a_file_only_if_variables_give_none(start: Start) -> None:
    """Members of 0.1.0 read no files, and must accept an updated member."""
    given: Given = {"NACOS_SERVERS": "a b", MAIN: "nacos.core.auth.plugin.nacos.token.secret.key=of the file"}

    def secret(token: str) -> bytes:
        return hashlib.sha256(f"{token}\n\n".encode()).hexdigest().encode()

    assert start({**given, **OPEN})[0].cluster_secret == secret("")
    given["NACOS_AUTH_ENABLE"] = "true"
    assert start(given)[0].cluster_secret == secret("of the file")
    assert start({**given, "NACOS_AUTH_TOKEN": "of the variable"})[0].cluster_secret == secret("of the variable")


@pytest.mark.parametrize(
    ("given", "path"),
    [
        ({"SERVER_SERVLET_CONTEXTPATH": "/registry"}, "/registry"),
        ({"SERVER_SERVLET_CONTEXT_PATH": "/registry/"}, "/registry"),
        ({"JAVA_OPT": "-Dnacos.server.contextPath=/a/b", MAIN: "server.servlet.contextPath=/nacos"}, "/a/b"),
        ({MAIN: "server.servlet.context-path="}, "/"),
        ({MAIN: "nacos.server.contextPath=${SERVER_SERVLET_CONTEXTPATH:/nacos}"}, "/nacos"),
    ],
    ids=str,
)
def test_context_path_is_translated(start: Start, given: Given, path: str) -> None:
    assert start({**given, **OPEN})[0].context_path == settings.load({"context_path": path}, {}).context_path


def test_health_check_finds_the_port_of_a_mounted_file(start: Start) -> None:
    assert start({MAIN: "nacos.server.main.port=${NACOS_APPLICATION_PORT:8850}"})[0].port == 8850
    assert find_port({"NACOS_CORE_PORT": "tcp://10.0.0.1:8848"}) == "8850"


def test_messages_name_unused_properties_without_values(start: Start) -> None:
    _, messages = start({MAIN: "db.url.0=jdbc:mysql://a\ndb.user.0=a\ndb.password.0=hush"})
    assert f"db.user.0, db.password.0 in {os.getcwd()}/{MAIN}: no effect\n" in messages
    assert "`nacos-core migrate` copies the data" in messages
    assert "hush" not in messages.replace(os.getcwd(), "")


def test_data_of_nacos_in_the_volume_is_named(start: Start) -> None:
    assert "migrate" not in start({"data/log/segment": ""})[1]
    assert "contains data of Nacos (derby-data)" in start({"data/derby-data/service.properties": ""})[1]


def test_pod_follows_a_switch_of_nacos(start: Start) -> None:
    pod: Given = {"POD_NAME": "a-0", "POD_NAMESPACE": "b", "STATEFULSET_NAME": "a", "STATEFULSET_SERVICE": "c"}
    pod["data/node.json"] = '{"node_id": "ab", "boot": 1, "cluster_id": "cd"}'
    assert start({**pod, "NACOS_CORE_AUTH_ENABLED": "true"})[0].auth is True
    hosts = [start({**pod, "POD_IPS": ips})[0].host for ips in ("10.0.0.1", "fd00::1", "10.0.0.1,fd00::1")]
    assert hosts == ["0.0.0.0", "::", "::"]


@pytest.mark.parametrize(
    "given",
    [
        {MAIN: f"{AUTH}=false"},
        {"NACOS_CORE_AUTH_ENABLED": "false"},
        {MAIN: f"{AUTH}=false\nnacos.core.auth.admin.enabled=true"},
        {MAIN: "nacos.console.port=8080"},
    ],
    ids=str,
)
def test_upgrade_does_not_open_a_container_without_variables_of_the_image(start: Start, given: Given) -> None:
    chosen, messages = start({"NACOS_CORE_ADMIN_PASSWORD": "a secret of tests", **given})
    assert (chosen.auth, chosen.insecure) == (True, False)
    assert "NACOS_AUTH_ENABLE=false" in messages
    assert start({"NACOS_AUTH_ENABLE": "false", **given})[0].insecure


@pytest.mark.parametrize(
    "given",
    [
        *({name: "true"} for name in ("AUTH_ENABLE", "AUTH_ENABLED", "ENABLE_AUTH", "RNACOS_ENABLE_OPEN_API_AUTH")),
        *({"JAVA_OPT": f"-Xmx1g{between}-D{AUTH}=true"} for between in (",", ";", "")),
        {"JAVA_OPT": f"-D{AUTH}=true,-Xmx1g"},
        {"JAVA_OPT": f"-Xmx1g,-D{AUTH}=false", MAIN: f"{AUTH}=true"},
    ],
    ids=str,
)
def test_mistaken_switch_turns_authentication_on(start: Start, given: Given) -> None:
    assert start({**ALONE, **given})[0].auth is True


@pytest.mark.parametrize(
    "given",
    [{"NACOS_MODE": "cluster"}, {"NACOS_SERVER": "a:8848 b:8848"}, {"USE_AUTH": "1"}, {"AUTHENTICATION_ENABLED": "1"}],
    ids=str,
)
def test_mistaken_variable_is_refused_by_name(start: Start, given: Given) -> None:
    with pytest.raises(SettingsError, match=next(iter(given))):
        start(given)


def test_open_cluster_of_nacos_3_keeps_its_secret_with_both_switches_off(start: Start) -> None:
    given: Given = {"NACOS_SERVERS": "a b", "NACOS_CONSOLE_PORT": "8080", **OPEN}
    with pytest.raises(SettingsError, match="NACOS_AUTH_TOKEN is missing"):
        start(given)
    chosen, _ = start({**given, "NACOS_AUTH_ADMIN_ENABLE": "false", "NACOS_AUTH_CONSOLE_ENABLE": "false"})
    assert (chosen.auth, chosen.cluster_secret) == (False, hashlib.sha256(b"\n\n").hexdigest().encode())


@pytest.mark.parametrize(
    ("given", "length", "note"),
    [
        ({"NACOS_NAMING_SERVICE_METADATA_LENGTH": "100000"}, 100_000, ""),
        ({MAIN: "nacos.naming.service.metadata.length=9999999"}, 163_840, "9999999 is not supported"),
        ({"NACOS_CORE_PARAM_CHECK_ENABLED": "false"}, 163_840, "names are checked"),
        ({MAIN: "nacos.core.param.check.enabled=true"}, 65_536, ""),
    ],
)
def test_limit_of_metadata_follows_the_settings_for_nacos(start: Start, given: Given, length: int, note: str) -> None:
    found, notes = start(ALONE | OPEN | given)
    assert (found.metadata_max_length, note in notes) == (length, True)
