"""Rules for imports: their direction between folders, no cycles, and no trio, I/O or clock in the rules."""

import ast
import importlib
import re
import subprocess
import sys
from functools import cache
from pathlib import Path

import nacos_core
from nacos_core.cli.catalog import TOOLS, WITH_TRIO
from nacos_core.node.features import FEATURES

SOURCE = Path(nacos_core.__file__).parent
LAYERS = (
    "errors limits common results",
    "system",
    "settings",
    "formats",
    "domain",
    "replication",
    "consensus",
    "server",
    "features old_data",
    "config_folders",
    "client",
    "node",
    "migration integrations",
    "testing",
    "cli",
    "container pytest_plugin __init__ __main__",
)
"""A folder imports only itself, those in its line, and those of earlier lines."""
SERVER_SIDE = {"settings", "replication", "consensus", "server", "features", "old_data", "node"}
CLIENT_SIDE = {"config_folders", "client", "integrations"}
"""The two sides stand beside each other, on the folders below ``replication``."""
OUTSIDE_PLATFORMS = [path for path in sorted(SOURCE.rglob("*.py")) if path.parent != SOURCE / "system/platforms"]
IMPURE_IN_FEATURES = {"api", "tasks", "feature"}
FORBIDDEN = {"trio", "socket", "time", "random", "secrets", "os", "threading", "asyncio", "pathlib", "datetime"}
FORBIDDEN |= {"uuid", "select", "subprocess"}
PURE_TYPES = {"pathlib.PurePath", "datetime.time", "datetime.timedelta"}


@cache
def nodes_of(path: Path) -> list[ast.Import | ast.ImportFrom | ast.Attribute]:
    """Return the nodes of a module that the tests look at: its imports and attributes."""
    return [
        node
        for node in ast.walk(ast.parse(path.read_text()))
        if isinstance(node, ast.Import | ast.ImportFrom | ast.Attribute)
    ]


def imports(path: Path) -> set[str]:
    names: set[str] = set()
    for node in nodes_of(path):
        if isinstance(node, ast.Import):
            names |= {alias.name for alias in node.names}
        elif isinstance(node, ast.ImportFrom) and node.module is not None:
            names.add(node.module)
    return names


def parts_of(path: Path) -> tuple[str, ...]:
    return path.relative_to(SOURCE).with_suffix("").parts


def place_of(path: Path) -> tuple[str, ...]:
    """Return the parts of a path. A feature in a group is one part, such as ``changes/review``."""
    match parts_of(path):
        case ("features", "changes" | "cluster" as group, name, *below) if below:
            return ("features", f"{group}/{name}", *below)
        case parts:
            return parts


def is_pure(path: Path) -> bool:
    """Return whether a module holds rules, which must do the same on every member and in every simulated run."""
    match place_of(path):
        case ("features", "backup", *_) | ("features", "cluster/unmerged", *_) | ("domain", "backups"):
            return False  # it is about files
        case ("formats" | "domain" | "old_data", *_):
            return True
        case ("features", _, name, *below):
            return IMPURE_IN_FEATURES.isdisjoint((name, *below))
        case ("consensus", "peers", name):
            return name in ("addresses", "declarations", "envelopes", "frames", "handshake", "protocol")
        case ("consensus", *_, name) | ("server", "push" | "readiness", name) | ("replication", name):
            return not name.endswith(("driver", "saved_instances", "udp_port", "proposals")) and path.parts[-2:] != (
                "membership",
                "view.py",
            )
        case _:
            return False


def all_imports() -> list[tuple[Path, Path]]:
    return [(path, needed) for path in sorted(SOURCE.rglob("*.py")) for needed in modules_of(path)]


def test_folders_import_only_those_below() -> None:
    layer = {name: number for number, line in enumerate(LAYERS) for name in ("_core", *line.split())[bool(number) :]}
    assert [pair for pair in all_imports() if layer[parts_of(pair[1])[0]] > layer[parts_of(pair[0])[0]]] == []


def list_crossings(users: set[str], used: set[str]) -> set[tuple[str, str]]:
    """Return the imports of modules in the folders ``used`` by modules in the folders ``users``."""
    pairs = [(parts_of(path), parts_of(needed)) for path, needed in all_imports()]
    return {(".".join(one), ".".join(other)) for one, other in pairs if one[0] in users and other[0] in used}


def test_client_imports_nothing_of_the_server() -> None:
    assert list_crossings(CLIENT_SIDE, SERVER_SIDE) == set()


def test_server_imports_the_client_only_for_the_own_client_of_a_node() -> None:
    assert list_crossings(SERVER_SIDE - {"node"}, CLIENT_SIDE) == set()
    assert {used for _, used in list_crossings({"node"}, CLIENT_SIDE)} <= {"client", "client.blocking", "client.own"}


def test_whole_client_loads_nothing_of_the_server() -> None:
    """The other tests do not see ``import_module``, nor the names that a package loads at their first use."""
    paths = [path for folder in sorted(CLIENT_SIDE) for path in (SOURCE / folder).rglob("*.py")]
    modules = [".".join(("nacos_core", *parts_of(path))).removesuffix(".__init__") for path in paths]
    program = (
        "import importlib, sys\n"
        "for name in sys.argv[1:]: importlib.import_module(name)\n"
        "from nacos_core.client import *\n"
        "from nacos_core import BlockingClient, Change, Instance, Service, Steps, connect\n"
        "print(*sys.modules)"
    )
    loaded = subprocess.check_output([sys.executable, "-c", program, *modules], text=True).split()
    folders = {name.split(".")[1] for name in loaded if name.startswith("nacos_core.")}
    assert folders >= CLIENT_SIDE
    assert folders & SERVER_SIDE == set()


def test_features_import_only_rules_of_other_features_without_cycles() -> None:
    needs: dict[str, set[str]] = {}
    for path, needed in all_imports():
        user, used = place_of(path), place_of(needed)
        if user[0] == used[0] == "features" and user[1] != used[1]:
            saves_a_backup = (user[1], used[1]) == ("cluster/unmerged", "backup")
            assert is_pure(needed) or saves_a_backup, f"{path} imports {needed}"
            needs.setdefault(user[1], set()).add(used[1])
    assert len(needs) > 2
    assert in_cycles(needs) == []


def test_replication_names_no_feature() -> None:
    """It may name only the stores of the core, and what 0.1.0 has fixed in snapshots and in the log."""
    features = {path.parent.name.removesuffix("s") for path in (SOURCE / "features").rglob("feature.py")}
    # These words also have a general meaning.
    common = {"backup", "clock", "config", "key", "list", "member", "memory", "namespace", "store", "value"}
    words = (features - common) | {"quota", "announce", "changes"}
    found = set()
    for path in (SOURCE / "replication").glob("*.py"):
        tree = ast.parse(path.read_text())
        for node in ast.walk(tree):
            if isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant):
                node.value.value = None  # a docstring may give examples
        used = re.findall("[a-z]+", ast.unparse(tree).lower())
        found |= {(path.name, each) for each in used if each.removesuffix("s") in words or each in words}
    fixed = {("snapshot.py", each) for each in ("accounts", "locks", "quota", "quotas")}
    assert found == fixed | {("versions.py", "lock")}


def test_no_decision_depends_on_the_name_of_a_module() -> None:
    for folder in ("features", "replication"):
        for path in (SOURCE / folder).rglob("*.py"):
            assert "__module__" not in [each.attr for each in nodes_of(path) if isinstance(each, ast.Attribute)], path


def test_every_feature_is_in_the_list() -> None:
    names = [".".join(parts_of(path)) for path in (SOURCE / "features").rglob("feature.py")]
    assert {importlib.import_module(f"nacos_core.{name}").FEATURE for name in names} == set(FEATURES)


def test_rules_use_no_trio_no_io_and_no_clock() -> None:
    paths = list(filter(is_pure, SOURCE.rglob("*.py")))
    assert len(paths) > 100
    for path in paths:
        used = {name.split(".")[0] for name in imports(path)}
        for node in nodes_of(path):
            if isinstance(node, ast.ImportFrom) and {f"{node.module}.{it.name}" for it in node.names} <= PURE_TYPES:
                used.discard(node.module)
        assert not used & FORBIDDEN, path
        for node in nodes_of(path):
            if isinstance(node, ast.ImportFrom) and node.module == "nacos_core.system.clock":
                assert {alias.name for alias in node.names} <= {"WallClock", "timestamp"}, path
        if parts_of(path)[0] == "features":
            assert not [each for each in modules_of(path) if parts_of(each)[0] == "server"], path


def test_only_network_module_of_peers_uses_sockets() -> None:
    users = {path.name for path in (SOURCE / "consensus" / "peers").glob("*.py") if "socket" in imports(path)}
    assert users == {"network.py"}


def _is_test(path: Path) -> bool:
    return "test" in path.stem or "muta" in path.stem


def test_simulation_has_no_forbidden_imports() -> None:
    """The simulation at level ``raft`` takes its random numbers only from seeds."""
    paths = sorted(each for each in (Path(__file__).parents[1] / "simulation").glob("[a-z]*.py") if not _is_test(each))
    assert len(paths) > 5
    for path in paths:
        roots = {name.split(".")[0] for name in imports(path)}
        assert not roots & (FORBIDDEN - {"random"}), path


def test_only_one_module_reads_wall_time() -> None:
    """It reads some clocks through ``system/platforms``."""
    readers = {path.name for path in OUTSIDE_PLATFORMS if "time" in imports(path)}
    assert readers == {"clock.py"}


def test_random_numbers_come_from_passed_generators() -> None:
    for path in sorted(SOURCE.rglob("*.py")):
        for node in nodes_of(path):
            if isinstance(node, ast.Attribute) and isinstance(node.value, ast.Name) and node.value.id == "random":
                assert node.attr == "Random", f"{path}:{node.lineno} uses random.{node.attr}"
        assert "secrets" not in imports(path), path


def modules_of(path: Path) -> set[Path]:
    """Return the modules of the package that a module imports, those for type checks included."""
    found = set()
    for node in nodes_of(path):
        if isinstance(node, ast.ImportFrom) and (node.module or "").startswith("nacos_core."):
            folder = SOURCE.parent / (node.module or "").replace(".", "/")
            named = {folder / f"{each.name}.py" for each in node.names}
            found |= {each for each in named if each.exists()} or {folder.with_suffix(".py")}
    return found


def in_cycles(needs: dict) -> list:
    while free := [name for name, needed in needs.items() if not needed & needs.keys()]:
        for name in free:
            del needs[name]
    return sorted(needs)


def test_modules_do_not_import_each_other_in_cycles() -> None:
    needs = {path: modules_of(path) for path in SOURCE.rglob("*.py")}
    assert sum(map(len, needs.values())) > 500, "the imports were read"
    assert in_cycles(needs) == []


def test_layers_of_the_log_use_only_those_above_them() -> None:
    folder = Path(__file__).parents[2] / "rust/core/src/log"
    layers = re.findall(r"^//! \d\. `(\w+)`", (folder / "mod.rs").read_text(), re.MULTILINE)
    assert {path.stem for path in folder.iterdir()} == {*layers, "mod", "tests"}
    for number, layer in enumerate(layers):
        for path in [*folder.glob(f"{layer}.rs"), *folder.glob(f"{layer}/*.rs")]:
            used = set(re.findall(r"(?:crate::log|super::super)::(\w+)", path.read_text()))
            assert used <= set(layers[: number + 1]), path


def test_files_of_the_registry_do_not_import_each_other_in_cycles() -> None:
    """A file may name ``Registry`` and ``Distro``, the types of its folders, because it adds methods to them."""
    folder = Path(__file__).parents[2] / "rust/core/src/registry"
    needs: dict[Path, set[Path]] = {}
    for path in {*folder.rglob("*.rs")} - {*folder.rglob("tests/*.rs")}:
        source = path.read_text().partition("#[cfg(test)]\nmod tests")[0]
        home = path.parent if path.stem == "mod" else path.with_suffix("")
        needs[path] = set()
        for steps, name in re.findall(r"(use |(?:super::)+)(?!super)([a-z_]+)::", source):
            module = (home if steps == "use " else home.parents[steps.count("super") - 1]) / name
            needs[path] |= {each for each in (module.with_suffix(".rs"), module / "mod.rs") if each.exists()}
    assert sum(map(len, needs.values())) > 150, "the imports were read"
    assert in_cycles(needs) == []


IMPORTED_AT_THE_START = (
    "consensus.distro.forwarding_driver",
    "consensus.membership.driver",
    "consensus.peers",
    "features.accounts.tasks",
    "features.dns",
    "features.telemetry.tasks.traces",
)
"""A starting node imports these if its settings need them."""


def test_commands_that_hide_trio_cannot_reach_it() -> None:
    only_under_trio = {SOURCE / "system/helper_programs.py", SOURCE / "client/catching_up.py"}
    needing = set()
    for name, module in TOOLS.items():
        reached, new = set(), {SOURCE.parent / f"{module.replace('.', '/')}.py"}
        while new:
            reached |= new
            new = {each for path in new for each in modules_of(path) if each.exists()} - reached - only_under_trio
        if any("trio" in imports(path) for path in reached):
            needing.add(name)
    assert needing <= WITH_TRIO


def test_running_node_has_no_module_left_to_import() -> None:
    """Another version may have been installed since its start."""
    program = "import sys, nacos_core.node; print(*sys.modules)"
    loaded = set(subprocess.check_output([sys.executable, "-c", program], text=True).split())
    paths = {".".join(parts_of(path)): path for path in SOURCE.rglob("*.py")}
    present = {path for name, path in paths.items() if f"nacos_core.{name}" in loaded}
    late = {".".join(parts_of(each)) for path in present for each in modules_of(path) - present if each.exists()}
    assert {name for name in late if not name.startswith(IMPORTED_AT_THE_START)} == {"client.own"}, "for node.client()"
