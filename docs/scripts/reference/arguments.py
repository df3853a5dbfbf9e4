"""Writes the settings of a node as typed arguments, which editors and type checkers cannot derive from their table."""

from annotationlib import Format
from collections.abc import Iterator, Sequence
from dataclasses import fields
from datetime import timedelta
from inspect import signature
from pathlib import Path
from typing import get_args

from nacos_core.node import opening
from nacos_core.settings import OPTIONS, Option, Settings, Strictness, table
from nacos_core.settings.parsers import OneOf

FILE = Path(table.__file__).with_name("arguments.py")
HEAD = '''"""Further arguments of ``open_node`` and ``open_cluster``. `make api` writes them from ``table.py``."""

from collections.abc import Sequence
from datetime import timedelta
from os import PathLike
from typing import Literal, TypedDict

from nacos_core.common.strictness import Strictness'''
TYPES = {
    bool: "bool",
    int: "int",
    bytes: "str | bytes",
    Path: "str | PathLike[str]",
    timedelta: "timedelta | str",
}


def render() -> str:
    """Return the module."""
    names = [each.name for each in fields(Settings)]
    of_node = set(names) - signature(opening.open_node, annotation_format=Format.FORWARDREF).parameters.keys()
    of_cluster = (
        set(names)
        - signature(opening.open_cluster, annotation_format=Format.FORWARDREF).parameters.keys()
        - opening.OF_ONE_MEMBER
    )
    classes = (
        ("_Shared(TypedDict, total=False)", "Those of both functions. None selects the default.", of_node & of_cluster),
        ("NodeArguments(_Shared, total=False)", "Those of ``open_node``.", of_node - of_cluster),
        ("ClusterArguments(_Shared, total=False)", "Those of ``open_cluster``.", of_cluster - of_node),
    )
    lines = [HEAD]
    for head, text, own in classes:
        lines += ["", "", f"class {head}:", f'    """{text}"""', ""]
        lines += [f"    {line}" for name in names if name in own for line in declare(name)]
    return "\n".join([*lines, ""])


def declare(name: str) -> Iterator[str]:
    option = next((each for each in OPTIONS if each.name == name), None)
    yield f"{name}: {spell_type(Settings.__annotations__[name], option)} | None"
    if option:
        yield f'"""{option.meaning[0].upper()}{option.meaning[1:]}."""'


def spell_type(declared: object, option: Option | None) -> str:
    kind = next(iter(get_args(declared)), declared)
    if kind in TYPES:
        return TYPES[kind]
    if option and (choices := list_choices(option)):
        words = ", ".join(f'"{each}"' for each in choices)
        return f"{'Strictness | ' if kind is Strictness else ''}Literal[{words}]"
    return "str | Sequence[str]" if option and option.is_list else "str"


def list_choices(option: Option) -> Sequence[str]:
    if isinstance(option.parse, OneOf):
        return option.parse.words
    return option.metavar.split("|") if "|" in option.metavar else ()
