"""The warnings about edits of keys. They name keys, but quote no value (docs/reference/keys.md)."""

import re
from collections.abc import Iterator
from typing import Any, Final

from nacos_core.common.diagnostics import Diagnostic
from nacos_core.formats.content_types import ENV_TYPE
from nacos_core.formats.keys.content import KeyedContent
from nacos_core.formats.keys.objections import warn_of_key
from nacos_core.formats.keys.outline import Setting
from nacos_core.formats.keys.similar import find_similar
from nacos_core.formats.keys.twins import identify

_NAMED_COUNT_MAX: Final = 10
_placeholder = re.compile(r"\$\{([^${}:]++)}")
"""One without a default."""


def warn_of_place(content: KeyedContent, key: str, new: Setting[Any]) -> Iterator[Diagnostic]:
    """Yield the warnings about the other keys of a content into which a setting is written."""
    if twin := content.twins.find(new.name, new.scope):
        other = content.hide_key(twin.key)
        text = f"{new.key} and {other} are two spellings of one key for Spring, which reads only one of them"
        yield warn_of_key("two-spellings", key, text, other=other)
    elif new.key not in content.settings and (similar := find_similar(new.name, content.settings.values())):
        other = content.hide_key(similar)
        yield warn_of_key("similar-key", key, f"{new.key} is a new key, and resembles {other}", other=other)
    if content.format == ENV_TYPE and _has_unknown_variable(content, new):
        text = f"python-dotenv replaces ${{NAME}} in {new.key}, with nothing unless the environment has that variable"
        yield warn_of_key("filled-in", key, text, "choose a value without that", is_objection=True)
    if not new.scope:
        own = _identify(content, new.name)
        profiled = (each for each in content.settings.values() if each.scope)
        if others := _join(content, [each for each in profiled if _identify(content, each.name) == own]):
            yield warn_of_key("overridden", key, f"{others} still overrides {new.key}", others=others)


def _has_unknown_variable(content: KeyedContent, new: Setting[Any]) -> bool:
    """Return whether a value begins to use a variable that the file lacks. No quotes protect such a password."""
    old = content.settings.get(new.key)
    return bool(_list_placeholders(new) - (_list_placeholders(old) if old else set()) - content.settings.keys())


def _list_placeholders(setting: Setting[Any]) -> set[str]:
    return {name for each in setting.values.values() for name in _placeholder.findall(each.text)}


def warn_of_uses(content: KeyedContent, removed: Setting[Any]) -> Iterator[Diagnostic]:
    """Warn if a content has ``${name}`` for a key that it no longer has. Spring fails at such a placeholder."""
    own, settings = _identify(content, removed.name), content.settings.values()
    scopes = {each.scope for each in settings if _identify(content, each.name) == own}
    if "" in scopes:
        return

    def is_user(setting: Setting[Any]) -> bool:
        names = _list_placeholders(setting)
        return setting.scope not in scopes and any(_identify(content, each) == own for each in names)

    if others := _join(content, list(filter(is_user, settings))):
        text = f"{others} still uses ${{{removed.name}}}: the application fails unless another source has that key"
        yield warn_of_key("still-used", removed.key, text, "change those keys too", is_objection=True, others=others)


def _identify(content: KeyedContent, name: str) -> str:
    return identify(name) if content.outline.has_relaxed_names else name


def _join(content: KeyedContent, settings: list[Setting[Any]]) -> str:
    return ", ".join(content.hide_key(each.key) for each in settings[:_NAMED_COUNT_MAX])
