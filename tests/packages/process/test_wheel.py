"""The source distribution and the wheel, which needs no Rust on the target machine."""

import json
import os
import shutil
import ssl
import subprocess
import sys
import venv
import zipfile
from pathlib import Path

import pytest

from harness import run
from java_build import MAVEN_OPTS
from support.examples import copy, path_with_command
from support.node_process import COMMAND, NodeProcess, clean_environment
from support.paths import ROOT
from support.tools import need
from support.wire import phrases
from support.wire.client import call_http
from test_go import QUICK_BUILD

TARGET = Path(os.environ.get("CARGO_TARGET_DIR", ROOT / "target"))
INSTALL = (sys.executable, "-m", "pip", "install", "--no-deps", "--no-build-isolation", "--ignore-installed")
UNOPTIMIZED = "--profile quick " + " ".join(
    f"--config profile.quick.package.{name}.opt-level=0" for name in ("nacos-core", "nacos-core-python")
)
"""Options of maturin that reuse the libraries of the tests."""
pytestmark = [pytest.mark.slow, pytest.mark.timeout(3600)]  # for the compiler on a busy machine


def run_with_maturin(*command: str | Path) -> None:
    """Run a command with maturin on its PATH and with the shared build cache of the compiler."""
    path = os.pathsep.join((str(Path(sys.executable).parent), os.environ["PATH"]))
    environment = clean_environment() | {"PATH": path, "CARGO_TARGET_DIR": str(TARGET)}
    subprocess.run(command, cwd=ROOT, env=environment, check=True, timeout=3500)


@pytest.fixture(scope="module")
def sdist(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("sdist")
    run_with_maturin("maturin", "sdist", "--out", folder)
    (made,) = folder.glob("*.tar.gz")
    return made


@pytest.fixture(scope="module")
def wheel(sdist: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Build the optimized wheel from the source distribution, so that one compilation tests both."""
    folder = tmp_path_factory.mktemp("wheel")
    # Files in a source distribution have old dates, and the compiler would treat them as already built.
    subprocess.run(["tar", "-xzmf", sdist, "--strip-components=1", "-C", folder], check=True, timeout=60)
    run_with_maturin(
        sys.executable, "-m", "pip", "wheel", "--no-deps", "--no-build-isolation", "--wheel-dir", folder, folder
    )
    (made,) = folder.glob("*.whl")
    return made


def path_without_rust() -> str:
    """Return PATH without the folders that contain Rust tools."""
    tools = ("cargo", "rustc", "maturin")
    folders = [Path(folder) for folder in os.environ["PATH"].split(os.pathsep) if folder]
    return os.pathsep.join(str(folder) for folder in folders if not any((folder / tool).exists() for tool in tools))


def test_wheel_supports_python_3_11_and_has_no_extra_files(wheel: Path) -> None:
    assert "-cp314-abi3-" in wheel.name
    with zipfile.ZipFile(wheel) as archive:
        held = {Path(name) for name in archive.namelist()}
    modules = {path.relative_to(ROOT / "python") for path in (ROOT / "python").rglob("*.py")}
    assert modules <= held
    assert {path.name for path in held} >= {"py.typed", "_core.pyi", "_core.abi3.so", "LICENSE"}
    unexpected = [path for path in held if path.parts[0] != "nacos_core" and ".dist-info" not in path.parts[0]]
    assert unexpected == []


def test_wheel_has_all_licences(wheel: Path) -> None:
    with zipfile.ZipFile(wheel) as archive:
        licences = {Path(name).name: archive.read(name) for name in archive.namelist() if "/licenses/" in name}
    assert licences == {name: (ROOT / name).read_bytes() for name in ("LICENSE", "THIRD-PARTY-LICENSES.txt")}


def test_wheel_has_bills_of_materials(wheel: Path) -> None:
    with zipfile.ZipFile(wheel) as archive:
        bills = [json.loads(archive.read(name)) for name in archive.namelist() if ".dist-info/sboms/" in name]
    libraries = {each["purl"].partition("@")[0] for bill in bills for each in bill["components"]}
    assert libraries >= {"pkg:cargo/rustls", "pkg:npm/preact"}


def test_description_has_no_links_to_files(wheel: Path) -> None:
    """Package indexes show the description without the files."""
    with zipfile.ZipFile(wheel) as archive:
        (name,) = (name for name in archive.namelist() if name.endswith("/METADATA"))
        description = archive.read(name).decode().partition("\n\n")[2]
    assert "nacos-core config set" in description
    assert "](" not in description


def test_pip_reads_the_metadata_of_the_checkout() -> None:
    run_with_maturin(*INSTALL, "--dry-run", ROOT)


def test_installation_from_git_serves_clients_and_console(tmp_path: Path) -> None:
    """Unlike the source distribution, git has only the sources of the console."""
    packages = tmp_path / "packages"
    run_with_maturin(
        *INSTALL, "--target", packages, f"--config-settings=build-args={UNOPTIMIZED}", f"git+file://{ROOT}"
    )
    for library in (TARGET / "quick" / "deps").glob("lib_core.*"):
        library.unlink()  # it has the same name as that of the tests, which would take it for its own
    environment = {"PYTHONPATH": os.pathsep.join((str(packages), os.environ["PYTHONPATH"]))}
    program = [sys.executable, "-c", "import nacos_core._core as core; print(core.__file__)"]
    assert subprocess.check_output(program, env=os.environ | environment, text=True).startswith(str(packages))
    with NodeProcess(tmp_path / "node", command=COMMAND, environment=environment) as node:
        assert_serves(node)


def assert_serves(node: NodeProcess) -> None:
    named = {"dataId": "installed", "group": phrases.GROUP}
    assert call_http(node.port, "POST", phrases.V1_CONFIG, form=named | {"content": "a"}).text == "true"
    assert call_http(node.port, "GET", phrases.V1_CONFIG, named).text == "a"
    assert '<div id="app">' in call_http(node.port, "GET", "/nacos/ui/").text


@pytest.fixture(scope="module")
def installed(wheel: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a virtual environment with the wheel, installed without Rust."""
    folder = tmp_path_factory.mktemp("venv")
    venv.create(folder)
    environment = clean_environment() | {"PATH": path_without_rust()}
    assert shutil.which("cargo", path=environment["PATH"]) is None
    # Without this variable, the network guard of the tests lets pip download the dependencies from a package index.
    del environment["PYTHONPATH"]
    pip = [sys.executable, "-m", "pip", "--python", folder / "bin" / "python"]
    install = [*pip, "install", "--quiet", f"{wheel}[testing,httpx,requests]"]
    frameworks = ("flask", "fastapi", "django", "gunicorn", "uvicorn")
    subprocess.run([*install, *frameworks], env=environment, check=True, timeout=300)
    return folder


def test_wheel_serves_without_rust(installed: Path, tmp_path: Path) -> None:
    python, environment = installed / "bin" / "python", clean_environment() | {"PATH": path_without_rust()}
    where = subprocess.check_output([python, "-c", "import nacos_core; print(nacos_core.__file__)"], text=True)
    assert Path(where.strip()).is_relative_to(installed)
    commands = {"module": (str(python), "-m", "nacos_core"), "script": (str(installed / "bin" / "nacos-core"),)}
    for name, command in commands.items():
        with NodeProcess(tmp_path / name, command=command, environment=environment) as node:
            assert_serves(node)


def test_wheel_speaks_tls(installed: Path, tmp_path: Path) -> None:
    file = str(ROOT / "tests" / "support" / "localhost.pem")
    command = (str(installed / "bin" / "nacos-core"),)
    with NodeProcess(tmp_path, "--tls-cert", file, "--tls-key", file, command=command) as node:
        assert ssl.get_server_certificate(("127.0.0.1", node.port)).strip() in Path(file).read_text()


@pytest.mark.parametrize("name", ["flask", "fastapi", "django"])
def test_python_example_passes_with_the_wheel(name: str, installed: Path, tmp_path: Path) -> None:
    run([str(installed / "bin" / "python"), "-m", "pytest", "-q"], copy(name, tmp_path))


@pytest.fixture
def command_path(installed: Path, tmp_path: Path) -> str:
    return path_with_command(installed / "bin" / "nacos-core", tmp_path)


def test_node_example_passes_with_the_wheel(tmp_path: Path, command_path: str) -> None:
    need("node", "npm")
    folder = copy("node", tmp_path)
    run(["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund"], folder)
    run(["npm", "test"], folder, PATH=command_path, HOME=str(tmp_path))


def test_go_example_passes_with_the_wheel(tmp_path: Path, command_path: str) -> None:
    need("go")
    command = ["go", "test", *QUICK_BUILD, "-vet=off", "-count=2", "./..."]
    run(command, copy("go", tmp_path), PATH=command_path, CGO_ENABLED="0", GOWORK="off")


def test_spring_boot_example_passes_with_the_wheel(tmp_path: Path, command_path: str) -> None:
    need("javac", "mvn")
    run(["mvn", "--batch-mode", "test"], copy("spring-boot", tmp_path), PATH=command_path, MAVEN_OPTS=MAVEN_OPTS)
