"""``config compare`` shows the part of a long value that differs."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from nacos_core.formats.comparison.excerpts import SHOWN_CHARACTERS_MAX, shorten_pair

URL = "jdbc:mysql://db:3306/shop?" + "&".join(f"option{number}=true" for number in range(40))


@pytest.mark.parametrize(
    ("one", "other", "in_one", "in_other"),
    [
        (f"{URL}&zone=UTC", f"{URL}&zone=CET", "zone=UTC", "zone=CET"),
        (f'"{URL}&zone=UTC"', f"{URL}&zone=CET", "zone=UTC", "zone=CET"),
        (f"{URL}&zone=UTC", URL, "zone=UTC", "option39=true"),
        (f"a=1&{URL}&z=1", f"a=2&{URL}&z=2", "z=1", "z=2"),
        (URL.replace("20=true", "20=false"), URL, "option20=false", "option20=true"),
        (f"{URL}&password=******&{URL}", f"{URL}&password=******&{URL}", "password=******", "password=******"),
        ("A" * 500 + "x" + "A" * 500, "A" * 1001, "AxA", "AAA"),
        (f"{URL} x", f"{URL}x", "true x", "truex"),
        (f"a&password=******&{URL}&z=1", f"a&password=******&{URL}&z=2", "password=******", "z=2"),
        ("short", URL, "short", "jdbc:mysql"),
    ],
    ids=["end", "quotes", "added", "both ends", "middle", "secret", "one word", "blank", "secret and end", "short"],
)
def test_excerpts_have_the_difference(one, other, in_one, in_other):
    shown = shorten_pair(one, other)
    assert (in_one in shown[0], in_other in shown[1]) == (True, True), shown
    assert max(map(len, shown)) <= SHOWN_CHARACTERS_MAX + len("...")


@given(st.integers(0, len(URL)), st.text("xZ&= '", min_size=1, max_size=5))
def test_different_values_never_look_alike(at, added):
    one, other = shorten_pair(URL[:at] + added + URL[at:], URL)
    assert one != other
