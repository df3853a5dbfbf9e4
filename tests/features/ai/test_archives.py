"""Uploaded archives: the forms that packing programs write, and those that must be refused."""

import contextlib
import io
import stat
import struct
import tracemalloc
import warnings
import zipfile

import pytest

from nacos_core.domain.ai import archives
from nacos_core.errors import InvalidParameter


def zip_of(*entries: tuple[str | zipfile.ZipInfo, bytes], compression: int = zipfile.ZIP_DEFLATED) -> bytes:
    packed = io.BytesIO()
    with zipfile.ZipFile(packed, "w", compression) as archive, warnings.catch_warnings(action="ignore"):
        for name, content in entries:
            archive.writestr(name, content)
    return packed.getvalue()


def named(*paths: str) -> bytes:
    return zip_of(*((path, b"x") for path in paths))


def with_record_field(data: bytes, offset: int, form: str, value: int) -> bytes:
    changed = bytearray(data)
    struct.pack_into(form, changed, data.rindex(b"PK\x01\x02") + offset, value)
    return bytes(changed)


def test_packed_files_are_unpacked_unchanged() -> None:
    files = {"SKILL.md": b"a\r\n", "图 1.png": bytes(range(256)), "a/b/empty": b"", "inner.zip": named("x", "y")}
    assert archives.unpack(archives.pack(files)) == files
    assert archives.pack(files) == archives.pack(dict(reversed(files.items())))


def test_forms_of_windows_and_macos_are_read() -> None:
    data = named("s/", "./s/a", "s\\b\\c", "__MACOSX/s/._a", "s/.DS_Store", "s/._b", "s/Thumbs.db", "s/XXX")
    assert list(archives.unpack(data.replace(b"XXX", "图".encode()))) == ["s/a", "s/b/c", "s/图"]


@pytest.mark.parametrize(
    "path", ["../a", "a/../../b", "/a", "\\a", "..\\a", "C:/a", "a/C:b", "a//b", "a/.. /b", "a/./b", "ab::$DATA"]
)
def test_path_that_could_leave_the_folder_is_refused(path: str) -> None:
    with pytest.raises(InvalidParameter, match="could leave"):
        archives.unpack(named(path))


@pytest.mark.parametrize(
    "paths",
    [
        ("a", "a"),
        ("a/b", "A/B"),
        ("a", "a/b"),
        ("a/b", "a"),
        ("\xe9", "e\u0301"),
        ("a", "a."),
        ("a/b", "a\\b"),
        ("I", "\u0131"),
        ("\u1fb7", "\u1fbc\u0342"),
    ],
)
def test_paths_that_meet_on_some_system_are_refused(paths: tuple[str, str]) -> None:
    with pytest.raises(InvalidParameter, match="occurs twice"):
        archives.unpack(named(*paths))


def test_unsafe_or_damaged_archive_is_refused_with_its_cause() -> None:
    link = zipfile.ZipInfo("a")
    link.external_attr = (stat.S_IFLNK | 0o777) << 16
    for cause, data in [
        ("is a link", zip_of((link, b"b"))),
        ("encrypted", with_record_field(named("a"), 8, "<H", 1)),
        ("overlap", with_record_field(named("a"), 20, "<I", 1000)),
        ("use deflate", zip_of(("a", b"x"), compression=zipfile.ZIP_BZIP2)),
        ("control character", named("aXb").replace(b"aXb", b"a\0b")),
        ("control character", named("a\u202egnp.sh")),
        ("not UTF-8", named("XXXX").replace(b"XXXX", "文件".encode("gbk"))),
        ("levels deep", named("a/" * archives.DEPTH_COUNT_MAX + "b")),
        ("longer than", named("图" * 86)),
        ("1001 files", named(*map(str, range(archives.FILES_COUNT_MAX + 1)))),
        ("more than 1000 files", b"PK\x01\x02" * 20_000),
        ("the archive has", bytes(archives.PACKED_BYTES_MAX + 1)),
        ("not a readable zip", b""),
        ("not a readable zip", named("a")[:-9]),
    ]:
        with pytest.raises(InvalidParameter, match=cause):
            archives.unpack(data)


def test_archive_at_the_limits_is_read() -> None:
    paths = [*map(str, range(archives.FILES_COUNT_MAX - 1)), "a/" * (archives.DEPTH_COUNT_MAX - 1) + "b"]
    assert list(archives.unpack(named(*paths))) == paths


def test_large_content_is_refused_without_unpacking_it() -> None:
    honest = zip_of(("a", bytes(archives.UNPACKED_BYTES_MAX + 1)))
    for data, cause in [(honest, "the files have"), (with_record_field(honest, 24, "<I", 10), "Bad CRC")]:
        tracemalloc.start()
        try:
            with pytest.raises(InvalidParameter, match=cause):
                archives.unpack(data)
            assert tracemalloc.get_traced_memory()[1] < 1024 * 1024
        finally:
            tracemalloc.stop()


def test_any_damaged_byte_gives_a_refusal_or_the_true_content() -> None:
    data = zip_of(("s/a", b"content" * 9))
    for at in range(len(data)):
        for value in (0, 0x7F, 0xFF):
            with contextlib.suppress(InvalidParameter):
                found = archives.unpack(data[:at] + bytes([value]) + data[at + 1 :])
                assert list(found.values()) in ([], [b"content" * 9])


def test_split_finds_the_outermost_folders() -> None:
    files = dict.fromkeys(["a/M", "a/x/M", "a-b/M", "c/d/M", "c/d/e", "c/notM", "README"], b"")
    found = {folder: list(each) for folder, each in archives.split(files, "M").items()}
    assert found == {"a/": ["M", "x/M"], "a-b/": ["M"], "c/d/": ["M", "e"]}
    assert list(archives.split(files | {"M": b""}, "M")) == [""]
