r"""The syntaxes that a reference can stand in without the format knowing it: URLs, connection strings, commands.

The server quotes a value only for the format, so it refuses a text that would break such a syntax
(docs/reference/values.md). ``value extract`` finds the end of a password by the same table.

The patterns are searched in the line of a place, with ``\0`` where its text begins. Their group ``head`` is the part of
the same field before the place.
"""

import re
from collections.abc import Iterator
from enum import Flag, auto
from typing import Final, NamedTuple

from nacos_core.formats.content_types import DEFAULT_TYPE, ENV_TYPE

AFTER_BYTES_COUNT: Final = 300
"""Source after a reference that shows its syntax."""


class Trait(Flag):
    """A fact about a place."""

    SECRET = auto()
    LINE = auto()
    """It is in a line of a document for which nothing is quoted: a text, a comment, or a value with several lines."""
    COMMENT = auto()
    ITEM = auto()
    """Its scalar is an item of a list, so a program gets it as one argument or variable."""
    INI = auto()
    COMPOSE = auto()
    PROPERTIES = auto()
    XML = auto()
    ENV = auto()


NONE: Final = Trait(0)


class Syntax(NamedTuple):
    """A kind of place, and the texts that it cannot carry."""

    name: str
    pattern: str
    field: str = ""
    """Matches a whole field from its start, if its end is certain. Empty: this syntax does not delimit fields."""
    unfit: str = ""
    """Is found in the texts that it cannot carry."""
    rule: str = ""
    """Names those texts, or the remedy."""
    needs: Trait = NONE
    unless: Trait = NONE
    encloses: bool = False
    """The fields of other syntaxes within it end with it."""
    is_warning: bool = False
    """Only one reader gets such a text wrong."""


def _head(stops: str) -> str:
    return rf"(?P<head>[^{stops}\0]*+)\0"


_KEY: Final = r"[\w.-]++"
_PHRASE: Final = r"[A-Za-z][\w.]*+(?> [A-Za-z]\w*+){0,3}+ *+"
"""A key of a connection string, such as ``User ID``."""
_UNQUOTED: Final = r"(?![\"'{])"
_CONTROL: Final = r"[\0-\x1f\x7f-\x9f\u2028\u2029]"
_EDGES: Final = rf"{_CONTROL}|\A\s|\s\Z"
_WORD: Final = _head(r"\s\"'")
_WORD_FIELD: Final = r"[^\s\"']*+(?=[\"']?(?:\s|\Z))"
_NOT_IN_WORD: Final = r"[^\w.,:/@%+=!^~-]|\A\Z"
_WORD_RULE: Final = "use letters, digits and . , : / @ % + = ! ^ ~ _ -"
_NOT_IN_URL: Final = r"[^A-Za-z0-9_.~!*()$=%-]|%(?![0-9A-Fa-f]{2})"
_ENCODE: Final = "add `| url` to the reference, which encodes the text"
_USER: Final = r"://(?:[^\s/@:\0]*+:)?" + _head(r"\s/@;?") + r"[^\s/?]*?@(?!tcp\(|unix\()"
_GO_HOST: Final = r"@(?:tcp|unix)\("
_USER_FIELD: Final = r"[^\s@]*+(?=@(?>(?!://)[^\s@?])*+(?!@))"
_QUERY: Final = rf"\?(?:[^\s?\0]*&)?{_KEY}=" + _head(r"\s&")
_OPENING: Final = rf"(?:[=:]\s*+|(?:\A|\s)--?{_KEY}\s*+|\A\s*+{_KEY}\s++)"
"""The text before the quote of a quoted field."""
_LINE_START: Final = r"\A[\s#;/!-]*+(?:export\s++)?\"?[\w.\[\]-]++\"?"
_SETTING: Final = rf"{_LINE_START}\s*+(?:=|:\s)\s*+(?![\"'])" + _head("")
_OUTSIDE_QUOTES: Final = r"\A(?>[^\"'\0]++|\"[^\"\0]*+\"|'[^'\0]*+')*+\0"
_OPTION: Final = rf"--?[A-Za-z][\w.-]*+=(?![\"']){_WORD}"

URL_USER: Final = Syntax("the user or password of a URL", _USER, _USER_FIELD, _NOT_IN_URL, _ENCODE)
URL_QUERY: Final = Syntax(
    "the query of a URL",
    _QUERY,
    rf"[^&\s\"']*+(?=&{_KEY}=|&?\Z|[\"']?(?:\s|\Z))",
    r"[^A-Za-z0-9_.~!*()$=%,:/@-]|%(?![0-9A-Fa-f]{2})",
    _ENCODE,
)
SETTINGS: Final = (
    Syntax(
        "a line that the server cannot quote",
        _SETTING,
        r"(?>\s*+\S)*+",
        r"[#;\"'`\\$]|\A\s|\s\Z",
        "avoid # ; $ \\, quotes and spaces at its ends, or give the content its type, such as env or yaml",
        Trait.LINE,
    ),
    Syntax("an item of a list", rf"\A(?:{_KEY}(?:=|:\s)|-p)" + _head(""), r".*", needs=Trait.ITEM),
)
"""A key with one value, which may have a syntax of its own."""

SYNTAXES: Final = (
    Syntax(
        "the default of a placeholder",
        r"\$\{[\w.\[\]-]++:-?(?P<head>(?>[^{}\0]|\{[^{}\0]*+\})*+)\0",
        r"[^{}]*+(?=\})",
        r"[{}]|\\(?::|\Z)",
        "avoid braces, and a backslash before a colon or at its end",
        encloses=True,
    ),
    URL_USER,
    URL_QUERY,
    # Whoever writes %2B in a plain value has encoded it.
    Syntax("a URL", _USER, "", "%", _ENCODE, Trait.SECRET),
    Syntax("a URL", _QUERY, "", "%", _ENCODE, Trait.SECRET),
    Syntax(
        "an address for MySQL's driver for Go",
        r"(?<![^\s=\"'])[\w.-]++:" + _head(r"\s:/") + f".*{_GO_HOST}",
        f"[^:]*(?={_GO_HOST})",
    ),
    Syntax(
        "an address with a password",
        rf"(?:(?<![^\s=,\"':])[\w.-]++[:/](?!.*{_GO_HOST})|://[\w.-]*+:(?=[^\s@]*+{_GO_HOST}))"
        + _head(r"\s/@:=")
        + r"[^\s@]*+@[\w/(]",
        _USER_FIELD,
        r"[^\w.~!*$=+-]",
        "use letters, digits and . ~ ! * $ = + _ -",
        Trait.SECRET,
    ),
    Syntax(
        "a connection string",
        rf"(?:[=:][^;\0]*+;\s*+|(?:\A|[=:\"'>]\s*+)(?={_PHRASE}=[^;]*+;\s*+{_PHRASE}=)){_PHRASE}=\s*+{_UNQUOTED}"
        + _head(";"),
        rf"(?>\s*+[^;\s]++)*+(?=\s*+;\s*+{_PHRASE}=|[;\s]*+\Z)",
        rf"[;{{]|\A[\"'=]|[\"']\Z|{_EDGES}",
        "avoid ; and {, a first =, and quotes or spaces at its ends",
    ),
    Syntax(
        "a list of options with commas",
        rf"(?:[\w\]],\s*+|\A(?={_KEY}=[^,;]*+,\s*+{_KEY}=)){_KEY}={_UNQUOTED}" + _head(",;"),
        rf"[^,]*+(?=,\s*+{_KEY}=|,?\Z)",
        rf",|{_EDGES}",
        "avoid commas, and spaces at its ends",
    ),
    Syntax(
        "a list of options with spaces",
        rf"(?:=[^\s;,]*+\s++|(?<![^\s=\"'])(?=\w++=[^\s;]*+(?<!,)\s++\w++=))\w++={_WORD}",
        r"[^\s;]*+(?=\s++\w++=|\s*+\Z)",
        r"[\s\\]|\A['\"]|\A\Z",
        "avoid spaces, backslashes and a first quote",
    ),
    Syntax("a command line", rf"(?:[\s=\"']|\A(?=-D|.*\s)){_OPTION}", _WORD_FIELD, _NOT_IN_WORD, _WORD_RULE),
    Syntax("a command line", rf"\A{_OPTION}", _WORD_FIELD, _NOT_IN_WORD, _WORD_RULE, unless=Trait.ITEM),
    Syntax(
        "a command line",
        rf"(?:\A|\s)(?:--?[A-Za-z][\w.-]*+\s++(?!-)(?:[\w.@-]++:(?!/))?|(?<=\s)-p|[A-Z_]++=(?=\S*+\s.*\s-\w)){_WORD}",
        _WORD_FIELD,
        _NOT_IN_WORD,
        _WORD_RULE,
        Trait.SECRET,
    ),
    Syntax(
        "double quotes within a text",
        rf'{_OPENING}"' + _head('"') + '[^"]*+"',
        r'[^"\\]*+(?="(?!"))',
        rf'["\\]|{_CONTROL}',
        'avoid ", backslashes and line breaks',
        encloses=True,
    ),
    Syntax(
        "double quotes that a shell may read",
        rf'\A(?!.*(?:LoginModule|":|;\s*+{_PHRASE}=)).*?{_OPENING}"[^"\0]*+\0[^"]*+"',
        unfit=r"[$`]",
        rule="avoid $ and `",
    ),
    Syntax(
        "single quotes within a text",
        rf"{_OPENING}'" + _head("'") + "[^']*+'",
        r"[^'\\]*+(?='(?!'))",
        rf"['\\]|{_CONTROL}",
        "avoid ', backslashes and line breaks",
        encloses=True,
    ),
    Syntax(
        "braces in a connection string",
        r"\w=\{" + _head("{}") + r"[^{}]*+\}(?:;|\Z)",
        r"[^}]*+(?=\}(?!\}))",
        "}",
        "avoid }",
    ),
    Syntax("an option of JAAS", rf"LoginModule\s[^;\0]*={_WORD}", "", r"[^\w-]|\A[\d-]", "put it into double quotes"),
    Syntax("a header", r"\b(?:Bearer|Basic) " + _WORD, _WORD_FIELD, r"\s", "avoid spaces", Trait.SECRET),
    Syntax(
        "XML within a text",
        r"<\w[^<>\0]*+>" + _head("<") + r"[^<]*+</",
        r"[^<]*+(?=</)",
        "[<&]",
        "avoid < and &",
        Trait.SECRET,
    ),
    Syntax("XML within a text", r"<\w[^<>\0]*+\0", "", "[<&]", "avoid < and &", Trait.SECRET),
    *SETTINGS,
    Syntax(
        "a line of YAML that the server cannot quote",
        rf"{_LINE_START}\s*+:\s++\0",
        "",
        r"\A[,\[\]{}&*!|>@%]|\A[-?](?:\s|\Z)|:(?:\s|\Z)",
        "give the content the type yaml, or avoid : and a first sign",
        Trait.LINE,
    ),
    Syntax(
        "a line of YAML that the server cannot quote",
        rf"{_LINE_START}\s*+:\s++\0\s*+(?:#|\Z)",
        "",
        r"\A(?:0[\dx]|\d++[._e]\d|(?i:yes|no|on|off|null|~)\Z)",
        "it would not be read as a string",
        Trait.LINE | Trait.SECRET,
    ),
    Syntax("a line that the server cannot quote", _SETTING, "", _CONTROL, "avoid line breaks", Trait.LINE),
    Syntax("a line of an INI file", r"\0", "", "%", "avoid %, which Python's reader replaces", Trait.INI),
    Syntax(
        "a line that the server cannot quote",
        r"[^\0]\0|\0[^\0]",
        "",
        _CONTROL,
        "avoid line breaks",
        Trait.LINE | Trait.SECRET,
    ),
    Syntax(
        "a line that the server cannot quote",
        rf"(?={_OUTSIDE_QUOTES})(?!\s*+\0\s*+\Z)",
        "",
        r"[^A-Za-z0-9_.,:/@%+=!^~*?-]",
        "use letters, digits and . , : / @ % + = ! ^ ~ * ? _ -, or give the content its type, such as env or yaml",
        Trait.LINE | Trait.SECRET,
        Trait.INI,
    ),
    Syntax(
        "a line with a key and a word",
        rf"{_LINE_START}\s++{_WORD}",
        r"[^\s;]*+(?=;?\s*+\Z)",
        needs=Trait.LINE | Trait.SECRET,
    ),
    Syntax("the default of a variable", r"\$\{\w++:-[^{}\0]*+\0", "", _CONTROL, "avoid line breaks"),
    Syntax("a file for Docker Compose", r"\0", "", r"\$", "avoid $, which starts a variable there", Trait.COMPOSE),
    Syntax(
        "properties",
        r"\0",
        "",
        r"[\U00010000-\U0010ffff]",
        "magiconair/properties for Go destroys emoji",
        Trait.PROPERTIES,
        is_warning=True,
    ),
    Syntax(
        "XML",
        r"\A\s*+\0|\0\s*+\Z",
        "",
        r"\A\s|\s\Z",
        "Spring Cloud Alibaba drops spaces at its ends",
        Trait.XML,
        is_warning=True,
    ),
    Syntax(
        "a .env file",
        r"\0",
        "",
        r"\$[\w{]|\n",
        "dotenv-expand and Next.js replace $NAME even in quotes, and phpdotenv may refuse several lines",
        Trait.ENV,
        is_warning=True,
    ),
)

_has_services = re.compile(rb"^services: *+(?:#.*+)?\r?$", re.M).search
_has_image = re.compile(rb"^ ++(?:image|build|environment):", re.M).search
_has_section = re.compile(rb"^\[\w[\w .:-]*+\]\r?$", re.M).search


def find_traits(data_id: str, format: str, content: bytes) -> Trait:
    """Return the traits that all places of a content have."""
    by_format = {DEFAULT_TYPE: Trait.LINE, "properties": Trait.PROPERTIES, "xml": Trait.XML, ENV_TYPE: Trait.ENV}
    traits = by_format.get(format, NONE)
    if format == DEFAULT_TYPE and (data_id.lower().endswith((".ini", ".cfg", ".cnf")) or _has_section(content)):
        traits |= Trait.INI
    if format == "yaml" and _has_services(content) and _has_image(content):
        traits |= Trait.COMPOSE
    return traits


class Site(NamedTuple):
    """The line around a place, without the escapes of the format."""

    before: str
    after: str
    traits: Trait

    def find_syntaxes(self) -> Iterator[tuple[Syntax, str]]:
        """Yield the syntaxes that delimit its field, each with the head of that field."""
        return ((each, found["head"]) for each in SYNTAXES if each.field and (found := self._search(each)))

    def find_broken(self, suspects: list[Syntax]) -> Syntax | None:
        """Return the first of these syntaxes that it stands in."""
        return next(filter(self._search, suspects), None)

    def _search(self, syntax: Syntax) -> re.Match[str] | None:
        if syntax.needs not in self.traits or syntax.unless & self.traits:
            return None
        return re.search(syntax.pattern, f"{self.before}\0{self.after}")


def read_site(before: str, after: str, kind: str, traits: Trait) -> Site:
    """Return the site for the result of ``Template.surroundings``."""
    before, after = (each.replace("\r", "\n").replace("\0", " ") for each in (before, after))
    if kind == "comment":
        traits |= Trait.LINE | Trait.COMMENT
    elif "\n" in f"{before}x{after}".strip():
        traits |= Trait.LINE
    elif kind == "item":
        traits |= Trait.ITEM
    return Site(before.rpartition("\n")[2].lstrip("\ufeff"), after.partition("\n")[0], traits)


def find_suspects(text: str, *, is_encoded: bool = False) -> list[Syntax]:
    """Return the syntaxes that cannot carry a text. ``is_encoded``: it is the result of ``| url``."""
    found = (each for each in SYNTAXES if each.unfit and re.search(each.unfit, text))
    return [each for each in found if not (is_encoded and each.rule == _ENCODE)]
