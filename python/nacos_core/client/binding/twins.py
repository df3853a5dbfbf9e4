"""Private twins of the classes that msgspec cannot read.

msgspec evaluates all annotations of a class and of its bases, so it fails on a ``ClassVar`` whose type is imported only
for type checkers. A subclass would inherit that. So msgspec fills a struct with the same fields, and its values then go
to the constructor of the real class.
"""

import inspect
from annotationlib import Format
from collections.abc import Mapping
from types import new_class
from typing import Annotated, Any, Final, Generic, TypeAliasType, TypeVar, get_args, get_origin

import msgspec

from nacos_core.client.binding.failures import describe_failure
from nacos_core.client.binding.members import has_fields, list_base_arguments, list_members
from nacos_core.client.errors import InvalidSettings

_OPTIONS: Final = ("tag", "tag_field", "array_like", "forbid_unknown_fields")


class Twins:
    """``schema`` is the type for msgspec. ``restore`` makes the program's value of its result."""

    def __init__(self, schema: object) -> None:
        self._twins: dict[type, Any] = {}
        self.schema = self._replace(schema, {})
        self._originals = {twin: kind for kind, twin in self._twins.items()}

    def restore(self, value: Any) -> Any:
        """Replace the twins in a value, at any depth."""
        if (kind := self._originals.get(type(value))) is not None:
            fields = msgspec.structs.asdict(value).items()
            arguments = {name: self.restore(each) for name, each in fields if each is not msgspec.UNSET}
            try:
                return kind(**arguments)
            except (TypeError, ValueError) as error:  # as msgspec treats those of ``__post_init__``
                raise InvalidSettings(f"its class raises {describe_failure(error)}") from None
        if type(value) is dict:
            return {key: self.restore(each) for key, each in value.items()}
        return type(value)(map(self.restore, value)) if type(value) in (list, tuple, set, frozenset) else value

    def _replace(self, hint: Any, bound: Mapping[object, Any]) -> Any:
        """``bound`` has the arguments that a class gives to its generic bases."""
        if isinstance(hint, TypeVar) and bound.get(hint, hint) is not hint:
            return self._replace(bound[hint], bound)
        origin, arguments = get_origin(hint), get_args(hint)
        if origin is Annotated:
            return Annotated[self._replace(arguments[0], bound), *arguments[1:]]
        if origin is not None:
            generic, parts = self._replace(origin, bound), tuple(self._replace(each, bound) for each in arguments)
            return hint if (generic, parts) == (origin, arguments) else generic[parts if len(parts) > 1 else parts[0]]
        if isinstance(hint, TypeAliasType) and not hint.__type_params__:
            return self._replace(hint.__value__, bound)
        if not isinstance(hint, type) or not has_fields(hint) or hasattr(hint, "__pydantic_validator__"):
            return hint
        return self._twins.get(hint) or self._create(hint)

    def _create(self, kind: Any) -> type:
        members, required = list_members(kind), _list_required(kind)
        options = {"kw_only": True, "frozen": True, "rename": {each.name: each.key for each in members}}
        if config := getattr(kind, "__struct_config__", None):
            options |= {each: getattr(config, each) for each in _OPTIONS}
        body: dict[str, object] = {each.name: msgspec.UNSET for each in members if each.name not in required}
        body["__annotations__"] = {each.name: Any for each in members}
        generic = [Generic[*kind.__parameters__]] if getattr(kind, "__parameters__", ()) else []  # type: ignore[index]
        twin = new_class(kind.__name__, (msgspec.Struct, *generic), options, lambda names: names.update(body))
        self._twins[kind], bound = twin, dict(list_base_arguments(kind))
        twin.__annotations__ = {each.name: self._replace(each.hint, bound) for each in members}  # it may contain itself
        return twin


def _list_required(kind: Any) -> set[str]:
    if issubclass(kind, msgspec.Struct):  # its signature would evaluate the annotations
        defaults = zip(reversed(kind.__struct_fields__), reversed(kind.__struct_defaults__), strict=False)
        return set(kind.__struct_fields__) - {name for name, each in defaults if each is not msgspec.NODEFAULT}
    if hasattr(kind, "__required_keys__"):
        return set(kind.__required_keys__)
    parameters = inspect.signature(kind, annotation_format=Format.FORWARDREF).parameters.values()
    return {each.name for each in parameters if each.default is each.empty}
