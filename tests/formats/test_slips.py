"""Contents that parse, but in which applications would not find their keys."""

import pytest

from nacos_core.formats.validation.slips import find_slip


@pytest.mark.parametrize(
    ("format", "old", "new", "why"),
    [
        ("yaml", "", "a: 1\nspring:\n  url:jdbc:h2:mem\n  user:root\n", "line 3 "),
        ("yaml", "", "\ufeff名: 值\nserver:\n  port=80\n", "line 3 "),
        ("yaml", "", "a: 1\n---\ndb.url=x\n", "line 3 "),
        ("yaml", "", "shop:\n\xa0\xa0pool: 50\n", "line 2 has a no-break"),
        ("yaml", "a: x\xa0\n", "a: x\xa0\nshop:\n\u3000pool: 50\n", "line 3 has a no-break"),
        ("properties", "", "a=1\npool\xa0=\xa050\n", "line 2 has a no-break"),
        ("yaml", "a: 1\n", "Not Found\n", "no keys"),
        ("json", '{"a": 1}', "null\n", "no keys"),
        ("json", "[1]", '"[1]"', "no keys"),
        ("properties", "# Not for production\na=1\nb=2\n", "Not Found", "no keys"),
        ("properties", "a=1\n", "<!DOCTYPE html>\n<style>\np:hover {}\n</style>\n", "no keys"),
        ("yaml", "a: 1\n", "<html><body>Error: 502</body></html>\n", "no keys"),
        ("yaml", "a: 1\n", "404: Not Found", "error message"),
        ("properties", "a=1\n", "404: Not Found\n", "error message"),
        ("json", '[{"message": "a"}]', '{"message":"Not Found"}', "error message"),
        ("json", '{"a": 1}', '{\n"message": "Not Found",\n"status": "404"\n}', "error message"),
        ("yaml", "server:\n  error:\n    path: /e\n", '{"error": "Not Found", "path": "/a"}', "error message"),
        ("yaml", "", "db:\n  url:h2\npool: 5\xa0\n", "after a key, and line 3 has a no-break"),
    ],
)
def test_slip_is_named(format, old, new, why):
    assert why in find_slip(format, old, new)


@pytest.mark.parametrize(
    ("format", "old", "new"),
    [
        ("yaml", "a: 1\n", "script: |\n  if x:\n    y=1\n"),
        ("yaml", "a: 1\n", "nodes: [\n  db1:5432,\n  db2:5432\n]\n"),
        ("yaml", "a: 1\n", "url:\n  https://example.org\n"),
        ("yaml", "a: 1\n", "user:read: true\nuser:write: false\n"),
        ("yaml", "url:\n  jdbc:h2:a\n", "url:\n  jdbc:h2:b\n"),
        ("yaml", "a: 1\n", "url:\n  jdbc:mysql://db/shop?ssl=true\n"),
        ("yaml", "a: 1\n", "path:\n  classpath:/mappers/*.xml\n"),
        ("yaml", "", "# later\n"),
        ("yaml", "", "price: 5\xa0EUR\nnote: '\xa0'\n#\xa0a\ntext: |\n  \xa0b\n"),
        ("yaml", "a: x\xa0\n", "b: 1\na: x\xa0\n"),
        ("yaml", "a: 1\n", "---\n# a: 1\n"),
        ("toml", "a = 1\n", "# a = 1\n"),
        ("properties", "a=1\n", "! a=1\n"),
        ("json", "[1]", "// rules\n[1]"),
        ("properties", "a=1\nb=2\n", "a 1\n"),
        ("properties", "a=1\nb=2\n", "c\\ d = 1\n"),
        ("properties", "404=Gone\n500=Sorry\n", "404: Not Found\n"),
        ("yaml", "a: 1\nb: 2\n", "c: 3\n"),
        ("json", '{"message": "open", "until": 2}', '{"message": "closed"}'),
        ("json", "{}", '{"message": "closed"}'),
        ("json", "", '{"message": "closed"}'),
        ("json", "[1]", '{"rules": [1]}'),
        ("json", "1", "2"),
        ("json", '{"a": 1}', "\ufeff\n{}"),
        ("xml", "<a>1</a>", "<a/>"),
    ],
)
def test_ordinary_content_has_none(format, old, new):
    assert find_slip(format, old, new) == ""
