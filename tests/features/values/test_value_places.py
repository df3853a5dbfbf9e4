"""The references that ``value extract`` writes, and the places where it can write none."""

import re

import pytest

from nacos_core.client.administration.extraction import places as value_places
from nacos_core.client.administration.extraction.places import (
    HAS_PLACEHOLDER,
    IN_COMMENT,
    IN_KEY,
    PLACES_COUNT_MAX,
    RESPELLED,
    UNCERTAIN,
    Source,
)
from nacos_core.client.any_server.model import Config

PEM = "-----BEGIN PRIVATE KEY-----\nMIIEvQIBADANBg\n\nkqhkiG9w0BAQEF\n-----END PRIVATE KEY-----"

RANDOM = "aB3dE5gH7jK9mN1pQ2rS"
CERTIFICATE = f"-----BEGIN CERTIFICATE-----\n  {RANDOM}\n  {RANDOM[::-1]}\n  -----END CERTIFICATE-----"


def read(name, content, values=""):
    source = Source(("prod", "G", name), Config("G", name, content, "text", values=values), {})
    source.find_secrets()
    source.try_places()
    return source


@pytest.mark.parametrize(
    ("name", "template", "written", "text", "setting"),
    [
        ("a.yml", "db:\r\n  password: ${{ v }} \r\n", "abc", "abc", "db.password"),
        ("a.yml", "\ufeff# 密码\npassword: ${{ v | bare }}", "123456", "123456", "password"),
        ("a.yml", "password: ${{ v }}", "?a", "?a", "password"),
        ("a.yml", "password: '${{ v }}'", "it''s", "it's", "password"),
        ("a.yml", 'password: "${{ v }}"', r"a\"b\\c\n", 'a"b\\c\n', "password"),
        ("a.yml", "password: ${DB_PWD:${{ v }}}", "root", "root", "DB_PWD"),
        ("a.yml", "env:\n- DB_PASSWORD=${{ v }}", "abc", "abc", "env.DB_PASSWORD"),
        ("a.yml", "args:\n- --password=${{ v }}", "abc", "abc", "args.password"),
        ("a.yml", "env:\n- name: DB_PASSWORD\n  value: ${{ v }}", "abc", "abc", "env.DB_PASSWORD"),
        (
            "a.yml",
            "tls:\n  key: |\n    ${{ v }}\n",
            PEM.replace("\n", "\n    ").replace("    \n", "\n"),
            PEM,
            "tls.key",
        ),
        ("a.yml", "url: redis://:${{ v | url }}@h", "p%40ss", "p@ss", "url.password"),
        ("a.yml", "url: jdbc:mysql://h/db?a=1&password=${{ v }}", "p!ss", "p!ss", "url.password"),
        ("a.yml", "a: ${{ '${{' }} x }} # ${{ y }}\npassword: ${{ v }}", "a${{b", "a${{b", "password"),
        ("a.json", '{"a": {"pin": ${{ v | bare }}}}', "4711", "4711", "a.pin"),
        ("a.toml", "[a.b.c]\ntoken = '${{ v }}'", "a\\b", "a\\b", "b.c.token"),
        ("a.xml", '<db><property name="password">${{ v }}</property></db>', "a&amp;b", "a&b", "db.password"),
        ("a.properties", "db.password = ${{ v }}", r"a\\b\u00E9", "a\\bé", "db.password"),
        ("a.yml", "a: 1\n# password: ${{ v | comment }}", "abc", "abc", "password"),
        ("a.conf", "connect with\npassword=${{ v }}", "abc", "abc", "password"),
    ],
)
def test_reference_keeps_the_bytes_and_value_has_the_text(name, template, written, text, setting):
    reference = re.search(r"\$\{\{ v .*?}}", template)[0]
    source = read(name, template.replace("${{ '${{' }}", "${{").replace(reference, written))
    [place] = source.places
    assert (place.obstacle, place.text, place.setting) == ("", text, setting)
    assert source.build_template([(place, ("", "v"))]) == template


@pytest.mark.parametrize(
    ("name", "content", "reason"),
    [
        ("a.yml", "a: 1\n# password: a--b", IN_COMMENT),
        ("a.yml", "mysql://root:abc@db: 1", IN_KEY),
        ("a.yml", "password: 0123", RESPELLED),
        ("a.env", "PASSWORD=a#b", RESPELLED),
        ("a.yml", "url: db://app:p@ss@db/shop", UNCERTAIN),
        ("a.yml", "a: Host=h;Password=ab;cd;Port=1", UNCERTAIN),
        ("a.yml", 'a: Host=h;Password="a""b";Port=1', UNCERTAIN),
        ("a.yml", "env:\n- PASSWORD=ab;cd=e", UNCERTAIN),
        ("a.yml", 'env:\n- PASSWORD="ab"', UNCERTAIN),
        ("a.txt", f"the key:\n\n1.\n{RANDOM}\n{RANDOM[::-1]}", UNCERTAIN),
        ("a.yml", f"a: send {RANDOM} to them", UNCERTAIN),
        ("a.yml", "url: db://app:a%2fb@db/shop", "its quoting is uncertain"),
        ("a.yml", "url: db://app:a%40b!@db/shop", "its quoting is uncertain"),
        ("a.yml", "url: jdbc:mariadb://db/shop?password=a%40b", "its quoting is uncertain"),
        ("a.yml", "services:\n  a:\n    environment: {PASSWORD: a$$b}", "its quoting is uncertain"),
        ("a.ini", "[db]\npassword = ab ; old", "its quoting is uncertain"),
        ("a.yml", "password: ab${SUFFIX}", HAS_PLACEHOLDER),
        ("a.json", r'{"password": "a\/b"}', RESPELLED),
        ("a.properties", "password=密码", RESPELLED),
        ("a.yml", "${{ a }}: 1\npassword: abc", "cannot be a template (line 1"),
        ("a.yml", "a: 1\nb: '\u2028'\npassword: abc", "cannot be a template (line 2"),
        ("a.yml", "password: " + "a" * 70_000, "a value has at most"),
        ("a.yml", "password: abc\n" + "#" * value_places.TEMPLATE_BYTES_MAX, "a template has at most"),
        ("a.properties", "password=abc\n" * (PLACES_COUNT_MAX + 1), "split it"),
    ],
    ids=lambda each: each[:20],
)
def test_place_without_an_exact_reference_has_its_reason(name, content, reason):
    places = read(name, content).places
    assert {reason in each.obstacle for each in places} == {True}


@pytest.mark.parametrize(
    ("name", "marked"),
    [
        ("a.json", '{"a": "User ID=postgres;Password=«my Pass»;Host=localhost;Port=5432"}'),
        ("a.json", '{"a": "Password=«a\\\\b»;Data Source=db"}'),
        ("a.json", '{"a": "Host=h; Password=\\"«a;b»\\"; Port=1"}'),
        ("a.json", '{"a": "cache:6379,password=«abc»,ssl=True"}'),
        ("a.json", '{"a": "Endpoint=sb://h/;SharedAccessKeyName=a;SharedAccessKey=«ab+c=»;EntityPath=e"}'),
        ("a.xml", '<add connectionString="Server=h;Pwd=«a&amp;b»;Database=d"/>'),
        ("a.yml", "a: jdbc:sqlserver://h:1433;password=«abc»;databaseName=shop;encrypt=true"),
        ("a.yml", "a: jdbc:sqlserver://h:1433;password={«a;b»};encrypt=true"),
        ("a.yml", "a: host=h password=«abc» dbname=d"),
        ("a.yml", "a: host=h password='«a b»' dbname=d"),
        ("a.yml", "a: -Dkey.password=«abc» -Dtrust.password=«def» -Xmx512m"),
        ("a.yml", "a: redis-server --requirepass «abc» --appendonly yes"),
        ("a.yml", "a: http://u:«abc»@one/eureka,http://u:«def»@two/eureka"),
        ("a.yml", "a: mysql -uroot -p«abc» shop"),
        ("a.yml", "a: Server = h ; Password = «abc» ; Port = 1"),
        ("a.yml", f"a: |\n  «{RANDOM}\n  {RANDOM[::-1]}\n  ab==»\n"),
        ("a.env", f'KEY="«{PEM}»"\nB=1'),
        ("a.yml", "a: root:«p@ss»@tcp(db:3306)/shop"),
        ("a.yml", "a: jdbc:mysql://h/d?password=${DB_PW:«abc»}&ssl=1"),
        ("a.yml", "env:\n- DB=Server=h;Password=«abc»;Port=1\n- DB_PASSWORD=${PW:-«a b»}"),
        ("a.yml", f"hook: «https://hooks.slack.com/services/T01/B02/{RANDOM}»"),
        ("a.yml", f"a: «ENC({RANDOM})»"),
        ("a.yml", "a: 1\n# b: Host=h;Password=«abc»;Port=1"),
        ("a.properties", 'sasl.jaas.config=a.PlainLoginModule required username="u" password="«a;b»";'),
        ("a.properties", 'password=«"abc"»'),
        ("a.env", "export PASSWORD=«abc» # change this\nTOKEN='«a b»'\nDB=\"Host=h;Password=«def»;Port=1\""),
        ("a.ini", "[db]\npassword = «a b»\nhost = h"),
        ("a.ini", "[db]\rpassword = «abc»  \rhost = h"),
        ("key.pem", f"«{PEM}»\n"),
    ],
)
def test_secret_is_the_password_alone_or_the_whole_setting(name, marked):
    source = read(name, re.sub("[«»]", "", marked))
    assert [each.obstacle for each in source.places] == [""] * marked.count("«")
    template = source.build_template([(each, ("", f"v{each.start}")) for each in source.places])
    assert re.sub(r"\$\{\{.*?}}", "§", template) == re.sub("(?s)«.*?»", "§", marked)
    assert read(name, template, values="true").places == [], "a second run finds nothing"


@pytest.mark.parametrize(
    ("name", "content"),
    [
        ("a.yml", "password: '******'"),
        ("a.yml", f"certificate: |\n  {CERTIFICATE}\n"),
        ("a.yml", "a: x.Krb5LoginModule required storeKey=true debug=false"),
        ("a.yml", "env:\n- PASSWORD=${PASSWORD:-}\n- TOKEN=${TOKEN:?it is missing}"),
        ("a.yml", "services: {a: {secrets: [db-login]}}\nsecrets: {db-login: {file: login.txt}}"),
        ("a.xml", '<add type="System.Data, Culture=neutral, PublicKeyToken=b77a5c561934e089"/>'),
        ("a.toml", 'tag_keys = ["user"]\nnormalize_keys = ["trim"]'),
        ("a.properties", "basic.auth.credentials.source=USER_INFO"),
    ],
)
def test_harmless_setting_is_no_secret(name, content):
    assert read(name, content).places == []
