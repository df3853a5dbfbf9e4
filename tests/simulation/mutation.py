"""Run mutants until an invariant detects them. It is used for every kind of simulation."""

import inspect
import json
import os
import textwrap
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import TYPE_CHECKING, Any, Protocol

import pytest

if TYPE_CHECKING:
    from simulation.result import RunResult


FIRST_SEEDS = Path(__file__).with_name("first_seeds.json")
"""For each mutant that seed 1 misses, a seed that has detected it. An outdated entry costs only time."""


class World(Protocol):
    """A simulation."""

    def run(self) -> RunResult: ...


class Mutant(Protocol):
    """A patch, the simulation that reveals it, and the invariants that may detect it."""

    @property
    def name(self) -> str: ...
    @property
    def patch(self) -> Callable[[pytest.MonkeyPatch], None]: ...
    @property
    def world(self) -> Callable[[int], World]: ...
    @property
    def rules(self) -> tuple[str, ...]: ...
    @property
    def seeds_count(self) -> int: ...


def rewrite(patch: pytest.MonkeyPatch, function: Any, old: str, new: str) -> None:
    """Replace a text in a function, method or property until the test ends. The text must occur exactly once."""
    function = getattr(function, "fget", function)
    source = inspect.getsource(function)
    assert source.count(old) == 1, f"{function.__qualname__} contains {old!r} {source.count(old)} times"
    module = compile(textwrap.dedent(source.replace(old, new)), function.__code__.co_filename, "exec")
    (code,) = (each for each in module.co_consts if getattr(each, "co_name", "") == function.__name__)
    patch.setattr(function, "__code__", code)


def worlds_of(mutants: Iterable[Mutant]) -> dict[str, Callable[[int], World]]:
    """Return the simulations that mutants use, by name."""
    return {mutant.world.__name__: mutant.world for mutant in mutants}


def assert_found(mutant: Mutant, monkeypatch: pytest.MonkeyPatch) -> None:
    """Check that one of the seeds detects the mutant, by an expected invariant."""
    mutant.patch(monkeypatch)
    name = f"{mutant.patch.__module__.removeprefix('tests.')}: {mutant.name}"
    first = json.loads(FIRST_SEEDS.read_text()).get(name, 1)
    for seed in sorted(range(1, mutant.seeds_count + 1), key=lambda each: each != first):
        report = mutant.world(seed).run()
        if report.failure:
            assert report.rule in mutant.rules, report.details
            if seed != first and os.environ.get("NACOS_TEST_RECORD"):
                _record_first_seed(name, seed)
            return
    raise AssertionError(f"{mutant.seeds_count} seeds of {mutant.world.__name__} have not detected the mutant")


def _record_first_seed(name: str, seed: int) -> None:
    seeds = json.loads(FIRST_SEEDS.read_text()) | {name: seed}
    FIRST_SEEDS.write_text(json.dumps(seeds, indent=2, sort_keys=True) + "\n")


def assert_nothing_found(world: Callable[[int], World], seeds_count: int) -> None:
    """Check that the unchanged code passes a simulation of mutants."""
    for seed in range(1, seeds_count + 1):
        report = world(seed).run()
        assert not report.failure, f"seed {seed}: {report.details}"
