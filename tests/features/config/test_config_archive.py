"""Archives of configurations: metadata, and refused files."""

import contextlib
import io
import random
import traceback
import tracemalloc
import zipfile
from collections.abc import Iterator

import pytest
from hypothesis import given
from hypothesis import strategies as st

from nacos_core import _core, limits
from nacos_core.domain.config import archive, metadata_yaml
from nacos_core.domain.config.archive import (
    ARCHIVE_ABSENT_COUNT_MAX,
    ARCHIVE_PART_BYTES,
    ArchivedConfig,
    ArchiveRefused,
)
from nacos_core.domain.config.metadata_yaml import MetadataIllegal


def zipped(*entries: tuple[str, bytes]) -> bytes:
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w", zipfile.ZIP_DEFLATED) as file:
        for name, content in entries:
            file.writestr(name, content)
    return buffer.getvalue()


def found() -> list[tuple[str, str, str, _core.ConfigView]]:
    hub = _core.Hub(digest_key=bytes(16), abilities={}, require_tokens=False)
    hub.configs.put("ns", "G", "a.b.yaml", b"a: 1", type="yaml", now_ms=1_700_000_000_000, application="shop")
    about = {"description": "it's: \n \U0001f680", "tags": "x,y", "encrypted_data_key": "k="}
    hub.configs.put("ns", "H", "plain", "ü".encode(), type="json", now_ms=0, **about)
    search = _core.ConfigSearch("ns")
    assert hub.configs.search(search)
    return search.found()


def test_exported_archive_can_be_imported() -> None:
    whole = archive.unpack(b"".join(archive.pack(found, with_v2=True)))
    assert whole.unrecognized == []
    assert whole.configs == [
        ArchivedConfig("G", "a.b.yaml", "a: 1", "yaml", application="shop"),
        ArchivedConfig(
            "H", "plain", "ü", "json", description="it's: \n \U0001f680", tags="x,y", encrypted_data_key="k="
        ),
    ]


def test_v1_archive_contains_only_application_names() -> None:
    packed = b"".join(archive.pack(found, with_v2=False))
    with zipfile.ZipFile(io.BytesIO(packed)) as file:
        assert file.namelist() == ["G/a.b.yaml", "H/plain", ".meta.yml"]
        assert file.read(".meta.yml") == b"G.a.b~yaml.app=shop\r\n"
        assert file.infolist()[0].date_time == (2023, 11, 14, 22, 13, 20)
    whole = archive.unpack(packed)
    assert whole.configs == [
        ArchivedConfig("G", "a.b.yaml", "a: 1", application="shop"),
        ArchivedConfig("H", "plain", "ü"),
    ]


SNAKE = """metadata:
- appName: shop
  dataId: a.yaml
  desc: a description that is so long that the library which writes it breaks it
    into several lines
  group: G
  type: yaml
- dataId: 'it''s: b'
  desc: "two\\nlines and \\u00fc \\
    \\ and a space \\ud83d\\ude80"
  group: '1'
  type: text
- dataId: c
  desc: 'quoted: over

    two lines'
  appName: null
  group: G
  type: text
- {dataId: d, desc: "\\U0001f680", group: G, use: !!binary AWE=}
- dataId: e
  desc: |-
    two lines: one

    and # another
  group: &group !!str G
  type: ''
- dataId: f
  desc: >
    folded
    lines
  group: *group
"""


def test_metadata_written_by_nacos_is_readable() -> None:
    first, second, third, in_braces, literal, folded = metadata_yaml.read(SNAKE)
    long = "a description that is so long that the library which writes it breaks it into several lines"
    assert first == {"appName": "shop", "dataId": "a.yaml", "desc": long, "group": "G", "type": "yaml"}
    assert (second["dataId"], second["group"]) == ("it's: b", "1")
    assert second["desc"] == "two\nlines and ü  and a space \U0001f680"
    assert third == {"dataId": "c", "desc": "quoted: over\ntwo lines", "group": "G", "type": "text"}
    assert in_braces == {"dataId": "d", "desc": "\U0001f680", "group": "G", "use": "\1a"}
    assert literal == {"dataId": "e", "desc": "two lines: one\n\nand # another", "group": "G", "type": ""}
    assert folded == {"dataId": "f", "desc": "folded lines\n", "group": "G"}


ITEMS = st.lists(
    st.dictionaries(
        st.sampled_from(["appName", "dataId", "desc", "encryptedDataKey", "group", "schema", "type"]),
        st.text(st.characters(exclude_categories=["Cs"])),
        min_size=1,
    )
)


@given(ITEMS)
def test_metadata_round_trip(items: list[dict[str, str]]) -> None:
    assert metadata_yaml.read("".join(metadata_yaml.write(dict(item) for item in items))) == items


@given(st.text(st.sampled_from("metadata:\n -'\"\\axgroup|#~")))
def test_arbitrary_metadata_is_read_or_refused(text: str) -> None:
    for whole in (text, f"metadata:\n- {text}"):
        with contextlib.suppress(MetadataIllegal):
            for item in metadata_yaml.read(whole):
                assert "" not in item, "names are never empty"


ILLEGAL = ["x", "a: b", "metadata:\n  a: b", "metadata:\n- a: 'b", "metadata:\n- a: [b]", "metadata:\n- a: *b"]
ILLEGAL += ["metadata:\n- a: !!binary x", "metadata:\n- a: 1\n  a: 2", "metadata:\n- " + "[" * 100_000]
ILLEGAL += ["metadata:\n- {" + ", ".join(f"a{number}: 1" for number in range(65)) + "}"]


@pytest.mark.parametrize("text", ILLEGAL, ids=lambda text: ascii(text[:30]))
def test_invalid_metadata_is_refused(text: str) -> None:
    with pytest.raises(MetadataIllegal, match="line"):
        metadata_yaml.read(text)


def test_metadata_may_list_only_few_missing_configurations() -> None:
    """Parsing stops at the limit. The text after it is not even valid YAML."""
    files = [(f"G/{number}", b"1") for number in range(3)]
    count_max = 3 + ARCHIVE_ABSENT_COUNT_MAX
    keys = [("G", str(number)) for number in range(count_max)]
    whole = archive.unpack(zipped(*files, metadata(*keys)))
    assert (len(whole.configs), len(whole.unrecognized)) == (3, ARCHIVE_ABSENT_COUNT_MAX)
    name, content = metadata(*keys, ("G", "more"))
    with pytest.raises(MetadataIllegal, match=f"more than {count_max} configurations are listed"):
        archive.unpack(zipped(*files, (name, content + b"#\n" * 100_000 + b"\0 is no YAML")))


def test_refused_archive_keeps_no_memory() -> None:
    for bad in (zipped(("G/a", b"1"), (".metadata.yml", b"x")), with_names(("G/a", b"1"), ("G\\a", b"1")), b"x"):
        with pytest.raises((ArchiveRefused, MetadataIllegal)) as caught:
            archive.unpack(bad)
        assert [frame.f_locals for frame, _ in traceback.walk_tb(caught.tb)][1:] == [{}]
        assert (caught.value.__cause__, caught.value.__context__) == (None, None)


def metadata(*keys: tuple[str, str]) -> tuple[str, bytes]:
    items: list[dict[str, str | None]] = [
        {"group": group, "dataId": data_id, "type": "text"} for group, data_id in keys
    ]
    return ".metadata.yml", "".join(metadata_yaml.write(items)).encode()


def test_entries_without_counterpart_are_unrecognized() -> None:
    entries = [("G/a", b"1"), ("G/b", b"2"), ("c", b"3"), ("G/d/e", b"4"), ("G/", b"")]
    whole = archive.unpack(zipped(*entries, metadata(("G", "a"), ("G", "gone"))))
    assert [config.data_id for config in whole.configs] == ["a"]
    missing = ["c", "G/d/e", "Item not found in metadata: G/b", "Item not found in file: G/gone"]
    assert whole.unrecognized == missing
    assert archive.unpack(zipped(*entries)).unrecognized == ["c", "G/d/e"]


SYSTEM_FILES = ["G/.DS_Store", "__MACOSX/G/._a", "G/._a", "G/Thumbs.db", "G/desktop.ini", "logo.png"]


@pytest.mark.parametrize("more", [(), (metadata(("G", "a")),)], ids=["first layout", "second layout"])
def test_files_of_operating_systems_are_not_imported(more: tuple[tuple[str, bytes], ...]) -> None:
    entries = [(name, b"\xff\xfe no text") for name in SYSTEM_FILES]
    whole = archive.unpack(zipped(("G/a", b"1"), *entries, *more))
    assert [(config.group, config.data_id) for config in whole.configs] == [("G", "a")]
    assert whole.unrecognized == SYSTEM_FILES


def test_archive_with_an_enclosing_folder_is_imported() -> None:
    name, content = metadata(("G", "a"))
    whole = archive.unpack(zipped(("export/G/a", b"1"), (f"export/{name}", content), ("__MACOSX/export/._G", b"\xff")))
    assert (whole.configs, whole.unrecognized) == ([ArchivedConfig("G", "a", "1", "text")], ["__MACOSX/export/._G"])
    whole = archive.unpack(zipped(("export/G/a", b"1"), ("export/.meta.yml", b"G.a.app=shop")))
    assert whole.configs == [ArchivedConfig("G", "a", "1", application="shop")]


def test_archive_from_windows_is_imported() -> None:
    entries = [("G\\a.yml", b"a: 1\r\n"), ("H\\b", b"2"), (".meta.yml", b"\xef\xbb\xbfG.a~yml.app=shop\r\n")]
    whole = archive.unpack(with_names(*entries))
    assert whole.configs == [
        ArchivedConfig("G", "a.yml", "a: 1\r\n", application="shop"),
        ArchivedConfig("H", "b", "2"),
    ]


def test_files_with_byte_order_marks_are_decoded() -> None:
    entries = [("G/a", b"\xef\xbb\xbfa: 1\r\n"), ("G/b", "b: ü".encode("utf-16")), ("G/c", b"c\r\n")]
    whole = archive.unpack(zipped(*entries))
    assert [config.content for config in whole.configs] == ["\ufeffa: 1\r\n", "b: ü", "c\r\n"]
    assert whole.converted == {
        ("G", "a"): "it begins with a byte-order mark, which was kept",
        ("G", "b"): "it was converted from UTF-16 to UTF-8",
    }
    (refused,) = archive.unpack(zipped(("G/a", b"a: 1\nb: \xfc\n"))).refused
    assert refused.why.startswith("it is not UTF-8: byte 0xfc in line 2.")


@pytest.mark.thorough
def test_longest_content_is_imported() -> None:
    content = "\N{CJK UNIFIED IDEOGRAPH-4E2D}" * (limits.CONTENT_CHARACTERS_MAX // 2)
    whole = archive.unpack(zipped(("a:b/c", content.encode())))
    assert whole.configs == [ArchivedConfig("a:b", "c", content)]


def with_names(*entries: tuple[str, bytes]) -> bytes:
    """Build an archive with these exact names, which the library would otherwise correct."""
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w") as file:
        for name, content in entries:
            info = zipfile.ZipInfo("x")
            info.filename = name
            file.writestr(info, content)
    return buffer.getvalue()


@pytest.mark.parametrize(
    "name", ["../G/a", "/G/a", "G/../../a", "..\\a", "C:\\a", "C:/a", "G/a\n", "G/\x1b[31m", "G/.", "../a", "a:/b"]
)
def test_unsafe_file_names_are_refused_and_others_imported(name: str) -> None:
    whole = archive.unpack(with_names((name, b"1"), ("./G/b", b"2")))
    assert whole.configs == [ArchivedConfig("G", "b", "2")]
    ((group, shown, why),) = whole.refused
    assert (group, shown.isprintable(), why) == ("", True, "the name is not valid for a configuration")


@pytest.mark.parametrize("with_v2", [True, False])
def test_unsafe_names_of_older_versions_are_escaped(with_v2: bool) -> None:
    hub = _core.Hub(digest_key=bytes(16), abilities={}, require_tokens=False)
    for group, data_id in (("G", "a"), ("..", "a"), (".", "a"), ("G", ".."), ("a:", "a"), ("a:b", "a"), ("G", "..a")):
        hub.configs.put("ns", group, data_id, b"1", type="text", now_ms=1, application="shop")
    search = _core.ConfigSearch("ns")
    assert hub.configs.search(search)
    packed = b"".join(archive.pack(search.found, with_v2=with_v2))
    with zipfile.ZipFile(io.BytesIO(packed)) as file:
        assert set(file.namelist()[:-1]) == {
            *("G/a", "a:b/a", "G/..a", "%2E%2E/a", "%2E/a", "G/%2E%2E", "a%3A/a"),
        }
    whole = archive.unpack(packed)
    assert {(each.group, each.data_id) for each in whole.configs} == {("G", "a"), ("a:b", "a"), ("G", "..a")}
    assert len(whole.unrecognized) == 4
    assert "No configuration can have this name any more: %2E%2E/a" in whole.unrecognized
    assert whole.refused == []


def test_binary_files_are_refused_and_others_imported() -> None:
    whole = archive.unpack(
        zipped(("G/a", b"1"), ("G/b", b"\xff"), ("G/c", "ü: 1".encode("utf-16")), metadata(("G", "b")))
    )
    assert [(each.group, each.data_id) for each in whole.refused] == [("G", "b")]
    assert whole.unrecognized == ["Item not found in metadata: G/a", "Item not found in metadata: G/c"]
    whole = archive.unpack(zipped(("G/a", "ü: 1".encode("utf-16")), ("G/b", b"\xef\xbb\xbf1")))
    assert whole.configs == [ArchivedConfig("G", "a", "ü: 1"), ArchivedConfig("G", "b", "\ufeff1")], (
        "the mark is part of the content"
    )


def test_refused_files_count_for_the_unpacked_size() -> None:
    """Otherwise a small archive could unpack gigabytes that are not text."""
    packed = zipped(*[(f"G/{number}", b"\xff\0\x81" * 200) for number in range(2)])
    assert len(archive.unpack(packed, 1200).refused) == 2
    with pytest.raises(ArchiveRefused, match="it holds more than 1199 bytes"):
        archive.unpack(packed, 1199)


def test_files_that_share_their_bytes_are_refused() -> None:
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w") as file:
        file.writestr("G/a", b"a" * 1000)
        file.filelist *= 2
    with pytest.raises(ArchiveRefused, match="its files overlap"):
        archive.unpack(buffer.getvalue())


def test_little_memory_lowers_the_number_of_files() -> None:
    with pytest.raises(ArchiveRefused, match="it holds 2049 files, over 2048"):
        archive.unpack(zipped(*[(f"G/{number}", b"") for number in range(2049)]), 1024 * 1024)


def test_metadata_with_too_many_lines_is_refused() -> None:
    with pytest.raises(MetadataIllegal, match="has more than 200000 lines"):
        archive.unpack(zipped(("G/a", b"a"), (archive.METADATA_V1, b"\n" * 500_000)))


@pytest.mark.thorough
def test_too_large_archives_are_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    large = b"\0" * (4 * limits.CONTENT_CHARACTERS_MAX + 1)
    ((group, data_id, why),) = archive.unpack(zipped(("G/a", large))).refused
    assert (group, data_id, why[:17]) == ("G", "a", "it is larger than")
    monkeypatch.setattr(limits, "ARCHIVE_BYTES_MAX", 1000)
    with pytest.raises(ArchiveRefused, match="it holds more than 1000 bytes"):
        archive.unpack(zipped(("G/a", b"\0" * 600), ("G/b", b"\0" * 600)))
    monkeypatch.setattr(limits, "ARCHIVE_ENTRIES_COUNT_MAX", 2)
    with pytest.raises(ArchiveRefused, match="it holds 3 files, over 2"):
        archive.unpack(zipped(*[(f"G/{number}", b"") for number in range(3)]))
    monkeypatch.setattr(limits, "ARCHIVE_BYTES_MAX", 3)
    with pytest.raises(ArchiveRefused, match="the contents take 6 bytes, over 3"):
        archive.check_size(6)


@pytest.mark.parametrize("with_v2", [True, False])
def test_archive_is_packed_in_small_parts(monkeypatch: pytest.MonkeyPatch, with_v2: bool) -> None:
    monkeypatch.setattr("nacos_core.domain.config.archive.ARCHIVE_PART_COUNT", 10)
    view = found()[0][3]
    taken: list[str] = []

    def many() -> Iterator[archive.Found]:
        for number in range(100):
            taken.append(str(number))
            yield "ns", "G", str(number), view

    monkeypatch.setattr("nacos_core.domain.config.archive.ARCHIVE_PART_BYTES", 1000)
    whole, most_count, before_count = b"", 0, 0
    for part in archive.pack(many, with_v2=with_v2):
        whole += part
        assert len(part) <= 2000, "the directory at the end is split as well"
        most_count, before_count = max(most_count, len(taken) - before_count), len(taken)
    assert most_count <= 11, "plus one call that ends the iteration"
    assert len(archive.unpack(whole).configs) == 100


def test_large_files_are_separate_parts() -> None:
    hub = _core.Hub(digest_key=bytes(16), abilities={}, require_tokens=False)
    content = random.Random(7).randbytes(ARCHIVE_PART_BYTES)
    for number in range(5):
        hub.configs.put("ns", "G", str(number), content, type="text", now_ms=1)
    search = _core.ConfigSearch("ns")
    assert hub.configs.search(search)
    sizes = [len(part) for part in archive.pack(search.found, with_v2=True)]
    assert len(sizes) == 6
    assert max(sizes) < 1.1 * ARCHIVE_PART_BYTES


def test_large_entry_is_unpacked_only_up_to_the_limit(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(limits, "CONTENT_CHARACTERS_MAX", 1000)
    whole = zipped(("G/a", bytes(20_000_000)))
    tracemalloc.start()
    try:
        refused = archive.unpack(whole).refused
        _, peak_bytes = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert [each.data_id for each in refused] == ["a"]
    assert peak_bytes < 5_000_000


def test_entry_with_a_false_size_is_refused() -> None:
    whole = bytearray(zipped(("G/a", b"\0" * (limits.CONTENT_CHARACTERS_MAX + 5))))
    for signature, offset in ((b"PK\x03\x04", 22), (b"PK\x01\x02", 24)):
        at = whole.find(signature) + offset
        whole[at : at + 4] = (5).to_bytes(4, "little")
    with pytest.raises(ArchiveRefused):
        archive.unpack(bytes(whole))


def test_v1_archive_joins_lines_of_an_application_name() -> None:
    hub = _core.Hub(digest_key=bytes(16), abilities={}, require_tokens=False)
    hub.configs.put("ns", "G", "a", b"1", type="text", now_ms=1, application="my\r\nshop")
    search = _core.ConfigSearch("ns")
    assert hub.configs.search(search)
    whole = archive.unpack(b"".join(archive.pack(search.found, with_v2=False)))
    assert whole.configs == [ArchivedConfig("G", "a", "1", application="my shop")]


def test_invalid_archives_are_refused() -> None:
    good = zipped(("G/a", b"1" * 100))
    encrypted = bytearray(good)
    for signature, offset in ((b"PK\x03\x04", 6), (b"PK\x01\x02", 8)):
        encrypted[encrypted.find(signature) + offset] |= 1
    for bad in (b"", b"x", good[:-5], good[10:]):
        with pytest.raises(ArchiveRefused):
            archive.unpack(bad)
    assert archive.unpack(bytes(encrypted)).refused == [("G", "a", "it is encrypted")]
    with pytest.raises(MetadataIllegal, match="an item has no dataId"):
        archive.unpack(zipped(("G/a", b"1"), (".metadata.yml", b"metadata:\n- group: G\n  type: text\n")))
    with pytest.raises(MetadataIllegal, match="lists no configuration"):
        archive.unpack(zipped(("G/a", b"1"), (".metadata.yml", b"metadata: []\n")))


PACKED = zipped(("G/a", b"1" * 100), metadata(("G", "a")))


@given(st.integers(0, len(PACKED) - 1), st.binary(max_size=3))
def test_damaged_archive_is_read_or_refused(at: int, noise: bytes) -> None:
    with contextlib.suppress(ArchiveRefused, MetadataIllegal):
        archive.unpack(PACKED[:at] + noise + PACKED[at + len(noise) :])
