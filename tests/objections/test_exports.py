"""An export loses no work that Git does not have."""

import subprocess

import pytest

from nacos_core import ConfigRefused
from support import stopped


def git(root, *words):
    subprocess.run(
        ["git", "-c", "user.name=a", "-c", "user.email=a@b", *words], cwd=root, check=True, capture_output=True
    )


@pytest.fixture
def client(tmp_path):
    git(tmp_path, "init")
    with stopped.server() as server, server.client() as connected:
        connected.config.publish("a.yaml", "a: 1\n")
        connected.values.set("host", "db1")
        connected.config.export_folder(tmp_path / "nacos")
        yield connected


@pytest.mark.parametrize(
    ("name", "text"), [("configs/a.yaml", "a: 2\n"), ("configs/new.yaml", "b: 1\n"), ("values.yaml", "host: db2\n")]
)
def test_edit_stays_until_git_has_it(client, tmp_path, name, text):
    (file := tmp_path / "nacos" / name).write_text(text)
    with pytest.raises(ConfigRefused, match=f"Git does not have: .*{file.name}"):
        client.config.export_folder(tmp_path / "nacos", prune=True)
    assert file.read_text() == text
    git(tmp_path, "add", ".")
    client.config.export_folder(tmp_path / "nacos", prune=True)
    assert not file.exists() or file.read_text() != text


def test_export_replaces_its_own_files_and_leaves_new_ones(client, tmp_path):
    client.config.publish("a.yaml", "a: 3\n")
    (new := tmp_path / "nacos/configs/new.yaml").write_text("b: 1\n")
    client.config.export_folder(tmp_path / "nacos")
    assert (new.with_name("a.yaml").read_text(), new.exists()) == ("a: 3\n", True)


@pytest.mark.parametrize(("name", "text"), [("configs/a.yaml", "a: 2\n"), ("values.yaml", "host: db2\n")])
def test_edit_outside_of_git_stays_until_the_server_has_had_it(client, tmp_path_factory, name, text):
    client.config.export_folder(folder := tmp_path_factory.mktemp("plain"))
    (folder / name).write_text(text)
    with pytest.raises(ConfigRefused, match="Apply it or move it away"):
        client.config.export_folder(folder)
    assert (folder / name).read_text() == text
    client.config.apply(folder)
    client.config.publish("a.yaml", "a: 3\n")
    client.values.set("host", "db3")
    client.config.export_folder(folder)
    assert "3" in (folder / name).read_text()
