"""Suggestions for misspelled names."""

from collections.abc import Iterable, Mapping


def most_similar(name: str, known: Iterable[str], similarity_min: float = 0.6) -> str:
    """Return the known name that ``name`` may be a misspelling of; empty if there is none."""
    from difflib import get_close_matches  # only mistakes need it

    return next(iter(get_close_matches(name, known, n=1, cutoff=similarity_min)), "")


def guess_of(word: str, known: Iterable[str]) -> str:
    """Return a question that suggests the known text whose last word is similar to ``word``; empty if there is none."""
    by_word: dict[str, str] = {}
    for text in known:
        by_word.setdefault(text.rpartition(" ")[2], text)
    near = most_similar(word, by_word)
    return f"; did you mean {by_word[near]}?" if near else ""


def explain_unknown_namespace(id: str, names: Mapping[str, str]) -> str:
    """Say that a namespace does not exist, and suggest a known one. People also give its name in the place of its id.

    Args:
        names: those of the namespaces that the user may know, by their ids.
    """
    ids = {name.lower(): each for each, name in names.items() if name} | {each.lower(): each for each in names}
    near = ids.get(most_similar(id.lower(), ids, 0.65))
    return f"there is no namespace {id}" + (f"; is {near} meant?" if near else "")
