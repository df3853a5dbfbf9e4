"""``config plan`` and ``apply`` with blank files, and with contents that are stored but no longer pass the checks."""

import pytest

from nacos_core.cli.config import command as config
from support import stopped

REPEATED = "db:\n  host: a\ndb:\n  port: 5\n"


@pytest.fixture
def server():
    with stopped.server(seeds={"configs": {"stored.yaml": REPEATED}}) as running:
        yield running


@pytest.fixture
def apply(server, tmp_path, capsys):
    def apply(files: dict[str, str]) -> tuple[int, str]:
        (tmp_path / "configs").mkdir(exist_ok=True)
        for name, text in files.items():
            (tmp_path / "configs" / name).write_text(text)
        code = config.main(["apply", str(tmp_path), "--prune", "--yes", "--server", server.url, "--timeout", "60"])
        return code, capsys.readouterr().err

    return apply


def test_blank_file_is_skipped_and_the_others_are_applied(server, apply) -> None:
    code, errors = apply({"stored.yaml": REPEATED, "empty.yaml": "", "new.yaml": "a: 1"})
    assert (code, errors.count("empty.yaml is blank and is skipped"), "add a comment" in errors) == (0, 1, True)
    assert [bool(server.config.get(name)) for name in ("empty.yaml", "new.yaml")] == [False, True]


def test_blank_file_neither_prunes_nor_keeps_a_stored_content_in_silence(server, apply) -> None:
    code, errors = apply({"stored.yaml": "\n", "new.yaml": "a: 1"})
    assert (code, "stored.yaml is blank, but the server has a content" in errors) == (1, True)
    assert [bool(server.config.get(name)) for name in ("stored.yaml", "new.yaml")] == [True, False]


def test_new_file_with_a_repeated_key_is_refused_with_the_line(apply) -> None:
    code, errors = apply({"stored.yaml": REPEATED, "new.yaml": REPEATED})
    assert (code, "the key of line 1 is repeated, at line 3, column 1" in errors) == (1, True)
