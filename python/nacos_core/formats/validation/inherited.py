"""Tells whether a content that does not parse has only the faults of the version that it replaces.

A parser stops at the first fault, which may hide a new one. So the faulty line of the old version is blanked in both
versions, again and again, until one of them parses::

    old: "version: @maven@"  "pool: 5"     old: ""  "pool: 5"    parses
    new: "version: @maven@"  "pool: [6"    new: ""  "pool: [6"   does not, so this fault is new

Lines are compared by their keys and never by their values. So the answer confirms no guess of a secret.
"""

import re
from typing import Final

from nacos_core.formats.validation.schema_process import find_faulty_line

_ROUNDS_COUNT_MAX: Final = 50
_WORK_BYTES_MAX: Final = 512 * 1024
"""Parsed in all rounds together."""
_END: Final = b"\n"
"""The key of a fault behind the last line."""
_key = re.compile(rb"""[\s{\[,-]*+(?:["']?[\w.\[\]-]++["']?[ \t]*+[:=]|</?[\w:.-]++)?""")
_yaml_key = re.compile(rb"([ -]*+)(?!__)[^:]++:(?!\S)")


def is_inherited(type: str, old: bytes, new: bytes) -> bool:
    """Return whether ``new`` adds no fault to ``old``, as far as that can be told. Neither of the two parses."""
    old_lines, new_lines = old.splitlines(), new.splitlines()
    has_met = False
    """Whether both versions have failed at the same place."""
    if not (rounds_count := min(_ROUNDS_COUNT_MAX, _WORK_BYTES_MAX // (len(old) + len(new)))):
        return False
    for number in range(rounds_count):
        if (new_at := _find_fault(type, new_lines)) is None:
            return True
        if (old_at := _find_fault(type, old_lines)) is None:
            return False
        is_same = not _name_place(old_lines, old_at).isdisjoint(_name_place(new_lines, new_at))
        has_met |= is_same
        if old_at == len(old_lines):  # such as an open bracket: nothing behind it can be judged
            return has_met
        repaired = _repair(old_lines[old_at], number) if type == "yaml" else b""
        if is_same and new_at < len(new_lines) and _read_key(new_lines[new_at]) == _read_key(old_lines[old_at]):
            new_lines[new_at] = repaired
        old_lines[old_at] = repaired
    return True


def _repair(line: bytes, number: int) -> bytes:
    """Return a line of YAML that keeps the lines below it in their section. A second attempt blanks it."""
    found = _yaml_key.match(line)
    return b"%s__%d:" % (found[1], number) if found else b""


def _find_fault(type: str, lines: list[bytes]) -> int | None:
    """Return the index of the first faulty line, the number of lines if it has no text, or None."""
    if (number := find_faulty_line(type, b"\n".join(lines) + b"\n")) is None:
        return None
    return number - 1 if 0 < number <= len(lines) and lines[number - 1].strip() else len(lines)


def _name_place(lines: list[bytes], at: int) -> set[bytes]:
    """Return the keys of a line and of the one before it. Parsers often notice a fault only in the next line."""
    before = next((each for each in reversed(lines[:at]) if each.strip()), None)
    return {_read_key(lines[at]) if at < len(lines) else _END, *([_read_key(before)] if before else ())}


def _read_key(line: bytes) -> bytes:
    found = _key.match(line)
    return found[0] if found else b""
