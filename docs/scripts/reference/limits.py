"""The text of limits.md: ``limits.md.in`` with the constants of the code.

``{{config.rules:NAME}}`` names a constant in a module below ``nacos_core.features`` or ``nacos_core``, and
``{{limits.rs:NAME}}`` one in a file of the core. Further names after dots select items or attributes. The name decides
the unit: bytes and durations are shown with theirs.
"""

import math
import re
from collections.abc import Iterator
from importlib import import_module
from pathlib import Path
from typing import Any

ROOT = Path(__file__).parents[3]
SIZES = {"GiB": 1024**3, "MiB": 1024**2, "KiB": 1024}
DURATIONS = {"days": 86_400, "hours": 3600, "minutes": 60}


def read_constant(place: str, name: str) -> float:
    if place.endswith(".rs"):
        source = (ROOT / "rust" / "core" / "src" / place).read_text("utf-8")
        found = re.search(rf"\bconst {name}: \w+ = ([\d_ *]+);", source)
        if found is None:
            raise LookupError(f"{place} has no constant {name} that is a product of numbers")
        return math.prod(map(int, found[1].split("*")))
    is_feature = (ROOT / "python" / "nacos_core" / "features" / place.partition(".")[0]).is_dir()
    value: Any = import_module(f"nacos_core.features.{place}" if is_feature else f"nacos_core.{place}")
    for part in name.split("."):
        value = value[part] if isinstance(value, dict) else getattr(value, part)
    return float(value)


def show(name: str, value: float) -> str:
    """Return a number in the largest unit that divides it."""
    words = name.split("_")
    if "BYTES" in words:
        unit = next((unit for unit, size in SIZES.items() if value % size == 0 and value // size < 1024), "bytes")
        return f"{value / SIZES.get(unit, 1):,.0f} {unit}"
    if "MS" in words or "SECONDS" in words:
        seconds = value / 1000 if "MS" in words else value
        unit = next((unit for unit, size in DURATIONS.items() if seconds % size == 0), "s")
        count = seconds / DURATIONS.get(unit, 1)
        return f"{count:g} {unit[:-1] if count == 1 and unit in DURATIONS else unit}"
    return f"{value:,.0f}"


def list_limits(name: str = "limits.md.in") -> Iterator[str]:
    template = Path(__file__).with_name(name).read_text("utf-8")
    text = re.sub(r"\{\{([\w./]+):([\w.]+)}}", lambda found: show(found[2], read_constant(*found.groups())), template)
    yield from ("", *text.splitlines())
