"""A stored content that was read by key, as people may see it."""

from bisect import bisect_right
from collections.abc import Collection
from functools import cached_property
from typing import Any, Final

from nacos_core.common.suggestions import guess_of
from nacos_core.formats.keys.names import split_item
from nacos_core.formats.keys.outline import Setting, Uncertain
from nacos_core.formats.keys.reading import StoredContent, read_outline
from nacos_core.formats.masking.hiding import MASK, is_named_secret
from nacos_core.formats.masking.secret_values import UNREAD, Secret, read_secrets
from nacos_core.results.keys import ConfigKey, KeyChange

OPENING: Final = "${{"
HAS_REFERENCE: Final = "a plain text would replace a reference: change the named value instead"


def check_has_keys(data_id: str, stored: StoredContent) -> None:
    """Raise ``Uncertain`` for a lone secret. As properties, it would be read and shown as a key."""
    if is_named_secret(stored.content, stored.type, data_id):
        raise Uncertain("the content is a single secret, which has no keys")


class KeyedContent:
    """The keys of one content. Raises ``Uncertain`` if it cannot be read.

    Args:
        format: from ``reading.choose_format``.
        known: texts that are secrets wherever they stand.
        name: stands for the content in errors.
    """

    def __init__(
        self, stored: StoredContent, format: str, known: Collection[str] = (), name: str = "the content"
    ) -> None:
        self.stored, self.format, self.known = stored, format, known
        self.outline = read_outline(stored, format, name)
        self.settings = self.outline.settings

    @cached_property
    def secrets(self) -> list[Secret]:
        """The secrets in their order. The search costs more than the reading, so it waits for its first use."""
        return read_secrets(self.outline.text, self.format, self.known)

    def list_keys(self, *, reveals: bool = False) -> list[ConfigKey]:
        """Return all keys in their order."""
        return [self._describe(each, reveals=reveals) for each in self.settings.values()]

    def find(self, key: str, *, reveals: bool = False) -> ConfigKey | None:
        """Return a key, or None. Unless it ``reveals``, a name with a secret is not found: that would confirm it."""
        setting = self.settings.get(key)
        found = None if setting is None else self._describe(setting, reveals=reveals)
        return found if found is not None and found.key == key else None

    def explain_missing(self, key: str) -> Uncertain:
        """Return the error for a key that the content does not have. It suggests no name that has a secret."""
        names = [] if self._is_unread else [self.hide_key(each) for each in self.settings]
        list_name = split_item(key).list_name
        if list_name != key and list_name in names:
            return Uncertain(f"{key} is a part of the list {list_name}, and a list is one key")
        if inner := [each for each in names if each.startswith(f"{key}.")]:
            return Uncertain(f"{key} is no key, but a section with keys such as {inner[0]}")
        return Uncertain(f"there is no key {key}{guess_of(key[:200], names[:1000])}")

    def list_changed(self, earlier: "KeyedContent") -> list[str]:
        """Return the keys that were set, added or removed since an earlier version. The names are not masked."""
        return [key for key in self.settings | earlier.settings if self.differs(earlier, key)]

    def differs(self, other: "KeyedContent", key: str) -> bool:
        """Return whether applications read a key in another way here than in another content."""
        own, others = self.settings.get(key), other.settings.get(key)
        return (own and own.values) != (others and others.values)

    def describe_change(self, earlier: "KeyedContent", key: str, *, reveals: bool = False) -> KeyChange:
        """Return a key with its values in an earlier version and in this one."""
        old, new = earlier.settings.get(key), self.settings.get(key)
        before = None if old is None else earlier._describe(old, reveals=reveals)
        after = None if new is None else self._describe(new, reveals=reveals)
        masked_names = (each.key for each in (after, before) if each is not None and each.key != key)
        return KeyChange(next(masked_names, key), before, after)

    def show(self, setting: Setting[Any]) -> str:
        """Return a value as it is written, with its secrets masked."""
        return "\n".join(self._hide(start, end) for start, end in setting.spans)

    def hide_key(self, key: str) -> str:
        """Return a key of this content with its secrets masked, as in a URL or in ``{password:text}``."""
        setting = self.settings.get(key)
        if setting is None or not self.secrets or self._is_unread:
            return key
        conditions = ((each.start, each.end) for each in self.outline.conditions[setting.document])
        for start, end in (*self.outline.list_name_spans(setting), *conditions):
            for secret in self._within(start, end):
                hidden = self.outline.text[max(secret.start, start) : min(secret.end, end)]
                key = key.replace(hidden, MASK) if hidden in setting.key else MASK  # it has escapes or quotes
        return key

    def has_opening(self, setting: Setting[Any]) -> bool:
        """Return whether a value has a reference, or a plain text that a template would take for one."""
        return OPENING in self.outline.spell(setting)

    def has_reference(self, setting: Setting[Any]) -> bool:
        """Return whether a value is filled in."""
        return self.stored.is_template and self.has_opening(setting)

    @property
    def _is_unread(self) -> bool:
        return bool(self.secrets) and self.secrets[0].kind == UNREAD

    def _describe(self, setting: Setting[Any], *, reveals: bool) -> ConfigKey:
        if not reveals and self._is_unread:  # its masked text shows no name either
            raise Uncertain("the search for its secrets takes too long, so its keys are shown only with its secrets")
        written = self.outline.spell(setting)
        shown = written if reveals else self.show(setting)
        key = setting.key if reveals else self.hide_key(setting.key)
        obstacle = setting.obstacle or (HAS_REFERENCE if self.has_reference(setting) else "")
        described = ConfigKey(key, shown, setting.type, is_hidden=shown != written, obstacle=obstacle)
        if setting.single is None:
            return described
        is_alias = bool(setting.obstacle) and written.startswith("*")  # its text may be masked at its anchor
        if described.is_hidden or OPENING in written or (is_alias and not reveals):
            # A type would tell more than a mask does, and for a reference it is that of the stand-in.
            described.value, described.type = self.outline.strip_quotes(shown), "text"
        else:
            described.value = setting.single.text
        return described

    def _within(self, start: int, end: int) -> list[Secret]:
        """Return the secrets that overlap a place."""
        first = last = bisect_right(self.secrets, start, key=lambda each: each.end)
        while last < len(self.secrets) and self.secrets[last].start < end:
            last += 1
        return self.secrets[first:last]

    def _hide(self, start: int, end: int) -> str:
        text, pieces, at = self.outline.text, list[str](), start
        for secret in self._within(start, end):
            pieces += [text[at : secret.start], MASK]
            at = secret.end
        return "".join([*pieces, text[at:end]])
