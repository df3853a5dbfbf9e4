"""The test of the guides accepts a true page, and notices each kind of false one."""

import fcntl
from pathlib import Path

import pytest

from manual.outputs import Outputs
from manual.pages import PageError, read_steps
from manual.runs import run_page
from support.patience import wait_until

PAGE = r"""
<!-- background: first -->
```console
$ nacos-core serve
…ready in…
```
<!-- file: in/a.yaml -->
```yaml
a: 'one'
```
<!-- run:
cd in
export NAME=a.yaml
-->
<!-- run: nacos-core config set $NAME --file a.yaml; cd .. -->
<!-- stop: first -->
<!-- serve -->
1. In a list:

   <!-- exit: 3 0 -->
   ```console
   $ nacos-core config get \
       $NAME
   a: 'one'
   $ (exit 3)
   $ cat <<EOF
   in $PWD
   EOF
   in /home/me
   ```
<!-- kill: node -->
<!-- wait: ! curl -s 127.0.0.1:8848 -->
```console
$ touch log; tail -f log &
$ python -c 'import uuid; print(uuid.uuid4().hex)' | tee id
0123456789abcdef0123456789abcdef
$ grep -c 0123456789abcdef0123456789abcdef id
1
```
<!-- start: tail tail -f log -->
<!-- retry -->
```console
$ echo again >>log; wc -l <log
3
```
<!-- output: tail -->
```text
again
```
<!-- unordered -->
```console
$ seq 3
3
1
2
```
<!-- not run: it would fail -->
```sh
false
```
"""


@pytest.mark.external
@pytest.mark.usefixtures("namespaces")
class TestRuns:
    def test_true_page_passes(self, tmp_path: Path) -> None:
        run_page(PAGE, tmp_path)

    @pytest.mark.parametrize(
        ("page", "fault"),
        [
            ("```console\n$ echo 1\n2\n```", "other output"),
            ("```console\n$ echo 1 >&2\n```", "other output"),
            ("<!-- unordered -->\n```console\n$ seq 3\n3\n1\n```", "other output"),
            ("```console\n$ false\n```", "exit code 1 instead of 0"),
            ("<!-- exit: 1 -->\n```console\n$ true\n```", "exit code 0 instead of 1"),
            ("<!-- run:\nfalse\ntrue\n-->", "hidden command"),
            ("<!-- wait: false -->", "did not come true"),
            ("<!-- serve: --no-such-option -->", "did not get ready"),
            ("```console\n$ sleep 1000 &\nready\n```", "other output"),
            ("<!-- start: a echo 1 -->" + "\n<!-- output: a -->\n```text\n1\n```" * 2, "other output"),
        ],
    )
    def test_false_page_fails(self, page: str, fault: str, tmp_path: Path) -> None:
        with pytest.raises(PageError, match=fault):
            run_page(page, tmp_path, patience_s=0.3)

    def test_failed_page_leaves_no_process(self, tmp_path: Path) -> None:
        page = "<!-- start: a flock lock sleep 1000 -->\n<!-- wait: ! flock -n lock true -->\n<!-- run: false -->"
        with pytest.raises(PageError, match="hidden command"):
            run_page(page, tmp_path)

        def is_unlocked() -> bool:
            with (tmp_path / "home" / "lock").open() as lock:
                try:
                    fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
                except BlockingIOError:
                    return False
            return True

        wait_until(is_unlocked)


@pytest.mark.parametrize(
    ("shown", "output", "is_match"),
    [
        ("a   b\n---", "a b\n\n-----", True),
        ("at 2026-01-02 03:04:05 in 12 ms", "at 2027-11-12 13:14:15 in 1.5 s", True),
        ("md5 0a1b2c3d", "md5 12345678", True),
        ("a … d\n…\nz", "a b c d\nx\ny\nz", True),
        ("version 2", "version 3", False),
        ("127.0.0.1:8848", "127.0.0.1:8849", False),
        ("a", "a\nb", False),
        ("a…", "a\nb", False),
        ("a\nb", "b\na", False),
        ("in 12 ms", "in no time", False),
    ],
)
def test_only_varying_text_may_differ(shown: str, output: str, is_match: bool) -> None:
    assert Outputs().matches(shown.splitlines(), output) == is_match


@pytest.mark.parametrize(
    "page",
    ["```\nls\n```", "```sh\nls\n```", "```console\nls\n```", "<!-- not run -->", "<!-- rnu: ls -->", "<!-- retry -->"],
)
def test_unmarked_block_or_bad_comment_is_refused(page: str) -> None:
    with pytest.raises(PageError):
        read_steps(page)
