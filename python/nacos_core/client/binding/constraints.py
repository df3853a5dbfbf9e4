"""Enforces the constraints that the library of a class would ignore.

msgspec reads only its ``Meta``, and pydantic all but that. So the finished value is checked once more, for a
``Field(le=1)`` or ``Le(1)`` in a dataclass, and for a ``Meta(le=1)`` in a model. A class with a constraint that cannot
be checked here is refused.
"""

import dataclasses
import math
import operator
import re
import sys
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from decimal import Decimal
from enum import Enum
from fractions import Fraction
from itertools import chain, repeat
from types import NoneType, UnionType
from typing import Annotated, Any, Final, Literal, NamedTuple, TypeVar, Union, get_args, get_origin

import msgspec

from nacos_core.client.binding.failures import describe_failure
from nacos_core.client.binding.members import Member, has_fields, list_base_arguments, list_members
from nacos_core.client.errors import InvalidSettings

_RULES: Final[dict[str, tuple[str, Callable[[Any, Any], object]]]] = {
    "gt": ("a value > {}", operator.gt),
    "ge": ("a value >= {}", operator.ge),
    "lt": ("a value < {}", operator.lt),
    "le": ("a value <= {}", operator.le),
    "multiple_of": ("a multiple of {}", lambda value, step: _is_multiple(value, step)),
    "min_length": ("a length >= {}", lambda value, length: len(value) >= length),
    "max_length": ("a length <= {}", lambda value, length: len(value) <= length),
    "pattern": ("a text that matches {}", lambda value, pattern: pattern.search(value)),
    "allow_inf_nan": ("a finite number", lambda value, is_allowed: is_allowed or math.isfinite(value)),
    "tz": ("a time with tz={}", lambda value, has_zone: (value.tzinfo is not None) == has_zone),
    "predicate": ("a value that its predicate accepts", lambda value, accepts: accepts(value)),
}
"""By the names that all three libraries use."""
_NO_CONSTRAINTS: Final = frozenset(
    {"Unit", "DocInfo", "Discriminator", "Tag", "FailFast", "SkipValidation", "NoDecode", "ForceDecode"}
    | {"PlainSerializer", "WrapSerializer", "SerializeAsAny", "WithJsonSchema", "SkipJsonSchema", "Examples"}
)
_FOR_TEXTS: Final = ("pattern", "strip_whitespace", "to_lower", "to_upper", "ascii_only")
"""pydantic accepts these constraints on any type, and then raises ``TypeError`` for each value that is no text."""
_WRAPPERS: Final = ("Required", "NotRequired", "ReadOnly", "Final")


class _Plan(NamedTuple):
    """What a type asks of its values."""

    fits: Callable[[Any], bool] = lambda value: True
    """Whether a value has this type, and not another one of a union."""
    check: Callable[[Any, Any, str], None] = lambda value, given, path: None
    """Takes a value, the part of the document that it was made of or None, and its place."""


class _Pattern(NamedTuple):
    """A pattern with the engine of the library that has declared it. To pydantic, ``$`` is only the very end."""

    text: str
    search: Callable[[Any], object]

    def __str__(self) -> str:
        return self.text


class _Scope(NamedTuple):
    """The surroundings of a type."""

    field: str
    is_pydantic: bool
    variables: Mapping[object, _Plan]


class Constraints:
    """The constraints of a class and of all classes in it. Raises ``TypeError`` for one that cannot be checked."""

    def __init__(self, schema: object) -> None:
        self._known: dict[object, _Plan] = {}
        self._count = 0
        self._root = self._plan(schema, _Scope("settings", False, {}))

    def check(self, value: object, document: object) -> None:
        """Raise ``InvalidSettings`` for a value that breaks a constraint. As in the libraries, no default does."""
        if self._count:
            self._root.check(value, document, "$")

    def _plan(self, hint: Any, scope: _Scope) -> _Plan:
        origin, arguments = get_origin(hint) or hint, get_args(hint)
        if isinstance(hint, TypeVar):
            return scope.variables.get(hint, _Plan())
        if origin is Annotated:
            _check_metadata(arguments[0], arguments[1:], scope)
            rules = [rule for each in arguments[1:] for rule in _list_rules(each, scope)]
            self._count += len(rules)
            return _plan_rules(self._plan(arguments[0], scope), rules)
        if origin is Literal:
            return _Plan(lambda value: value in arguments)
        if getattr(origin, "_name", None) in _WRAPPERS and arguments:
            return self._plan(arguments[0], scope)
        if hasattr(hint, "__supertype__"):  # a NewType
            return self._plan(hint.__supertype__, scope)
        if origin in (Union, UnionType):
            return _plan_union([self._plan(each, scope) for each in arguments])
        return self._plan_generic(hint, scope)

    def _plan_generic(self, hint: Any, scope: _Scope) -> _Plan:
        origin, count = get_origin(hint) or hint, self._count
        scope = scope._replace(is_pydantic=scope.is_pydantic or is_of_pydantic(origin))
        parts = [self._plan(each, scope) for each in get_args(hint) if each is not ...]
        is_alias = type(origin).__name__ == "TypeAliasType"
        if not is_alias and (origin is Any or not isinstance(origin, type)):
            return _Plan(lambda value: value is None) if origin is None else _Plan()
        if is_alias or has_fields(origin) or hasattr(origin, "_fields"):
            return self._plan_named(hint, parts, scope)
        if issubclass(origin, Collection) and parts:
            return _plan_collection(origin, parts)
        if self._count > count:
            raise TypeError(f"the constraint within the {origin.__name__} of {scope.field} cannot be enforced")
        return _Plan(lambda value: isinstance(value, origin))

    def _plan_named(self, hint: Any, parts: list[_Plan], scope: _Scope) -> _Plan:
        """Plan a class or an alias, which may contain itself."""
        key, origin = (id(get_origin(hint) or hint), repr(hint), scope.is_pydantic), get_origin(hint) or hint
        if key not in self._known:
            made: list[_Plan] = []
            self._known[key] = _Plan(lambda value: made[0].fits(value), lambda *all: made[0].check(*all))
            variables = dict(zip(getattr(origin, "__parameters__", ()), parts, strict=False))
            scope = scope._replace(variables=variables)
            if isinstance(origin, type):
                for variable, argument in list_base_arguments(origin):
                    variables.setdefault(variable, self._plan(argument, scope))
            made.append(
                self._plan_class(origin, scope) if isinstance(origin, type) else self._plan(origin.__value__, scope)
            )
            if parts:  # the same text may have other arguments elsewhere
                return self._known.pop(key)
        return self._known[key]

    def _plan_class(self, kind: Any, scope: _Scope) -> _Plan:
        members = _list_pydantic_members(kind) if hasattr(kind, "__pydantic_validator__") else list_members(kind)
        plans = [self._plan(each.hint, scope._replace(field=f"{kind.__name__}.{each.name}")) for each in members]
        if not scope.is_pydantic and any(map(_is_field, _list_defaults(kind))):
            raise TypeError(f"a Field of pydantic is no default in {kind.__name__}: write Annotated[TYPE, Field(...)]")
        is_dict = hasattr(kind, "__total__")

        def check(value: Any, given: Any, path: str) -> None:
            given = given if isinstance(given, dict) and not scope.is_pydantic else None
            for (name, key, _), plan in zip(members, plans, strict=True):
                is_given = name in getattr(value, "model_fields_set", (name,)) if given is None else key in given
                found = value.get(name) if is_dict else getattr(value, name, None)
                if is_given:
                    plan.check(found, None if given is None else given[key], f"{path}.{key}")

        return _Plan(
            lambda value: isinstance(value, dict if is_dict else kind), _if_fitting(dict if is_dict else kind, check)
        )


def is_of_pydantic(kind: object) -> bool:
    """Return whether pydantic creates the values of a type: a model, or a type such as ``SecretStr``."""
    if hasattr(kind, "__pydantic_validator__"):
        return True
    kind = get_origin(kind) or kind
    return isinstance(kind, type) and not has_fields(kind) and hasattr(kind, "__get_pydantic_core_schema__")


def _if_fitting(kind: type, check: Callable[[Any, Any, str], None]) -> Callable[[Any, Any, str], None]:
    """Skip a value that the program's own code has replaced by one of another type."""
    return lambda value, given, path: check(value, given, path) if isinstance(value, kind) else None


def _plan_rules(inner: _Plan, rules: list[tuple[str, object]]) -> _Plan:
    def check(value: Any, given: Any, path: str) -> None:
        plain = value.get_secret_value() if hasattr(value, "get_secret_value") else value
        for name, limit in () if value is None else rules:
            text, holds = _RULES[name]
            try:
                is_met, failure = bool(holds(plain, limit)), ""
            except Exception as error:  # of a predicate, or of a comparison with NaN
                is_met, failure = False, f", but the check raises {describe_failure(error)}"
            if not is_met:
                raise InvalidSettings(f"Expected {text.format(limit)}{failure} - at `{path}`")
        inner.check(value, given, path)

    return inner._replace(check=check)


def _plan_union(arms: list[_Plan]) -> _Plan:
    def check(value: Any, given: Any, path: str) -> None:
        failures = []
        for arm in (each for each in arms if each.fits(value)):
            try:
                return arm.check(value, given, path)
            except InvalidSettings as error:
                failures.append(error)
        if failures:
            raise failures[0]
        return None

    return _Plan(lambda value: any(each.fits(value) for each in arms), check)


def _plan_collection(kind: type, parts: list[_Plan]) -> _Plan:
    def check(value: Any, given: Any, path: str) -> None:
        is_mapping = isinstance(value, Mapping)
        given = list(given.values()) if is_mapping and isinstance(given, dict) else given
        is_aligned = isinstance(given, list) and len(given) == len(value) and not isinstance(value, set | frozenset)
        plans = chain(parts, repeat(parts[-1]))  # by position, as in a tuple
        for index, (item, source) in enumerate(zip(value, given if is_aligned else repeat(None), strict=False)):
            if is_mapping:
                parts[0].check(item, None, f"{path}[...]")
                parts[-1].check(value[item], source, f"{path}[...]")
            else:
                next(plans).check(item, source, f"{path}[{index}]")

    return _Plan(lambda value: isinstance(value, kind) and not isinstance(value, str), _if_fitting(kind, check))


def _list_rules(item: Any, scope: _Scope) -> Iterator[tuple[str, object]]:
    """Yield the rules in an argument of ``Annotated`` that the library of the class does not enforce itself."""
    name = getattr(item, "__name__", type(item).__name__)
    if isinstance(item, msgspec.Meta):
        for each in _RULES if scope.is_pydantic else ():
            if (limit := getattr(item, each, None)) is not None:
                yield each, _Pattern(limit, re.compile(limit).search) if each == "pattern" else limit
    elif name == "Timezone" and _comes_from(item, "annotated_types") and item.tz in (None, ...):
        yield "tz", item.tz is ...
    elif (scope.is_pydantic and name != "Timezone") or name in _NO_CONSTRAINTS:
        return
    elif hasattr(item, "__is_annotated_types_grouped_metadata__") or name == "FieldInfo":
        for each in getattr(item, "metadata", item):
            yield from _list_rules(each, scope)
    elif name in ("Predicate", "Not") and _comes_from(item, "annotated_types"):
        yield "predicate", item if name == "Not" else item.func
    elif _comes_from(item, "annotated_types", "pydantic") or hasattr(item, "__get_pydantic_core_schema__"):
        values = (
            {each.name: getattr(item, each.name) for each in dataclasses.fields(item)}
            if dataclasses.is_dataclass(item)
            else vars(item)
        )
        given = {key: each for key, each in values.items() if each is not None and (each is not False or key in _RULES)}
        if not values or name == "Timezone" or given.keys() - _RULES.keys():
            what = name if dataclasses.is_dataclass(item) or not values else min(given.keys() - _RULES.keys())
            remedy = "use a validator" if name == "Timezone" else "make its class a pydantic model"
            raise TypeError(f"the constraint {what} of {scope.field} cannot be enforced: {remedy}")
        yield from ((key, _compile(each, scope) if key == "pattern" else each) for key, each in given.items())


def _compile(pattern: Any, scope: _Scope) -> _Pattern:
    """Compile a pattern of pydantic."""
    core = sys.modules["pydantic_core"]
    try:
        validator = core.SchemaValidator(core.core_schema.str_schema(pattern=pattern))
    except core.SchemaError:
        raise TypeError(
            f"pydantic cannot read the pattern of {scope.field}: correct it, or pass re.compile(...)"
        ) from None
    return _Pattern(getattr(pattern, "pattern", pattern), validator.isinstance_python)


def _check_metadata(hint: object, items: Iterable[Any], scope: _Scope) -> None:
    """Raise ``TypeError`` for a constraint with which its library would reject valid values."""
    for item in (each for outer in items for each in (outer.metadata if _is_field(outer) else [outer])):
        if isinstance(item, msgspec.Meta):
            if not scope.is_pydantic:
                _check_meta(hint, item, scope.field)
        elif type(item).__name__.endswith("Validator"):  # it may return a text
            return
        elif _comes_from(item, "pydantic") and not _may_be_text(hint, opens_secrets=not scope.is_pydantic):
            for name in (each for each in _FOR_TEXTS if getattr(item, each, None)):
                remedy = (
                    "a validator, or for a secret Meta(pattern=...) of msgspec" if name == "pattern" else "a validator"
                )
                raise TypeError(f"the constraint {name} of {scope.field} needs a plain str: use {remedy}")


def _check_meta(hint: Any, meta: msgspec.Meta, field: str) -> None:
    """Raise ``TypeError`` for a ``Meta`` that msgspec refuses, or whose step is not exact as a float."""
    if (step := meta.multiple_of) is not None and Fraction(step) != Fraction(str(step)):
        raise TypeError(f"msgspec misses multiples of {step} in {field}: use MultipleOf({step}) of annotated-types")
    if not isinstance(hint, TypeVar) and _is_refused(Annotated[hint, meta]) and not _is_refused(hint):
        remedy = "use Le, MinLen and the like of annotated-types, or Field of pydantic"
        raise TypeError(f"msgspec cannot apply the Meta of {field} to its type: {remedy}")


def _is_refused(hint: object) -> bool:
    try:
        msgspec.inspect.type_info(hint)
        msgspec.json.Decoder(hint)
    except TypeError, NameError:
        return True
    return False


def _may_be_text(hint: Any, *, opens_secrets: bool) -> bool:
    """Return False if no value of a type is a text."""
    kind, arguments = get_origin(hint) or hint, get_args(hint)
    if kind in (Union, UnionType):
        return any(_may_be_text(each, opens_secrets=opens_secrets) for each in arguments if each is not NoneType)
    if type(kind).__name__ == "TypeAliasType":
        return _may_be_text(kind.__value__, opens_secrets=opens_secrets)
    if not isinstance(kind, type) or kind in (Any, object) or issubclass(kind, str | bytes | Enum):
        return True
    if hasattr(kind, "get_secret_value"):
        return opens_secrets
    return is_of_pydantic(kind) and not hasattr(kind, "unicode_string")  # an ``EmailStr`` is one, and a URL is none


def _is_field(item: object) -> bool:
    return _comes_from(item, "pydantic") and hasattr(item, "metadata")


def _comes_from(item: object, *libraries: str) -> bool:
    return any(each.__module__.partition(".")[0] in libraries for each in type(item).__mro__)


def _list_pydantic_members(model: Any) -> list[Member]:
    fields = getattr(model, "__pydantic_fields__", None) or getattr(model, "model_fields", {})
    return [Member(name, name, Annotated[each.annotation, None, *each.metadata]) for name, each in fields.items()]


def _list_defaults(kind: Any) -> list[object]:
    fields = dataclasses.fields(kind) if dataclasses.is_dataclass(kind) else getattr(kind, "__attrs_attrs__", ())
    others = (*getattr(kind, "__struct_defaults__", ()), *getattr(kind, "_field_defaults", {}).values())
    return [*(each.default for each in fields), *others]


def _is_multiple(value: Any, step: Any) -> bool:
    """Compare floats as they are written: 0.3 is a multiple of 0.1."""
    if isinstance(value, float) or isinstance(step, float):
        value, step = Decimal(str(value)), Decimal(str(step))
    return not value % step
