"""The structure that a type asks for, whichever library has declared it."""

import sys
from collections.abc import Collection, Iterable, Mapping
from types import NoneType, UnionType
from typing import (
    Annotated,
    Any,
    Final,
    Literal,
    TypeVar,
    Union,
    get_args,
    get_origin,
)

import msgspec

from nacos_core.client.binding.members import has_fields, list_base_arguments, list_members
from nacos_core.formats.binding.shapes import (
    FREE,
    Choice,
    Entries,
    Field,
    Items,
    Parsed,
    Record,
    Shape,
    Single,
    unite,
)

_WRAPPERS: Final = ("Required", "NotRequired", "ReadOnly", "Final")
_OWN_PARSERS: Final = ("BeforeValidator", "PlainValidator", "WrapValidator")
"""The validators of pydantic that get a value before its type is checked."""


class Shapes:
    """The shape of a class, and those of all classes in it."""

    def __init__(self, schema: object) -> None:
        self._known: dict[object, Shape] = {}
        self._records: list[Record] = []
        self._config: Mapping[str, Any] | None = None
        """Of the pydantic model around the present type. Plain classes in a model inherit it."""
        self.has_settings_class = False
        """One of the classes belongs to pydantic-settings."""
        self.root = self._describe(schema)

    @property
    def declared_names(self) -> set[str]:
        """Return the names of all fields."""
        return {name for record in self._records for field in record.fields for name in field.names}

    def _describe(self, kind: Any, variables: Mapping[object, Shape] | None = None) -> Shape:
        """``variables`` are the arguments of the generic class that has a field of this type."""
        origin, arguments = get_origin(kind) or kind, get_args(kind)
        if isinstance(kind, TypeVar):
            return (variables or {}).get(kind, FREE)
        if origin is Annotated:
            return _apply_metadata(self._describe(arguments[0], variables), arguments[1:])
        if origin is Literal:
            return _describe_literal(arguments)
        if getattr(origin, "_name", None) in _WRAPPERS and arguments:
            return self._describe(arguments[0], variables)
        if hasattr(kind, "__supertype__"):  # a NewType
            return self._describe(kind.__supertype__)
        return self._describe_generic(kind, variables)

    def _describe_generic(self, kind: Any, variables: Mapping[object, Shape] | None) -> Shape:
        """Describe a type whose arguments, if it has any, are types themselves."""
        origin, arguments = get_origin(kind) or kind, get_args(kind)
        parts = [self._describe(each, variables) for each in arguments if each not in (NoneType, ...)]
        if origin in (Union, UnionType):
            return unite(parts, NoneType in arguments)
        if type(origin).__name__ == "TypeAliasType":
            return self._describe_alias(origin, parts)
        if origin in (Any, object, NoneType) or not isinstance(origin, type):
            return FREE
        if has_fields(origin):
            return self._describe_class(kind, origin, parts)
        return _describe_fieldless(origin, parts)

    def _describe_alias(self, alias: Any, parts: list[Shape]) -> Shape:
        if alias in self._known:  # it contains itself
            return FREE
        self._known[alias] = FREE
        shape = self._describe(alias.__value__, dict(zip(alias.__type_params__, parts, strict=False)))
        del self._known[alias]
        return shape

    def _describe_class(self, kind: Any, origin: Any, parts: list[Shape]) -> Shape:
        if kind in self._known:
            return self._known[kind]
        if getattr(getattr(origin, "__struct_config__", None), "array_like", False):
            return FREE
        if not getattr(origin, "__pydantic_complete__", True) and hasattr(origin, "model_rebuild"):
            origin.model_rebuild(raise_errors=False)  # it names a class that was defined after it
        if getattr(origin, "__pydantic_root_model__", False):
            self._known[kind] = FREE  # for a model that contains itself
            self._known[kind] = self._list_pydantic_fields(origin)[0].shape
            return self._known[kind]
        record = self._known[kind] = Record([])
        self._records.append(record)
        variables = dict(zip(getattr(origin, "__parameters__", ()), parts, strict=False))
        for variable, argument in list_base_arguments(origin):
            variables.setdefault(variable, self._describe(argument, variables))
        if hasattr(origin, "__pydantic_validator__"):
            self._fill_from_pydantic(record, origin)
        elif issubclass(origin, msgspec.Struct):
            self._fill_from_struct(record, origin, variables)
        else:
            self._fill_from_hints(record, origin, variables)
        return record

    def _fill_from_pydantic(self, record: Record, model: Any) -> None:
        record.fields = self._list_pydantic_fields(model)
        self.has_settings_class |= _is_settings_class(model)
        extra = _configure_pydantic(model).get("extra")
        if extra == "allow":
            record.others = "kept"
        elif extra == "forbid" and _is_settings_class(model):  # the default of BaseSettings, so nobody has chosen it
            record.others = "dropped"
        else:
            record.others = "shown"

    def _fill_from_struct(self, record: Record, struct: Any, variables: Mapping[object, Shape]) -> None:
        fields, config = list_members(struct), struct.__struct_config__
        record.fields = [Field([each.key], self._describe(each.hint, variables)) for each in fields]
        if config.tag_field is not None:
            record.fields.append(Field([config.tag_field], Single(type(config.tag))))
        record.others = "shown" if config.forbid_unknown_fields else "dropped"

    def _fill_from_hints(self, record: Record, kind: Any, variables: Mapping[object, Shape]) -> None:
        inherited = None if self._config is None else _configure_pydantic(kind) or self._config
        for name, _, hint in list_members(kind):
            shape = self._describe(hint, variables)
            if inherited is None:
                record.fields.append(Field([name], shape))
            else:
                record.fields += _name_field(name, _find_alias(kind, name, hint, inherited), shape, inherited)
        record.others = "kept" if inherited and inherited.get("extra") == "allow" else "dropped"

    def _list_pydantic_fields(self, model: Any) -> list[Field]:
        config, decorators = _configure_pydantic(model), model.__pydantic_decorators__
        early = [each.info for each in decorators.field_validators.values() if each.info.mode != "after"]
        early += [each.info for each in decorators.validators.values() if each.info.mode != "after"]
        parsed = {name for each in early for name in each.fields}
        fields = []
        outer, self._config = self._config, config
        for name, info in (getattr(model, "__pydantic_fields__", None) or model.model_fields).items():
            shape = _apply_metadata(self._describe(info.annotation), info.metadata)
            shape = Parsed(shape) if parsed & {name, "*"} else shape
            fields += _name_field(name, info.validation_alias or info.alias, shape, config)
        self._config = outer
        return fields


def _describe_literal(arguments: tuple[object, ...]) -> Shape:
    choices = tuple(each for each in arguments if each is not None)
    return Choice([Single(object, choices)], None in arguments)


def _describe_fieldless(kind: type, parts: list[Shape]) -> Shape:
    """Describe a mapping, a collection or a single value. ``parts`` are the shapes of its arguments."""
    if issubclass(kind, Mapping):
        return Entries(*parts) if len(parts) == 2 else Entries(FREE, FREE)
    if not issubclass(kind, Collection) or issubclass(kind, str | bytes | bytearray | memoryview):
        return Single(kind)
    if kind.__module__ in ("builtins", "collections", "collections.abc"):
        return Items(parts or [FREE])
    # A ``Flag`` is a collection of its members. Any other collection, such as a named tuple, is left to its library.
    return Single(kind) if hasattr(kind, "__members__") else FREE


def _name_field(name: str, alias: Any, shape: Shape, config: Mapping[str, Any]) -> list[Field]:
    """Return the fields under which pydantic looks for one value."""
    aliases = getattr(alias, "choices", [alias]) if alias and config.get("validate_by_alias", True) else [name]
    names = [each for each in aliases if isinstance(each, str)]
    if config.get("populate_by_name") or config.get("validate_by_name"):
        names.append(name)
    paths = [Field([each.path[0]], FREE) for each in aliases if not isinstance(each, str)]
    return [Field(names, shape), *paths] if names else paths


def _find_alias(kind: type, name: str, hint: object, config: Mapping[str, Any]) -> object:
    """Return the alias that pydantic gives a field of a plain class."""
    for each in (getattr(kind, name, None), *getattr(hint, "__metadata__", ())):
        if alias := getattr(each, "validation_alias", None):
            return alias
    generator = config.get("alias_generator")
    generate = getattr(generator, "validation_alias", None) or getattr(generator, "alias", generator)
    return generate(name) if generate else None


def _is_settings_class(kind: type) -> bool:
    """Return whether a class belongs to pydantic-settings, without importing that."""
    module = sys.modules.get("pydantic_settings")
    return module is not None and issubclass(kind, module.BaseSettings)


def _apply_metadata(shape: Shape, metadata: Iterable[object]) -> Shape:
    names = {getattr(each, "__name__", type(each).__name__) for each in metadata}
    if "Json" in names or "NoDecode" in names:
        return FREE
    return Parsed(shape) if names.intersection(_OWN_PARSERS) else shape


def _configure_pydantic(model: type) -> Mapping[str, Any]:
    return getattr(model, "model_config", None) or getattr(model, "__pydantic_config__", {})
