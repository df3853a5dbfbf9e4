"""The sources of settings and their precedence: command line, environment, file, default."""

from __future__ import annotations

from datetime import timedelta
from pathlib import Path

import pytest

from nacos_core.cluster.settings import cluster_settings
from nacos_core.errors import SettingsError
from nacos_core.settings import LOOPBACK, Settings, check, is_loopback, load
from nacos_core.system.processors import usable_processors


def write(folder: Path, text: str) -> str:
    path = folder / "node.toml"
    path.write_text(text)
    return str(path)


def test_settings_without_sources_are_defaults() -> None:
    assert load({}, {}) == Settings(host=LOOPBACK, threads=min(usable_processors(), 8))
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
    for name in ("ADMIN_PASSWORD", "CLUSTER_SECRET", "SERVER", "USERNAME", "PASSWORD", *of_kubernetes):
        load({}, {f"NACOS_CORE_{name}": "long enough for a secret"})
    assert caplog.messages == []
    load({}, {"NACOS_CORE_AUTHENTICATION": "on", "NACOS_CORE": "1"})
    assert len(caplog.messages) == 1
    assert "NACOS_CORE_AUTHENTICATION" in caplog.messages[0]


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
    with pytest.raises(SettingsError, match="--insecure"):
        check(Settings(), ["127.0.0.1", address])
    check(Settings(auth=True), [address])
    check(Settings(insecure=True), [address])


@pytest.mark.parametrize(
    ("settings", "problem"),
    [
        (Settings(cluster="127.0.0.1:8848", join="127.0.0.1:8858"), "give one of them"),
        (Settings(join="127.0.0.1:8848"), "127.0.0.1:8848 is this node itself"),
        (Settings(port=8858, advertise="127.0.0.1:8848@7000", join="127.0.0.1:8848"), "is this node itself"),
        (Settings(port=0, join="127.0.0.1:8848"), "--port 0"),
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
    for text, every in (("90s", timedelta(seconds=90)), ("30m", timedelta(minutes=30)), ("1d", timedelta(days=1))):
        assert load({}, {"NACOS_CORE_BACKUP_EVERY": text}).backup_every == every
    for wrong in ("1", "0h", "1w", "-1h", "1.5h", "1 h", "9999999d"):
        with pytest.raises(SettingsError, match=r"NACOS_CORE_BACKUP_EVERY = .* such as 30m, 1h or 1d"):
            load({}, {"NACOS_CORE_BACKUP_EVERY": wrong})
