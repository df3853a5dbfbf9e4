"""Chooses the documents of contents by their profiles."""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import chain, combinations
from typing import Final

from nacos_core.formats.binding.budget import Budget
from nacos_core.formats.binding.model import BrokenStructure, Property, relax
from nacos_core.formats.binding.placeholders import Placeholders

_ON_PROFILE: Final = ("spring", "config", "activate", "onprofile")
_ON_PLATFORM: Final = ("spring", "config", "activate", "oncloudplatform")
_PROFILES: Final = ("spring", "profiles")
"""As a property of its own, it is the condition of Spring Boot before 2.4."""
_IMPORT: Final = ("spring", "config", "import")
_PLATFORMS: Final = {
    "cloudfoundry": ("VCAP_APPLICATION",),
    "heroku": ("DYNO",),
    "sap": ("HC_LANDSCAPE",),
    "nomad": ("NOMAD_ALLOC_ID",),
    "kubernetes": ("KUBERNETES_SERVICE_HOST", "KUBERNETES_SERVICE_PORT"),
    "azureappservice": ("WEBSITE_SITE_NAME", "WEBSITE_INSTANCE_ID", "WEBSITE_RESOURCE_GROUP", "WEBSITE_SKU"),
}
"""The variables by which Spring recognizes each platform."""
_MALFORMED: Final = "a document has a malformed expression of profiles; & and | together need parentheses"
_DEPTH_MAX: Final = 50
_COMBINED_COUNT_MAX: Final = 3
"""Profiles that are tried together to find those for which a document is meant."""


class Profiles:
    """The active profiles."""

    is_default = False
    """Documents have conditions, and nothing has named a profile."""

    def __init__(
        self,
        documents: Sequence[Sequence[Property]],
        given: Sequence[str] | None,
        environment: Mapping[str, str],
        budget: Budget,
    ) -> None:
        self._documents = [_select_spring(each) for each in documents]
        budget.spend(sum(15 + 50 * len(each) for each in self._documents))
        general = [number for number, each in enumerate(self._documents) if not _has_condition(each)]
        self.general_numbers = general
        """The places of the documents without a condition."""
        self._general = [self._documents[number] for number in general]
        self._placeholders = Placeholders([documents[number] for number in general], environment, budget)
        self._environment, self._given, self._budget = environment, given, budget

    def _find_active(self) -> set[str]:
        """Return the names of the profiles, with the members of their groups."""
        names = list(self._read(*_PROFILES, "active") if self._given is None else self._given)
        names += self._split([self._environment.get("SPRING_PROFILES_INCLUDE", "")])
        for document in self._general:
            names += self._split(_find_texts(document, (*_PROFILES, "include")))
        self.is_default = not names and self._given is None
        return _add_members(names or self._read(*_PROFILES, "default") or ["default"], self._read_groups())

    def list_choices(self) -> dict[int, list[int]]:
        """Return the places of the documents that apply together with each conditional one, by its number from 1."""
        choices: dict[tuple[int, ...], int] = {}
        for place, document in enumerate(self._documents):
            if _has_condition(document):
                platform = relax(next(iter(self._split(_find_texts(document, _ON_PLATFORM))), self._find_platform()))
                found = (each for each in self._suggest(document) if self._applies(document, each, platform))
                if (active := next(found, None)) is not None:
                    chosen = (at for at, each in enumerate(self._documents) if self._applies(each, active, platform))
                    choices.setdefault(tuple(chosen), place + 1)
                else:
                    choices[tuple(sorted([*self.general_numbers, place]))] = place + 1
        return {number: list(chosen) for chosen, number in choices.items()}

    def _suggest(self, document: Sequence[Property]) -> Iterator[set[str]]:
        """Yield the profiles with which a document may be meant: those of the content, a group, or its own ones."""
        yield self._find_active()
        groups = self._read_groups()
        included = [name for each in self._general for name in self._split(_find_texts(each, (*_PROFILES, "include")))]
        expressions = self._split([*_find_texts(document, _ON_PROFILE), *_find_texts(document, _PROFILES)])
        names = sorted({it.strip() for each in expressions for it in re.split(r"[()&|!]", each)} - {""})
        own = (each for count in range(_COMBINED_COUNT_MAX + 1) for each in combinations(names, count))
        for each in chain(zip(groups), own):
            yield _add_members([*each, *included], groups)

    def choose(self) -> list[bool]:
        """Return for each document whether it applies."""
        if len(self._general) == len(self._documents):
            return [True] * len(self._documents)
        active, platform = self._find_active(), self._find_platform()
        return [self._applies(each, active, platform) for each in self._documents]

    def _applies(self, document: Sequence[Property], active: set[str], platform: str) -> bool:
        if any(relax(each) != platform for each in self._split(_find_texts(document, _ON_PLATFORM))):
            return False
        expressions = self._split(_find_texts(document, _ON_PROFILE))
        if not expressions:  # the older form needs all of its negations
            older = self._split(_find_texts(document, _PROFILES))
            if not all(matches(each, active) for each in older if each.startswith("!")):
                return False
            expressions = [each for each in older if not each.startswith("!")]
        return not expressions or any(matches(each, active) for each in expressions)

    def _find_platform(self) -> str:
        found = (name for name, needed in _PLATFORMS.items() if all(each in self._environment for each in needed))
        return relax(next(iter(self._read("spring", "main", "cloudplatform")), next(found, "none")))

    def _read_groups(self) -> dict[str, list[str]]:
        groups: dict[str, list[str]] = {}
        for document in self._documents:
            own: dict[str, list[str]] = {}
            for each in document:
                if len(each.steps) > 3 and _begins_with(each, (*_PROFILES, "group")):
                    name = ".".join(step.name for step in each.steps[3:] if not step.is_item)
                    own.setdefault(name, []).extend(self._split([each.value.spring_text]))
            groups |= own
        return groups

    def _read(self, *names: str) -> list[str]:
        """Return the items of a list: from the environment, or else from the last document that has it."""
        if variable := self._environment.get("_".join(names).upper()):
            return self._split([variable])
        found = (texts for each in reversed(self._documents) if (texts := _find_texts(each, names)))
        return self._split(next(found, []))

    def _split(self, texts: Iterable[str]) -> list[str]:
        resolved = [self._placeholders.resolve(text)[0] for text in texts]
        self._budget.spend(3 * sum(map(len, resolved)))  # also for evaluating them
        items = (each.strip() for text in resolved for each in text.split(","))
        return [each for each in items if each]


def _add_members(names: list[str], groups: Mapping[str, list[str]]) -> set[str]:
    rest, active = list(names), set()
    while rest:
        if (name := rest.pop()) not in active:
            active.add(name)
            rest += groups.get(name, ())
    return active


def matches(expression: str, active: set[str]) -> bool:
    """Evaluate an expression such as ``prod & (eu | !us)``."""
    tokens = (each.strip() for each in re.split(r"([()&|!])", expression))
    return _evaluate(filter(None, tokens), active, 0)


def _evaluate(tokens: Iterator[str], active: set[str], depth: int) -> bool:
    results, operators, is_negated = [], set(), False
    for token in tokens:
        if token == ")":
            break
        if token == "!":
            is_negated = not is_negated
        elif token in ("&", "|"):
            operators.add(token)
        elif depth > _DEPTH_MAX:
            raise BrokenStructure(_MALFORMED)
        else:
            result = _evaluate(tokens, active, depth + 1) if token == "(" else token in active
            results.append(result != is_negated)
            is_negated = False
    if not results or is_negated or len(operators) > 1:
        raise BrokenStructure(_MALFORMED)
    return all(results) if "&" in operators else any(results)


def is_directive(property: Property) -> bool:
    """Return whether a property is meant for the loader, and not for a class."""
    directives = (_PROFILES, _ON_PROFILE, _ON_PLATFORM, _IMPORT)
    return _is_of_spring(property) and any(_begins_with(property, each) for each in directives)


def has_import(document: Sequence[Property]) -> bool:
    """Return whether a document asks Spring to read further files."""
    return any(_find_texts(_select_spring(document), _IMPORT))


def _select_spring(document: Sequence[Property]) -> list[Property]:
    return list(filter(_is_of_spring, document))


def _is_of_spring(property: Property) -> bool:
    return property.steps[0].name.lower() == "spring"


def _has_condition(document: Sequence[Property]) -> bool:
    return any(any(_find_texts(document, each)) for each in (_ON_PROFILE, _ON_PLATFORM, _PROFILES))


def _find_texts(document: Sequence[Property], names: tuple[str, ...]) -> list[str]:
    """Return the value of a property, or those of its items."""
    found = {
        each.name: each.value.spring_text
        for each in document
        if _begins_with(each, names) and all(step.is_item for step in each.steps[len(names) :])
    }
    return list(found.values())


def _begins_with(property: Property, names: tuple[str, ...]) -> bool:
    steps = property.steps
    return len(steps) >= len(names) and all(relax(step.name) == name for step, name in zip(steps, names, strict=False))
