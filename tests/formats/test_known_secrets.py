"""The text of a named secret is hidden wherever it stands."""

import json
from urllib.parse import quote
from xml.sax.saxutils import quoteattr

import pytest
import yaml
from hypothesis import given, settings
from hypothesis import strategies as st

from nacos_core.formats.masking import known_texts
from nacos_core.formats.masking.hiding import CHANGED_MASK, MASK, hidden_difference, hide, hide_pair, locate
from support.sweeps import extent
from support.work import within_steps

SPELLINGS = [
    ("text", "see {} now".format),
    ("text", lambda text: f"https://h/{quote(text)}/a"),
    ("json", lambda text: json.dumps({"a": text})),
    ("xml", lambda text: f"<a b={quoteattr(text)}/>"),
    *(("yaml", lambda text, style=style: yaml.dump({"a": text}, default_style=style, width=9)) for style in "'\"|>"),
]


@settings(max_examples=extent(40, 200), deadline=None)
@given(st.text("ab \n\t\"'#:\\&<%é😀", max_size=12), st.sampled_from(SPELLINGS))
def test_known_text_is_hidden_in_every_spelling(middle, spelling):
    secret, (type, spell) = f"S3C{middle}S3C", spelling
    hidden = hide(spell(secret), type, "a", known=[secret])
    assert "S3C" not in hidden
    assert hidden.count(MASK) == 1


def test_known_text_is_hidden_by_all_functions():
    old, new, known = "a: x-hunter2-y\n", "a: x-hunter3-y\n", ["hunter2\n", "hunter3"]
    assert hide_pair(old, new, "yaml", "a", known=known) == (f"a: x-{MASK}-y\n", f"a: x-{CHANGED_MASK}-y\n")
    assert "hunter" not in hidden_difference(old, new, "yaml", "a", "old", "new", known=known)
    assert locate(f"# 😀\n{old}", "yaml", "a", known=known) == [(10, 17)]


@pytest.mark.parametrize("secret", ["", " ", "1", "db1", "5432", "postgres", "127.0.0.1"])
def test_text_that_occurs_by_chance_is_not_given_away_by_masks(secret):
    content = "url: jdbc:postgresql://127.0.0.1:5432/db1\n"
    assert hide(content, "yaml", "a", known=[secret]) == content


def test_thousands_of_known_texts_are_not_searched_one_by_one(monkeypatch):
    known, filler = [f"text-{number}-x" for number in range(3000)], "a " * 5000
    monkeypatch.setattr(known_texts, "_SEARCHED_CHARACTERS_MAX", 10 * len(filler))
    assert within_steps(100_000, hide, f"{filler}text-2046-x", "text", "a", known) == filler + MASK
    assert hide(filler + " ".join(known[:50]), "text", "a", known) == MASK, "beyond the limit of work"
