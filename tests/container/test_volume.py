"""A file for Nacos with a database does not start on storage that ends with the container."""

import os
from pathlib import Path
from types import SimpleNamespace

import pytest

from nacos_core.container import volume
from nacos_core.container.variables import translate
from nacos_core.errors import SettingsError
from nacos_core.system.secret import read_secret_file

DATA = Path("/home/nacos/data")
ID = "0123456789abcdef" * 4


@pytest.fixture(autouse=True)
def _container(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(volume, "MOUNTS", tmp_path / "mountinfo")
    monkeypatch.setattr(volume, "FIRST_COMMAND", tmp_path / "cmdline")
    volume.FIRST_COMMAND.write_text("python3\0-m\0nacos_core.container\0")


def mount(*mounts: tuple[str, object, str]) -> None:
    lines = [f"2 1 8:1 {source} {target} rw shared:1 - {kind} /dev/sda rw\n" for source, target, kind in mounts]
    volume.MOUNTS.write_text("".join(["1 0 0:1 / / rw - overlay overlay rw\n", *lines]))


@pytest.mark.parametrize(
    ("source", "target", "kind", "place"),
    [
        (f"/var/lib/docker/volumes/{ID}/_data", DATA, "ext4", "an anonymous volume"),
        (f"/{ID}/_data", DATA, "xfs", "an anonymous volume"),
        (
            f"/var/lib/containerd/io.containerd.grpc.v1.cri/containers/{ID}/volumes/{ID}",
            DATA,
            "ext4",
            "an anonymous volume",
        ),
        ("/var/lib/kubelet/pods/a/volumes/kubernetes.io~empty-dir/data", DATA, "ext4", "an emptyDir"),
        ("/", DATA, "tmpfs", "in memory"),
        ("/srv/logs", "/home/nacos/data-logs", "ext4", "on no volume"),
        ("/var/lib/docker/volumes/nacos/_data", DATA, "ext4", ""),
        (f"/var/lib/docker/volumes/{ID}/_data/volumes/nacos/_data", DATA, "ext4", ""),
        ("/srv/nacos", DATA.parent, "ext4", ""),
    ],
)
def test_storage_that_ends_with_the_container_is_recognized(source: str, target: str, kind: str, place: str) -> None:
    mount((source, target, kind))
    assert volume.describe_passing_place(DATA) == place


def test_anonymous_volume_refuses_a_new_node_and_warns_an_old_one(tmp_path: Path) -> None:
    mount(("/srv/nacos", tmp_path.parent, "ext4"), (f"/volumes/{ID}/_data", tmp_path, "ext4"))
    with pytest.raises(SettingsError, match=r"MYSQL_SERVICE_HOST: .* anonymous volume.* Mount a named volume"):
        volume.check_replaces_database(tmp_path, ["MYSQL_SERVICE_HOST"])
    (tmp_path / "node.json").touch()
    assert "Save a backup first" in volume.check_replaces_database(tmp_path, ["MYSQL_SERVICE_HOST"])


@pytest.mark.parametrize(
    ("variables", "has_database"),
    [
        ({"MYSQL_SERVICE_HOST": "db"}, True),
        ({"SPRING_DATASOURCE_PLATFORM": "postgresql"}, True),
        ({"JAVA_OPT": "-Dspring.sql.init.platform=mysql"}, True),
        ({"DB_URL_0": "jdbc:mysql://db/nacos"}, True),
        ({"DB_URL_0": "jdbc:mysql://${MYSQL_SERVICE_HOST}:3306/nacos"}, False),
        ({"DB_URL_0": "jdbc:mysql://${MYSQL_SERVICE_HOST:}:3306/nacos"}, False),
        ({"SPRING_DATASOURCE_PLATFORM": "derby", "MYSQL_SERVICE_HOST": ""}, False),
        ({"MODE": "standalone"}, False),
    ],
)
def test_settings_for_a_database_are_recognized(variables: dict[str, str], has_database: bool) -> None:
    assert bool(translate(variables | {"NACOS_AUTH_ENABLE": "true"}, bool).database) == has_database


@pytest.mark.parametrize(("mode", "warnings_count"), [(0o440, 0), (0o644, 1)])
def test_mounted_secret_gets_advice_that_can_be_followed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, mode: int, warnings_count: int
) -> None:
    file = tmp_path / "secret"
    file.write_text("a secret of the members")
    file.chmod(mode)
    monkeypatch.setattr(os, "statvfs", lambda _: SimpleNamespace(f_flag=os.ST_RDONLY))
    warnings: list[str] = []
    read_secret_file(file, warnings.append)
    assert ["defaultMode" in each and "chmod" not in each for each in warnings] == [True] * warnings_count
