"""The structure that a JSON Schema asks for. It guides the binder, and the library for schemas judges the result."""

from collections import defaultdict
from collections.abc import Iterable
from typing import Any, Final
from urllib.parse import unquote

from nacos_core.formats.binding.model import relax, split_name
from nacos_core.formats.binding.shapes import FREE, Choice, Field, Items, Record, Shape, Single

type _Schema = dict[str, Any]

_KINDS: Final = {"boolean": bool, "integer": int, "number": float, "string": str}
_TYPES: Final = {kind: name for name, kind in _KINDS.items()} | {type(None): "null", dict: "object", list: "array"}
_SIGNS: Final = {
    "object": ("properties", "required", "additionalProperties", "patternProperties"),
    "array": ("items", "prefixItems"),
}
"""The keywords that suggest a type, in a schema that names none."""


class SchemaShapes:
    """The shape of a valid schema."""

    def __init__(self, schema: object) -> None:
        self._schema = schema
        self._known: dict[frozenset[int], Shape] = {}
        self._names: dict[str, set[str]] = defaultdict(set)
        """The declared names, by the relaxed form of their first step."""
        self.root = self._describe([schema])

    @property
    def declared_names(self) -> set[str]:
        """The names of all properties."""
        return set().union(*self._names.values())

    def is_respelled(self, key: str) -> bool:
        """Return whether a key may stand for a property that the schema writes in another way."""
        return bool(self._names.get(relax(split_name(key)[0].name), set()) - {key})

    def _describe(self, schemas: Iterable[object]) -> Shape:
        parts = self._list_parts(schemas)
        identity = frozenset(map(id, parts))
        if identity in self._known:
            return self._known[identity]
        types = {each for part in parts for each in _list_types(part)}
        types = types or {type for type, signs in _SIGNS.items() if any(it in each for it in signs for each in parts)}
        record, items = Record([], "kept"), Items([])
        shapes: list[Shape] = [Single(kind) for type, kind in _KINDS.items() if type in types]
        shapes += [shape for type, shape in (("object", record), ("array", items)) if type in types]
        is_plain = len(shapes) == 1 and "null" not in types
        self._known[identity] = shapes[0] if is_plain else Choice(shapes, "null" in types) if shapes else FREE
        self._fill_record(record, parts)  # only now, because a schema may contain itself
        self._fill_items(items, parts)
        return self._known[identity]

    def _fill_record(self, record: Record, parts: list[_Schema]) -> None:
        fields: dict[str, list[object]] = defaultdict(list)
        others: list[object] = []
        for part in parts:
            for name, schema in part.get("properties", {}).items():
                fields[name].append(schema)
            others += [part.get("additionalProperties"), *part.get("patternProperties", {}).values()]
        required = (name for part in parts for name in part.get("required", ()))
        for name, schemas in (dict.fromkeys(required, others) | fields).items():
            self._names[relax(split_name(name)[0].name)].add(name)
            record.fields.append(Field([name], self._describe(schemas)))
        record.other_values = self._describe(others) if any(others) else FREE

    def _fill_items(self, items: Items, parts: list[_Schema]) -> None:
        first, rest = list[list[object]](), list[object]()
        for part in parts:
            is_old = isinstance(part.get("items"), list)  # before the draft 2020-12
            first.append(part["items"] if is_old else part.get("prefixItems", []))
            rest.append(part.get("additionalItems" if is_old else "items"))
        for position in range(max(map(len, first), default=0)):
            items.shapes.append(self._describe(each[position] for each in first if position < len(each)))
        items.shapes.append(self._describe(rest) if any(rest) else FREE)

    def _list_parts(self, schemas: Iterable[object]) -> list[_Schema]:
        """Return the schemas with all that they include or offer as alternatives for the same value."""
        found: dict[int, _Schema] = {}
        pending = list(schemas)
        for each in pending:
            if isinstance(each, dict) and id(each) not in found:
                found[id(each)] = each
                pending += [*each.get("allOf", ()), *each.get("anyOf", ()), *each.get("oneOf", ())]
                pending += [each.get("then"), each.get("else"), self._follow(each.get("$ref", ""))]
        return list(found.values())

    def _follow(self, reference: str) -> object:
        """Return the target of a JSON pointer. Values behind other references stay as they are written."""
        start, *steps = unquote(reference).split("/")
        found: Any = self._schema if start == "#" else None
        try:
            for step in steps:
                found = found[int(step) if isinstance(found, list) else step.replace("~1", "/").replace("~0", "~")]
        except LookupError, TypeError, ValueError:
            return None
        return found


def _list_types(schema: _Schema) -> list[str]:
    if "type" in schema:
        return [schema["type"]] if isinstance(schema["type"], str) else list(schema["type"])
    return [_TYPES[type(each)] for each in ([schema["const"]] if "const" in schema else schema.get("enum", ()))]
