"""The wheel for any platform: the client and the commands work without the core, and without trio."""

import email
import os
import runpy
import subprocess
import sys
import zipfile
from collections.abc import Iterator
from importlib.metadata import distribution
from pathlib import Path
from typing import NamedTuple

import pytest
from packaging.requirements import Requirement

import nacos_core
from support.commands import Commands, Printed
from support.node_process import NodeProcess, clean_environment
from support.paths import ROOT
from support.patience import PATIENCE_S

REMEDY = (
    "needs the Rust core, but this installation of nacos-core has only the client and the commands for a running "
    "server: use a native wheel for this system, or the container image\n"
)
pytestmark = pytest.mark.process


class Pure(NamedTuple):
    """Runs programs with the wheel instead of the checkout."""

    packages: Path
    folder: Path
    server: str

    def python(self, *arguments: str) -> Printed:
        environment = clean_environment() | {
            "PYTHONPATH": os.pathsep.join((str(self.packages), os.environ["PYTHONPATH"])),
            "NACOS_CORE_SERVER": self.server,
            "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",  # some plugins of this project need trio
        }
        command = [sys.executable, *arguments]
        done = subprocess.run(
            command, cwd=self.folder, env=environment, capture_output=True, text=True, timeout=PATIENCE_S, check=False
        )
        return Printed(done.returncode, done.stdout, done.stderr)

    def run(self, words: str) -> Printed:
        return self.python("-m", "nacos_core", *words.split())

    def ok(self, words: str) -> str:
        printed = self.run(words)
        assert printed.code == 0, printed
        return printed.out

    def write(self, name: str, text: str) -> None:
        (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
        (self.folder / name).write_text(text)


def build(folder: Path) -> Path:
    command = [sys.executable, "-m", "hatchling", "build", "--target", "wheel", "--directory", str(folder)]
    subprocess.run(command, cwd=ROOT, check=True, capture_output=True, timeout=PATIENCE_S)
    return folder / f"nacos_core-{nacos_core.__version__}-py3-none-any.whl"


@pytest.fixture(scope="module")
def wheel(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return build(tmp_path_factory.mktemp("wheel"))


@pytest.fixture(scope="module")
def packages(wheel: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("packages")
    with zipfile.ZipFile(wheel) as archive:
        archive.extractall(folder)
    for name in ("trio", "bcrypt"):
        (folder / f"{name}.py").write_text(f"raise ModuleNotFoundError('absent', name={name!r})")
    return folder


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeProcess]:
    with NodeProcess(tmp_path_factory.mktemp("node")) as node:
        yield node


@pytest.fixture
def pure(packages: Path, node: NodeProcess, tmp_path: Path) -> Pure:
    return Pure(packages, tmp_path, node.address)


def test_wheel_has_all_modules_and_nothing_built(wheel: Path) -> None:
    with zipfile.ZipFile(wheel) as archive:
        held = {Path(name) for name in archive.namelist()}
    assert {path.relative_to(ROOT / "python") for path in (ROOT / "python").rglob("*.py")} <= held
    assert {path.name for path in held} >= {"py.typed", "_core.pyi", "LICENSE"}
    assert [path for path in held if path.suffix in (".so", ".pyc") or "site" in path.parts] == []


def test_wheel_needs_no_package_of_nodes(wheel: Path) -> None:
    with zipfile.ZipFile(wheel) as archive:
        described = email.message_from_bytes(archive.read(f"nacos_core-{nacos_core.__version__}.dist-info/METADATA"))
    needed = {Requirement(each).name for each in described.get_all("Requires-Dist", []) if "extra" not in each}
    for_http = {"h2", "httpcore2", "httpx2", "hyperframe"}
    for_files = {"wcmatch", "python-dotenv", "pyyaml", "tomli", "webencodings"}
    assert needed == {"anyio", "click", "jinja2", "msgspec", "rich", *for_files, *for_http}


def test_requirements_equal_those_of_the_native_package(wheel: Path, tmp_path: Path) -> None:
    read = runpy.run_path(str(ROOT / "build_backend" / "check_wheel.py"))["read_wheel"]
    with zipfile.ZipFile(tmp_path / "native.whl", "w") as native:
        native.writestr("native.dist-info/METADATA", distribution("nacos-core").read_text("METADATA"))
    assert read(tmp_path / "native.whl")["Requires-Dist"] == read(wheel)["Requires-Dist"]


@pytest.mark.thorough
def test_wheel_is_reproducible(wheel: Path, tmp_path: Path) -> None:
    assert build(tmp_path).read_bytes() == wheel.read_bytes()


@pytest.mark.parametrize(
    ("name", "old", "new", "difference"),
    [("METADATA", b"click>=", b"clack>=", "Requires-Dist"), ("LICENSE", b"Apache", b"Other", "LICENSE")],
)
@pytest.mark.thorough
def test_release_refuses_wheels_that_differ(
    wheel: Path, tmp_path: Path, name: str, old: bytes, new: bytes, difference: str
) -> None:
    compare = runpy.run_path(str(ROOT / "build_backend" / "check_wheel.py"))["compare_wheels"]
    with zipfile.ZipFile(wheel) as source, zipfile.ZipFile(tmp_path / "native.whl", "w") as native:
        native.writestr("nacos_core/_core.abi3.so", "")
        native.writestr("nacos_core.libs/libgcc_s-f685abf1.so.1", "")  # as in a wheel for musl
        for each in source.namelist():
            native.writestr(each, source.read(each).replace(old, new) if each.endswith(name) else source.read(each))
    with pytest.raises(SystemExit, match=rf"differ in \S*{difference}$"):
        compare(tmp_path / "native.whl", wheel)
    with pytest.raises(SystemExit, match="must not contain nacos_core/_core"):
        compare(wheel, tmp_path / "native.whl")


LOAD_ALL = """
import ast, importlib, pathlib, nacos_core
root = pathlib.Path(nacos_core.__file__).parent
for folder in ("client", "integrations", "migration", "config_folders", "cli"):
    for path in sorted((root / folder).rglob("*.py")):
        name = ".".join(path.relative_to(root.parent).with_suffix("").parts).removesuffix(".__init__")
        functions = [it for it in ast.walk(ast.parse(path.read_text())) if hasattr(it, "returns")]
        late = [it for each in functions for it in ast.walk(each) if isinstance(it, ast.Import | ast.ImportFrom)]
        try:
            importlib.import_module(name)
            exec("\\n".join(text for text in map(ast.unparse, late) if "nacos_core" in text))
        except ImportError:
            print(name.removeprefix("nacos_core."))
"""


@pytest.mark.thorough
def test_only_known_modules_need_the_core(pure: Pure) -> None:
    """This includes the imports in their functions. The help and the manual list the commands behind these modules."""
    of_nodes = {"dev.command", "program", "dev.server", "cluster.recover"}
    of_nodes |= {"backup.in_place", "backup.restore", "backup.restore_work"}
    of_templates = {f"client.administration.extraction.{name}" for name in ("extract", "places", "proposals")}
    of_templates.add("client.administration.values")
    code, out, err = pure.python("-c", LOAD_ALL)
    assert (code, err) == (0, "")
    with_other_way = {"config_folders.filling", "config_folders.reading"}
    assert set(out.split()) == {*with_other_way, "cli", *(f"cli.{name}" for name in of_nodes), *of_templates}


def test_offline_folder_has_filled_templates(pure: Pure) -> None:
    item = "{dataId: shop.yaml, group: DEFAULT_GROUP, type: yaml, values: 'true'}"
    pure.write("seeds/configs/shop.yaml", "key: ${{ key }}")
    pure.write("seeds/configs/.metadata.yml", f"metadata:\n- {item}")
    pure.write("seeds/values.yaml", "key: {secret: true}")
    program = (
        "import nacos_core; print(nacos_core.connect(offline_folder='seeds').config.live('shop.yaml', dict).value)"
    )
    assert pure.python("-c", program).out == "{'key': 'stand-in-for-key'}\n"


APPLICATION = """
import asyncio, dataclasses, os, pydoc
import nacos_core
from nacos_core import *

@dataclasses.dataclass
class Shop:
    size: int

async def main():
    async with open_client(os.environ["NACOS_CORE_SERVER"]) as client:
        await client.naming.register("shop", "10.0.0.7", 80)
        print((await client.naming.list("shop")).hosts[0].ip)

with connect(os.environ["NACOS_CORE_SERVER"]) as client:
    client.config.publish("shop.yaml", "size: 3")
    print(client.config.live("shop.yaml", Shop).value.size)
asyncio.run(main())
print("open_client" in pydoc.render_doc(nacos_core))
"""


@pytest.mark.thorough
def test_client_works(pure: Pure) -> None:
    assert pure.python("-c", APPLICATION) == (0, "3\n10.0.0.7\nTrue\n", "")


@pytest.mark.thorough
def test_folder_is_planned_applied_and_exported(pure: Pure, node: NodeProcess) -> None:
    item = "metadata:\n- {dataId: app.yaml, group: DEFAULT_GROUP, type: yaml, values: yes}\n"
    pure.write("in/namespaces/dev/configs/.metadata.yml", item)
    pure.write("in/namespaces/dev/configs/DEFAULT_GROUP/app.yaml", "host: ${{ db.host }}\n")
    pure.write("in/namespaces/dev/values.yaml", "db.host: db-1\n")
    pure.write("in/namespaces/dev/services.yaml", "shop: [{ip: 10.0.0.7, port: 80, healthy: no}]\n")
    assert pure.ok("config plan in") == Commands(node.address).ok("config", "plan", pure.folder / "in")
    pure.ok("config apply in")
    assert pure.ok("config get app.yaml --namespace dev") == "host: db-1\n"
    pure.ok("config export --folder out --namespace dev")
    assert "No differences, 1 unchanged" in pure.ok("config plan out")


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("name", "content", "reason"),
    [
        ("configs/a b.yaml", "a: 1", "a b.yaml: Param 'dataId' is illegal"),
        ("configs/a b/app.yaml", "a: 1", "app.yaml: Param 'group' is illegal"),
        ("namespaces/a.b/configs/app.yaml", "a: 1", "is illegal"),
        ("configs/broken.yaml", "a: [", "content is not yaml"),
    ],
)
def test_mistake_stops_an_apply_before_its_first_write(pure: Pure, name: str, content: str, reason: str) -> None:
    pure.write("in/configs/0-first.txt", "a")
    pure.write(f"in/{name}", content)
    code, _, err = pure.run("config apply in --one-by-one")
    assert (code in (1, 2), reason in err) == (True, True), err
    assert "0-first.txt" not in pure.ok("config list")


@pytest.mark.thorough
@pytest.mark.parametrize("namespace", ["..", "../outside"])
def test_namespace_cannot_lead_an_export_out_of_its_folder(pure: Pure, namespace: str) -> None:
    """The server would refuse these ids, so the test calls the writer itself."""
    program = f"""
from nacos_core.client.administration.folders.export import SeedFolder, _write_namespace
_write_namespace(SeedFolder("out"), {namespace!r}, {{}}, prunes=False)
"""
    assert pure.python("-c", program).err.endswith("cannot be the name of a folder\n")
    assert list(pure.folder.iterdir()) == []


@pytest.mark.thorough
def test_data_is_migrated_and_saved(pure: Pure, tmp_path: Path) -> None:
    with NodeProcess(tmp_path / "source") as source:
        Commands(source.address).ok("config", "set", "moved.txt", "moved")
        pure.ok(f"migrate http://{source.address}")
    pure.ok("backup saved.backup")
    command = [
        sys.executable,
        "-m",
        "nacos_core",
        "restore",
        "saved.backup",
        "--config",
        "public/DEFAULT_GROUP/moved.txt",
    ]
    assert subprocess.check_output(command, cwd=pure.folder, timeout=PATIENCE_S) == b"moved"


@pytest.mark.thorough
def test_server_checks_the_rule_of_a_gray_release(pure: Pure) -> None:
    pure.ok("config set gray.txt old")
    code, _, err = pure.run("config gray start gray.txt new --labels =")
    assert (code, "label" in err) == (1, True), err
    pure.ok("config gray start gray.txt new --labels zone=a")
    assert "zone=a" in pure.ok("config gray list gray.txt")


@pytest.mark.thorough
def test_skill_is_published(pure: Pure) -> None:
    pure.write("greet/SKILL.md", "---\nname: greet\ndescription: Greets.\n---\nSay hello.\n")
    pure.ok("ai publish skill greet")
    assert "greet" in pure.ok("ai list skill")


@pytest.mark.sweep(1)
@pytest.mark.parametrize(
    ("words", "printed"),
    [
        ("--version", nacos_core.__version__),
        ("--help", "This installation has no Rust core"),
        ("completion bash", "_nacos_core_completion"),
        ("doctor", "gRPC"),
        ("cluster list", "127.0.0.1"),
        ("key status", "127.0.0.1"),
    ],
)
def test_command_works(pure: Pure, words: str, printed: str) -> None:
    assert printed in pure.ok(words)


@pytest.mark.sweep(1)
@pytest.mark.parametrize(
    ("words", "start"),
    [
        ("", "nacos-core: a node"),
        ("serve --port 0 --auth on", "nacos-core: a node"),
        ("dev --port 0", "nacos-core: a node"),
        ("restore a.backup --inspect", "nacos-core restore: reading a backup"),
        ("cluster recover data --inspect", "nacos-core cluster recover: the data folder of a node"),
        ("cluster set-aside data", "nacos-core cluster set-aside: the data folder of a node"),
        ("key new a.key", "nacos-core key new: a key file"),
        ("value extract", "nacos-core value extract: building templates"),
    ],
)
def test_command_that_needs_the_core_says_so(pure: Pure, words: str, start: str) -> None:
    assert pure.run(words) == (1, "", f"{start} {REMEDY}")
    assert list(pure.folder.iterdir()) == []


@pytest.mark.sweep(1)
@pytest.mark.parametrize("name", ["open_node", "open_cluster", "Node", "Settings", "testing"])
def test_import_of_a_node_names_the_remedy(pure: Pure, name: str) -> None:
    err = pure.python("-c", f"from nacos_core import {name}").err
    assert err.endswith(f"\nnacos_core.errors.CoreMissing: a node {REMEDY}")
    assert err.count("Traceback") == 1


@pytest.mark.thorough
def test_plugin_fails_only_tests_that_use_a_node(pure: Pure) -> None:
    fixtures = ("tmp_path", "nacos_server", "nacos_client", "nacos_cluster")
    pure.write("test_it.py", "".join(f"def test_{name}({name}): pass\n" for name in fixtures))
    out = pure.python("-m", "pytest", "-p", "nacos_core.pytest_plugin", "-q", "-rN").out
    assert "1 passed, 3 errors" in out
    assert out.count(f"_\na node {REMEDY}") == 3, "each heading is followed by only the sentence"


def test_option_of_the_plugin_names_the_remedy(pure: Pure) -> None:
    code, _, err = pure.python("-m", "pytest", "-p", "nacos_core.pytest_plugin", "-o", "nacos_environment=true")
    assert (code, err) == (pytest.ExitCode.USAGE_ERROR, f"ERROR: nacos_environment: a node {REMEDY}\n")
