"""The references that ``value extract`` writes, and the places where it can write none."""

import re

import pytest

from nacos_core.migration.model import Config
from nacos_core.tools import value_places
from nacos_core.tools.value_places import IN_COMMENT, IN_KEY, PLACES_COUNT_MAX, RESPELLED, Source

PEM = "-----BEGIN PRIVATE KEY-----\nMIIEvQIBADANBg\n\nkqhkiG9w0BAQEF\n-----END PRIVATE KEY-----"


def read(name, content):
    source = Source(("prod", "G", name), Config("G", name, content, "text"), {})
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


def test_mask_is_no_secret():
    assert read("a.yml", "password: '******'").places == []
