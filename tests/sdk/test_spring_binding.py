"""Live settings with ``spring=True`` have the values that the loaders and the binder of Spring Boot give.

``NACOS_TEST_SPRING_FILES`` names a folder with further YAML and properties files. ``-s`` shows the counts.
"""

import enum
import json
import os
import random
import re
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import is_dataclass
from datetime import timedelta
from functools import partial
from pathlib import Path
from typing import Any

import msgspec
import pydantic
import pytest

from harness import ClientKind, run
from java_build import TOOLCHAIN, build_spring
from nacos_core.client.model import Refusal
from nacos_core.formats.binding.model import relax
from spring_contents import generate
from support.settings import LIBRARIES, build, declare

pytestmark = [pytest.mark.sdk, pytest.mark.slow, pytest.mark.timeout(900)]  # the first test builds the program

SPRING = ClientKind(name="spring-binding", toolchain=TOOLCHAIN, build=partial(build_spring, "boot3", "Binding"))
CASES_COUNT = 2000
TYPES = {"text": str, "integer": int, "float": float, "boolean": bool, "duration": timedelta, "size": int}
TYPES["list"] = list[str]
Mode = enum.Enum("Mode", {each: each for each in ("READ_ONLY", "FAST", "OFF")})
SET_BY_TEST = [(), ("spring", "profiles", "active"), ("spring", "config", "location")]
Case = dict[str, Any]
Steps = tuple[str | int, ...]


@pytest.fixture
def ask_spring(command_of: Callable[[ClientKind], list[str]], tmp_path: Path) -> Callable[[list[Case]], list[Any]]:
    def ask(cases: list[Case]) -> list[Any]:
        results = []
        for start in range(0, len(cases), 500):  # the program has little memory
            (tmp_path / "cases").write_text(json.dumps(cases[start : start + 500]))
            run([*command_of(SPRING), "cases", "results"], tmp_path)
            results += json.loads((tmp_path / "results").read_bytes())
        return results

    return ask


def bind(case: Case, schema: type, section: str = "", spring: bool = True) -> Any:
    contents = {f"{number}.{each['type']}": each["content"] for number, each in enumerate(case["layers"])}
    if not spring:  # only a sign of Spring causes warnings about it
        contents["sign.yaml"] = "spring.application.name: shop"
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(os, "environ", case["environment"])
        value = build(contents, schema, section=section, spring=spring)
    return str(value.error) if isinstance(value, Refusal) else value


def declare_shop(library: str) -> type:
    pool = declare(library, {"max_size": int, "idle_time": timedelta, "user_name": str, "host_names": list[str]})
    single = {"display_name": str, "item_count": int, "fee_rate": float, "open_now": bool, "read_timeout": timedelta}
    lists = {"tags": list[str], "open_ports": list[int], "spare_pools": list[pool]}
    maps = {"log_levels": dict[str, str], "named_pools": dict[str, pool], "role_users": dict[str, list[str]]}
    return declare(library, {**single, **lists, **maps, "max_upload": int, "work_mode": Mode, "main_pool": pool})


def read_duration(text: str) -> timedelta:
    units = {"H": timedelta(hours=1), "M": timedelta(minutes=1), "S": timedelta(seconds=1)}
    parts = re.findall(r"(-?[\d.]+)([HMS])", text)
    return sum((float(count) * units[unit] for count, unit in parts), timedelta())


def from_java(value: Any, name: str = "") -> Any:
    if isinstance(value, dict):
        return {key: from_java(each, key) for key, each in value.items() if each is not None}
    if isinstance(value, list):
        return list(map(from_java, value))
    if value is not None and name in ("read_timeout", "idle_time", "duration"):
        return read_duration(value)
    return int(value[:-1]) if value is not None and name in ("max_upload", "size") else value


def from_python(value: Any) -> Any:
    if isinstance(value, dict):
        return {key: from_python(each) for key, each in value.items() if each is not None}
    if isinstance(value, list):
        return list(map(from_python, value))
    if isinstance(value, pydantic.BaseModel):
        return from_python(dict(value))
    if isinstance(value, msgspec.Struct) or is_dataclass(value):
        return from_python(msgspec.to_builtins(value, builtin_types=[timedelta]))
    return value.name if isinstance(value, Mode) else value


def drop_empty(value: Any) -> Any:
    """Without the option, null is None. Spring has an empty text or list, or leaves out the class around it."""
    if isinstance(value, dict):
        return {key: kept for key, each in value.items() if (kept := drop_empty(each)) not in ("", [], {})}
    return list(map(drop_empty, value)) if isinstance(value, list) else value


def list_differences(found: Any, expected: Any) -> Any:
    if not isinstance(found, dict) or not isinstance(expected, dict):
        return found, expected
    pairs = {name: (found.get(name), expected.get(name)) for name in found | expected}
    return {name: list_differences(*pair) for name, pair in pairs.items() if pair[0] != pair[1]}


def test_generated_contents_give_the_same_settings(ask_spring: Callable[[list[Case]], list[Any]], caplog) -> None:
    """Without ``spring=True``, each value that differs has a warning."""
    cases = [generate(random.Random(seed)) for seed in range(CASES_COUNT)]
    shops = [declare_shop(each) for each in LIBRARIES]
    wrong, bound_count = [], 0
    for seed, (case, result) in enumerate(zip(cases, ask_spring(cases), strict=True)):
        if "error" not in result:
            bound_count += 1
            expected = from_java(result["shop"])
            for shop in shops:
                found = from_python(bind(case, shop, "my-shop"))
                if found != expected:
                    wrong.append((seed, list_differences(found, expected)))
                    break
            caplog.clear()
            found = from_python(bind(case, shops[0], "my-shop", spring=False))
            if not isinstance(found, str):
                differences = list_differences(drop_empty(found), drop_empty(expected))
                if silent := {
                    name: each for name, each in differences.items() if relax(name) not in relax(caplog.text)
                }:
                    wrong.append((seed, "without a warning", silent))
    print(f"Spring binds {bound_count} of {len(cases)} cases; {len(wrong)} differ", *wrong[:20], sep="\n")
    assert bound_count > len(cases) / 2
    assert not wrong


def test_each_property_of_files_has_the_same_value(ask_spring: Callable[[list[Case]], list[Any]]) -> None:
    folder = Path(os.environ.get("NACOS_TEST_SPRING_FILES", Path(__file__).parent / "spring"))
    paths = sorted(each for each in folder.rglob("*") if each.suffix in (".yml", ".yaml", ".properties"))
    cases = [(path, case) for path in paths for case in read_cases(path)]
    wrong, counts, loaded = [], Counter[str](), set()
    for (path, case), result in zip(cases, ask_spring([case for _, case in cases]), strict=True):
        if "error" in result:
            continue
        loaded.add(path)
        for type in TYPES:
            expected = list_expected(result["properties"], type)
            counts[type] += len(expected)
            for tree in arrange(expected):
                value = bind(case, declare_tree(tree, TYPES[type]))
                if isinstance(value, str):
                    wrong.append((path.name, type, value))
                    continue
                for steps in list_leaves(tree):
                    if (found := look_up(value, steps)) != expected[steps]:
                        wrong.append((path.name, type, steps, found, expected[steps]))
    print(f"Spring loads {len(loaded)} of {len(paths)} files; values: {dict(counts)}; {len(wrong)} differ")
    print(*wrong[:40], sep="\n")
    assert counts["text"]
    assert not wrong


def read_cases(path: Path) -> Iterator[Case]:
    """Yield a file without a profile, and with each one that it names. Its imports become ordinary properties."""
    text = path.read_bytes().decode(errors="replace").removeprefix("\ufeff")
    text = re.sub(r"\bimport\b(?=(\[\d+])?\s*[:=])", "imported", text)
    layer = {"type": "properties" if path.suffix == ".properties" else "yaml", "content": text}
    for profile in ["", *sorted(set(re.findall(r"on-profile\s*[:=]\W*([\w-]+)", text)))]:
        yield {"layers": [layer], "environment": {"SPRING_PROFILES_ACTIVE": profile} if profile else {}, "typed": False}


def list_expected(properties: list[Any], type: str) -> dict[Steps, Any]:
    """Return Spring's values of a type. The items of lists may differ in type, so they count only as texts."""
    expected = {}
    for each in properties:
        steps, values = tuple(each["steps"]), each["values"]
        is_item = any(isinstance(step, int) for step in steps)
        is_truncated = type in ("integer", "size", "duration") and "." in values.get("text", "")
        is_truncated &= not values.get("text", "").upper().startswith("P")  # we refuse 1.5 for an integer
        if steps not in SET_BY_TEST and type in values and not is_truncated and (type == "text" or not is_item):
            expected[steps] = from_java(values[type], type)
    return expected


def arrange(expected: dict[Steps, Any]) -> list[dict[Any, Any]]:
    """Return trees of the names. A name that also has names below it needs another tree, like a second class."""
    trees: list[dict[Any, Any]] = []
    for steps in expected:
        tree = next((each for each in trees if has_room(each, steps)), None)
        if tree is None:
            trees.append(tree := {})
        for step in map(to_field, steps[:-1]):
            tree = tree.setdefault(step, {})
        tree.setdefault(to_field(steps[-1]), []).append(steps)
    return trees


def to_field(step: str | int) -> str | None:
    return None if isinstance(step, int) else re.sub(r"[\W_]", "", step).lower() or step


def has_room(tree: Any, steps: Steps) -> bool:
    for step in map(to_field, steps):
        if isinstance(tree, list) or (tree and (step is None) != (None in tree)):
            return False
        if step not in tree:
            return True
        tree = tree[step]
    return isinstance(tree, list)


def list_leaves(tree: Any) -> list[Steps]:
    return tree if isinstance(tree, list) else [steps for each in tree.values() for steps in list_leaves(each)]


def declare_tree(tree: Any, leaf: Any) -> Any:
    if isinstance(tree, list):
        return leaf
    if None in tree:
        other = dict[str, Any] if isinstance(tree[None], list) else str  # a list may mix texts and mappings
        return list[declare_tree(tree[None], leaf) | other | None]
    names = {f"field{number}": name for number, name in enumerate(tree)}
    fields = [(field, declare_tree(tree[name], leaf) | None, None) for field, name in names.items()]
    return msgspec.defstruct("Part", fields, rename=names)


def look_up(value: Any, steps: Steps) -> Any:
    for step in steps:
        if isinstance(value, list):
            value = value[step] if step < len(value) else None
        elif value is not None:
            value = getattr(value, value.__struct_fields__[value.__struct_encode_fields__.index(to_field(step))])
    return value
