"""Search patterns for names."""


def matches_pattern(name: str, pattern: str) -> bool:
    """Return whether the whole name matches the pattern, in which ``*`` stands for any text."""
    first, *rest = pattern.split("*")
    if not rest:
        return name == first
    last = rest.pop()
    if not name.startswith(first) or not name.endswith(last) or len(name) < len(first) + len(last):
        return False
    at, end = len(first), len(name) - len(last)
    for part in rest:
        found = name.find(part, at, end)
        if found < 0:
            return False
        at = found + len(part)
    return True
