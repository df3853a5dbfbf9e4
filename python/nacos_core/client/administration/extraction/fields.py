"""Finds where a password ends within a longer setting. Hiding covers more than that whenever it is in doubt."""

import re

from nacos_core.domain.values.syntaxes import SETTINGS, Site, Trait

_is_token = re.compile(r"(?![\w.-]++[=:](?!//))(?:[^\s${]|\{cipher\})*[^\s,;]").fullmatch
"""A text without parts that an application would tell apart, such as the URL of a webhook."""
_comment_start = re.compile(r"\A.*?(?:<!--|(?<!\S)(?:/\*|#++|//++|!))")
_comment_end = re.compile(r"\s*+(?:-->|\*/).*")


def find_field(site: Site) -> tuple[str, str] | None:
    """Return the parts of a secret before and after a position in it; None if its end or its quoting is uncertain.

    The secret is either one field of a known syntax, or the whole setting.
    """
    found = sorted(site.find_syntaxes(), key=lambda each: -len(each[1]))
    if any(syntax in SETTINGS and head in ('"', "'") for syntax, head in found):
        return None  # in an item such as NAME="text", the quotes are a part of the value for some readers
    rest, ends = site.after, set[str | None]()
    for syntax, head in found:
        field = re.match(syntax.field, rest)
        if not head:
            ends.add(field and field[0])
        elif syntax.encloses and field:
            rest = field[0]
    if ends:
        return ("", end) if len(ends) == 1 and (end := ends.pop()) else None
    head = site.before.lstrip()
    if found:
        syntax, head = found[-1]
        if not (syntax.encloses or syntax in SETTINGS) or (field := re.match(syntax.field, site.after)) is None:
            return None
        rest = field[0]
    elif Trait.LINE in site.traits and Trait.COMMENT not in site.traits:
        return None  # the next line may continue it
    return (head, rest.rstrip()) if _is_token(head + rest.rstrip()) else None


def without_comment_marks(site: Site) -> Site:
    """Return the site within a comment."""
    return site._replace(before=_comment_start.sub("", site.before), after=_comment_end.sub("", site.after))
