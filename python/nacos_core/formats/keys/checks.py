"""Checks the result of edits. An edit is only a guess at the layout, so its result is always read again."""

from collections.abc import Collection, Sequence
from typing import Any

from nacos_core.formats.keys.names import list_sections, without_brackets
from nacos_core.formats.keys.outline import Outline, Setting, Uncertain
from nacos_core.formats.keys.twins import identify


def check_result(
    before: Outline[Any], after: Outline[Any], written: Sequence[Setting[Any]], removed: Collection[str] = ()
) -> None:
    """Raise ``Uncertain`` unless applications find exactly these differences."""
    expected = {key: each for key, each in before.settings.items() if key not in removed}
    expected |= {each.key: each for each in written}
    filled = {(section, each.scope) for each in written for section in list_sections(each.name)}
    for key in expected | after.settings:
        wanted, found = expected.get(key), after.settings.get(key)
        if wanted and found:
            is_right = (wanted.values, wanted.obstacle) == (found.values, found.obstacle)
        else:  # an empty section is no setting any more once it has keys
            is_right = wanted is not None and wanted.is_vacant and (wanted.name, wanted.scope) in filled
        if not is_right:
            raise Uncertain(f"{key} would get a wrong value, through an anchor or its layout: edit the text instead")
    after.check_older_readers(before, {each.key for each in written})
    added = [each.key for each in written if each.key not in before.settings]
    if added:
        _check_profiles(after, added)
        _check_spellings(after, added)


def _check_spellings(after: Outline[Any], added: Sequence[str]) -> None:
    """Spring binds ``a[b.c]`` like ``a.b.c``, and ``hosts.0`` like ``hosts[0]``. One of the two would be ignored."""
    first_spellings: dict[tuple[str, str], str] = {}
    for setting in after.settings.values():
        for item in setting.values:
            other = first_spellings.setdefault((without_brackets(setting.name + item), setting.scope), setting.key)
            if other != setting.key and (other in added or setting.key in added):
                new, old = (other, setting.key) if other in added else (setting.key, other)
                raise Uncertain(f"{new} is another spelling of {old}, or of its items: change that key instead")


def _check_profiles(after: Outline[Any], added: Sequence[str]) -> None:
    """Later documents win in Spring, so a new key for all profiles must not follow the same key of one profile."""
    unify = identify if after.has_relaxed_names else str
    first_of_profiles = {unify(each.name): each for each in reversed(after.settings.values()) if each.scope}
    for key in added:
        new = after.settings[key]
        overridden = None if new.scope else first_of_profiles.get(unify(new.name))
        if overridden and overridden.document < new.document:
            raise Uncertain(f"{key} would override {overridden.key}, which stands in an earlier document")
