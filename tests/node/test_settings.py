"""The sources of settings and their precedence: command line, environment, file, default."""

from datetime import timedelta
from pathlib import Path

import pytest

from nacos_core.consensus.membership.settings import cluster_settings
from nacos_core.errors import SettingsError
from nacos_core.settings import LOOPBACK, Settings, check, is_loopback, load
from nacos_core.system.platforms import PLATFORM


def write(folder: Path, text: str) -> str:
    path = folder / "node.toml"
    path.write_text(text)
    return str(path)


def test_settings_without_sources_are_defaults() -> None:
    assert load({}, {}) == Settings(host=LOOPBACK, threads=min(PLATFORM.processors_count(), 8))
    assert (Settings().host, Settings().port, Settings().data) == ("127.0.0.1", 8848, Path("nacos-data"))
    assert not Settings().auth
    assert not Settings().insecure


def test_flag_overrides_environment_and_file(tmp_path: Path) -> None:
    config = write(tmp_path, 'host = "127.0.0.3"\nport = 3\ndata = "three"\nauth = true\npush_merge_ms = 7')
    environment = {"NACOS_CORE_HOST": "127.0.0.2", "NACOS_CORE_PORT": "2", "NACOS_CORE_AUTH": "off"}
    chosen = load({"host": "127.0.0.1", "config": config}, environment)
    assert (chosen.host, chosen.port, chosen.data) == ("127.0.0.1", 2, Path("three"))
    assert not chosen.auth
    assert chosen.push_merge_ms == 7


def test_settings_file_can_come_from_environment(tmp_path: Path) -> None:
    assert load({}, {"NACOS_CORE_CONFIG": write(tmp_path, "port = 1234")}).port == 1234


@pytest.mark.parametrize(
    ("text", "named"),
    [
        ("prot = 1", "prot"),
        (r'data = "C:\Users\ann"', "single quotes"),
        (r'data = "D:\tools"', "control character"),
        ("config = 'x'", "config"),
        ("admin_password = 'x'", "admin_password"),
        ("port = 'x'", "port"),
        ("port = 65000", "port"),
        ("port = true", "port"),
        ("auth = 'maybe'", "auth"),
        ("log_level = 'loud'", "log_level"),
        ("data = ''", "data"),
        ("host = 1", "host"),
        ("= 1", "node.toml"),
    ],
)
def test_invalid_key_or_value_in_file_is_named(tmp_path: Path, text: str, named: str) -> None:
    with pytest.raises(SettingsError, match=named):
        load({"config": write(tmp_path, text)}, {})


def test_missing_file_is_named(tmp_path: Path) -> None:
    with pytest.raises(SettingsError, match=r"gone\.toml"):
        load({"config": str(tmp_path / "gone.toml")}, {})


def test_several_hosts_are_accepted_in_all_formats(tmp_path: Path) -> None:
    assert load({"host": ["127.0.0.1", "[::1], 127.0.0.2"]}, {}).hosts == ("127.0.0.1", "::1", "127.0.0.2")
    assert load({}, {"NACOS_CORE_HOST": "127.0.0.1,::1"}).hosts == ("127.0.0.1", "::1")
    assert load({"config": write(tmp_path, 'host = ["127.0.0.1", "::1"]')}, {}).hosts == ("127.0.0.1", "::1")
    with pytest.raises(SettingsError, match="separated by commas"):
        load({"host": ["127.0.0.1,"]}, {})


def test_allowed_origins_are_normalized_and_checked() -> None:
    assert load({"allowed_origins": ["https://Nacos.example.com/"]}, {}).allowed_origins == "https://nacos.example.com"
    for wrong in ("nacos.example.com", "https://a/b", "*"):
        with pytest.raises(SettingsError, match="origin"):
            load({"allowed_origins": [wrong]}, {})


def test_invalid_flag_or_variable_is_named() -> None:
    with pytest.raises(SettingsError, match="--push-merge-ms"):
        load({"push_merge_ms": "-1"}, {})
    with pytest.raises(SettingsError, match="NACOS_CORE_PORT"):
        load({}, {"NACOS_CORE_PORT": "88x"})


def test_service_variables_of_kubernetes_are_ignored() -> None:
    environment = {"NACOS_CORE_PORT": "tcp://10.0.0.1:8848", "NACOS_CORE_SERVICE_HOST": "10.0.0.1"}
    assert load({}, environment) == load({}, {})


def test_unknown_variable_is_logged(caplog: pytest.LogCaptureFixture) -> None:
    of_kubernetes = ("SERVICE_PORT_HTTP", "PORT_8848_TCP_ADDR", "HEADLESS_SERVICE_HOST", "HEADLESS_PORT")
    of_clients = ("SERVER", "USERNAME", "PASSWORD", "NEW_PASSWORD", "SOURCE_PASSWORD", "INSTANCE_IP")
    for name in ("ADMIN_PASSWORD", "CLUSTER_SECRET", *of_clients, *of_kubernetes):
        load({}, {f"NACOS_CORE_{name}": "long enough for a secret"})
    assert caplog.messages == []
    load({}, {"NACOS_CORE_LOGLEVEL": "debug", "NACOS_CORE": "1"})
    assert caplog.messages == [
        "ignoring unknown environment variable NACOS_CORE_LOGLEVEL; did you mean NACOS_CORE_LOG_LEVEL?"
    ]


@pytest.mark.parametrize(
    ("variable", "value", "meant"),
    [
        ("NACOS_CORE_AUTH_ENABLED", "true", {"NACOS_CORE_AUTH": "on"}),
        ("NACOS_CORE_AUTHENTICATION", "on", {"NACOS_CORE_AUTH": "console"}),
        ("NACOS_CORE_AUHT", "on", {"NACOS_CORE_AUTH": "on"}),
        ("nacos.core.auth.enabled", "true", {"NACOS_CORE_AUTH": "on"}),
        ("nacos_core_auth", "on", {"NACOS_CORE_AUTH": "on"}),
        ("NACOS_CORE_MEMBERS", "a:1,b:1", {"NACOS_CORE_CLUSTER": "a:1,b:1"}),
        ("NACOS_CORE_CLUSTR", "a:1,b:1", {"NACOS_CORE_CLUSTER": "a:1,b:1"}),
        ("NACOS_CORE_TLS_CERTIFICATE", "a.pem", {"NACOS_CORE_TLS_CERT": "a.pem"}),
    ],
)
def test_unknown_variable_for_a_missing_protection_is_refused(variable, value, meant) -> None:
    with pytest.raises(SettingsError, match=f"{variable}: the node would start .* Set {next(iter(meant))} instead"):
        load({}, {variable: value})
    assert load({}, {variable: value} | meant) == load({}, meant)
    assert load({}, {variable: "false"}) == load({}, {})


def test_only_ports_are_taken_for_service_links() -> None:
    with pytest.raises(SettingsError, match="NACOS_CORE_AUTH"):
        load({}, {"NACOS_CORE_AUTH": "tcp://10.0.0.1:8848"})
    assert load({}, {"NACOS_CORE_JOIN": "tcp://10.0.0.1:8848"}).join is not None


@pytest.mark.parametrize(
    ("text", "remedy"),
    [
        ('log-level = "info"', r"unknown key log-level; did you mean log_level\?$"),
        ('NACOS_CORE_AUTH = "on"', r"did you mean auth\?$"),
        ("[server]\nport = 1", "the file has no sections"),
        ("nacos.core.auth.enabled = true", "the file has no sections"),
        ('cluster_secret = "x"', "set NACOS_CORE_CLUSTER_SECRET in the environment"),
        ("zzz = 1", "--help-all"),
    ],
)
def test_unknown_key_is_refused_with_a_remedy(tmp_path: Path, text: str, remedy: str) -> None:
    with pytest.raises(SettingsError, match=remedy):
        load({"config": write(tmp_path, text)}, {})


def test_options_with_several_values_take_lists(tmp_path: Path) -> None:
    text = """
        cluster = ["a:8848", "b:8848"]
        health_check_networks = ["10.0.0.0/8", "127.0.0.0/8"]
        oidc_scope = ["openid", "groups"]
    """
    chosen = load({"config": write(tmp_path, text)}, {})
    assert (chosen.cluster, chosen.health_check_networks) == ("a:8848,b:8848", "10.0.0.0/8,127.0.0.0/8")
    assert chosen.oidc_scope == "openid groups"
    with pytest.raises(SettingsError, match="must not be empty"):
        load({"config": write(tmp_path, "cluster = []")}, {})


def test_tilde_in_paths_is_the_home_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HOME", str(tmp_path))
    write(tmp_path, 'data = "~/data"')
    chosen = load({}, {"NACOS_CORE_CONFIG": "~/node.toml", "NACOS_CORE_BACKUP_FOLDER": "~/backups"})
    assert (chosen.data, chosen.backup_folder) == (tmp_path / "data", tmp_path / "backups")
    for path, reason in (("$HOME/data", "variables in paths"), ("~nobody-at-all/data", "is not known")):
        with pytest.raises(SettingsError, match=reason):
            load({"data": path}, {})


def test_data_in_a_folder_named_tilde_stays_in_use(tmp_path: Path, monkeypatch, caplog) -> None:
    """Version 0.1 created such folders."""
    monkeypatch.chdir(tmp_path)
    (tmp_path / "~" / "data").mkdir(parents=True)
    assert load({"data": "~/data"}, {}).data.resolve() == tmp_path / "~" / "data"
    assert "move it" in caplog.text


DN = "CN=ops,OU=Groups,DC=corp,DC=com"


@pytest.mark.parametrize(
    ("value", "roles"),
    [
        ("ops=A, dev=B", {"ops": "A", "dev": "B"}),
        (["ops=A,dev=B", "cn=C"], {"ops": "A", "dev": "B", "cn": "C"}),
        ([f"{DN}=A", "Sales, EMEA=B"], {DN: "A", "Sales, EMEA": "B"}),
        ([r"CN=Doe\, J,DC=com=A"], {r"CN=Doe\, J,DC=com": "A"}),
        (DN.replace(",", r"\,") + r"=A,Sales\, EMEA=B,CORP\ops=C", {DN: "A", "Sales, EMEA": "B", r"CORP\ops": "C"}),
    ],
)
def test_group_names_may_contain_commas(value, roles) -> None:
    assert dict(load({"group_roles": value}, {}).group_roles) == roles


@pytest.mark.parametrize("value", [f"{DN}=A", "Sales, EMEA=B", [f"{DN}=A,{DN}=B"], [f"ops=A,{DN}=B"]])
def test_ambiguous_comma_in_group_roles_is_refused(value) -> None:
    with pytest.raises(SettingsError, match="a comma seems to be part of a group's name"):
        load({"group_roles": value}, {})


def test_context_path_is_normalized_and_checked() -> None:
    for given, path in (("/", ""), ("", ""), ("registry/", "/registry"), ("//a/b", "/a/b"), ("/nacos/", "/nacos")):
        assert load({}, {"NACOS_CORE_CONTEXT_PATH": given}).context_path == path
    for wrong in ("/a b", "/a/..", "http://host/a", "/a?b", "/health", "/nacos/v1", "/v3"):
        with pytest.raises(SettingsError, match="--context-path"):
            load({"context_path": wrong}, {})


def test_history_count_that_cannot_be_kept_is_refused() -> None:
    assert load({"config_history_count": "100"}, {}).config_history_count == 100
    with pytest.raises(SettingsError, match=r"from 1 to 100$"):
        load({"config_history_count": "101"}, {})
    with pytest.raises(SettingsError, match="limit of 100"):
        check(Settings(config_history_count=500), [])


def test_password_from_environment_is_not_in_repr() -> None:
    variables = {"NACOS_CORE_CLUSTER_SECRET": "hush-hush-hush-hush"}
    assert "hush" not in repr(load({}, variables))
    chosen = load({}, {"NACOS_CORE_ADMIN_PASSWORD": "hush-hush"})
    assert chosen.admin_password == "hush-hush"
    assert "hush" not in repr(chosen)


@pytest.mark.parametrize("address", ["127.0.0.1", "127.9.9.9", "::1"])
def test_loopback_address_needs_no_authentication(address: str) -> None:
    assert is_loopback(address)
    check(Settings(), [address])


@pytest.mark.parametrize("address", ["0.0.0.0", "::", "10.0.0.1", "128.0.0.1"])
def test_other_address_needs_authentication_or_insecure(address: str) -> None:
    with pytest.raises(SettingsError, match="insecure=True"):
        check(Settings(), ["127.0.0.1", address])
    check(Settings(auth=True), [address])
    check(Settings(insecure=True), [address])


@pytest.mark.parametrize(
    ("settings", "problem"),
    [
        (Settings(cluster="127.0.0.1:8848", join="127.0.0.1:8858"), "give one of them"),
        (Settings(join="127.0.0.1:8848"), 'join="127.0.0.1:8848" is this node itself'),
        (Settings(port=8858, advertise="127.0.0.1:8848@7000", join="127.0.0.1:8848"), "is this node itself"),
        (Settings(port=0, join="127.0.0.1:8848"), "port=0"),
        (Settings(port=None, join="127.0.0.1:8848"), "advertise"),
    ],
)
def test_conflicting_cluster_settings_are_refused(settings: Settings, problem: str) -> None:
    with pytest.raises(SettingsError, match=problem):
        cluster_settings(settings)


def test_only_joining_node_has_cluster_settings() -> None:
    joining = cluster_settings(Settings(join="127.0.0.1:8858"))
    assert joining is not None
    assert joining.join is not None
    assert (joining.own.name, joining.join.name, joining.listed) == ("127.0.0.1:8848", "127.0.0.1:8858", ())
    assert cluster_settings(Settings()) is None


def test_backup_interval_has_a_unit() -> None:
    for text, every in (("90s", timedelta(seconds=90)), ("30m", timedelta(minutes=30)), ("1.5d", timedelta(hours=36))):
        assert load({}, {"NACOS_CORE_BACKUP_EVERY": text}).backup_every == every
    for wrong in ("1", "0h", "500ms", "-1h", "1 h", "9999999d"):
        with pytest.raises(SettingsError, match=r"NACOS_CORE_BACKUP_EVERY = .* such as 30m, 1h or 1d"):
            load({}, {"NACOS_CORE_BACKUP_EVERY": wrong})
