"""Two versions of a configuration, key by key.

An edit is only a guess at the layout. So its result is read again, and must differ in exactly the chosen keys.
"""

import re
from bisect import bisect_right
from collections.abc import Collection, Sequence
from hashlib import sha256
from typing import Final, NamedTuple

from nacos_core.common.suggestions import guess_of
from nacos_core.formats.content_types import format_of
from nacos_core.formats.keys.outline import Outline, Setting, Uncertain, list_sections, relax
from nacos_core.formats.keys.properties import PropertiesOutline
from nacos_core.formats.keys.trees import JsonOutline, YamlOutline
from nacos_core.formats.masking.hiding import MASK
from nacos_core.formats.masking.secret_values import REFERENCE, read_secrets
from nacos_core.formats.parse_errors import TOO_DEEP, Malformed
from nacos_core.results.promotion import KeyDifference, Presence

CHARACTERS_MAX: Final = 256 * 1024
_OUTLINES: Final[dict[str, type[Outline]]] = {"yaml": YamlOutline, "json": JsonOutline, "properties": PropertiesOutline}
_BOM: Final = "\ufeff"


class Version(NamedTuple):
    """A stored content."""

    content: str
    type: str
    is_template: bool = False


class Pair:
    """A source and a target. All methods raise ``Uncertain``.

    Args:
        known: texts that are secrets wherever they stand.
    """

    def __init__(self, data_id: str, source: Version, target: Version, known: Collection[str] = ()) -> None:
        self.format = format_of(data_id, target.type)
        if data_id.startswith("cipher-") or self.format not in _OUTLINES:
            raise Uncertain("only plain YAML, properties and JSON have keys")
        if (other := format_of(data_id, source.type)) != self.format:
            raise Uncertain(f"the source is {other}, and the target is {self.format}")
        self._source_version, self._target_version = source, target
        self._source, self._target = self._read(source, "the source"), self._read(target, "the target")
        self._secrets = {it: read_secrets(it.text, self.format, known) for it in (self._source, self._target)}
        extra = (each for each in self._target.settings.values() if each.key not in self._source.settings)
        self._twins = {(relax(each.name), each.scope): each.key for each in extra}

    def compare(self) -> list[KeyDifference]:
        """Return the keys that differ, in the order of the source."""
        keys = self._source.settings | self._target.settings
        return [self.describe(key) for key in keys if self._differs(key)]

    def choose(self, names: Sequence[str], *, only_missing: bool = False) -> list[str]:
        """Return the keys with these names or in these sections that differ; without names, all."""
        settings, sections = self._source.settings, dict[str, list[str]]()
        for each in settings.values():
            for name in list_sections(each.name):
                sections.setdefault(name + each.key.removeprefix(each.name), []).append(each.key)
        wanted = set[str]() if names else set(settings)
        for name in names:
            if name not in settings and name not in sections:
                raise Uncertain(f"the source has no key {name}{guess_of(name[:200], list(settings)[:1000])}")
            wanted.update([name] if name in settings else sections[name])
        if only_missing:
            wanted -= self._target.settings.keys()
        return [key for key in settings if key in wanted and self._differs(key)]

    def describe(self, key: str) -> KeyDifference:
        """Return both values of a key, with their secrets masked."""
        new, old = self._source.settings.get(key), self._target.settings.get(key)
        state: Presence = "different" if new and old else "missing" if new else "extra"
        values = self._show(self._source, new) if new else None, self._show(self._target, old) if old else None
        if re.search(r"[:=]", key):  # a URL, or `{password:text}`
            for secret in (each for side in self._secrets.values() for each in side if each.kind == "key"):
                key = key.replace(secret.value, MASK)
        return KeyDifference(key, state, *values, self._find_obstacle(new, old) if new else "")

    def promote(self, keys: Sequence[str]) -> Version:
        """Return the target with the values that the source has for the keys of ``choose``."""
        chosen, before = [self._source.settings[key] for key in keys], self._target_version
        for each in chosen:
            if obstacle := self._find_obstacle(each, self._target.settings.get(each.key)):
                raise Uncertain(f"{each.key}: {obstacle}")
        text = _BOM * before.content.startswith(_BOM) + self._target.apply(self._target.take(self._source, chosen))
        has_reference = self._source_version.is_template and any("${{" in _spell(self._source, it) for it in chosen)
        after = Version(text, before.type, before.is_template or has_reference)
        self._verify(self._read(after, "the target with these keys"), chosen)
        return after

    def _read(self, version: Version, name: str) -> Outline:
        def to_number(reference: re.Match[str]) -> str:
            digest = sha256(f"{version.is_template}{reference[0]}".encode()).digest()
            return str(int.from_bytes(digest)).ljust(len(reference[0]), "0")[: len(reference[0])]

        if len(text := version.content.removeprefix(_BOM)) > CHARACTERS_MAX:
            raise Uncertain(f"{name} has more than {CHARACTERS_MAX:,} characters")
        try:
            return _OUTLINES[self.format](text, REFERENCE.sub(to_number, text))
        except (Malformed, Uncertain) as error:
            raise Uncertain(f"{name} cannot be read: {error}") from None
        except RecursionError:
            raise Uncertain(f"{name} cannot be read: {TOO_DEEP}") from None
        except (ValueError, OverflowError):
            raise Uncertain(f"{name} cannot be read: it has an invalid escape") from None

    def _differs(self, key: str) -> bool:
        new, old = self._source.settings.get(key), self._target.settings.get(key)
        return not (new and old) or new.value != old.value

    def _show(self, side: Outline, setting: Setting) -> str:
        secrets, parts, at = self._secrets[side], [], setting.start
        number = bisect_right(secrets, at, key=lambda each: each.end)
        while number < len(secrets) and secrets[number].start < setting.end:
            parts += [side.text[at : secrets[number].start], MASK]
            at, number = secrets[number].end, number + 1
        return "".join([*parts, side.text[at : setting.end]])

    def _find_obstacle(self, new: Setting, old: Setting | None) -> str:
        if new.obstacle:
            return f"in the source, {new.obstacle}"
        if old and old.obstacle:
            return f"in the target, {old.obstacle}"
        if old and not set(old.comments) <= set(new.comments):
            return "its value in the target contains a comment, which would be lost"
        if new.scope not in self._target.scopes:
            return f"the target has no document for {new.scope or 'all profiles'}"
        if twin := self._twins.get((relax(new.name), new.scope)):
            return f"the target has {twin}, which may be the same setting"

        has_braces = "${{" in _spell(self._source, new)
        has_reference = has_braces and self._source_version.is_template
        if not self._target_version.is_template:
            return "the target would become a template, but has ${{ as plain text" * (
                has_reference and "${{" in self._target.text
            )
        if has_braces and not has_reference:
            return "its plain text would become a reference, because the target is a template"
        if old and "${{" in _spell(self._target, old) and not has_reference:
            return "a plain text would replace a reference: change the named value instead"
        return ""

    def _verify(self, result: Outline, chosen: Sequence[Setting]) -> None:
        expected = self._target.settings | {each.key: each for each in chosen}
        filled = {(name, each.scope) for each in chosen for name in list_sections(each.name)}
        for key in expected | result.settings:
            wanted, found = expected.get(key), result.settings.get(key)
            if wanted and not found and wanted.is_vacant and (wanted.name, wanted.scope) in filled:
                continue
            if not (wanted and found) or (wanted.value, wanted.obstacle) != (found.value, found.obstacle):
                raise Uncertain(f"{key} would get a wrong value, because of an anchor or the layout of the target")

        first_of_profiles = {each.name: each for each in reversed(result.settings.values()) if each.scope}
        for each in (result.settings[it.key] for it in chosen if not it.scope and it.key not in self._target.settings):
            if (hidden := first_of_profiles.get(each.name)) and hidden.document < each.document:
                raise Uncertain(f"{each.key} would override {hidden.key}, which stands in an earlier document")


def _spell(side: Outline, setting: Setting) -> str:
    return side.text[setting.start : setting.end]
