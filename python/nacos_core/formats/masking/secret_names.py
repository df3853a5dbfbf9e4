"""Decides by its key and its shape whether a value is a secret (docs/reference/masking.md)."""

import re
from collections.abc import Iterable, Iterator
from enum import Enum, auto
from functools import lru_cache
from typing import Final

import msgspec

from nacos_core.formats.masking.effort import CACHED_COUNT, spend, spend_once
from nacos_core.formats.masking.known_texts import Span

SECRET_WORDS: Final = (
    r"pass(?:w(?:or)?d|_?phrase|code)",
    r"pass(?!(?-i:[a-z]|(?<=S)[A-Z]))(?<!bypass)(?<!proxy_pass)",
    *("pwd", "pswd?", "secret(?!ar)", "token(?!i[sz])", "credential", "authorization"),
    *("masterauth", "bindpw", "rootpw"),
    *(rf"{word}(?<![a-z]{word})(?![a-z])" for word in ("salt", "pw", "sk", "pin")),  # these only as whole words
    *("密码", "密钥", "秘钥", "口令", "令牌"),
)
"""Patterns for ``match_any``."""
_FURTHER_CASES: Final = {"i": "\u0130\u0131", "k": "\u212a", "s": "\u017f"}
"""The letters beyond ASCII that ``re.IGNORECASE`` takes for these."""
_KINDS: Final = (
    r"api(?: ?v ?\d)?|access|account|app|auth|pri(?:v|vate)?|sign(?:ing)?|(?:en|de)crypt(?:ion)?|master|license"
    r"|aes|rsa|sm ?[24]|hmac|jwt|tls|mch|secret|cipher"
)
"""Words before ``key`` that leave no doubt."""
_NAMING_KINDS: Final = (
    r"cache|redis|routing|binding|primary|foreign|parent|join|partition|shard(?:ing)?|sort|row|hash|lock|header|param"
    r"|message|prefix|idempotent|unique|label|topology|(?:stack)?trace|hot|column|field|entry|prop|add|ref|prompt"
    r"|tag|normalize|string|json|metric|group|filter|match|(?:in|ex)clude"
)
"""Words before ``key`` that make it the name of something."""
_HARMLESS_WORDS: Final = (
    r"time(?:out)?|ttl|expir[a-z]+|validity|duration|interval|period|delay|age|(?:milli)?seconds?|secs?|ms|millis"
    r"|minutes?|hours?|days?|length|len|size|count|limit|attempts|retries|iterations|strength|port|version"
    r"|ur[il]|endpoint|host(?:name)?|domain|issuer|audience|region|path|file|dir|location|(?:user)?name|alias|head(?:er)?"
    r"|prefix|suffix|param(?:eter)?|field|column|table|topic|type|style|mode|method|format|pattern|regex|policy"
    r"|algorithm|alg|encoder|provider|class|strategy|scope|role|template|enabled?|disabled?|required|label|title|ref"
    r"|source|mechanism|protocol|servers|listeners|rules"
)
"""The last word of a key that describes a secret instead of containing it."""
_TOPICS: Final = ("token", "credential", "authorization", "auth", "key")
"""Sections with these names mostly have settings about their topic. Only their direct values are in doubt."""
KEY_CHARACTERS_MAX: Final = 128
"""Only the end of a longer part of a key counts."""


def match_any(patterns: Iterable[str]) -> str:
    """Return a pattern for any of these, in any case. Each must begin with a literal in lower case.

    ``re`` skips ahead to the possible first characters only if all are spelled out. That makes a search several times
    faster than with ``re.IGNORECASE``.
    """
    branches = []
    for pattern in patterns:
        first, rest = pattern[0], pattern[1:]
        cases = {first, first.upper(), *_FURTHER_CASES.get(first, "")}
        branches += [f"{re.escape(each)}(?i:{rest})" for each in sorted(cases)]
    return "|".join(branches)


_word = re.compile(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+|\d+|[^\W\da-zA-Z_]+")
_segment = re.compile(r"[^.\[\]]+")
_has_secret_word = re.compile(match_any(SECRET_WORDS)).search
_ends_as_secret = re.compile(
    rf"(?:(?:{'|'.join(SECRET_WORDS)})s?|(?:{_KINDS}) ?keys?|(?:secret|access ?key) ?id|\bauth)\Z"
).search
_ends_as_key = re.compile(r"(?<!mon)(?<!tur)keys?\Z").search
_ends_as_name = re.compile(rf"\b(?:{_NAMING_KINDS}) ?keys?\Z").search
_ends_as_public = re.compile(r"(?:(?:pub(?:lic)?|site) ?keys?|\b(?:app|client|uu)?ids?|\bnamespace|\bimage)\Z").search
_ends_in_doubt = re.compile(r"\b(?:identity|auth ?code|user info|ak|signature|cookie|pepper)\Z").search
is_harmless_word = re.compile(rf"(?:{_HARMLESS_WORDS})s?").fullmatch
is_topic = re.compile(r"(?i)(?:token|auth|authorization|credential)s?\Z").search
_counts_tokens = re.compile(r"\b(?:max|min|total|budget|input|output|completion|prompt) ?(?:\w+ )?tokens?\Z").search
_is_value_word = re.compile(r"values?|default(?:[-_]?value)?", re.I).fullmatch

_is_no_secret = re.compile(
    r"|\"\"|''|(?i:true|false|yes|no|on|off|null)|~|Bearer|\{\{ ?\.[\w.]++ ?\}\}"
    r"|\$?\$\{[\w.\-\[\]]++(?::-?)?\}|\$\{\w++:?\?[^}]*+\}|\$?\$[A-Z]++(?>_[A-Z\d]++)++|@[a-z]++(?>\.[a-z][\w-]*+)++@"
    r"|(?:classpath|file):[\w./*-]++|[\w./-]+\.(?:pem|key|p12|pfx|jks|crt)|(?>/[a-z][a-zA-Z_-]*+){2,}+"
).fullmatch
"""Empty texts and switches, placeholders, and paths."""
_is_plain = re.compile(
    r"-?\d{1,4}(?:\.\d{1,2})?(?:ms|[smhd])?|(?:https?://|\$\{[\w.-]++\}/)\S*+|\.{0,2}(?>/[a-z*][\w.*-]*+)++/?"
    r"|(?>[a-z]++\.){2,}+[A-Za-z]++|X(?>-[A-Z][A-Za-z]*+)++"
).fullmatch
_is_name = re.compile(r"[a-z][a-zA-Z_-]*+(?>[.:][a-zA-Z_-]*+)++").fullmatch
_token = re.compile(r"[A-Za-z\d+/_=-]{16,}+")
_run = re.compile(r"[A-Za-z\d]{16,}+")
_has_hex = re.compile(r"[\da-f]{32}|[\dA-F]{32}").search
_public_block = re.compile(
    r"-----BEGIN ((?:[A-Z]{1,9} )?(?:CERTIFICATE|PUBLIC KEY))-----(?>[A-Za-z\d+/=\s]++|\\[\\nr\r\n])*+-----END \1-----"
    r"|PublicKeyToken=[\da-fA-F]{16}\b"
)
_issued = re.compile(
    r"(?<![\w-])(?:(?:sk|xox[a-z]|glpat)-|(?:gh[pousr]|github_pat|[sr]k_live)_|AKIA|LTAI|AIza|eyJ)[\w.-]{12,}+"
    r"|\$?\$(?:2[aby]|apr1|argon2id?|[156])\$[\w$./=,+]{20,}+"
    r"|(?<=\{cipher\})[\w+/=]++|(?<=\bENC\()[\w+/=]++|(?<=/hook/)[\w-]{20,}+"
    r"|(?<=slack\.com/services/)[\w/]{20,}+|(?<=/api/webhooks/)\d++/[\w-]{20,}+|(?<=/send\?key=)[\w-]{20,}+"
)


class Role(Enum):
    """The meaning of a key for its value."""

    PUBLIC = auto()
    """An identifier or a public key. Its value is shown even if it looks random."""
    ORDINARY = auto()
    KEY = auto()
    """``key`` may mean a secret or a name."""
    DOUBTFUL = auto()
    """The value is hidden unless it is plainly harmless."""
    SECRET = auto()


class Path(msgspec.Struct, frozen=True, gc=False):
    """The keys that lead to a value. ``a.b: 1`` has the same path as ``a: {b: 1}``. Its size is constant."""

    identity: int = 0
    """A hash of all keys and positions."""
    unnumbered: int = 0
    """The same without the last position."""
    parent: Path | None = None
    """Only ``name``, ``key`` and ``value`` keep their parent, because they form pairs in it."""
    is_name: bool = False
    last_word: str = ""
    role: Role = Role.ORDINARY
    section_role: Role = Role.ORDINARY
    """The role of the keys below it that have none of their own."""
    is_vault: bool = False
    """It is in a section such as ``secrets``, whose role applies at any depth."""

    def child(self, key: str) -> Path:
        """Return the path of a key below this one."""
        path = self
        spend(1 + len(key) // 16)
        for segment in _segment.findall(key):
            path = path.item(segment.lstrip("0") or "0") if segment.isdecimal() else path._step(segment)
        return path

    def item(self, position: int | str) -> Path:
        """Return the path of an item of this list."""
        spend(3)
        return msgspec.structs.replace(self, identity=hash((self.identity, str(position))), unnumbered=self.identity)

    def _step(self, segment: str) -> Path:
        spend(4)
        identity = hash((self.identity, segment))
        holder = msgspec.structs.replace(self, parent=None) if self.parent else self
        if _is_value_word(segment):
            return msgspec.structs.replace(self, identity=identity, unnumbered=identity, parent=holder, is_name=False)
        end = segment[-KEY_CHARACTERS_MAX:]
        spend_once((self.last_word, end), 15 + 2 * len(end))
        last_word, role = _classify(self.last_word, end)
        is_vault = self.is_vault or (role is Role.SECRET and last_word not in _TOPICS)
        section_role = Role.DOUBTFUL if is_vault else Role.ORDINARY
        if role is Role.SECRET and last_word != "auth":
            section_role = Role.DOUBTFUL if last_word.startswith(("token", "credential", "authoriz")) else Role.SECRET
        if role is None or (role is Role.PUBLIC and self.section_role is Role.SECRET and last_word.startswith("id")):
            role = self.section_role
        is_name = segment.lower() in ("name", "key")
        parent = holder if is_name else None if self.is_name else self.parent
        return Path(identity, identity, parent, is_name, last_word, role, section_role, is_vault)


ROOT: Final = Path()


@lru_cache(maxsize=CACHED_COUNT)
def _classify(word_before: str, segment: str) -> tuple[str, Role | None]:
    """Return the last word of a part of a key, and its role. None: the section decides."""
    words = [each.lower() for each in _word.findall(segment)]
    while words and (words[-1].isdecimal() or words[-1] == "value"):
        words.pop()
    if not words:
        return word_before, None
    last, text = words[-1], " ".join((word_before, *words))
    if is_harmless_word(last) or _counts_tokens(text) or text.endswith("public key token"):
        return last, Role.ORDINARY
    if _ends_as_secret(text):
        return last, Role.SECRET
    if _ends_as_public(text) and (last == "namespace" or not _ends_as_secret(" ".join(words[:-1]))):
        return last, Role.PUBLIC
    if _has_secret_word(segment) or _ends_in_doubt(text):
        return last, Role.DOUBTFUL
    if _ends_as_key(last):
        return last, None if _ends_as_name(text) else Role.KEY
    return last, Role.DOUBTFUL if _ends_as_secret(" ".join(words[:-1]).removesuffix("auth")) else None


def is_secret_name(name: str) -> bool:
    """Return whether the value of a key with this name may be a secret."""
    return find_role(name) not in (Role.ORDINARY, Role.PUBLIC)


def find_role(name: str) -> Role:
    """Return the role of a key outside any section."""
    return ROOT.child(name[-KEY_CHARACTERS_MAX:]).role


def is_secret(role: Role, value: str) -> bool:
    """Return whether a whole value is a secret because of its key. Switches and placeholders never are."""
    value = value.strip()
    if role in (Role.ORDINARY, Role.PUBLIC) or _is_no_secret(value):
        return False
    return role is Role.SECRET or not (_is_plain(value) or (role is Role.KEY and _is_name(value)))


def has_issued_key(text: str) -> bool:
    """Return whether a text has a key in the shape of a known issuer."""
    return bool(_issued.search(_public_block.sub("", text)))


def find_random(text: str) -> Iterator[Span]:
    """Yield the parts of a text that look like generated keys or digests."""
    text = _public_block.sub(lambda found: " " * len(found[0]), text)
    yield from (found.span() for found in _issued.finditer(text))
    for token in _token.finditer(text):
        if any(map(_is_random, _run.findall(token[0]))):
            start = token.start()
            if (equals := token[0].rstrip("=").find("=")) >= 0:  # a name before it
                start += equals + 1
            yield start, token.end()


def _is_random(run: str) -> bool:
    """Return whether letters, digits and cases alternate more often than in words."""
    run = run[:KEY_CHARACTERS_MAX]
    spend(len(run) // 2)
    if run.isalpha() or run.startswith(("PBEWith", "PBKDF2With")):  # algorithms of Java
        return bool(_has_hex(run))
    return bool(_has_hex(run)) or len(_word.findall(run)) * 3 > len(run)
