"""An export that another program has packed again keeps its names."""

import io
import json
import shutil
import struct
import subprocess
import zipfile
import zlib
from unicodedata import normalize
from urllib.request import ProxyHandler, Request, build_opener

import pytest

import nacos_core
from nacos_core.client.administration.archives import _list_left_out
from nacos_core.domain.config import archive, metadata_yaml
from nacos_core.results.config import BulkResult
from support.commands import Commands

OPENER = build_opener(ProxyHandler({}))


def pack(files, encoding="utf-8", *, system=3, has_field=False):
    """Return an archive without the UTF-8 flag. Its names replace stand-ins, because zipfile would set that flag."""
    buffer, names = io.BytesIO(), {}
    with zipfile.ZipFile(buffer, "w") as file:
        for number, (name, content) in enumerate(files.items()):
            raw = name.encode(encoding, "replace")
            entry = zipfile.ZipInfo(chr(ord("A") + number) * len(raw))
            entry.create_system, names[entry.filename.encode()] = system, raw
            if has_field:
                entry.extra = struct.pack("<HHBL", 0x7075, 5 + len(name.encode()), 1, zlib.crc32(raw)) + name.encode()
            file.writestr(entry, content)
    data = buffer.getvalue()
    for stand_in, raw in names.items():
        data = data.replace(stand_in, raw)
    return data


def list_items(*names):
    return "".join(metadata_yaml.write({"group": it.split("/")[0], "dataId": it.split("/")[1]} for it in names))


def read_names(data):
    found = archive.unpack(data)
    assert (found.refused, found.absent) == ([], [])
    return [f"{each.group}/{each.data_id}" for each in found.configs]


@pytest.mark.parametrize("separator", ["/", "\\"])
@pytest.mark.parametrize("depth", [0, 1, 2])
@pytest.mark.parametrize(
    ("encoding", "word"),
    [
        ("utf-8", "订单"),
        ("gbk", "订单"),
        ("gbk", "目录"),  # also valid UTF-8
        ("cp950", "功能"),  # has the byte of a backslash, like the next one
        ("cp932", "表示"),
        ("cp949", "주문"),
        ("cp866", "заказ"),
        ("cp850", "größe"),
    ],
)
def test_names_in_any_code_page_follow_the_metadata(encoding, word, depth, separator):
    name, folder = f"{word}/{word}.yaml", f"{word} 1/" * depth
    files = {f"{folder}{word}/": "", folder + name: "a: 1", f"{folder}.metadata.yml": list_items(name)}
    files = {path.replace("/", separator): content for path, content in files.items() if len(path) > 4}
    assert read_names(pack(files, encoding, system=0)) == [name]


@pytest.mark.parametrize("has_metadata", [True, False])
def test_archive_of_macos_gets_composed_names(has_metadata):
    names = ["DEFAULT_GROUP/größe.yaml", "DEFAULT_GROUP/주문.yaml", "DEFAULT_GROUP/订单.yaml"]
    files = {normalize("NFD", f"导出/{each}"): "a: 1" for each in names}
    files |= {"导出/.DS_Store": b"\xff", "__MACOSX/导出/DEFAULT_GROUP/._订单.yaml": b"\xff"}
    assert read_names(pack(files | ({"导出/.metadata.yml": list_items(*names)} if has_metadata else {}))) == names


def test_unicode_path_and_escapes_of_info_zip_are_read():
    assert read_names(pack({"G/订单.yaml": "a: 1"}, "ascii", has_field=True)) == ["G/订单.yaml"]
    assert read_names(pack({"G/#U8ba2#U5355.yaml": "a: 1"})) == ["G/订单.yaml"]
    renamed = pack({"G/订单.yaml": "a: 1"}, "ascii", has_field=True).replace(b"G/??", b"G/ab")
    assert read_names(renamed) == ["G/ab.yaml"]


def test_names_without_metadata_are_never_guessed():
    found = archive.unpack(pack({"G/订单.yaml": "a: 1", "G/目录.yaml": "a: 1"}, "gbk", system=0))
    assert (found.configs, ["encoding of its name" in each.why for each in found.refused]) == ([], [True, True])
    assert len(archive.unpack(pack({"G/表": "a: 1", "G/表示": "a: 1"}, "cp932", system=0)).refused) == 2
    found = archive.unpack(pack({"G/für.yaml": "a: 1"}, "cp850"))
    assert (found.configs, "encoding of its name is unknown" in found.refused[0].why) == ([], True)
    assert read_names(pack({"G/für.yaml": "a: 1", "G/\uf900.yaml": "a: 1"})) == ["G/für.yaml", "G/\uf900.yaml"]


@pytest.mark.parametrize("name", ["project/src/main.py", "../DEFAULT_GROUP/a"])
def test_other_trees_do_not_become_configurations(name):
    assert archive.unpack(pack({name: "1"})).configs == []


@pytest.fixture
def server():
    with nacos_core.testing.server() as running:
        yield running


@pytest.mark.parametrize("program", [["zip", "-qr"], ["7z", "a", "-tzip"]], ids=["zip", "7z"])
def test_import_and_migrate_read_the_archives_of_real_programs(server, tmp_path, program):
    commands, again = Commands(server.url), tmp_path / "again.zip"
    server.config.publish("订单.yaml", "a: 1", group="支付")
    commands.ok("config", "export", tmp_path / "export.zip")
    shutil.unpack_archive(tmp_path / "export.zip", tmp_path / "导出")
    if shutil.which(program[0]):
        subprocess.run([*program, again, "导出"], cwd=tmp_path, check=True, capture_output=True)
    else:  # neither program is a requirement of the tests
        shutil.make_archive(str(tmp_path / "again"), "zip", tmp_path, "导出")
    commands.ok("config", "import", again, "-n", "copy", "--force")
    commands.ok("migrate", again, "--namespace", "moved")
    assert [server.config.get("订单.yaml", group="支付", namespace=it).text for it in ("copy", "moved")] == ["a: 1"] * 2


@pytest.mark.parametrize(("encoding", "word"), [("gbk", "目录"), ("cp932", "表示")])
def test_import_and_migrate_take_the_encoding_of_names(server, tmp_path, encoding, word):
    commands, file = Commands(server.url), tmp_path / "old.zip"
    file.write_bytes(pack({f"G/{word}.yaml": "a: 1"}, encoding, system=0))
    assert "--names-encoding" in commands.refused("config", "import", file)
    commands.ok("config", "import", file, "--names-encoding", encoding)
    commands.ok("migrate", file, "--namespace", "moved", "--names-encoding", encoding)
    assert [server.config.get(f"{word}.yaml", group="G", namespace=it).text for it in ("public", "moved")] == [
        "a: 1"
    ] * 2


@pytest.mark.parametrize(("encoding", "cause"), [("ascii", "not in ascii"), ("gkb", "no encoding 'gkb'")])
def test_wrong_encoding_of_names_is_explained(server, tmp_path, encoding, cause):
    (file := tmp_path / "old.zip").write_bytes(pack({"G/订单.yaml": "a: 1"}, "gbk"))
    with pytest.raises(nacos_core.SettingsError, match=rf"old\.zip: .*{cause}"), server.client() as client:
        client.config.import_archive(file, names_encoding=encoding)


def test_import_that_lacks_a_listed_file_fails(server, tmp_path):
    data = pack({"G/first.yaml": "a: 1", ".metadata.yml": list_items("G/first.yaml", "G/gone")})
    (file := tmp_path / "part.zip").write_bytes(data)
    assert "would leave out G/gone" in Commands(server.url).refused("config", "import", file)
    assert server.config.get("first.yaml", group="G") is None
    printed = Commands(server.url).refused("config", "import", file, "--force")
    assert "1 published\nnot published: gone G: .metadata.yml lists it, but" in printed
    assert printed.count("not published") == 1
    url = f"{server.url}/nacos/v3/console/cs/config/import"
    with OPENER.open(Request(f"{url}?policy=SKIP", data, {"Content-Type": "application/zip"})) as answer:
        assert [each["dataId"] for each in json.load(answer)["data"]["failData"]] == ["gone"]
    older = f"{server.url}/nacos/v1/cs/configs?import=true&policy=SKIP"
    with OPENER.open(Request(older, data, {"Content-Type": "application/zip"})) as answer:
        assert json.load(answer)["message"] == "Import Completed With Failures"
    with OPENER.open(Request(f"{url}/preview", data, {"Content-Type": "application/zip"})) as answer:
        assert [each["dataId"] for each in json.load(answer)["data"]["configs"] if each["state"] == "refused"] == [
            "gone"
        ]


def test_client_notices_what_nacos_has_left_out():
    unpacked = archive.unpack(pack({"G/订单.yaml": "a: 1", ".metadata.yml": list_items("G/订单.yaml", "G/gone")}))
    answer = BulkResult(0, 0, unrecognized_data=[{"itemName": "Item not found in file: G/订单.yaml"}])
    assert [each.data_id for each in _list_left_out(unpacked, answer)] == ["gone", "订单.yaml"]
