"""Spin checks docs/development/eras.pml exhaustively. `make model` also runs the large bounds."""

import re
import shutil
import subprocess
from pathlib import Path

import pytest

from support.paths import ROOT
from support.tools import need

pytestmark = pytest.mark.external

MODEL = ROOT / "docs/development/eras.pml"
ONE_STANDBY, THREE_STANDBYS = 0b0011, 0b1111


def search(folder: Path, *, is_long: bool = False, **options: int) -> str:
    """Optimizing the verifier takes longer than a short search."""
    need("spin", "gcc")
    shutil.copy(MODEL, folder)
    for command in (
        ["spin", *(f"-D{name.upper()}={value}" for name, value in options.items()), "-a", MODEL.name],
        ["gcc", "-O2" if is_long else "-O0", "-w", "-DSAFETY", "-DNOREDUCE", "-o", "pan", "pan.c"],
        ["./pan", "-n"],
    ):
        output = subprocess.run(command, cwd=folder, stdout=subprocess.PIPE, text=True, check=True).stdout
    print(*re.findall(r"assertion violated \w+|\S+ states, stored", output), sep="\n")
    return output


def test_rules_of_0_4_0_lose_data_after_one_right_order(tmp_path: Path) -> None:
    rules = {"self_promotion": 1, "no_lineage": 1}
    output = search(tmp_path, founders=ONE_STANDBY, commits=2, orders=1, eras=2, careful=1, only_data=1, **rules)
    assert "assertion violated entry_of_both_sites_stays" in output


def test_self_promotion_begins_an_era_without_an_order(tmp_path: Path) -> None:
    output = search(tmp_path, founders=ONE_STANDBY, commits=2, orders=2, eras=2, self_promotion=1)
    assert "assertion violated era_has_an_order" in output


@pytest.mark.parametrize("founders", [ONE_STANDBY, THREE_STANDBYS])
def test_forced_promotion_can_succeed(tmp_path: Path, founders: int) -> None:
    """Rules under which no member ever follows a later era would keep all other promises."""
    output = search(tmp_path, founders=founders, commits=1, orders=1, eras=1, find_success=1)
    assert "assertion violated no_promotion_succeeds" in output


def test_one_right_order_is_safe_without_self_promotion(tmp_path: Path) -> None:
    assert "errors: 0" in search(tmp_path, founders=ONE_STANDBY, commits=2, orders=1, eras=2, no_lineage=1, careful=1)


def test_order_to_a_stale_member_loses_data_without_the_lineage(tmp_path: Path) -> None:
    output = search(tmp_path, founders=ONE_STANDBY, commits=2, orders=1, eras=1, no_lineage=1)
    assert "assertion violated entry_of_both_sites_stays" in output


@pytest.mark.parametrize(
    ("founders", "commits", "orders"),
    [
        (ONE_STANDBY, 2, 2),
        pytest.param(ONE_STANDBY, 1, 3, marks=pytest.mark.slow),
        pytest.param(THREE_STANDBYS, 1, 2, marks=pytest.mark.slow),
        pytest.param(THREE_STANDBYS, 2, 1, marks=pytest.mark.slow),
    ],
)
def test_present_rules_keep_the_promises(tmp_path: Path, founders: int, commits: int, orders: int) -> None:
    output = search(tmp_path, is_long=True, founders=founders, commits=commits, orders=orders, eras=orders)
    assert "errors: 0" in output
    assert not re.search("Search not completed|depth too small", output)
