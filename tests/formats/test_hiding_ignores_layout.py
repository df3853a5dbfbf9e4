"""Spaces, comments, quotes and the order of keys cannot change which values are hidden."""

import json
import re
from random import Random

import pytest
import yaml

from nacos_core.formats.masking.hiding import hide, hide_pair
from nacos_core.formats.masking.secret_values import find_secrets

DOCUMENT = {
    "db": {"password": "S3C-a", "user": "open-a", "url": "redis://open-b:S3C-b@h"},
    "encrypt": {"key": "S3C-c", "algorithm": "open-c"},
    "jwt": {"key": "S3C-d"},
    "redis": {"auth": "S3C-e", "routing-key": "open-d"},
    "secrets": {"ann": "S3C-f", "shop": {"bob": "S3C-g"}},
    "sa-token": {"token-name": "open-e", "jwt-secret-key": "S3C-h"},
    "first": {"name": "db.password", "description": "open-f" + " long" * 120, "value": "S3C-i"},
    "second": {"name": "db.user", "value": "open-g"},
    "kd100": {"key": "S3C-j"},
    "pool": "open-h",
}
COMMENTS = ["", "a remark", "password:", "name: token", "it's \"odd", "[secrets]", "key = {", "<token>", "a \\"]


class Layout:
    """Writes ``DOCUMENT`` in each format, with a random layout."""

    def __init__(self, seed):
        self._random = Random(seed)
        self._pick = self._random.choice

    def write(self, type):
        return getattr(self, f"_{type}")(DOCUMENT).replace("\n", self._pick(["\n", "\r\n"]))

    def _shuffle(self, items):
        return self._random.sample(list(items), len(items))

    def _spaces(self):
        return " " * self._pick([0, 0, 1, 2, 30])

    def _comment(self, form):
        return self._pick(["", form.format(self._pick(COMMENTS))])

    def _end_of_line(self):
        return self._spaces() + self._comment(" # {}") + "\n" + self._comment(self._spaces() + "# {}\n")

    def _flatten(self, section, prefix=""):
        pairs = []
        for key, value in section.items():
            pairs += self._flatten(value, f"{prefix}{key}.") if isinstance(value, dict) else [(prefix + key, value)]
        return pairs

    def _yaml(self, section, indent=""):
        text = ""
        for key, value in self._shuffle(section.items()):
            key_quote, quote = self._pick(["", "'", '"']), self._pick(["", "'", '"'])
            text += f"{indent}{key_quote}{key}{key_quote}{self._spaces()}:"
            deeper = indent + " " * self._pick([1, 2, 4])
            if isinstance(value, str):
                text += self._pick([" ", f"\n{deeper}"]) + f"{self._spaces()}{quote}{value}{quote}"
                text += self._end_of_line()
            elif self._pick([True, False, False]):
                text += f" {json.dumps(value)}{self._end_of_line()}"
            else:
                text += self._end_of_line() + self._yaml(value, deeper)
        return text

    def _json(self, value):
        def gap():
            return self._spaces() + self._pick(["", "\n"]) + self._comment("/* {} */") + self._comment("// {}\n")

        if isinstance(value, str):
            return f'"{value}"'
        pairs = (f'{gap()}"{key}"{gap()}:{gap()}{self._json(it)}{gap()}' for key, it in self._shuffle(value.items()))
        return "{" + ",".join(pairs) + "}"

    def _toml(self, document):
        def write(pairs):
            return "".join(
                f"{self._spaces()}{key}{self._spaces()}={self._spaces()}{quote}{value}{quote}{self._end_of_line()}"
                for key, value in self._shuffle(pairs)
                for quote in [self._pick(["'", '"', "'''", '"""'])]
            )

        tables = [key for key, value in document.items() if isinstance(value, dict) and self._pick([True, False])]
        text = write(self._flatten({key: value for key, value in document.items() if key not in tables}))
        for key in self._shuffle(tables):
            text += f"[{self._spaces()}{key}{self._spaces()}]{self._end_of_line()}{write(self._flatten(document[key]))}"
        return text

    def _properties(self, document):
        separators = ["=", ":", " "]
        return "".join(
            f"{self._spaces()}{key}{self._spaces()}{self._pick(separators)}{self._spaces()}{value}\n"
            + self._comment(self._pick(["# {}\n", "!{}\n"]))
            for key, value in self._shuffle(self._flatten(document))
        )

    def _xml(self, value, name="settings"):
        def gap():
            return self._spaces() + self._pick(["", "\n"]) + self._comment("<!-- {} -->")

        if isinstance(value, str):
            inside = self._pick([value, f"<![CDATA[{value}]]>"])
        else:
            inside = "".join(self._xml(it, key) + gap() for key, it in self._shuffle(value.items()))
        return f"<{name}{self._spaces()}>{gap()}{inside}{gap()}</{name}{self._spaces()}>"


def list_values(text, prefix):
    return sorted(re.findall(rf"{prefix}-\w", text))


@pytest.mark.thorough
@pytest.mark.parametrize("type", ["yaml", "json", "toml", "properties", "xml"])
def test_layout_changes_neither_hidden_values_nor_masks(type):
    first = Layout(0).write(type)
    for seed in range(1, 40):
        content = Layout(seed).write(type)
        assert type != "yaml" or yaml.safe_load(content) == DOCUMENT
        hidden = hide(content, type, "a")
        assert (list_values(hidden, "S3C"), list_values(hidden, "open")) == ([], list_values(first, "open")), seed

        content = content.replace("S3C-e", "S3C-z")
        masks = re.findall(r"\*{6}(?: \((changed|new)\))?", hide_pair(first, content, type, "a")[1])
        marks = {
            content[start:end]: mark for (start, end), mark in zip(find_secrets(content, type), masks, strict=True)
        }
        assert {text: mark for text, mark in marks.items() if mark and "S3C" in text} == {"S3C-z": "changed"}, seed
