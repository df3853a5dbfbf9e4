"""Finds the secrets in a content by the names of their keys (docs/secrets.md).

Contents are often invalid or have the wrong type, so only valid JSON is read by its grammar. All other contents pass
through several scans, each of which reads a character a bounded number of times. If the formats disagree on where a
value ends, the latest end counts. A value that is not closed ends with the content.
"""

import re
from collections.abc import Iterator
from typing import Final, TypeAlias

import msgspec

from nacos_core.errors import DECODING_ERRORS

Span: TypeAlias = tuple[int, int]
"""Start and end of a part of a text."""

_KINDS: Final = (
    r"api(?:[-_.]?v\d)?|access|account|app|auth|pri(?:vate)?|sign(?:ing)?|(?:en|de)crypt(?:ion)?|master|license"
    r"|aes|rsa|sm[24]|hmac|jwt|tls|mch"
)
"""Words that make a ``key`` a secret: before it, or as the name of its section."""
_WORDS: Final = (
    r"pass(?:w(?:or)?d|_?phrase|code)|pass(?!(?-i:[a-z]|(?<=S)[A-Z]))(?<!bypass)(?<!proxy_pass)|pwd|pswd?|secret(?!ar)"
    rf"|token(?!i[sz])|credential|authorization|(?:{_KINDS})[-_. ]?key|masterauth|(?:bind|root)pw|auth\.user\.info"
    r"|(?<![a-z])(?:salt|(?:pw|sk)(?![a-z]))|(?<=[?&])(?:key|sig)(?==)|auth(?=[\"']?[ \t]?[:=][ \t]?[^\s{])"
    r"|密码|密钥|秘钥|口令|令牌"
)
_NAME_REST: Final = r"[\w.\-\[\]\\]*+"
_SEPARATOR: Final = r"(?::=|=>|[:=\uff1a])[ \t]*+"
_QUOTED: Final = (
    r'"""(?:[^"\\]++|\\.?|"(?!""))*+(?:"{3,5}|\Z)'
    r"|'''(?:[^']++|'(?!''))*+(?:'{3,5}|\Z)"
    r'|"(?:[^"\\]++|\\.?)*+(?:"|\Z)'
    r"|'(?:[^']++|'')*+(?:'|\Z)"
)
_PAIR_DISTANCE_CHARACTERS: Final = 200
"""Distance within which a ``value`` belongs to ``name: password``, and a ``key`` to the section ``api``."""
_WINDOW_CHARACTERS: Final = 4096
"""Searched at once for a word. A search holds the interpreter, so a long one would delay the heartbeats of a leader."""
_WORD_CHARACTERS: Final = 32
_DEPTH_MAX: Final = 4
"""A document that is nested in more JSON strings counts as a secret, because each level reads all of it again."""

_word = re.compile(_WORDS, re.I)
_hint = re.compile(f"{_WORDS}|@|bearer|key", re.I)
_escape = re.compile(r"\\u([0-9a-fA-F]{4})")
_quoted = re.compile(_QUOTED, re.S)
_bracket = re.compile(rf"{_QUOTED}|(?<=\s)(?:#|//)[^\n]*+|[\[\]{{}}]", re.S)
_rest_of_line = re.compile(r"(?:[^\\\r\n]++|\\(?:\r\n|.)?)*+", re.S)
_next_line = re.compile(r"(?:[ \t]*+(?:\r\n|[\r\n]))++([ \t]*+)(#++[ \t]*+)?([^\r\n]*+)")
_line_key = re.compile(r"(?<![^\r\n])([ \t\ufeff]*+(?:[#!;/]++[ \t]*+|[-?][ \t]++)*+)([^\r\n:=\uff1a<{,]*+)")
_table = re.compile(r"^[ \t\ufeff]*+\[([^\n=,#;]*+)(?:[#;].*+)?$", re.M)
_assignment = re.compile(r"^[ \t]*+(?:[\w.\-]++[ \t]*+=[ \t]*+(?=[^\s=])|(?=\S))", re.M)
_separator = re.compile(rf"\s*+{_SEPARATOR}")
_first_word = re.compile(r"([^\s\"']++)[ \t]++(?=\S)")
_inline_key = re.compile(
    rf"(?:{_WORDS}){_NAME_REST}((?:(?:''|[\"']|&quot;)\]?\s*+|[ \t]*+){_SEPARATOR}"
    r"|(?:[ \t]++|\()(?=[\"'][^\s\"',\]}])|(?<=[A-Z])',[ \t]*+(?='[^']*+'\)))?",
    re.I,
)
_option = re.compile(
    r"(?:(?<![\w-])--|Header=|\bENV )([\w.-]++)[\"']?(?:,\s*+|[ \t]*+\r?\n[ \t]*+-[ \t]++|[ \t]++)(?=[^\s-])"
)
_bearer = re.compile(r"Bearer [ \t]*+([\w.~+/=-]{16,}+)")
_section = re.compile(rf"(?:{_KINDS})(?:\]|[\"']?[ :=]{{1,3}}[{{\r\n])", re.I)
_section_key = re.compile(rf"(?<![\w.-])key[\"']?[ \t]*+{_SEPARATOR}", re.I)
_is_kind = re.compile(rf"(?:{_KINDS})\Z", re.I).search
_closed = re.compile(r"([\"'`])(?:(?!\1)[^\\]|\\.)*+\1(?=[ \t]*+(?:[#\r\n]|\Z))", re.S)
_here_document = re.compile(r"<<[-~]?[\"']?(\w++).*?(?:^[ \t]*+\1\b|\Z)", re.S | re.M)
_yaml_properties = re.compile(r"(?:[!&]\S*+[ \t]++){0,2}")
_after_value = re.compile(r"[ \t]*+(?:[,}\]>\r\n]|/>|\Z)|[ \t]++[\w:.-]++=")
_after_item = re.compile(r"[ \t]*+[,:=.#/\]}\r\n]")
_flow_key = re.compile(r"[{\[,]\s*+[\w .-]*+\Z")
_flow_value = re.compile(r"[^,}]*+")
_query_key = re.compile(r"[?&][\w.-]*+\Z")
_query_value = re.compile(r"(?:[^&\r\n]++|&(?![\w;]++=))*+")
_indent = re.compile(r"[ \t]*+")
_blank = re.compile(r"\s*+")
_pair_name = re.compile(r"(?:name|key)[\"']?\s*+[:=>]\s*+(?:[\"']|<!\[CDATA\[)?([^\s\"'<,}]++)", re.I)
_pair_value = re.compile(rf"(?<![\w/])value(?:>|[\"']?[ \t]*+{_SEPARATOR})", re.I)
_anchor = re.compile(r"(?<![^\s\[{,])&[\w-]++[ \t]*+")
_alias = re.compile(r"(?<![^\s\[{,])\*[\w-]")
_tag = re.compile(r"<(/?)([\w:.-]++)((?:[^<>\"']++|\"[^\"<]*+\"|'[^'<]*+')*+)>")
_tag_or_text = re.compile(rf"<!\[CDATA\[.*?(?:\]\]>|\Z)|<!--.*?(?:-->|\Z)|{_tag.pattern}", re.S)
_url = re.compile(r":(?://|\\/\\/)((?:\\\r?\n[ \t]*+|\S)*+)|:oracle\\?:\w++\\?:(\S*+)")
_host = re.compile(r"@(?!sha\d)[\w.-]++:\d")
_user = re.compile(r"(?<![^\s=,\"'>])(?!jdbc)[\w.%-]++[:/](?!//)(\S++)\Z")
_go_address = re.compile(r"(?<!\S)\S*?@(?:tcp|unix)\(")
_private_key = re.compile(r"---- ?BEGIN [A-Z\d ]{0,30}PRIVATE KEY[A-Z ]{0,9}-++(.*?)(?:-{4,5} ?END|\Z)", re.S)
_brace = re.compile("[{}]")
_json_string = re.compile(r'("(?:[^"\\]++|\\.)*+")(\s*+:\s*+)?')
_json_literal = re.compile(r"[\w.+-]*+")


def is_secret_name(name: str) -> bool:
    """Return whether the value of a key with this name is a secret."""
    if "\\" in name:
        name = _escape.sub(lambda found: chr(int(found[1], 16)), name)
    return _search(_word, name) is not None


def _search(pattern: re.Pattern[str], text: str, at: int = 0) -> re.Match[str] | None:
    """Search in windows for a pattern that ``_WORD_CHARACTERS`` are enough to recognize."""
    for start in range(at, len(text), _WINDOW_CHARACTERS):
        end = start + _WINDOW_CHARACTERS
        if (found := pattern.search(text, start, end + _WORD_CHARACTERS)) and found.start() < end:
            return pattern.match(text, found.start())
    return None


def find_secrets(content: str, type: str, depth: int = 0) -> list[Span]:
    """Return the places of all secrets in order. They do not overlap. Quotes around a secret are outside of it.

    Args:
        depth: number of JSON strings that the content is nested in.
    """
    if depth > _DEPTH_MAX:
        return [(0, len(content))]
    merged: list[Span] = []
    spans = _scan_json(content, depth) if is_json(content) else _scan_text(content, type)
    for start, end in sorted((*spans, *(found.span(1) for found in _private_key.finditer(content)))):
        if merged and start <= merged[-1][1]:
            merged[-1] = merged[-1][0], max(end, merged[-1][1])
        elif start < end:
            merged.append((start, end))
    return merged


def is_json(content: str) -> bool:
    """Return whether a content is a valid JSON object or array."""
    try:
        return content.lstrip().startswith(("{", "[")) and bool(msgspec.json.decode(content, type=msgspec.Raw))
    except DECODING_ERRORS:
        return False


class _Object(msgspec.Struct):
    """An open object of JSON."""

    name: str
    is_secret: bool = False
    """Its ``name`` or ``key`` is that of a secret."""
    values: list[Span] = []
    """The values that were read before this was known."""


def _scan_json(text: str, depth: int) -> Iterator[Span]:
    at, name, objects = 0, "", [_Object("")]
    while found := _json_string.search(text, at):
        for brace in _brace.finditer(text, at, found.start()):
            if brace[0] == "{":
                objects.append(_Object(name))
            elif len(objects) > 1:
                objects.pop()
        at, raw, inside = found.end(), found[1][1:-1], objects[-1]
        previous, name = name, raw[-_WORD_CHARACTERS:].lower() if found[2] else ""
        if found[2]:
            is_value, is_text = name.endswith(("value", "default")), text.startswith('"', at)
            is_named = is_text and (name.endswith("auth") or (name == "key" and _is_kind(inside.name)))
            if is_named or (is_value and inside.is_secret) or is_secret_name(raw):
                start, at = at, _end_of_token(text, at) or _end_of(_json_literal, text, at)
                yield _without_quotes(text, start, at)
                continue
            if is_value:
                end = _end_of(_quoted if is_text else _json_literal, text, at)
                inside.values.append(_without_quotes(text, at, end))
        elif previous.endswith(("name", "key")) and is_secret_name(raw):
            inside.is_secret = True
            yield from inside.values
            inside.values.clear()
        if raw.startswith("--") and (option := _option.match(text, found.start() + 1)) and is_secret_name(option[1]):
            if option.end() > at and text[option.end()] == '"':  # the next item
                at = _end_of(_quoted, text, option.end())
            yield _without_quotes(text, option.end(), at) if at > found.end() else (option.end(), found.end(1) - 1)
        elif "\\" in raw:  # a document within a text
            if (inner := _decode(found[1])) is None or (
                _search(_hint, inner) and find_secrets(inner, "yaml", depth + 1)
            ):
                yield found.start() + 1, found.end(1) - 1
        elif _search(_hint, raw):
            yield from ((found.start() + 1 + start, found.start() + 1 + end) for start, end in _scan_text(raw, "yaml"))


def _decode(quoted: str) -> str | None:
    try:
        return msgspec.json.decode(quoted, type=str)
    except DECODING_ERRORS:
        return None


def _scan_text(text: str, type: str) -> list[Span]:
    spans = list(_scan_lines(text, type))
    spans += _scan_inline(text, {start for start, _ in spans} | {start - 1 for start, _ in spans})
    for scan in (_scan_options, _scan_pairs, _scan_sections, _scan_tables, _scan_addresses):
        spans += scan(text)
    if type in ("xml", "html") or text.lstrip().startswith("<") or "</" in text or "/>" in text:
        spans += _scan_elements(text)
    spans += (found.span(1) for found in _bearer.finditer(text))
    if "&" in text and any(_alias.search(text[start:end]) for start, end in spans):
        spans += _scan_anchors(text)
    return spans


def _scan_lines(text: str, type: str) -> Iterator[Span]:
    """Yield the values of keys that begin a line."""
    at = 0
    while at < len(text) and (found := _line_key.search(text, at)):
        at, (prefix, key) = found.end() + 1, found.groups()
        if not is_secret_name(key):
            continue
        is_comment, separator = "#" in prefix, _separator.match(text, found.end())
        word = _first_word.match(text, found.start(2))
        is_spaced = word and is_secret_name(word[1]) and not (separator and separator.start() == word.end())
        if word and is_spaced and not is_comment and (type in ("properties", "text") or text[word.end()] == "{"):
            start = word.end()
        elif separator:
            start = separator.end()
        else:
            continue
        at = _end_of_token(text, start) if key.startswith('"') or type == "xml" else 0
        if not (at and _after_value.match(text, at)):
            at = _end_of_block(text, start, len(prefix), is_comment, has_tokens=type != "properties")
        yield _without_quotes(text, start, at)


def _scan_inline(text: str, known: set[int]) -> Iterator[Span]:
    """Yield the values of keys within lines: in flow style, attributes, queries, placeholders and commands."""
    at = 0
    while found := _search(_inline_key, text, at):
        at = start = found.end()
        if not found[1] or start in known:
            continue
        before = text[max(found.start() - 40, 0) : found.start()]
        if _query_key.search(before) and found[1] == "=" and not text.startswith(("'", '"'), start):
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
        if is_secret_name(found[1]):
            at = _end_of_inline(text, at)
            yield _without_quotes(text, found.end(), at)


def _scan_pairs(text: str) -> Iterator[Span]:
    """Yield the values of pairs such as ``name: DB_PASSWORD`` and ``value: ...``."""
    at = 0
    while name := _pair_name.search(text, at):
        at = name.end()
        if value := is_secret_name(name[1]) and _pair_value.search(text, at, at + _PAIR_DISTANCE_CHARACTERS):
            start = value.end()
            if value[0].endswith(">"):
                at = _end_of_element(text, start, value[0][:-1])
            elif "><" in "".join(text[at:start].split()):  # an attribute of another element
                continue
            elif not ((at := _end_of_token(text, start)) and _after_value.match(text, at)):
                at = _end_of_block(text, start, _column(text, name.end(), value.start()))
            yield _without_quotes(text, start, at)


def _scan_sections(text: str) -> Iterator[Span]:
    """Yield the values of ``key`` in sections such as ``encrypt:`` and ``[api]``."""
    at = 0
    while section := _search(_section, text, at):
        at = section.end()
        if key := _section_key.search(text, at, at + _PAIR_DISTANCE_CHARACTERS):
            start = _end_of(_section_key, text, key.start())
            if not ((at := _end_of_token(text, start)) and _after_value.match(text, at)):
                at = _end_of_block(text, start, _column(text, section.start(), key.start()))
            yield _without_quotes(text, start, at)


def _scan_tables(text: str) -> Iterator[Span]:
    """Yield all values in the tables of TOML and INI files that have the name of a secret."""
    at = 0
    while table := _table.search(text, at):
        at = table.end()
        if "]" not in table[1] or not is_secret_name(table[1]):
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
        if tag[1] or not any(map(is_secret_name, (tag[2], *_pair_name.findall(tag[3])))):
            continue
        for value in _quoted.finditer(text, *tag.span(3)):
            if not text[max(value.start() - 5, 0) : value.start()].lower().endswith(("name=", "key=")):
                yield _without_quotes(text, *value.span())
        if not tag[3].endswith("/"):
            at = _end_of_element(text, at, tag[2])
            yield tag.end(), at


def _scan_anchors(text: str) -> Iterator[Span]:
    """Yield all values of YAML with an anchor, because a secret refers to one."""
    at = 0
    while found := _anchor.search(text, at):
        line_start = max(text.rfind("\n", at, found.start()) + 1, at)
        at = _end_of_block(text, found.end(), _end_of(_blank, text, line_start) - line_start)
        yield found.end(), at


def _column(text: str, first: int, at: int) -> int:
    """Return the column of a position, or 0 if its line begins before ``first``."""
    line_end = text.rfind("\n", first, at)
    return 0 if line_end < 0 else at - line_end - 1


def _end_of(pattern: re.Pattern[str], text: str, start: int) -> int:
    found = pattern.match(text, start)
    return found.end() if found else start


def _end_of_token(text: str, start: int) -> int:
    """Return the end of a value in quotes or brackets; 0 for other values."""
    if not text.startswith(("[", "{"), start):
        return found.end() if (found := _quoted.match(text, start)) else 0
    depth, at = 0, start
    for found in _bracket.finditer(text, start):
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
    """Return a value without its quotes. An empty one keeps them, so that it looks like any other secret."""
    is_quoted = end - start > 2 and text[start] == text[end - 1] and _end_of(_quoted, text, start) == end
    return (start + 1, end - 1) if is_quoted else (start, end)
