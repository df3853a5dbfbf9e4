"""The exit codes and piped outputs of a list of commands.

`python -m released.outputs` (in `tests`) records them in `outputs.json`, with the nacos_core of its interpreter.
"""

import io
import json
import os
import re
import shlex
import sys
import tempfile
from contextlib import chdir, redirect_stderr, redirect_stdout
from pathlib import Path
from unittest.mock import patch

import nacos_core
from nacos_core import cli

RECORD = Path(__file__).with_suffix(".json")
LINES = """
namespace add dev --desc=Development; namespace protect dev --exempt-role a --exempt-role b; namespace list
namespace unprotect dev; namespace unprotect dev; namespace add gone; namespace remove gone; namespace remove gone
user add ann; user password ann; role add devs ann; permission add devs '*:*:*' rw; permission add devs a:*:* r
user list; role list; permission list; permission remove devs a:*:* r; permission remove devs a:*:* r
token add ci --days 1 --role devs; token list; token remove ci; webhook list; webhook remove absent
config set a.yaml '- a' -mwhy; config set a.yaml --type yml '- b'; config set --name dev n -1; config set -- n -x
config set n 1 -m --force; config set n 1 --c 1; config set n 1 2; config get a.yaml; config get absent
config get a.yaml --template; config get a.yaml --event 2; config list; config list 'a*' --content '*b*'
config history a.yaml; config diff a.yaml 2; config rollback a.yaml 2; config delivery a.yaml; config remove n
config gray start a.yaml '- c' --percent 5; config gray start a.yaml --same-content --percent 9; config gray list a.yaml
config gray promote a.yaml; config gray start a.yaml '- d' --ips 10.0.0.1; config gray stop a.yaml
value set size -1.5; value set size -1.5; config set t --values '${{ size }}'; value set size 2 --dry-run
value set size 2; value share size dev; value get size; value list; value show size; value history size
value rollback size 1; value remove size; config applies; config applies 1; config undo 4; value set pw --secret
value get pw; value get pw --reveal; value remove pw; config set db.yaml 'password: Xk29fjq81z'
value extract --dry-run; value extract; value extract --yes
config export a.zip; config import a.zip; config import a.zip --policy skip; config export --folder git
config set a.yaml '- e'; config set extra 1; value set size 7; config plan git --exit-code; config apply git --prune
config apply git --prune -ym sync; config apply git; changes --limit 3; changes show change-2
changes undo change-3 --dry-run; changes undo change-3; changes wait change-2; changes pause change-2
config set a.yaml '- f' --review why --draft; review list; review show 1; changes show request-1; changes wait request-1
changes submit request-1; review renew 1; changes schedule request-1 --now; review withdraw 1 --comment no
config set a.yaml '- g' --review why; changes approve request-2 --revision 1 --user ann --pass new-password
rollout start a.yaml '- h' --pause 1h; rollout pause a.yaml; rollout status a.yaml; rollout abort a.yaml
rollout wait a.yaml; rollout list
naming register s 10.0.0.1:80 --persistent --metadata a=b; naming list; naming list s; naming list absent
naming drain s 10.0.0.1:80; naming drain 10.0.0.1:80 --undo; naming callers s; naming history absent
naming nearest --min 2; naming nearest s --off; naming nearest --unset; naming deregister s 10.0.0.1:80
ai publish prompt p.txt; ai publish prompt p.txt --version 2.0.0 -m two; ai label prompt p stable 2.0.0; ai list
ai set prompt p --tags a,b --scope PUBLIC --enabled true; ai grant prompt p ann r; ai show prompt p; ai get prompt p
ai get prompt p --output saved; ai diff prompt p 2.0.0; ai offline prompt p 2.0.0; ai remove prompt p --all
cluster list; cluster finish-upgrade; cluster resume; cluster unmerged; key status; key new k; key rotate k
backup b; restore b --inspect --match '*/a.yaml'; restore b --data restored; tls init --folder certificates
role remove devs ann; role remove devs --all-users; user remove ann; user remove ann
config set k.yaml 'a: 1'; config key set k.yaml a 2 b x; config key list k.yaml; config key get k.yaml a
config key remove k.yaml b; config key get k.yaml b; config key history k.yaml a
"""
_VARYING = re.compile(
    r"\d{4}-\d\d-\d\d[T ][\d:.]+|127\.0\.0\.1:\d+|\d+ bytes|(entry|term) \d+|\b[0-9a-f]{12,16}\b|[\w.-]{32,}"
)


def record(*, is_json: bool) -> list[list]:
    """Return each line with its exit code, and with its text or the paths and types of its JSON."""
    with (
        tempfile.TemporaryDirectory() as folder,
        chdir(folder),
        nacos_core.testing.server(auth=True, stopped_clock=True) as server,
    ):
        Path("p.txt").write_text("Hello")
        with patch.dict(os.environ, NACOS_CORE_SERVER=server.url, NACOS_CORE_PASSWORD="nacos"):
            return [[line, *_run(line, is_json)] for line in re.split(r"; |\n", LINES.strip())]


def _run(line: str, is_json: bool) -> tuple[int, list[str]]:
    words, is_local = shlex.split(line), line.startswith(("key new", "key rotate", "restore", "tls"))
    end = words.index("--") if "--" in words else len(words)
    words[end:end] = ["--json"] * is_json + ["--timeout=60"] * (not is_local)
    output, stdin = io.TextIOWrapper(io.BytesIO()), io.TextIOWrapper(io.BytesIO(b"new-password"))
    with redirect_stdout(output), redirect_stderr(io.StringIO()), patch.object(sys, "stdin", stdin):
        try:
            code = cli.main(words)
        except SystemExit as left:
            code = left.code
    text = output.buffer.getvalue().decode()
    if is_json:
        return code, sorted(set(_list_paths(json.loads(text or "null"), "")))
    return code, re.sub(r"(?<=\S)  +", "  ", _VARYING.sub("*", text)).split("\n")


def _list_paths(value: object, path: str) -> list[str]:
    if value and isinstance(value, dict):
        return [each for name, item in value.items() for each in _list_paths(item, f"{path}.{name}")]
    if value and isinstance(value, list):
        return [each for item in value for each in _list_paths(item, f"{path}[]")]
    return [f"{path}: {type(value).__name__}"]


if __name__ == "__main__":
    forms = (",\n".join(map(json.dumps, record(is_json=each))) for each in (False, True))
    RECORD.write_text("[[\n{}\n], [\n{}\n]]\n".format(*forms))
