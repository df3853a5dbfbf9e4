"""Templates with references in every kind of place, written as ``@``, and the parts of difficult texts."""

from nacos_core._core import Template

WORD = "WORD"
PLACES = {
    "yaml": [
        "a: @\nb: 1",
        "a: x@/@ y # c\r\nb:\r\n- @\r\n- k: &n !!str @\r\n  l: *n",
        "a: {b: [@, {c: x@}], d: '@''s', e: \"\\t@\"}",
        'a: one\n  @ "two"\n\n  @\nb: \'x\n  @ y\'\nc: "x @\n  y"',
        "a: |\n  x @\n   y\n\nb: >- # c\n  @\n  x\n\n  y\n   z\nc:\n- |+\n  @\n\n- d: |2\n     @\n  e: 1",
        "a: 1\n---\nb:\n  @\n",
    ],
    "json": ['{"a": @, "b": ["x\\"@", @, {"c": "@@"}]}'],
    "toml": ['a = @ # c\n[t]\nb = ["x@", \'@\',\n  {c = @}]\nd = """\n"@""x\\\n  @"""\ne = \'\'\'\n@\n"\'\'\''],
    "xml": ["<a b='@' c=\"x@\"><!-- c --><d>]@]</d><e><![CDATA[]]@>@]]></e></a>"],
    "properties": ["a=@\nb @\nc : x\\\n  @\n# c\nd=x@y"],
}
WORDS = [
    *"\"'#\\\n\r\t ,:=-!&*|>[]{}<@%`?~é\x85\u2028\ufeff😀",
    ": ",
    " #",
    "]]>",
    "${{ x }}",
    "---",
    "no",
    "010",
    "1",
    ".5",
]


def fill(content, type, text, is_secret=True):
    return Template(content.encode(), type).fill({("", "v"): (text, is_secret)}).decode()


def replace_word(value, text):
    if isinstance(value, dict):
        return {key: replace_word(each, text) for key, each in value.items()}
    if isinstance(value, list):
        return [replace_word(each, text) for each in value]
    return value.replace(WORD, text) if isinstance(value, str) else value
