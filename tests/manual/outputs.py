"""Compares the output of a command with the lines that a page shows."""

import re

_DURATION = r"\b\d+(?:\.\d+)? ?(?:ms|µs|s)\b"
_RULE = r"-{3,}|─{3,}"
_VALUES = (
    r"\b\d{4}-\d\d-\d\d[ T]\d\d:\d\d(?::\d\d(?:[.,]\d+)?)?",
    r"\b\d{4}-\d\d-\d\d\b",
    r"\b\d\d:\d\d:\d\d(?:[.,]\d+)?",
    r"\b[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}\b",
    r"\b\d{10,}\b",
)
_HEXADECIMAL = r"\b(?=\d*[a-f])[0-9a-f]{8,}\b"


class Outputs:
    """Compares outputs, and remembers which value of this run stands for a value of the page."""

    def __init__(self) -> None:
        self._varying = {pattern: pattern for pattern in _VALUES} | {_HEXADECIMAL: r"[0-9a-f]{8,}"}
        self._actual: dict[str, str] = {}

    def let_vary(self, pattern: str) -> None:
        self._varying = {pattern: pattern} | self._varying

    def adapt(self, command: str) -> str:
        """Return a command with the values of this run."""
        if not self._actual:
            return command
        values = "|".join(map(re.escape, sorted(self._actual, key=len, reverse=True)))
        return re.sub(rf"(?<![\w.])(?:{values})(?!\w)", lambda found: self._actual[found[0]], command)

    def matches(self, shown: list[str], output: str, *, has_gaps: bool = False) -> bool:
        """Return whether the output is as shown. With `has_gaps`, it may have further lines anywhere."""
        values: list[str] = []
        gap = r"(?:.*\n)*?"
        lines = [gap if line == "…" else self._pattern(line, values) + "\n" for line in _tidy(shown)]
        text = "".join(f"{line}\n" for line in _tidy(output.splitlines()))
        if has_gaps:  # atomic groups, because a long log would otherwise be tried in every combination
            found = re.match("".join(f"(?>{gap}{line})" for line in lines), text)
        else:
            found = re.fullmatch("".join(lines), text)
        if found:
            self._actual |= {value: found[f"value{index}"] for index, value in enumerate(values)}
        return bool(found)

    def reorder(self, shown: list[str], output: str) -> str:
        """Return the output with its lines in the order of the page. Lines that the page lacks come last."""
        lines, ordered = _tidy(output.splitlines()), []
        for pattern in (self._pattern(line, []) for line in _tidy(shown) if line != "…"):
            if match := next((line for line in lines if re.fullmatch(pattern, line)), None):
                lines.remove(match)
                ordered.append(match)
        return "\n".join(ordered + lines)

    def _pattern(self, line: str, values: list[str]) -> str:
        kinds = [*self._varying.items(), (_DURATION, _DURATION), (_RULE, _RULE), (" ?… ?", ".*")]
        pattern, position = "", 0
        for found in re.finditer("|".join(f"(?P<kind{index}>{kind[0]})" for index, kind in enumerate(kinds)), line):
            index = int(str(found.lastgroup).removeprefix("kind"))
            group = "?:"
            if index < len(self._varying):
                group = f"?P<value{len(values)}>"
                values.append(found[0])
            pattern += f"{re.escape(line[position : found.start()])}({group}{kinds[index][1]})"
            position = found.end()
        return pattern + re.escape(line[position:])


def _tidy(lines: list[str]) -> list[str]:
    """Drop padding, blank lines, and the log lines that only a busy machine causes."""
    return [" ".join(line.split()) for line in lines if line.strip() and "slow request: " not in line]
