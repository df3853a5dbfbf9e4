"""The files that ``ai publish`` takes from a folder."""

from pathlib import Path

import pytest

from nacos_core.client.administration.ai_files import Selection
from nacos_core.errors import InvalidParameter, SettingsError


@pytest.fixture(autouse=True)
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HOME", str(tmp_path / "home"))
    monkeypatch.delenv("XDG_CONFIG_HOME", raising=False)


def select(folder: Path, files: dict[str, str]) -> Selection:
    folder.mkdir(parents=True, exist_ok=True)
    for path, content in ({"SKILL.md": ""} | files).items():
        (folder / path).parent.mkdir(parents=True, exist_ok=True)
        (folder / path).write_text(content, encoding="utf-8")
    selection = Selection("SKILL.md")
    selection.read_folder(folder)
    return selection


def others(selection: Selection) -> list[str]:
    return sorted(each for each in selection.files if not each.endswith(("SKILL.md", ".gitignore")))


def test_secrets_are_skipped_without_any_gitignore(tmp_path: Path) -> None:
    secrets = dict.fromkeys((".env", ".env.local", "a/prod.env", ".ENV", ".envrc", ".netrc", "id_rsa"), "")
    secrets |= {".npmrc": "_authToken=made-up", "own.pem": "-----BEGIN PRIVATE KEY-----"}
    harmless = {".env.example": "", "a/.npmrc": "_authToken=${TOKEN}", "ca.pem": "", "environment.md": ""}
    selection = select(tmp_path, secrets | harmless | {"a/.git": "gitdir: x", ".ssh/config": ""})
    assert others(selection) == sorted(harmless)
    assert selection.skipped == dict.fromkeys([*secrets, ".ssh/"], "may hold secrets") | {"a/.git": "version control"}


@pytest.mark.parametrize(
    ("rules", "ignored", "sent"),
    [
        ("*.log\n!keep.log", ["a.log", "b/a.log"], ["keep.log", "a.logs"]),
        ("/a\nb/c", ["a", "b/c"], ["b/a", "d/b/c"]),
        ("a?\nb???", ["a1", "b一"], ["a一"]),  # Git counts bytes
        ("out/\n!out/keep", ["out/keep", "b/out/a"], ["c/out"]),
        ("*\n!*/\n!*.txt", ["a/b.py"], ["a/b.txt"]),
        ("a/**\n!a/keep\n**/b/c\nd/**/e", ["a/x/y", "x/b/c", "d/e", "d/x/y/e"], ["a/keep", "x/d/e"]),
        ("[a-c]?\n[!a-z][[:digit:]]\n[", ["b1", "Z9"], ["d1", "b12"]),
        ("*.log\n!docs\n{a,b}\n@(c)", ["docs/a.log", "{a,b}"], ["a", "c"]),
        ("\ufeffa \r\n#b\r\n\\#c\r\nd\\ e\r\n\\!f", ["a", "#c", "d e", "!f"], ["#b"]),
    ],
)
def test_patterns_mean_what_they_mean_to_git(tmp_path: Path, rules: str, ignored: list[str], sent: list[str]) -> None:
    selection = select(tmp_path, {".gitignore": rules} | dict.fromkeys(ignored + sent, ""))
    assert (others(selection), "SKILL.md" in selection.files) == (sorted(sent), True)


def test_rules_that_powershell_wrote_count(tmp_path: Path) -> None:
    (tmp_path / ".gitignore").write_bytes("说明\r\n".encode("utf-16"))
    assert others(select(tmp_path, {"说明": "", "a": ""})) == ["a"]
    (tmp_path / ".gitignore").write_bytes("secret\r\n".encode("utf-16-le"))
    with pytest.raises(SettingsError, match=r"\.gitignore is not UTF-8.*Save it as UTF-8"):
        select(tmp_path, {})


def test_rules_come_from_the_user_the_repository_and_each_folder(tmp_path: Path) -> None:
    outside = {"home/.gitconfig": "[core]\n\texcludesFile = ~/own\n", "home/own": "user", ".gitignore": "beyond"}
    outside |= {"top/.git/info/exclude": "local", "top/.gitignore": "*.tmp\n/build/\nbuild/**\n"}
    select(tmp_path, outside)
    files = dict.fromkeys(("user", "local", "beyond", "a.tmp", "b/a.tmp", "b/c"), "") | {"b/.gitignore": "!a.tmp\nc"}
    selection = select(tmp_path / "top/build", files)
    assert others(selection) == ["b/a.tmp", "beyond"]
    assert (selection.skipped["a.tmp"], selection.skipped["b/c"]) == (
        "ignored by ../.gitignore",
        "ignored by b/.gitignore",
    )


@pytest.mark.parametrize("target", ["../outside", "..", ".env", "ignored", "absent", "link"])
def test_link_to_a_file_that_is_not_sent_is_refused(tmp_path: Path, target: str) -> None:
    select(tmp_path / "pdf", {"../outside": "", ".env": "", "ignored": "", ".gitignore": "ignored"})
    (tmp_path / "pdf/link").symlink_to(target)
    with pytest.raises(InvalidParameter, match="link is a link"):
        select(tmp_path / "pdf", {})
    assert others(select(tmp_path / "pdf", {".gitignore": "ignored\nlink"})) == []


def test_link_inside_the_folder_is_sent_as_a_copy(tmp_path: Path) -> None:
    (tmp_path / "README.md").symlink_to("SKILL.md")
    assert select(tmp_path, {"SKILL.md": "text"}).files == {"README.md": b"text", "SKILL.md": b"text"}
