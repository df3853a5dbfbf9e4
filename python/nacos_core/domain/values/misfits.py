"""Finds the places of a template that cannot carry the texts of their values."""

import re
from collections.abc import Iterator
from contextlib import suppress
from functools import cache
from typing import NamedTuple

from nacos_core import _core
from nacos_core.domain.values.rules import TEMPLATE_BYTES_MAX
from nacos_core.domain.values.syntaxes import AFTER_BYTES_COUNT, NONE, Trait, find_suspects, find_traits, read_site
from nacos_core.formats.content_types import ENV_TYPE

_definition = re.compile(rb"^[ \t]*+(?:export )?([\w.-]++) *+= *+[\"']?(\$\{\{[\w ./-]{1,256}+\}\})", re.M)
_variable = re.compile(rb"\$\{([\w.-]++)\}")


class Misfit(NamedTuple):
    """A place at which applications would read another text than that of the value."""

    source: bytes
    start: int
    reference: tuple[str, str]
    why: str
    """With the remedy. It names all characters that the place cannot carry, so it gives away none of the text."""
    is_warning: bool = False

    @property
    def line(self) -> int:
        """Its line in the template."""
        return self.source.count(b"\n", 0, self.start) + 1


def check_places(
    data_id: str, format: str, content: bytes, texts: dict[tuple[str, str], tuple[str, bool]]
) -> Iterator[Misfit | None]:
    """Yield the misfit of each place, or None. ``texts`` are those for ``Template.fill``, whose errors this raises."""
    source, template = _follow_variables(content, format)
    references, find_cached = template.references, cache(find_suspects)
    traits = find_traits(data_id, format, content)
    for start, number, text, doubt in template.find_uses(texts):
        reference = references[number]
        own_text, is_secret = texts[reference]
        broken = None
        if not doubt and (suspects := find_cached(text, is_encoded=text != own_text)):
            surroundings = template.surroundings(start, AFTER_BYTES_COUNT)
            site = read_site(*surroundings, traits | (Trait.SECRET if is_secret else NONE))
            broken = None if Trait.COMMENT in site.traits else site.find_broken(suspects)
        if broken is not None:
            yield Misfit(source, start, reference, f"it stands in {broken.name}: {broken.rule}", broken.is_warning)
        else:
            yield Misfit(source, start, reference, doubt) if doubt else None


def _follow_variables(content: bytes, format: str) -> tuple[bytes, _core.Template]:
    """Return the template with a reference for each ``${KEY}`` whose key has one: its text ends up there too."""
    template = _core.Template(content, format)
    if format in (ENV_TYPE, "properties") and (defined := dict(_definition.findall(content))):
        followed = _variable.sub(lambda found: defined.get(found[1], found[0]), content)
        with suppress(ValueError):  # a variable is in a key
            other = _core.Template(followed, format)
            if len(followed) <= 2 * TEMPLATE_BYTES_MAX and set(other.references) == set(template.references):
                return followed, other
    return content, template
