"""Finds the secrets in a text that does not parse, or in a single value, by patterns (docs/reference/masking.md).

The text passes through several scans, each of which reads a character a bounded number of times. If the formats
disagree on where a value ends, the latest end counts. A value that is not closed ends with the text.
"""

import re
from collections.abc import Iterator
from typing import Final

from nacos_core.formats.masking.effort import spend
from nacos_core.formats.masking.known_texts import Span
from nacos_core.formats.masking.secret_names import (
    SECRET_WORDS,
    Role,
    find_random,
    find_role,
    is_harmless_word,
    is_secret,
    is_secret_name,
    is_topic,
    match_any,
)

_WORDS: Final = (*SECRET_WORDS, "key", "auth", "identity", "sig(?<=[?&]sig)(?==)")
"""Parts of the names that may be those of secrets."""
_NAME_REST: Final = r"[\w.\-\[\]\\]*+"
_SEPARATOR: Final = r"(?::=|=>|[:=\uff1a\uff1d])[ \t]*+"
_QUOTED: Final = (
    r'"""(?>[^"\\]++|\\.?|"(?!""))*+(?:"{3,5}|\Z)'
    r"|'''(?>[^']++|'(?!''))*+(?:'{3,5}|\Z)"
    r'|"(?>[^"\\]++|\\.?)*+(?:"|\Z)'
    r"|'(?>[^']++|'')*+(?:'|\Z)"
)
_PAIR_DISTANCE_CHARACTERS: Final = 500
"""Distance within which a ``value`` belongs to ``name: password``."""
_WINDOW_CHARACTERS: Final = 4096
"""Searched at once for a word. A search holds the interpreter, so a long one would delay the heartbeats of a leader."""
_WORD_CHARACTERS: Final = 32
_SENTENCE_CHARACTERS: Final = 160
"""Distance within which a word of a sentence belongs to a password word."""

_hint = re.compile(match_any((*_WORDS, "@", "bearer", r"-(?<=\s-)[apu]", "{cipher", r"enc\(", "$[1256a]", "\\u")))
_long_word = re.compile(r"(?<![\w+/-])[\w+/-]{16}")
_name_start = re.compile(r"(?<![\w.-])[\w.-]*+\Z")
_escape = re.compile(r"\\u([0-9a-fA-F]{4})")
_quoted = re.compile(_QUOTED, re.S)
_bracket = re.compile(rf"{_QUOTED}|(?<=\s)(?:#|//)[^\n]*+|[\[\]{{}}]", re.S)
_rest_of_line = re.compile(r"(?>[^\\\r\n]++|\\(?:\r\n|.)?)*+", re.S)
_next_line = re.compile(r"(?>[ \t]*+(?:\r\n|[\r\n]))++([ \t]*+)(#++[ \t]*+)?([^\r\n]*+)")
_line_key = re.compile(
    r"(?<![^\r\n])(?P<prefix>[ \t\ufeff]*+(?>[#!;/]++[ \t]*+|[-?][ \t]++)*+)(?P<key>[^\r\n:=\uff1a\uff1d<{,]*+)"
)
_table = re.compile(r"^[ \t\ufeff]*+\[([^\n=,#;]*+)(?:[#;].*+)?$", re.M)
_assignment = re.compile(r"^[ \t]*+(?:[\w.\-]++[ \t]*+=[ \t]*+(?=[^\s=])|(?=\S))", re.M)
_separator = re.compile(rf"\s*+{_SEPARATOR}")
_first_word = re.compile(r"([^\s\"']++)[ \t]++(?=\S)")
_inline_key = re.compile(
    rf"(?:{match_any(_WORDS)})(?i:{_NAME_REST}((?:(?:''|[\"']|&quot;)\]?\s*+|[ \t]*+){_SEPARATOR}"
    r"|(?:[ \t]++|\()(?=[\"'][^\s\"',\]}])|(?<=[A-Z])',[ \t]*+(?='[^']*+'\)))?)"
)
_option = re.compile(
    r"(?:(?<![\w-])--|Header=|\bENV )([\w.-]++)[\"']?(?:,\s*+|[ \t]*+\r?\n[ \t]*+-[ \t]++|[ \t]++)(?=[^\s-])"
)
_program = re.compile(r"mysql|mariadb|redis-cli|curl")
_short_option = re.compile(
    r"\b(?:(?:mysql|mariadb)[\w-]{0,9}\s[^\n;|&]{0,200}?(?<=\s)-p|redis-cli\s[^\n;|&]{0,200}?(?<=\s)-a\s++"
    r"|curl\s[^\n;|&]{0,200}?(?<=\s)(?:-u|--user)\s*+[\"']?[\w.@-]{0,99}+:)(\"[^\"]*+\"|'[^']*+'|\S++)"
)
_bearer = re.compile(r"Bearer [ \t]*+([\w.~+/=-]{16,}+)")
_closed = re.compile(r"([\"'`])(?>(?!\1)[^\\]|\\.)*+\1(?=[ \t]*+(?:[#\r\n]|\Z))", re.S)
_closed_assignment = re.compile(r"=[ \t]*+\"[^\"\\\r\n]*+\"[ \t]*+(?![^\r\n])")
_variable_in_command = re.compile(r"(\"?)\$\$?(?:\{[A-Z\d_]++\}|[A-Z]++(?>_[A-Z\d]++)++)\1(?=\s++[-|&])")
_reference = re.compile(
    r"(?:\$\{[\w.-]++:-?|\\?[\"']|\{)?1_{5}\w*+(?:\\?[\"']|\})?"
    r"(?= *+[;,](?:\s*+[\w .-]++=|\s*+\Z|\s*+[\"'\r\n])|[ \t]++(?:-|\w++=))"
)
"""The stand-in for a reference to a value, before the next field. Only the reference is then the secret."""
_prose = re.compile(r"[\u4e00-\u9fff]|[a-z-]++\u3001")
"""The start of a Chinese sentence or enumeration."""
_here_document = re.compile(r"<<[-~]?[\"']?(\w++).*?(?:^[ \t]*+\1\b|\Z)", re.S | re.M)
_yaml_properties = re.compile(r"(?:[!&]\S*+[ \t]++){0,2}")
_after_value = re.compile(r"[ \t]*+(?:[,}\]>\r\n]|/>|\Z)|[ \t]++[\w:.-]++=")
_after_item = re.compile(r"[ \t]*+[,:=.#/\]}\r\n]")
_flow_key = re.compile(r"[{\[,]\s*+[\w .-]*+\Z")
_flow_value = re.compile(r"[^,}]*+")
_query_key = re.compile(r"[?&][\w.-]*+\Z")
_query_value = re.compile(r"(?>[^&\r\n]++|&(?![\w;]++=))*+")
_default = re.compile(r"(?>-|\?[^{}\r\n]*+)?+([^{}\r\n]*+)(?=\})")
"""After ``${NAME:``. Shells write ``:-`` before a default, and ``:?`` before a message."""
_indent = re.compile(r"[ \t]*+")
_blank = re.compile(r"\s*+")
_pair_name = re.compile(r"(?:name|key)[\"']?\s*+[:=>]\s*+(?:[\"']|<!\[CDATA\[)?([^\s\"'<,}]++)", re.I)
_pair_value = re.compile(rf"(?<![\w/])value(?:>|[\"']?[ \t]*+{_SEPARATOR})", re.I)
_anchor = re.compile(r"(?<![^\s\[{,])&[\w-]++[ \t]*+")
_alias = re.compile(r"(?<![^\s\[{,])\*[\w-]")
_tag = re.compile(r"<(/?)([\w:.-]++)((?>[^<>\"']++|\"[^\"<]*+\"|'[^'<]*+')*+)>")
_tag_or_text = re.compile(rf"<!\[CDATA\[.*?(?:\]\]>|\Z)|<!--.*?(?:-->|\Z)|{_tag.pattern}", re.S)
_url = re.compile(r":(?://|\\/\\/)((?>\\\r?\n[ \t]*+|(?!,[a-z]{1,16}://)\S)*+)|:oracle\\?:\w++\\?:(\S*+)")
_tag_or_folder = re.compile(r":[\w/]")
_after_service = re.compile(r"(?:(?<=-auth)|(?<=identity)):(?:\d{2,5}+|latest|dev|v?\d++\.[\w.-]++)(?![^\s/\"',])")
_host = re.compile(r"@(?!sha\d)[\w.-]++:\d")
_user = re.compile(r"(?<![^\s=,\"'>])(?!jdbc)[\w.%-]++[:/](?!//)(\S++)\Z")
_go_address = re.compile(r"(?<!\S)\S*?@(?:tcp|unix)\(")
_private_key = re.compile(r"---- ?BEGIN [A-Z\d ]{0,30}PRIVATE KEY[A-Z ]{0,9}-++(.*?)(?:-{4,5} ?END|\Z)", re.S)
_mention = re.compile(rf"(?:{match_any((*SECRET_WORDS, 'key'))})(?a:\w{{0,9}}+)(?=[,:]? |[^\0-~])")
_verb = re.compile(r"(?i)(?<![\w.-])(?:pin|pass) (?!is |was )")
_sentence = re.compile(r" ?(?P<next>[a-z]*+)(?>[^\r\n.;\u3002\uff1b]++|[.;](?=[!-~]))*+")
_linked = re.compile(
    r"(?:(?P<link>(?i:\b(?:is|was|to|now|be|from(?= \S++ to ))) |[:=] |[-=]>|[为是成从由到\u2192\uff1a])|\A) *+"
    r"(?=\"(?P<double>[^\"]{7,}+)\"|'(?P<single>[^']{7,}+)'|(?P<word>[!-~]*[^\W_][!#-&*+=?@^~]*+))",
    re.ASCII,
)
"""A word directly after a password word, or after one that announces a value."""
_has_sign = re.compile(r"[\d!-'*@^]").search
"""A digit, a symbol or a quote, without which a sentence has no password."""
_is_unusual = re.compile(
    r"(?![A-Z]++-\d++\Z|\d++[a-z]{1,7}\Z|\d{4}-\d\d-)(?=.*?[A-Za-z])(?=.*?(?:\d|[!#$%&*@^].)).{7,}"
).fullmatch
"""Letters with digits or symbols, except in a ticket, an amount or a date."""


def scan_text(text: str, type: str, *, finds_random: bool = True) -> list[Span]:
    """Return the places of the secrets. They may overlap.

    Args:
        finds_random: also those that only look like generated keys.
    """
    spend(20 + len(text) // 2 + sum(map(text.count, "\r\n<:@-")))
    spans = list(_scan_lines(text, type))
    spans += _scan_inline(text, {start for start, _ in spans} | {start - 1 for start, _ in spans})
    for sign, scan in _SCANS:
        if sign.search(text):
            spans += scan(text)
    if type in ("xml", "html") or text.lstrip().startswith("<") or "</" in text or "/>" in text:
        spans += _scan_elements(text)
    if "&" in text and any(_alias.search(text[start:end]) for start, end in spans):
        spans += _scan_anchors(text)
    if finds_random:
        spans += find_random(text)
    return [
        (start, end)
        for start, end in spans
        if text[start:end] not in ('""', "''") and is_secret(Role.SECRET, text[start:end])
    ]


def scan_shapes(text: str) -> Iterator[Span]:
    """Yield the secrets that need no key before them: in addresses, commands and sentences, and private keys."""
    spend(20 + len(text) // 2)
    for scan in (_scan_addresses, _scan_bearers, _scan_private_keys, _scan_commands, _scan_options):
        yield from scan(text)
    yield from _scan_sentences(text)


def has_hint(text: str) -> bool:
    """Return whether a text is worth a scan."""
    if len(text) > _WINDOW_CHARACTERS:
        return bool(_search(_hint, text) or _search(_long_word, text))
    spend(1 + len(text) // 3)
    return bool(_hint.search(text) or _long_word.search(text))


def _is_secret_name(name: str) -> bool:
    """Return whether the value of a key may be a secret. Its name may have escapes."""
    if "\\" in name:
        name = _escape.sub(lambda found: chr(int(found[1], 16)), name)
    return is_secret_name(name)


def _search(pattern: re.Pattern[str], text: str, at: int = 0) -> re.Match[str] | None:
    """Search in windows for a pattern that ``_WORD_CHARACTERS`` are enough to recognize."""
    for start in range(at, len(text), _WINDOW_CHARACTERS):
        end = start + _WINDOW_CHARACTERS
        found = pattern.search(text, start, end + _WORD_CHARACTERS)
        spend(1 + ((found.end() if found else min(end, len(text))) - start) // 3)
        if found and found.start() < end:
            return pattern.match(text, found.start())
    return None


def _scan_lines(text: str, type: str) -> Iterator[Span]:
    """Yield the values of keys that begin a line."""
    at = 0
    while at < len(text) and (line := _line_key.search(text, at)):
        at = line.end() + 1
        start = _find_line_value(text, type, line) if has_hint(line["key"]) else None
        if start is not None:
            at = _end_of_line_value(text, type, line, start)
            yield _without_quotes(text, start, at)


def _find_line_value(text: str, type: str, line: re.Match[str]) -> int | None:
    """Return the start of the value of a line, or None unless its key is that of a secret."""
    key, separator = line["key"], _separator.match(text, line.end())
    start = _find_spaced_value(text, type, line, separator)
    if start is None and separator and _is_secret_name(key) and not _is_address(key, text, line.end()):
        start = separator.end()
    if start is not None and _prose.match(text, start) and find_role(key) is not Role.SECRET:
        return None  # a sentence that explains a doubtful key
    return start


def _find_spaced_value(text: str, type: str, line: re.Match[str], separator: re.Match[str] | None) -> int | None:
    """Return the start of the value in ``password hunter2``, as properties and Redis write it."""
    word = _first_word.match(text, line.start("key"))
    if word is None or not _is_secret_name(word[1]) or (separator and separator.start() == word.end()):
        return None
    is_allowed = type in ("properties", "text", "env") or text[word.end()] == "{"
    return word.end() if is_allowed and "#" not in line["prefix"] else None  # in a comment it is prose


def _end_of_line_value(text: str, type: str, line: re.Match[str], start: int) -> int:
    if reference := _reference.match(text, start):
        return reference.end()
    # JSON, XML and TOML end a value with its quote or bracket, even if more follows in the line.
    if line["key"].startswith('"') or type == "xml" or _closed_assignment.match(text, line.end()):
        end = _end_of_token(text, start)
        if end and _after_value.match(text, end):
            return end
    prefix = line["prefix"]
    return _end_of_block(text, start, len(prefix), "#" in prefix, has_tokens=type != "properties")


def _is_address(key: str, text: str, at: int) -> bool:
    """Return whether a colon belongs to a URL, a port, the tag of an image or a mounted folder."""
    is_tag_or_folder = ("/" in key and _tag_or_folder.match(text, at)) or _after_service.match(text, at)
    return text.startswith("://", at) or bool(is_tag_or_folder)


def _scan_inline(text: str, known: set[int]) -> Iterator[Span]:
    """Yield the values of keys within lines: in flow style, attributes, queries, placeholders and commands."""
    at = 0
    while found := _search(_inline_key, text, at):
        at = start = found.end()
        if not found[1] or start in known:
            continue
        before = text[max(found.start() - 40, 0) : found.start()]
        name = _name_start.search(before)
        if not (
            _is_secret_name(f"{name[0] if name else ''}{text[found.start() : found.start(1)]}") or found[0] == "sig="
        ):
            continue
        lead = before[: name.start()] if name else ""
        if (lead.endswith("/") and found[1] == ":") or _after_service.match(text, found.start(1)):  # a tag or a port
            continue
        if lead.endswith("${") and (default := _default.match(text, start)):
            start, at = default.span(1)
        elif _query_key.search(before) and found[1] == "=" and not text.startswith(("'", '"'), start):
            at = _end_of(_query_value, text, start)
        else:
            start = _end_of(_blank, text, start)
            at = _end_of_inline(text, start)
            if found[1].startswith(": ") and _flow_key.search(before) and not text.startswith(tuple("\"'[{"), start):
                at = max(at, _end_of(_flow_value, text, start))  # a plain text of YAML may have several lines
        yield _without_quotes(text, start, at)


def _scan_options(text: str) -> Iterator[Span]:
    at = 0
    while found := _option.search(text, at):
        at = found.end()
        if _is_secret_name(found[1]):
            at = _end_of_inline(text, at)
            yield _without_quotes(text, found.end(), at)


def _scan_commands(text: str) -> Iterator[Span]:
    """Yield the passwords that common programs take after a short option."""
    at = 0
    while program := _search(_program, text, at):
        at = program.end()
        spend(10)
        if found := _short_option.match(text, program.start()):
            at = found.end()
            yield _without_quotes(text, *found.span(1))


def _scan_sentences(text: str) -> Iterator[Span]:
    """Yield the passwords in sentences such as ``the password changed from hunter-1 to hunter-2``."""
    at = 0
    while name := _search(_mention, text, at):
        at = name.end()
        spend(2)
        sentence = _sentence.match(text, at, at + _SENTENCE_CHARACTERS)
        assert sentence, "the pattern matches every text"
        if not _has_sign(sentence[0]) or is_harmless_word(sentence["next"]) or _verb.match(text, name.start()):
            continue
        if find_role(text[max(name.start() - 12, 0) : at]) is not Role.SECRET:  # with `api` before `key`
            continue
        spend(len(sentence[0]) // 2)
        is_password = not is_topic(name[0])  # most sentences about tokens give none away
        for found in _linked.finditer(sentence[0]):
            group = next(each for each in ("double", "single", "word") if found[each])
            value, (start, end) = found[group], found.span(group)
            if found["link"] and is_password:
                is_meant = _is_unusual(value) or group != "word" or (value.isdecimal() and len(value) >= 6)
            else:
                is_meant = _is_unusual(value) if found["link"] or is_password else False
            if is_meant and is_secret(Role.KEY, value) and "://" not in value:
                is_cut = at + end + 1 >= sentence.end() == at + _SENTENCE_CHARACTERS
                yield at + start, _end_of(_rest_of_line, text, at + start) if is_cut else at + end


def _scan_pairs(text: str) -> Iterator[Span]:
    """Yield the values of pairs such as ``name: DB_PASSWORD`` and ``value: ...``."""
    at = 0
    while name := _pair_name.search(text, at):
        at = name.end()
        spend(10)
        if value := _is_secret_name(name[1]) and _pair_value.search(text, at, at + _PAIR_DISTANCE_CHARACTERS):
            start = value.end()
            if value[0].endswith(">"):
                at = _end_of_element(text, start, value[0][:-1])
            elif "><" in "".join(text[at:start].split()):  # an attribute of another element
                continue
            elif not ((at := _end_of_token(text, start)) and _after_value.match(text, at)):
                at = _end_of_block(text, start, _column(text, name.end(), value.start()))
            yield _without_quotes(text, start, at)


def _scan_tables(text: str) -> Iterator[Span]:
    """Yield all values in the tables of TOML and INI files that have the name of a secret."""
    at = 0
    while table := _table.search(text, at):
        at = table.end()
        if "]" not in table[1] or not _is_secret_name(table[1]):
            continue
        while (found := _assignment.search(text, at + 1)) and not _table.match(text, found.start()):
            at = _end_of(_rest_of_line, text, max(found.end(), _end_of_token(text, found.end())))
            yield _without_quotes(text, found.end(), at)
            if at >= len(text):
                return


def _scan_addresses(text: str) -> Iterator[Span]:
    """Yield the passwords in URLs and in the addresses of databases. They may contain ``@`` and ``/``."""
    for found in _url.finditer(text):
        start, end = found.span(1 if found[2] is None else 2)
        if (end := text.rfind("@", start, end)) < 0:
            continue
        if (colon := text.find(":" if found[2] is None else "/", start, end)) >= 0:
            yield colon + 1, end
        elif (end - start >= 16 or text.endswith(("redis", "rediss"), 0, found.start())) and "/" not in text[start:end]:
            yield start, end  # a token instead of a user
    at = 0
    for host in _host.finditer(text):  # an address without a scheme
        spend(min(host.start() - at, _PAIR_DISTANCE_CHARACTERS))
        if user := _user.search(text, max(at, host.start() - _PAIR_DISTANCE_CHARACTERS), host.start()):
            yield user.span(1)
        at = host.end()
    if "@tcp(" in text or "@unix(" in text:
        for found in _go_address.finditer(text):
            if (colon := text.find(":", *found.span())) >= 0:
                yield colon + 1, text.rfind("@", *found.span())


def _scan_elements(text: str) -> Iterator[Span]:
    """Yield the insides of XML elements that have the name of a secret, also in an attribute ``name`` or ``key``."""
    at = 0
    while tag := _tag.search(text, at):
        at = tag.end()
        if tag[1] or not any(map(_is_secret_name, (tag[2], *_pair_name.findall(tag[3])))):
            continue
        for value in _quoted.finditer(text, *tag.span(3)):
            if not text[max(value.start() - 5, 0) : value.start()].lower().endswith(("name=", "key=")):
                yield _without_quotes(text, *value.span())
        if not tag[3].endswith("/"):
            at = _end_of_element(text, at, tag[2])
            yield tag.end(), at


def _scan_bearers(text: str) -> Iterator[Span]:
    return (found.span(1) for found in _bearer.finditer(text))


def _scan_private_keys(text: str) -> Iterator[Span]:
    return (found.span(1) for found in _private_key.finditer(text))


def _scan_anchors(text: str) -> Iterator[Span]:
    """Yield all values of YAML with an anchor, because a secret refers to one."""
    at = 0
    while found := _anchor.search(text, at):
        line_start = max(text.rfind("\n", at, found.start()) + 1, at)
        at = _end_of_block(text, found.end(), _end_of(_blank, text, line_start) - line_start)
        yield found.end(), at


_SCANS: Final = (
    (re.compile(r"--|Header=|ENV "), _scan_options),
    (_program, _scan_commands),
    (re.compile(match_any(["value"])), _scan_pairs),
    (re.compile(r"\["), _scan_tables),
    (re.compile(r"@"), _scan_addresses),
    (re.compile(r"[^\0-\x1f!-~]"), _scan_sentences),
    (re.compile(r"Bearer "), _scan_bearers),
    (re.compile(r"PRIVATE KEY"), _scan_private_keys),
)
"""Each scan with a sign without which it finds nothing. Most values have none, and a sign is much cheaper to seek."""


def _column(text: str, first: int, at: int) -> int:
    """Return the column of a position, or 0 if its line begins before ``first``."""
    line_end = text.rfind("\n", first, at)
    return 0 if line_end < 0 else at - line_end - 1


def _end_of(pattern: re.Pattern[str], text: str, start: int) -> int:
    spend(1)
    found = pattern.match(text, start)
    return found.end() if found else start


def _end_of_token(text: str, start: int) -> int:
    """Return the end of a value in quotes or brackets; 0 for other values."""
    if not text.startswith(("[", "{"), start):
        return found.end() if (found := _quoted.match(text, start)) else 0
    depth, at = 0, start
    for found in _bracket.finditer(text, start):
        spend(2)
        if found[0][0] in "\"'" and (
            text[at : found.start()].rstrip()[-1:] not in ",:=?" or not _after_item.match(text, found.end())
        ):
            break  # the quote may be a part of a plain text, so the brackets after it are unclear
        at = found.end()
        depth += (found[0] in ("[", "{")) - (found[0] in ("]", "}"))
        if not depth:
            return found.end()
    return len(text)


def _end_of_inline(text: str, start: int) -> int:
    if variable := _variable_in_command.match(text, start) or _reference.match(text, start):
        return variable.end()
    end = _end_of_token(text, _end_of(_yaml_properties, text, start))
    return end if end and _after_value.match(text, end) else _end_of(_rest_of_line, text, end or start)


def _end_of_block(text: str, start: int, column: int, is_comment: bool = False, *, has_tokens: bool = True) -> int:
    """Return the end of a value with all lines that continue it. ``column`` is that of its key."""
    first = _end_of(_yaml_properties, text, start)
    # Files for shells often have the type properties. In them, a value in quotes can have several lines.
    token_end = (has_tokens and _end_of_token(text, first)) or _end_of(_closed, text, start)
    end = _end_of(_rest_of_line, text, max(token_end, _end_of(_here_document, text, start)))
    may_be_list = text[first:end].lstrip().startswith(("#", "&", "!")) or end == first
    # Comments may interrupt a value. But a value in a comment skips none, or each would read all that follow.
    at, skips_comments = end, not is_comment and not _may_be_in_comment(text, end)
    while line := _next_line.match(text, at):
        spend(3)
        at, indent, rest = line.end(), len(line[1]), line[3]
        if is_comment:
            if not line[2]:
                break
            indent += len(line[2])
        if indent > column or ((may_be_list and indent == column and rest.startswith(("- ", "-\t"))) or rest == "-"):
            at = end = _end_of(_rest_of_line, text, line.start(3))
        elif end == start and rest and not line[2] and not re.search(r"^[\[<-]|[:=]", rest):  # a value of its own line
            at = end = _end_of(_rest_of_line, text, _end_of_token(text, line.start(3)) or line.start(3))
        elif not (skips_comments and line[2]):
            break
    return end


def _may_be_in_comment(text: str, at: int) -> bool:
    first = max(at - _WINDOW_CHARACTERS, 0)
    start = max(text.rfind("\n", first, at), text.rfind("\r", first, at)) + 1
    return start < first or text.startswith("#", _end_of(_indent, text, start))


def _end_of_element(text: str, start: int, name: str) -> int:
    depth = 1
    for tag in _tag_or_text.finditer(text, start):
        if tag[2] == name and not tag[3].endswith("/"):
            depth += -1 if tag[1] else 1
            if not depth:
                return tag.start()
    return len(text)


def _without_quotes(text: str, start: int, end: int) -> Span:
    """Return a value without its quotes, unless it is empty."""
    is_quoted = end - start > 2 and text[start] == text[end - 1] and _end_of(_quoted, text, start) == end
    return (start + 1, end - 1) if is_quoted else (start, end)
