"""Start data of test servers: read from a dict or a folder, and kept in step with a folder that changes."""

import ast
import codecs
import io
import os
import re
import zipfile
from pathlib import Path
from typing import Any

import pytest

import nacos_core
from nacos_core.config_folders.folder import SeedFolder
from nacos_core.config_folders.reading import Seeds
from nacos_core.domain.config import archive
from nacos_core.domain.naming.model import Instance
from nacos_core.errors import SettingsError
from nacos_core.node import Node
from nacos_core.testing.planting import plan_changes, plant
from nacos_core.testing.sources import read_seeds
from support.paths import ROOT

APP = ("public", "DEFAULT_GROUP", "app.yaml")
ORDERS = ("public", "DEFAULT_GROUP", "orders")

DICT: dict[str, Any] = {
    "configs": {
        "app.yaml": "greeting: hello",
        "payments/app.yaml": {"content": "a=1", "type": "properties", "description": "Shop", "tags": "a,b"},
    },
    "services": {
        "orders": ["10.0.0.7:8080", {"ip": "::1", "port": 8081, "metadata": {"version": "1.10"}, "healthy": False}],
        "payments/invoices": [{"ip": "10.0.0.8", "port": 9090, "ephemeral": False}],
        "empty": [],
    },
    "namespaces": {"dev": {"configs": {"app.yaml": "greeting: dev"}, "services": {"orders": ["[::1]:80"]}}, "qa": {}},
}

FILES = {
    "README.md": "Data of the tests",
    "configs/app.yaml": "greeting: hello",
    "configs/payments/app.yaml": "a=1",
    "configs/.metadata.yml": """
metadata:
- {group: payments, dataId: app.yaml, type: properties, desc: Shop, configTags: 'a,b'}
""",
    "services.yaml": """
orders:
  - 10.0.0.7:8080
  - ip: ::1
    port: 8081
    metadata: {version: 1.10}
    healthy: no
payments/invoices:
  - {ip: 10.0.0.8, port: 9090, ephemeral: false}
empty: []
""",
    "namespaces/dev/configs/app.yaml": "greeting: dev",
    "namespaces/dev/services.yml": "orders: ['[::1]:80']",
    "namespaces/qa/configs/.gitkeep": "",
}


def write(folder: Path, files: dict[str, str | bytes]) -> Path:
    for name, content in files.items():
        path = folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content if isinstance(content, bytes) else content.encode())
    return folder


def settled(folder: SeedFolder) -> tuple[list[str], list[str]]:
    """Return the changes and the mistakes after files were written."""
    old = folder.seeds
    assert folder.refresh() is None, "files may still be written"
    update = folder.refresh()
    assert folder.refresh() is None
    return ([], []) if update is None else ([each.done for each in plan_changes(old, update.seeds)], update.mistakes)


async def planted(node: Node) -> None:
    """Assert that a node has the data of ``DICT``."""
    app, payments = node.config.get("app.yaml"), node.config.get("app.yaml", group="payments")
    assert app is not None
    assert payments is not None
    assert (app.text, app.type) == ("greeting: hello", "yaml")
    assert (payments.text, payments.type, payments.description, payments.tags) == ("a=1", "properties", "Shop", "a,b")
    first, second = sorted(node.naming.list("orders").hosts, key=lambda each: each.port)
    assert (first.ip, first.port, first.healthy, first.ephemeral) == ("10.0.0.7", 8080, True, True)
    assert (second.ip, second.port, second.healthy, second.metadata) == ("::1", 8081, False, {"version": "1.10"})
    (invoice,) = node.naming.list("invoices", group="payments").hosts
    assert (invoice.port, invoice.ephemeral) == (9090, False)
    dev = node.config.get("app.yaml", namespace="dev")
    assert dev is not None
    assert dev.text == "greeting: dev"
    assert [each.port for each in node.naming.list("orders", namespace="dev").hosts] == [80]


@pytest.mark.parametrize("source", ["dict", "folder"])
async def test_node_starts_with_seeds(tmp_path: Path, source: str) -> None:
    seeds = read_seeds(DICT if source == "dict" else write(tmp_path, FILES))
    assert seeds.namespaces == ("dev", "qa")
    async with nacos_core.open_node(port=None) as node:
        await plant(node, seeds)
        await planted(node)


@pytest.mark.parametrize("with_v2", [True, False])
async def test_unpacked_export_is_a_configs_folder(tmp_path: Path, with_v2: bool) -> None:
    async with nacos_core.open_node(port=None) as node:
        attributes = {"application": "shop", "description": "Shop", "encrypted_data_key": "a2V5"}
        await node.config.publish("app", "a: 1", group="G", type="yaml", **attributes)
        config = node.config.get("app", group="G")
        assert config is not None
        exported = b"".join(archive.pack(lambda: [("public", "G", "app", config)], with_v2=with_v2))
    with zipfile.ZipFile(io.BytesIO(exported)) as file:
        file.extractall(tmp_path / "configs")
    (found,) = read_seeds(tmp_path).configs.values()
    assert (found.group, found.data_id, found.content, found.application) == ("G", "app", "a: 1", "shop")
    if with_v2:  # the older format has no other attributes
        assert (found.type, found.description, found.encrypted_data_key) == ("yaml", "Shop", "a2V5")


def test_seeded_values_of_yaml_stay_texts(tmp_path: Path) -> None:
    metadata = "{version: 1.10, started: 2024-01-02, flag: on, code: 007, time: 12:30:00}"
    write(tmp_path, {"services.yaml": f"s: [{{ip: 10.0.0.7, port: 80, metadata: {metadata}}}]"})
    (instance,) = read_seeds(tmp_path).services["public", "DEFAULT_GROUP", "s"]
    expected = {"version": "1.10", "started": "2024-01-02", "flag": "on", "code": "007", "time": "12:30:00"}
    assert instance.metadata == expected


@pytest.mark.parametrize("codec", ["utf-8", "utf-8-sig", "utf-16"])
@pytest.mark.parametrize("line_end", ["\n", "\r\n", "\r"])
def test_seed_files_are_read_as_editors_save_them(tmp_path: Path, codec: str, line_end: str) -> None:
    text = f"# Grüße{line_end}orders: {line_end}  - 10.0.0.7:80  {line_end}"
    write(tmp_path, {"services.yaml": text.encode(codec), "configs/app.yaml": text.encode(codec)})
    seeds = read_seeds(tmp_path)
    assert seeds.services == {ORDERS: (Instance(ip="10.0.0.7", port=80),)}
    assert seeds.configs[APP].content == text, "the line ends stay, and the mark is dropped"


BAD_FOLDERS: dict[str, tuple[dict[str, str | bytes], str]] = {
    "empty": ({}, r"seed folder .*seed has no start data: create configs/, services.yaml or namespaces/ in it"),
    "export": ({".metadata.yml": "", "G/a": "a"}, r"looks like an unpacked export, so move its content to .*configs"),
    "unused file": (
        {"configs/a": "a", "service.yaml": "a"},
        r"seed/service.yaml is not used: .* contains configs/",
    ),
    "nested": ({"configs/a/b/c": "c"}, r"configs/a/b is nested too deeply"),
    "legacy": (
        {"configs/a": "ü".encode("latin-1")},
        r"seed/configs/a is not UTF-8: byte 0xfc in line 1. Save it as UTF-8",
    ),
    "utf-16": ({"configs/a": "abcdef".encode("utf-16-le")}, r"seed/configs/a is not UTF-8: it starts with a zero byte"),
    "wrong mark": ({"configs/a": codecs.BOM_UTF8 + b"\xff"}, r"seed/configs/a is not UTF-8: byte 0xff in line 1"),
    "zip": ({"configs/a.zip": b"PK\x03\x04"}, r"seed/configs/a.zip is a zip archive: unpack it"),
    "name": ({"configs/a b": "a"}, r"seed/configs/a b: 'a b' contains ' '; allowed are"),
    "group name": ({"configs/a b/c": "a"}, r"seed/configs/a b/c: 'a b' contains ' '; allowed are"),
    "twice": (
        {"configs/a": "1", "configs/DEFAULT_GROUP/a": "2"},
        r"configs/a: configuration a is in .*configs/DEFAULT_GROUP/a as well",
    ),
    "two files": (
        {"services.yaml": "a: []", "services.yml": "a: []"},
        r"services.yml is not used, because there is",
    ),
    "metadata": ({"configs/a": "a", "configs/.metadata.yml": "a: 1"}, r"configs/.metadata.yml: line 1: 'metadata:'"),
    "type": (
        {"configs/G/a": "a", "configs/.metadata.yml": "metadata: [{dataId: a, group: G, type: yaml.}]"},
        r"configs/G/a: unknown type 'yaml.' \(known: env, html, json",
    ),
    "namespace": ({"namespaces/a b/configs/a": "a"}, r"namespaces/a b: namespaceId \[a b\] mismatch"),
    "public": ({"namespaces/public/configs/a": "a"}, r"namespaces/public: this is the default namespace"),
    "file for a namespace": ({"namespaces/a": "a"}, r"namespaces/a is not a folder"),
    "no YAML": ({"services.yaml": "a:\n\t- b"}, r"services.yaml: line 2: found character '\\t'"),
    "no-break space": (
        {"services.yaml": "a:\n- ip:\xa010.0.0.7\n  port: 8"},
        r"line 3: .* contains a no-break or wide space",
    ),
    "empty services": ({"services.yaml": ""}, r"services.yaml: it is empty"),
    "service twice": ({"services.yaml": "a: []\nb: []\na: []"}, r"services.yaml: line 3: a is there twice"),
    "service in two forms": ({"services.yaml": "a: []\nDEFAULT_GROUP/a: []"}, r"'DEFAULT_GROUP/a': it is there twice"),
    "list": ({"services.yaml": "- 10.0.0.7:80"}, r"services.yaml: services must be a map, got \['10.0.0.7:80'\]"),
    "one instance": ({"services.yaml": "a: 10.0.0.7:80"}, r"service 'a': a list of instances such as 10.0.0.7:8080"),
    "no port": ({"services.yaml": "a: [10.0.0.7]"}, r"services.yaml: service 'a': '10.0.0.7' is not IP:PORT"),
    "host name": ({"services.yaml": "a: ['localhost:80']"}, r"service 'a': ip must be an IPv4 or IPv6 .* 'localhost'"),
    "port": ({"services.yaml": "a: [{ip: 10.0.0.7, port: http}]"}, r"service 'a': port must be a number .* 'http'"),
    "flag": (
        {"services.yaml": "a: [{ip: 10.0.0.7, port: 1, healthy: ok}]"},
        r"healthy must be true or false, got 'ok'",
    ),
    "weight": ({"services.yaml": "a: [{ip: 10.0.0.7, port: 1, weight: -1}]"}, r"service 'a': .*weights range from 0"),
    "unknown key": ({"services.yaml": "a: [{ip: 10.0.0.7, prot: 1}]"}, r"unknown name 'prot'; did you mean port\?"),
    "instance twice": ({"services.yaml": "a: [10.0.0.7:1, 10.0.0.7:1]"}, r"instance 10.0.0.7:1 is there twice"),
    "two kinds": (
        {"services.yaml": "a: [10.0.0.7:1, {ip: 10.0.0.7, port: 2, ephemeral: false}]"},
        r"service 'a': its instances must be either all ephemeral or all persistent",
    ),
}


@pytest.mark.parametrize("case", BAD_FOLDERS)
def test_mistake_in_a_seed_folder_is_refused_with_its_file(tmp_path: Path, case: str) -> None:
    files, message = BAD_FOLDERS[case]
    folder = write(tmp_path / "seed", files)
    folder.mkdir(exist_ok=True)
    with pytest.raises(SettingsError, match=message) as caught:
        read_seeds(folder)
    assert "\n" not in str(caught.value), "one mistake"


def test_blank_file_is_skipped_with_a_warning(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    write(tmp_path, {"configs/app.yaml": "a: 1", "configs/empty.yaml": "", "configs/G/blank": " \n"})
    assert list(read_seeds(tmp_path).configs) == [APP]
    assert caplog.text.count("is blank and is skipped") == 2


def test_all_mistakes_of_a_seed_folder_are_listed(tmp_path: Path) -> None:
    write(tmp_path, {"configs/a b": "a", "configs/b": b"\xff", "services.yaml": "a"})
    with pytest.raises(
        SettingsError, match=r"(?s)3 mistakes in .*configs/b is not UTF-8.*services must .*configs/a b:"
    ):
        read_seeds(tmp_path)


def test_missing_seed_folder_and_files_are_refused(tmp_path: Path) -> None:
    with pytest.raises(SettingsError, match=r"cannot read the seed folder .*none: No such file"):
        read_seeds(tmp_path / "none")
    (tmp_path / "configs").mkdir()
    (tmp_path / "configs" / "link").symlink_to("none")
    with pytest.raises(SettingsError, match=r"configs/link is a link to a file that does not exist"):
        read_seeds(tmp_path)
    (tmp_path / "configs" / "link").unlink()
    os.mkfifo(tmp_path / "configs" / "pipe")
    with pytest.raises(SettingsError, match=r"configs/pipe is not a regular file"):
        read_seeds(tmp_path)


BAD_DICTS: dict[str, tuple[Any, str]] = {
    "type": (5, "seeds must be a dict or the path of a folder, got int"),
    "unknown part": (
        {"config": {}},
        r"seeds: unknown name 'config'; did you mean configs\? \(known: configs, ",
    ),
    "no map": ({"configs": ["a"]}, r"seeds: configs must be a map, got \['a'\]"),
    "twice": ({"configs": {"a": "1", "DEFAULT_GROUP/a": "2"}}, "configuration 'DEFAULT_GROUP/a': it is there twice"),
    "slash": ({"configs": {"G/": "1"}}, "configuration 'G/': the name must be NAME or GROUP/NAME"),
    "two slashes": ({"configs": {"G/H/a": "1"}}, "configuration 'G/H/a': 'H/a' contains '/'"),
    "number": ({"configs": {"a": 5}}, "configuration 'a': content must be str or UTF-8 bytes, got int"),
    "no content": ({"configs": {"a": {"type": "yaml"}}}, "configuration 'a': its content is missing"),
    "attribute": ({"configs": {"a": {"content": "1", "tag": "x"}}}, "unknown name 'tag'; did you mean tags"),
    "tags": ({"configs": {"a": {"content": "1", "tags": ["x"]}}}, r"'a': tags must be a text, got \['x'\]"),
    "metadata": (
        {"services": {"a": [{"ip": "::1", "port": 1, "metadata": {"v": 1}}]}},
        "metadata must be a map of texts",
    ),
    "namespace": ({"namespaces": {"dev": {"config": {}}}}, "seeds: namespace 'dev': unknown name 'config'"),
    "in a namespace": (
        {"namespaces": {"dev": {"configs": {"a": ""}}}},
        "namespace 'dev': configuration 'a': it is blank",
    ),
}


@pytest.mark.parametrize("case", BAD_DICTS)
def test_mistake_in_a_seed_dict_is_refused_with_its_place(case: str) -> None:
    source, message = BAD_DICTS[case]
    with pytest.raises(SettingsError, match=message):
        read_seeds(source)


async def test_seeds_that_the_node_refuses_are_named() -> None:
    async with nacos_core.open_node(port=None) as node:
        await node.naming.register("orders", "10.0.0.7", 80, ephemeral=False)
        with pytest.raises(SettingsError, match=r"seeds: not registered 10\.0\.0\.8:80 as orders: "):
            await plant(node, read_seeds({"services": {"orders": ["10.0.0.8:80"]}}))


async def test_changed_seeds_change_the_node() -> None:
    old = read_seeds(DICT)
    new = read_seeds(
        {
            "configs": {"payments/app.yaml": "a=2"},
            "services": {"orders": ["10.0.0.7:8081"], "payments/invoices": []},
            "namespaces": {"qa": {}},
        }
    )
    async with nacos_core.open_node(port=None) as node:
        await plant(node, old)
        for change in plan_changes(old, new):
            await change.apply(node)
        assert node.config.get("app.yaml") is None
        config = node.config.get("app.yaml", group="payments")
        assert config is not None
        assert (config.text, config.type, config.description) == ("a=2", "yaml", None), "attributes are not kept"
        assert [each.port for each in node.naming.list("orders").hosts] == [8081]
        assert node.naming.list("invoices", group="payments").hosts == ()
        assert node.naming.list("orders", namespace="dev").hosts == ()
        await plant(node, read_seeds({"namespaces": {"dev": {}}}))  # it was removed


def test_saved_files_are_read_again(tmp_path: Path) -> None:
    folder = SeedFolder(write(tmp_path, {"configs/app.yaml": "a: 1", "services.yaml": "orders: [10.0.0.7:80]"}))
    folder.read()
    write(tmp_path, {"configs/app.yaml": "a: 2"})
    assert settled(folder) == (["published app.yaml"], [])
    write(tmp_path, {"namespaces/dev/configs/G/b": "b", "services.yaml": "orders: [10.0.0.7:81]"})
    assert settled(folder) == (
        [
            *("created namespace dev", "published G/b in namespace dev"),
            *("deregistered 10.0.0.7:80 from orders", "registered 10.0.0.7:81 as orders"),
        ],
        [],
    )
    (tmp_path / "configs" / "app.yaml").unlink()
    (tmp_path / "services.yaml").unlink()
    assert settled(folder) == (["removed app.yaml", "deregistered 10.0.0.7:81 from orders"], [])


def test_file_that_is_replaced_in_steps_is_not_removed(tmp_path: Path) -> None:
    folder = SeedFolder(write(tmp_path, {"configs/app.yaml": "a: 1"}))
    folder.read()
    file = tmp_path / "configs" / "app.yaml"
    file.rename(f"{file}~")  # as vim does
    assert folder.refresh() is None
    write(tmp_path, {"configs/app.yaml": ""})
    assert folder.refresh() is None
    write(tmp_path, {"configs/app.yaml": "a: 2", "configs/.app.yaml.swp": b"\xff"})
    assert settled(folder) == (["published app.yaml"], [])


def test_wrong_files_keep_their_last_data(tmp_path: Path) -> None:
    files = {"configs/app.yaml": "a: 1", "configs/G/b": "b", "services.yaml": "orders: [10.0.0.7:80]"}
    folder = SeedFolder(write(tmp_path, files))
    folder.read()
    write(tmp_path, {"configs/app.yaml": "", "configs/G/b": b"\xff", "services.yaml": "orders: [", "new": "x"})
    changes, mistakes = settled(folder)
    assert changes == []
    assert [text.removeprefix(f"{tmp_path}/").split(" ")[0] for text in mistakes] == [
        *("new", "configs/G/b", "services.yaml:", "configs/app.yaml:")
    ]
    write(tmp_path, {"configs/c": "c"})
    assert settled(folder) == (["published c"], []), "a mistake is reported once"
    write(tmp_path, {"configs/app.yaml": "a: 2"})
    assert settled(folder) == (["published app.yaml"], [])


def test_missing_folder_keeps_its_last_data(tmp_path: Path) -> None:
    folder = SeedFolder(write(tmp_path / "seed", {"configs/app.yaml": "a: 1"}))
    folder.read()
    (tmp_path / "seed").rename(tmp_path / "other")
    changes, mistakes = settled(folder)
    assert changes == []
    assert "cannot read the seed folder" in mistakes[0]
    (tmp_path / "other").rename(tmp_path / "seed")
    assert settled(folder) == ([], [])


def test_wrong_metadata_keeps_the_last_attributes(tmp_path: Path) -> None:
    metadata = "metadata: [{dataId: b, group: G, type: json}]"
    folder = SeedFolder(write(tmp_path, {"configs/G/b": "1", "configs/.metadata.yml": metadata}))
    assert folder.read().configs["public", "G", "b"].type == "json"
    write(tmp_path, {"configs/.metadata.yml": "metadata: [", "configs/G/b": "2"})
    changes, mistakes = settled(folder)
    assert changes == ["published G/b"]
    assert len(mistakes) == 1
    assert (folder.seeds.configs["public", "G", "b"].type, folder.seeds.configs["public", "G", "b"].content) == (
        "json",
        "2",
    )


def test_nothing_changes_between_equal_seeds() -> None:
    assert list(plan_changes(read_seeds(DICT), read_seeds(DICT))) == []
    assert list(plan_changes(Seeds(), read_seeds({}))) == []


def test_documented_seeds_are_valid(tmp_path: Path) -> None:
    section = (ROOT / "docs" / "reference" / "commands.md").read_text().partition("### Start data")[2]
    yaml, python = re.findall(r"^```\w+\n(.*?)^```", section, re.MULTILINE | re.DOTALL)[:2]
    services = read_seeds(write(tmp_path, {"services.yaml": yaml})).services
    from_dict = read_seeds(ast.literal_eval(python))
    assert services.keys() == from_dict.services.keys()
    assert len(from_dict.configs) == 3
