"""Secrets are hidden in contents and differences."""

import hashlib
import json
from types import SimpleNamespace

import pytest
import yaml
from hypothesis import given, settings
from hypothesis import strategies as st

from nacos_core.formats.masking import effort, secret_patterns, secret_values
from nacos_core.formats.masking.hiding import (
    CHANGED_MASK,
    HIDING_CHARACTERS_MAX,
    MASK,
    NEW_MASK,
    hidden_difference,
    hide,
    hide_pair,
    writes_mask,
)
from support.sweeps import extent
from support.work import within_steps

EXAMPLES = [
    ("yaml", "password: !S3C\nb: 1", "password: #\nb: 1"),
    ("yaml", "password: &S3C\nb: 1", "password: #\nb: 1"),
    ("yaml", "password: *S3C\nb: 1", "password: #\nb: 1"),
    ("yaml", "password: {S3C}\nb: 1", "password: {#}\nb: 1"),
    ("yaml", "password: #S3C\nb: 1", "password: \\##\nb: 1"),
    ("yaml", "password: S3C # was S3C-1\npwd: S3C # ask Ann", "password: # \\# #\npwd: # \\# ask Ann"),
    ("yaml", "passwords:\n  # ann: S3C\nb: 1", "passwords:\n  \\# ann: #\nb: 1"),
    ("yaml", "\ufeff# é😀\r\né: é😀\r\npassword: S3C\r\nb: 1", "\ufeff\\# é😀\r\né: é😀\r\npassword: #\r\nb: 1"),
    ("yaml", "a: 1\n---\ntoken: !!str S3C\nb: @b@", "a: 1\n---\ntoken: !!str #\nb: @b@"),
    ("yaml", "a: |\n  [db]\n  pwd = 'S3C'\n  b = 1\n", "a: |\n  [db]\n  pwd = '#'\n  b = 1\n"),
    ("yaml", "x: {y: S3C}\npassword: ${x.y}", "x: {y: #}\npassword: ${x.y}"),
    ("yaml", "a: https://h/T0/S3Cx9Qp2Lm7Rt4Vb8Nk1Zs5d", "a: https:#"),
    ("xml", "<a><!-- <pwd>S3C</pwd> --><b>1</b></a>", "<a><!-- <pwd>#</pwd> --><b>1</b></a>"),
    ("xml", '<a url="h?a=1&amp;password=S3C&amp;b=1"/>', '<a url="h?a=1&amp;password=#&amp;b=1"/>'),
    ("properties", "a[0].value=S3C\na[0].name=token\na[1].value=b", "a[0].value=#\na[0].name=token\na[1].value=b"),
    ("properties", "jwt:\n  key: |\n    a: S3C\nb: 1", "jwt:\n  key: #\nb: 1"),
    ("properties", "db.password=S3C\nport=1", "db.password=#\nport=1"),
    ("properties", "db.password = S3C # S3C\r\nport=1", "db.password = #\r\nport=1"),
    ("properties", "db.password S3C:S3C\nport 1", "db.password #\nport 1"),
    ("properties", "token=S3C\\\r\nS3C\\\nS3C\nport=1", "token=#\nport=1"),
    ("properties", 'pwd="S3C\nport=1', "pwd=#\nport=1"),
    ("properties", 'pwd="S3C",S3C\nport=1', "pwd=#\nport=1"),
    ("properties", "pass\\u0077ord=S3C\n#secret=S3C\na=1", "pass\\u0077ord=#\n\\#secret=#\na=1"),
    ("properties", "password=\nport=1", "password=\nport=1"),
    ("properties", "\ufeffAPI_KEY=S3C\rport=1", "\ufeffAPI_KEY=#\rport=1"),
    ("properties", "url=jdbc:mysql://h/d?user=a&password=S3C&ssl=1", "url=jdbc:mysql://h/d?user=a&password=#&ssl=1"),
    ("properties", "url=jdbc:sqlserver://h;password=S3C;a=b\nb=1", "url=jdbc:sqlserver://h;password=#\nb=1"),
    ("properties", "url=jdbc:oracle:thin:scott/S3C@h:1521", "url=jdbc:oracle:thin:scott/#@h:1521"),
    ("yaml", "a:\n  password: S3C\n  port: 1", "a:\n  password: #\n  port: 1"),
    ("yaml", "secret: |\n  S3C\n\n  # S3C\n  a: S3C\nport: 1", "secret: |\n  #\nport: 1"),
    ("yaml", "secret: S3C\n  S3C\nport: 1", "secret: #\nport: 1"),
    ("yaml", 'secret: "S3C\nS3C"\nport: 1', 'secret: "#"\nport: 1'),
    ("yaml", "credentials:\n  a: S3C\n# S3C\n  b: [S3C]\nport: 1", "credentials:\n  a: #\n\\# #\n  b: [#]\nport: 1"),
    ("yaml", "tokens:\n- S3C\n- S3C\nport: 1", "tokens:\n- #\n- #\nport: 1"),
    ("yaml", "- password: S3C\n  user: a\n- user: b", "- password: #\n  user: a\n- user: b"),
    ("yaml", "db: {password: 'S3C''S3C', user: a}", "db: {password: '#', user: a}"),
    ("yaml", "db: {password: S3C\n    S3C, user: a}", "db: {password: #, user: a}"),
    ("yaml", "db: {tokens: [S3C'S3C, 'S3C],S3C']}\nb: 1", "db: {tokens: [#, '#']}\nb: 1"),
    ("yaml", "? password\n: S3C\nport: 1", "? password\n: #\nport: 1"),
    ("yaml", "a: &x S3C\nb: 1\npassword: *x", "a: &x #\nb: 1\npassword: *x"),
    (
        "yaml",
        "- name: DB_PASSWORD\n  value: S3C\n- name: A\n  value: b",
        "- name: DB_PASSWORD\n  value: #\n- name: A\n  value: b",
    ),
    ("yaml", "url: redis://:S3C@S3C/S3C@host:6379/0", "url: redis://:#@host:6379/0"),
    ("yaml", "dsn: root:S3C@tcp(h:3306)/d", "dsn: root:#@tcp(h:3306)/d"),
    ("yaml", "a: ${DB_PASSWORD:S3C}\nb: 1", "a: ${DB_PASSWORD:#}\nb: 1"),
    ("yaml", "数据库密码: S3C\nmax: 1", "数据库密码: #\nmax: 1"),
    ("json", '{"password":"S3C\\"S3C","port":1}', '{"password":"#","port":1}'),
    (
        "json",
        '{"token"\n:\n12345, "secrets": {"a": ["S3C]}"]}, "b": 1}',
        '{"token"\n:\n"#", "secrets": {"a": ["#"]}, "b": 1}',
    ),
    ("json", '{"pass\\u0077ord": "S3C", "a": 1}', '{"pass\\u0077ord": "#", "a": 1}'),
    ("json", '{"a":"amqp://u:S3C@h","b":"c@d"}', '{"a":"amqp://u:#@h","b":"c@d"}'),
    ("json", '{"a": "{\\"token\\": \\"S3C\\"}", "b": "\\n"}', '{"a": "{\\"token\\": \\"#\\"}", "b": "\\n"}'),
    ("json", '[{"name": "token", "value": "S3C"}, {"value": 1}]', '[{"name": "token", "value": "#"}, {"value": 1}]'),
    ("json", '["--password", "S3C", "-v"]', '["--password", "#", "-v"]'),
    ("json", '{ // comment\n"token": "S3C",\n"a": 1,}', '{ // comment\n"token": "#",\n"a": 1,}'),
    ("json", '{"a": 1, "token": ["S3C",\n"S3C"', '{"a": 1, "token": #'),
    ("toml", 'token = """\nS3C "S3C"\nb = S3C"""\nport = 1', 'token = """#"""\nport = 1'),
    ("toml", 'tokens = [ # S3C]\n"S3C",\n]\nport = 1', 'tokens = [ \\# #\n"#",\n]\nport = 1'),
    (
        "toml",
        "[db.secrets]\na = 'S3C'\nb = '''\n[S3C]\n'''\n[web]\nport = 1",
        "[db.secrets]\na = '#'\nb = '''#'''\n[web]\nport = 1",
    ),
    ("toml", 'db = { password = "S3C", user = "a" }', 'db = { password = "#", user = "a" }'),
    ("xml", "<a><password>\nS3C</password><b>1</b></a>", "<a><password>\n#</password><b>1</b></a>"),
    ("xml", "<x:token><![CDATA[</x:token>S3C]]></x:token><b/>", "<x:token><![CDATA[#]]></x:token><b/>"),
    ("xml", '<db password="S3C" user="a"\n    token=\'S3C\'/>', '<db password="#" user="a"\n    token=\'#\'/>'),
    (
        "xml",
        '<p value="S3C" name="password"/><p name="a" value="b"/>',
        '<p value="#" name="password"/><p name="a" value="b"/>',
    ),
    ("xml", '<entry key="db.pwd">S3C</entry>', '<entry key="db.pwd">#</entry>'),
    ("xml", "<name>password</name>\n<value>S3C</value><b/>", "<name>password</name>\n<value>#</value><b/>"),
    ("xml", "<a><secret>S3C<b>S3C", "<a><secret>#"),
    (
        "text",
        "export TOKEN=S3C\nrequirepass S3C\nrun --password S3C",
        "export TOKEN=#\nrequirepass #\nrun --password #",
    ),
    ("text", "Password:\nS3C\nhost: a", "Password: #\nhost: a"),
    ("text", "a\n-----BEGIN RSA PRIVATE KEY-----\nS3C\n", "a\n-----BEGIN RSA PRIVATE KEY-----#"),
    ("yaml", "encrypt:\n  key: S3C\n  a: 1", "encrypt:\n  key: #\n  a: 1"),
    ("yaml", "auth:\n  a: 1\nredis:\n  auth: S3C", "auth:\n  a: 1\nredis:\n  auth: #"),
    ("yaml", "addresses: u:S3C@a:5672,u:S3C@b:5672", "addresses: u:#@a:5672,u:#@b:5672"),
    ("yaml", "url: redis://S3C@h\nimage: a/b:1@sha256:12", "url: redis://#@h\nimage: a/b:1@sha256:12"),
    ("yaml", "args:\n- --password\n- S3C\n- -v", "args:\n- --password\n- #\n- -v"),
    ("yaml", "- AddRequestHeader=Authorization, Basic S3C", "- AddRequestHeader=Authorization, #"),
    ("yaml", "a: Bearer S3C-S3C-S3C-S3C-S3C", "a: Bearer #"),
    ("yaml", "a: '{''token'': ''S3C''}'", "a: '{''token'': ''#''}'"),
    ("properties", 'TOKEN="S3C\r\nS3C"\r\nA=1', 'TOKEN="#"\r\nA=1'),
    ("properties", "a=amqp://u:S3C\\\n  S3C@h", "a=amqp://u:#@h"),
    ("properties", "a=jdbc\\:oracle\\:thin\\:scott/S3C@h", "a=jdbc\\:oracle\\:thin\\:scott/#@h"),
    ("properties", "jwt.key=S3C\nwx.apiV3Key=S3C\nDB_PW=S3C\ntask=1", "jwt.key=#\nwx.apiV3Key=#\nDB_PW=#\ntask=1"),
    ("properties", "dbPassProd=S3C\nbasic.auth.user.info=u:S3C", "dbPassProd=#\nbasic.auth.user.info=#"),
    ("properties", "hook=https://h/send?key=S3C", "hook=https://h/send?key=#"),
    (
        "json",
        '{"api": {"key": "S3C"}, "key": "a.b", "auth": "S3C"}',
        '{"api": {"key": "#"}, "key": "a.b", "auth": "#"}',
    ),
    (
        "json",
        '[{"value": "S3C", "name": "A token"}, {"value": 1}]',
        '[{"value": "#", "name": "A token"}, {"value": 1}]',
    ),
    ("json", '{"name": "token", "a": {}, "default": "S3C"}', '{"name": "token", "a": {}, "default": "#"}'),
    ("json", '{"redis://u:S3C@h": 1}', '{"redis://u:#@h": 1}'),
    ("toml", '\ufeff[secrets] ; a, b\na = "S3C"', '\ufeff[secrets] ; a, b\na = "#"'),
    (
        "yaml",
        "- NACOS_AUTH_IDENTITY_VALUE=S3C\n- rc4-key-value: S3C",
        "- NACOS_AUTH_IDENTITY_VALUE=#\n- rc4-key-value: #",
    ),
    ("yaml", "a: mysqladmin ping -uroot -pS3C -P3306", "a: mysqladmin ping -uroot -p# -P3306"),
    ("yaml", "a: redis-cli -p 6379 -a 'S3C S3C' ping", "a: redis-cli -p 6379 -a '#' ping"),
    ("yaml", "a: curl -s -u ann:S3C h", "a: curl -s -u ann:# h"),
    ("yaml", "users: ann:$$apr1$$S3Cabcde$$abcdefghijkl\ncrypto: S3Cx9Qp2Lm7Rt4Vb", "users: ann:#\ncrypto: #"),
    ("yaml", "a: 1 # 密码（默认：S3C）", "a: 1 \\# 密码（默认：#"),
    ("toml", '#pwd = "S3C"\n## a remark\na = 1', '\\#pwd = "#"\n\\#\\# a remark\na = 1'),
    ("yaml", "a: run redis-auth:S3C\nb: PBEWithMD5AndDES", "a: run redis-auth:#\nb: PBEWithMD5AndDES"),
    ("text", "token = <<END\nS3C\nEND\na = 1", "token = #\na = 1"),
    ("text", 'proxy_set_header Authorization "S3C";', "proxy_set_header Authorization #"),
    ("text", "-----BEGIN SM2 PRIVATE KEY-----\nS3C\n-----END", "-----BEGIN SM2 PRIVATE KEY-----#-----END"),
    (
        "yaml",
        "tokenizer: a\nbypass: b\nurl: http://h:80/a\nmail: a@b",
        "tokenizer: a\nbypass: b\nurl: http://h:80/a\nmail: a@b",
    ),
]


@pytest.mark.parametrize(("type", "content", "shown"), EXAMPLES)
def test_secret_is_hidden_and_the_rest_stays(type, content, shown):
    assert hide(content, type, "a") == shown.replace("#", MASK).replace(f"\\{MASK}", "#")
    assert "S3C" not in hide(content, "text", "a"), "also with the wrong type"


def test_encrypted_and_very_long_contents_are_hidden_whole():
    assert hide("a=1", "properties", "cipher-a") == MASK
    assert hide("a" * (HIDING_CHARACTERS_MAX + 1), "text", "a") == MASK
    assert hide_pair("a", "b", "text", "cipher-a") == (MASK, CHANGED_MASK)


@pytest.mark.thorough
def test_words_are_searched_in_windows_and_found_at_their_borders(monkeypatch):
    """One search of a long content would keep the main thread of a node from running."""
    pattern, lengths = secret_patterns._inline_key, []

    def search(text, start, end):
        lengths.append(end - start)
        return pattern.search(text, start, end)

    monkeypatch.setattr(secret_patterns, "_inline_key", SimpleNamespace(search=search, match=pattern.match))
    for count in range(4040, 4100):
        assert hide(f"{'-' * count};passage=1;password=S3C", "text", "a").endswith(f"passage=1;password={MASK}")
    assert max(lengths) < 5000


@pytest.mark.parametrize(
    ("type", "old", "new", "is_lost"),
    [
        ("properties", f"# {'*' * 40}\ntoken=a", "token=MASK", True),
        ("properties", "token=a", "MASK\n", True),
        ("properties", "", "token=MASK", True),
        ("properties", "token=a\npwd=MASK", "token=MASK\npwd=a", True),
        ("yaml", "db: {password: a}", "db:\n  password: MASK (changed)", True),
        ("yaml", "db: {password: a}", "database: {pwd: MASK}", True),
        ("yaml", "url: redis://u:a@h", "url: redis://v:MASK@g", True),
        ("yaml", "a: ${{ db.password }}", "a: MASK", True),
        ("yaml", "a: known-text-1", "a: MASK", True),
        ("yaml", "a: known-text-1", "a: MASK known-text-1", True),  # a right guess is refused like a wrong one
        ("yaml", "pwd: ${{ a }}b", "pwd: ${{ a }}MASK", True),
        ("yaml", "a: |\n  b\n  x9Qp2Lm7Rt4Vb8Nk1Zs5d\n", "a: |\n  b\n  MASK\n", True),
        ("yaml", "key: https://h/x9Qp2Lm7Rt4Vb8Nk1Zs5d", "key: https:MASK", True),
        ("yaml", "a:\n  pwd: x", "a:\n  pwd: x\nb:\n  pwd: MASK", False),
        ("json", '{"pin": 1234}', '{"pin": "MASK"}', True),
        ("xml", "<a><pwd>a</pwd></a>", "<a>\n<pwd>MASK</pwd></a>", True),
        ("text", "run --password a", "run -v --password MASK", True),
        ("properties", "token=MASK", "token=MASK\n# MASK", False),
        ("properties", "token=MASK\npwd=a", "token=MASK\npwd=b", False),
        ("properties", "token=a", "# MASK banner MASK\ntoken=b\ncron=* * * * * *", False),
        ("properties", "token=a\nshown=***", "token=a\nshown=MASK", False),
        ("properties", "token=a", "token=aMASK", False),
        ("properties", "token=a", "token=MASK**", False),
        ("properties", "token=a", "token=a\npwd=MASK", False),
        ("text", "no secret", "MASK", False),
    ],
)
def test_copied_mask_is_noticed(type, old, new, is_lost):
    assert (
        writes_mask(old.replace("MASK", MASK), new.replace("MASK", MASK), type, "a", known=["known-text-1"]) == is_lost
    )


@pytest.mark.parametrize(("type", "content"), [each[:2] for each in EXAMPLES if "S3C" in each[1]])
@pytest.mark.thorough
def test_hidden_view_is_noticed_as_a_copy(type, content):
    assert writes_mask(content, hide(content, type, "a"), type, "a")


@pytest.mark.parametrize(
    ("type", "old", "new"),
    [
        ("yaml", "url: jdbc:mysql://db1/a?user=a&password=one", "url: jdbc:mysql://db2/a?user=a&password=PW"),
        ("yaml", "url: redis://ann:one@cache", "url: redis://bob:PW@cache"),
        ("yaml", "a:\n  b: 1\n  password: one", "# moved\na.password:   'PW'\na.b: 1"),
        ("yaml", "- {name: pwd, value: one}", "- {name: a, value: b}\n- {value: PW, name: pwd}"),
        ("json", '{"pool":10,"password":"\\u006fne"}', '{"password": "PW", "pool": 20}'),
        ("properties", "db.password=one", "db.password = PW"),
        ("text", "run a --password one", "run b --password PW"),
    ],
)
def test_plain_mask_means_the_same_value_at_the_same_path(type, old, new):
    assert hide_pair(old, new.replace("PW", "one"), type, "a")[1] == new.replace("PW", MASK)
    assert hide_pair(old, new.replace("PW", "two"), type, "a")[1] == new.replace("PW", CHANGED_MASK)
    assert hide_pair("", new.replace("PW", "one"), type, "a")[1] == new.replace("PW", NEW_MASK)


def test_quotes_that_change_a_value_are_a_change():
    assert CHANGED_MASK in hide_pair("pwd: 0123", "pwd: '0123'", "yaml", "a")[1]
    assert CHANGED_MASK in hide_pair("pwd=a", 'pwd="a"', "properties", "a")[1]


@pytest.mark.parametrize(
    ("type", "content"),
    [
        ("yaml", "sa-token:\n  timeout: -1\n  token-name: Authorization\n  is-share: false\n  token-style: uuid"),
        ("yaml", "cors: {allow-credentials: true}\nmax-tokens: 128000\naccess-token-uri: https://h/token"),
        ("yaml", "password: ${DB_PASSWORD}\ntoken: ''\nprivate-key: classpath:a.pem\nrouting-key: orders"),
        ("yaml", "namespace: 0f8fad5bd9cb469fa16570867728950e\nimage: mall/mall-auth:1.0"),
        ("yaml", "db: {password: ${{ db.password }}, url: 'redis://u:${{ shared/pw }}@h'}\ntoken: Bearer ${{t}}"),
        ("json", '{"pin": ${{ pin }}, "credentials": {"timeout": 3, "key": "${{ key }}"}}'),
        ("yaml", "password: @db.password@\nvolumes: [$PWD/conf:/etc/a]\ntoken: /run/secrets/token"),
        (
            "yaml",
            "# token 有效期（单位：秒）\nimage: shop-auth:latest\nwait: for shop-auth:9777\nexceptAuth: [/user/info]",
        ),
        ("yaml", 'run: a --password "$DB_PASSWORD" -v\npwd: ${PWD:""}\ntoken-key: X-Token\ntoken-start: Bearer'),
        ("yaml", "password: {{ .Values.db.password }}\nimage: identity:dev\nsecretNamespace: shop"),
        ("toml", "[secrets]\ntimeout = 3\npin = ${{ pin }}"),
        ("text", "run --password ${{ db.password }}"),
    ],
)
def test_structure_switches_and_references_are_shown(type, content):
    assert hide(content, type, "a") == content


def test_digest_beside_a_hidden_text_is_hidden():
    """The copy of a public prompt has the MD5 of its template."""
    copy = {"promptKey": "p", "template": "Log in with password: S3C", "md5": hashlib.md5(b"S3C").hexdigest()}
    assert json.loads(hide(json.dumps(copy), "json", "a")) == copy | {
        "template": f"Log in with password: {MASK}",
        "md5": MASK,
    }


def test_changed_secret_shows_as_changed_without_its_value():
    old = "a:\n  password: one\nb:\n  password: two\n"
    lines = hidden_difference(old, old.replace("two", "three"), "yaml", "a", "old", "new").splitlines()
    assert lines[2:] == ["@@ -4 +4 @@", f"-  password: {MASK}", f"+  password: {CHANGED_MASK}"]
    assert hidden_difference(old, old, "yaml", "a", "old", "new") == ""
    assert CHANGED_MASK not in hide_pair(old, f"c:\n  password: new\n{old}", "yaml", "a")[1]
    assert CHANGED_MASK in hide_pair(old, "b:\n  password: one\n", "yaml", "a")[1], "the secret of another section"
    assert NEW_MASK in hide_pair(old, old.replace("b:", "c:"), "yaml", "a")[1]


_values = st.text("ab \n\"'#:{}[],-\\&*|>=@/", max_size=12)
_secrets = st.builds("S3C{}S3C".format, _values)
_nested = st.recursive(
    _secrets,
    lambda inner: st.lists(inner, max_size=2) | st.dictionaries(st.sampled_from(["a", "b c"]), inner, max_size=2),
)


@settings(max_examples=extent(30, 150), deadline=None)
@given(_nested, _values, st.sampled_from([None, '"', "'", "|", ">"]), st.sampled_from([None, False, True]))
def test_any_value_of_a_secret_key_is_hidden(secret, other, style, is_flow):
    document = {"a": other, "list": [{"password": secret, "z": other}]}
    assert "S3C" not in hide(
        yaml.dump(document, default_style=style, default_flow_style=is_flow, width=30), "yaml", "a"
    )
    assert "S3C" not in repr(json.loads(hide(json.dumps(document), "json", "a")))


@settings(max_examples=extent(30, 150), deadline=None)
@given(
    st.lists(
        st.lists(st.sampled_from(["token", *"ab \n\"':={}<>/@", MASK, CHANGED_MASK])).map("".join),
        min_size=2,
        max_size=2,
    )
)
def test_different_contents_never_look_equal(contents):
    old, new = hide_pair(*contents, "text", "a")
    assert (old == new) == (contents[0] == contents[1])


@pytest.mark.sweep(3)
@pytest.mark.parametrize(
    "piece",
    [
        "token",
        "token ",
        'token="a" ',
        "token={",
        "<token>",
        "<a '",
        "://",
        "name=token ",
        "&a ",
        "[token]\n",
        "\n ",
        "a@tcp(",
        "--token ",
        "mysql ",
        "mysql -p'",
        "api:\n",
        "a:b@c:1,",
        "\npwd=`a` b",
    ],
)
@pytest.mark.thorough
def test_long_repetition_takes_linear_time(piece):
    """With quadratic time, these would exceed the timeout of the test."""
    content = f"secret: *a\n</a>{piece * (300_000 // len(piece))}"
    assert secret_values.find_secrets(content, "text")[0][0] == len("secret: ")


@pytest.mark.sweep(1)
@pytest.mark.parametrize(
    "piece", ["#name: password value: x\n", "#api:\n#key: \n", "#api: {key: x\r", 'api:\n#key: "x" ']
)
def test_secrets_in_a_long_comment_take_linear_work(piece):
    assert within_steps(500 * 1000, secret_values.find_secrets, "pwd: b\n" + piece * 1000, "yaml")


def test_document_in_very_many_json_strings_is_hidden_without_reading_each_level():
    content = '{"key":1}'
    for _ in range(100):
        content = '["' + content.replace("\\", "\\u005c").replace('"', "\\u0022") + '"]'
    assert MASK in within_steps(200_000, hide, content, "json", "a")


@pytest.mark.parametrize(
    ("type", "content"),
    [
        ("yaml", "a: " + "[" * 2000),
        ("json", "[" * 2000 + "]" * 2000),
        ("toml", "a." * 2000 + "a = 1"),
        ("xml", "<a>" * 2000 + "</a>" * 2000),
        ("yaml", "a0: &a0 x\n" + "".join(f"a{n + 1}: &a{n + 1} [*a{n}, *a{n}]\n" for n in range(200)) + "pwd: *a200"),
        ("yaml", "# " * 2000 + "token\na: 1"),
        ("properties", "pwd=" + "${a:" * 2000 + "}" * 2000),
    ],
    ids=lambda each: each[:12],
)
def test_nesting_and_aliases_take_linear_work(type, content):
    within_steps(100 * len(content), hide, content, type, "a")


@pytest.mark.parametrize(
    ("type", "piece"),
    [
        *(("yaml", each) for each in ("- 1\n", "# pwd: x\na: 1\n", 'a: "{a: key}"\n', "- &a x\n- *a\n", "---\n")),
        *(("html", each) for each in ("pwd=x\n", "key:\n", "a:b@c:1 ", "<pwd>", "mysql ", "${{a}}", "known-1 ")),
        ("properties", "a=1\n"),
        ("toml", "a.b.c.d = [1, 2]\n"),
        ("xml", "<a b='1'/>"),
    ],
)
@pytest.mark.thorough
def test_content_that_takes_too_many_steps_is_hidden_whole(type, piece, monkeypatch, new_readings):
    monkeypatch.setattr(effort, "STEPS_COUNT_MAX", 20_000)
    assert hide(piece * 10, type, "a") != MASK
    assert within_steps(10 * effort.STEPS_COUNT_MAX, hide, piece * 4000, type, "a", ["known-1"]) == MASK


def test_fields_after_a_reference_are_judged_by_their_own_keys():
    stored = "a: Password=${{ pw }};Host=h;AccountKey=abc"
    hidden = hide(stored, "yaml", "a")
    assert hidden == stored.replace("abc", MASK)
    assert writes_mask(stored, hidden, "yaml", "a")


@pytest.mark.parametrize(("type", "line"), [("yaml", "password: {} # {}\n"), ("env", "PASSWORD={} # {}\n")])
def test_remark_beside_a_password_is_no_secret(type, line):
    assert secret_values.find_secrets(line.format("${{ db.password }}", "db"), type) == []
    assert secret_values.find_secrets(line.format("${{ db.password }}", "hunter"), type) != []
