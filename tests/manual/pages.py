"""Reads the steps of a page."""

import re
import textwrap
from dataclasses import dataclass, field
from pathlib import Path

ROOT = Path(__file__).parents[2].resolve()
PAGES = sorted(page for folder in ("start", "guides") for page in (ROOT / "docs" / folder).glob("*.md"))

_PART = re.compile(
    r"^ *<!--\s*(?P<comment>.*?)\s*-->|^ *(?P<fence>`{3,})(?P<language>[^`\n]*)\n(?P<block>.*?)^ *(?P=fence)$",
    re.MULTILINE | re.DOTALL,
)
_HERE_DOCUMENT = re.compile(r"(?<!<)<<-? *['\"]?(\w+)")
_HIDDEN = ("run", "wait", "start", "ready", "serve", "stop", "kill", "varies")
_FOR_NEXT_BLOCK = ("background", "output", "file", "exit", "retry", "unordered", "not run")
_WITHOUT_ARGUMENT = ("serve", "retry", "unordered")
_SHELLS = ("", "sh", "bash", "shell", "powershell")


class PageError(Exception):
    """A page breaks the rules for its blocks, or shows something else than its commands do."""


@dataclass
class Step:
    line: int
    kind: str
    """`command`, `background`, `output`, `file`, or the keyword of a hidden step."""
    text: str = ""
    name: str = ""
    shown: list[str] = field(default_factory=list)
    exit_code: int = 0
    is_retried: bool = False
    is_unordered: bool = False


def read_steps(text: str) -> list[Step]:
    steps: list[Step] = []
    marks: dict[str, str] = {}
    for part in _PART.finditer(text):
        line = text.count("\n", 0, part.start()) + 1
        if part["fence"]:
            steps += _read_block(line, part["language"].strip(), textwrap.dedent(part["block"]), marks)
            marks = {}
            continue
        keyword, _, argument = part["comment"].partition(":")
        argument = textwrap.dedent(argument).strip()
        if keyword not in (*_HIDDEN, *_FOR_NEXT_BLOCK) or not (argument or keyword in _WITHOUT_ARGUMENT):
            raise PageError(f"line {line}: unknown or incomplete comment; see tests/manual/__init__.py")
        if keyword in _HIDDEN:
            steps.append(Step(line, keyword, argument))
        else:
            marks[keyword] = argument
    if marks:
        raise PageError(f"no block follows the last comment `{next(iter(marks))}`")
    return steps


def _read_block(line: int, language: str, block: str, marks: dict[str, str]) -> list[Step]:
    if "not run" in marks:
        return []
    if "file" in marks:
        return [Step(line, "file", block, marks["file"])]
    if "output" in marks:
        return [Step(line, "output", name=marks["output"], shown=block.splitlines())]
    if language != "console":
        if marks or language in _SHELLS:
            raise PageError(f"line {line}: make this a `console` block, or put <!-- not run: REASON --> before it")
        return []
    commands = _read_commands(line, block)
    names, codes = marks.get("background", "").split(), marks.get("exit", "").split()
    if max(len(names), len(codes), 1) > len(commands):
        raise PageError(f"line {line}: the block has too few commands")
    for command in commands:
        command.is_retried = "retry" in marks
        command.is_unordered = "unordered" in marks
        if re.search(r"\s&$", command.text):
            command.kind, command.name, command.text = "background", f"line{command.line}", command.text[:-1]
    for command, name in zip(reversed(commands), reversed(names), strict=False):
        command.kind, command.name = "background", name
    for command, code in zip(reversed(commands), reversed(codes), strict=False):
        command.exit_code = int(code)
    return commands


def _read_commands(first_line: int, block: str) -> list[Step]:
    commands: list[Step] = []
    is_continued, end_of_document = False, None
    for line, text in enumerate(block.splitlines(), first_line + 1):
        if is_continued or end_of_document:
            commands[-1].text += f"\n{text}"
        elif text.startswith("$ "):
            commands.append(Step(line, "command", text[2:]))
        elif commands:
            commands[-1].shown.append(text)
            continue
        else:
            raise PageError(f"line {line}: a `console` block starts with `$ `")
        is_continued = text.endswith("\\")
        if text == end_of_document:
            end_of_document = None
        elif not end_of_document and (found := _HERE_DOCUMENT.search(text)):
            end_of_document = found[1]
    return commands
