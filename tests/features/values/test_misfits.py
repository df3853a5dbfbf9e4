"""The texts that a place cannot carry, and the quotes of ``.env``. In the templates, ``§`` is the reference."""

import io

import pytest
from dotenv import dotenv_values

from nacos_core.domain.values.misfits import check_places
from nacos_core.formats.content_types import format_of
from support.templates import WORDS, fill

COMPOSE = "services:\n  db:\n    image: db\n    "
JAAS = "a=x.PlainLoginModule required username="
PLACES = [
    # The name, the template, texts that it carries, and texts that it cannot carry.
    ("a.yml", "a: §", ["a;b}c #'\"\n$", "e", "e1x", "0_y"], ["0_x1", "e1", "-E+5", "0_b1"]),
    ("a.yml", "a: '§'", ["0_x1", "e1"], []),
    ("a.yml", "a: ${PW:§}", ["a b#c$"], ["x7}Kp9", "a{b", "a\\:b"]),
    ("a.properties", "a=${A:${B}/${C:§}}", ["a:b"], ["a}"]),
    ("a.yml", "a: ${A:x} §", ["a}"], []),
    ("a.yml", "a: postgresql://app:§@db/shop", ["Wint3r!*"], ["a#b", "a@b", "a/b", "a%41", "é", "a b"]),
    ("a.yml", "a: postgresql://app:${{ v | url }}@db/shop", ["a#b@c/%41 é"], []),
    ("a.properties", "a=jdbc\\:mysql\\://h/d?user\\=a&password\\=§", ["a@b/c"], ["a&b", "a+b", "a#b"]),
    ("a.xml", "<a>jdbc:mysql://h/d?user=a&amp;password=§</a>", ["a@b"], ["a&b"]),
    ("a.yml", "a: root:§@tcp(db:3306)/shop", ["a@b/c:d?e f"], []),
    ("a.yml", "a: jdbc:oracle:thin:shop/§@db:1521/x", ["a_b"], ["a@b", "a/b"]),
    ("a.json", '{"a": "User ID=a;Password=§;Host=h"}', ["a b#c=d'e\\"], ["a;b", " a", '"a', "a'", "=a", "{a"]),
    ("a.json", '{"a": "Password=§;User ID=a"}', ["a b"], ["a;b"]),
    ("a.json", '{"a": "Host=h;Password=\\"§\\""}', ["a;b$"], ['a"b']),
    ("a.yml", "a: jdbc:sqlserver://h;password={§};encrypt=true", ["a;b"], ["a}b"]),
    ("a.yml", "a: cache:6379,password=§,ssl=True", ["a;b c"], ["a,b"]),
    ("a.yml", "a: host=h password=§ dbname=d", ["a;b#c"], ["a b", "a\\b", "'a", ""]),
    ("a.yml", "a: >-\n  -Xmx1g\n  -Dtrust.password=§\n  -Dx=1", ["a=b!"], ["a b", "a'b", "a$b", "a;b"]),
    ("a.yml", "a: redis-server --requirepass §", ["a@b"], ["a b"]),
    ("a.yml", "args:\n- --password=§\n- NAME=§", ["a b;c'd"], []),
    ("a.properties", JAAS + '"a" \\\n  password="§";', ["a b;c$'"], ['a"b', "a\\b", "a\nb"]),
    ("a.properties", JAAS + "a password=§;", ["ab-1"], ["a@b", "1a"]),
    ("a.yml", 'a: \'{"password": "§"}\'', ["a'b$"], ['a"b']),
    ("a.yml", "a: |\n  §\n", ["one\ntwo #"], []),
    ("a.yml", "a: |\n  user=a\n  password=§\n", ["a@b"], ["a\nADMIN=true", "a #b"]),
    ("a.yml", COMPOSE + "environment: {PW: '§'}", ["a b#"], ["pa$word"]),
    ("a.yml", COMPOSE + "environment:\n      PW: ${PW:-§}", ["a b#"], ["a\nb"]),
    ("a.xml", "<a><![CDATA[jdbc:x;§]]></a>", ["a<b"], ["a>b", "a]b", ""]),
    ("a.ini", "[db]\npassword = §\n", ["a b&c"], ["a;b", "a #b", "a%b", '"a"', "a\nb=1", " a", "a\\"]),
    ("a.ini", "[db]\nurl = db://a:${{ v | url }}@h\n", ["ab"], ["a@b"]),
    ("a.env", "PW=§\n", ["a@b!"], ["ab #c9", "first\nADMIN=true", "a b", "a$b", "é"]),
    ("orders", "db:\n  password: §\n", ["a@b"], ["a #b", "a: b", "*a", "0123", "no"]),
    ("a.conf", "requirepass §\n", ["a@b"], ["a b", "a\nb"]),
    ("a.conf", 'password = "§"\n', ["a b#"], ['a"b', "a$b"]),
    ("a.config", '<add key="password" value="§"/>', ["a b"], ["a<b", "a&b"]),
    ("a.properties", "db.pw=§\nurl=db://app:${db.pw}@h", ["a!b"], ["a@b"]),
    ("key.pem", "§\n", ["one\ntwo #'"], []),
    ("a.yml", "a: 1 # ${{ v | comment }};b=c", ["a\nb;"], []),
]


def check(name, content, text, type="text", *, is_secret=True):
    source = content.replace("§", "${{ v }}").encode()
    found = check_places(name, format_of(name, type), source, {("", "v"): (text, is_secret)})
    return [each for each in found if each]


@pytest.mark.parametrize(("name", "content", "carried", "refused"), PLACES, ids=[each[1] for each in PLACES])
def test_place_refuses_only_the_texts_that_break_it(name, content, carried, refused):
    texts = ["Rotated9pw", *carried, *refused]
    assert [text for text in texts if any(not it.is_warning for it in check(name, content, text))] == refused


@pytest.mark.parametrize(
    ("name", "content", "text"),
    [
        ("a.txt", "Dear §, welcome", "O'Brien & Söhne\nLtd."),
        ("a.txt", "greeting: §", "Grüß dich"),
        ("a.yml", "a: jdbc:mysql://h/d?serverTimezone=§", "GMT%2B8"),
        ("a.yml", "a: http://§/path?§", "a=1&b=2"),
        ("a.yml", "a: java -jar §", "app.jar --debug"),
        ("a.json", '{"a": "Data Source=§;Initial Catalog=§"}', ".\\My Server"),
    ],
)
def test_plain_value_may_be_prose_or_several_fields(name, content, text):
    assert check(name, content, text, is_secret=False) == []


@pytest.mark.parametrize(("name", "content", "text"), [("a.properties", "a=§", "a😀"), ("a.xml", "<a>§</a>", " a")])
def test_text_that_one_reader_changes_gets_a_warning(name, content, text):
    assert [each.is_warning for each in check(name, content, text)] == [True]


@pytest.mark.parametrize(
    ("line", "text", "finished"),
    [
        ("A=§", "p@ss-1!", "A=p@ss-1!"),
        ("export A = § # §", 'ab #c"d$e\\f', "export A = 'ab #c\"d$e\\f' # ${{ v }}"),
        ("A=§\r", "it's", 'A="it\'s"\r'),
        ("A=§ # c", "", "A='' # c"),
        ('A="x §"', "a$b", "A='x a$b'"),
        ("A='x §'", "it's", 'A="x it\'s"'),
        ("A=${HOME}/§", "a b", 'A="${HOME}/a b"'),
        ("A=§", "first\nADMIN=true", "A='first\nADMIN=true'"),
    ],
)
def test_env_gets_the_quotes_that_need_no_escape(line, text, finished):
    assert fill(line.replace("§", "${{ v }}"), "env", text) == finished
    readers_differ = "$" in text or "\n" in text
    assert [each.is_warning for each in check("a", line, text, "env")] == [True] * readers_differ


@pytest.mark.parametrize("line", ["A=§", "A='§'", 'A="§"', "A=x§ # c"])
def test_env_is_read_exactly_or_refused_and_never_gets_a_key(line):
    refused = set()
    for text in (a + b for a in WORDS for b in ("", "x", "'", "\\", "\nC=1")):
        read = dotenv_values(stream=io.StringIO(fill(f"{line}\nB=1\n".replace("§", "${{ v }}"), "env", text)))
        if check("a", line, text, "env"):
            refused.add(text)
            assert "C" not in read
        else:
            assert read == {"A": "x" * ("x" in line) + text, "B": "1"}
    assert ("\"'" in refused, '"x' in refused, "#'" in refused) == (True, False, False)


@pytest.mark.parametrize("line", ["§=1", "§", 'A="§', 'A="a"§', "A=`§`", 'A="\\§"'])
def test_env_has_references_only_in_values(line):
    with pytest.raises(ValueError, match="line 1"):
        fill(line.replace("§", "${{ v }}"), "env", "a")


@pytest.mark.parametrize(
    ("type", "template", "text", "finished"),
    [
        ("text", "A=§ # §", "a #b", "A=a #b # a #b"),
        ("yaml", "a: §", "e1", "a: e1"),
        ("properties", "a=§", "😀", "a=\\uD83D\\uDE00"),
        ("xml", "<a><![CDATA[§]]></a>", ">", "<a><![CDATA[]]>&gt;<![CDATA[]]></a>"),
    ],
)
def test_stored_template_with_a_misfit_keeps_its_bytes(type, template, text, finished):
    assert fill(template.replace("§", "${{ v }}"), format_of("a.env", type), text) == finished
