"""Installs wheels into new environments, and uses them there: metadata, a node, the console, the client and TLS.

Pip chooses the native wheel that fits this system. The wheel for any platform is used against a node of that one. This
program needs only the standard library, and runs itself in each environment for the checks.
"""

import argparse
import email
import gzip
import os
import re
import shutil
import ssl
import subprocess
import sys
import sysconfig
import threading
import tomllib
import urllib.request
import zipfile
from collections.abc import Iterator
from contextlib import contextmanager
from importlib import metadata
from itertools import product
from pathlib import Path
from tempfile import TemporaryDirectory

ROOT = Path(__file__).resolve().parent.parent
PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
EXTRAS = sorted(PROJECT["optional-dependencies"].keys() - {"ldap"})  # python-ldap has no wheels
TESTS = ROOT / "tests" / "installed"
IS_WINDOWS = sys.platform == "win32"
COMMAND = Path(sysconfig.get_path("scripts"), "nacos-core.exe" if IS_WINDOWS else "nacos-core")
PYTHON_IN_VENV = "Scripts/python.exe" if IS_WINDOWS else "bin/python"
TIMEOUT_SECONDS = 120
PURE_SUFFIX = "-py3-none-any.whl"
WORD = re.compile(r"[<>=!~]+[^\s,;()]*|[^\s,;()<>=!~]+")  # the build tools differ in the order of bounds
ONLY_FOR_NODES = re.compile(r"(trio|bcrypt|jsonschema-rs)\b(?!.*\bextra\b).*")
"""Dependencies of the native wheels that the wheel for any platform has only in extras."""
ONLY_NATIVE = re.compile(
    r"nacos_core(/_core\.(abi3\.so|pyd)|\.(dy)?libs/.*|/features/console/site/.*)|.*\.dist-info/sboms/.*"
)
"""The core, the libraries that maturin copies for it (`libgcc_s` with musl), the web console, and their bills."""
BILLED = {"nacos-core-python.cyclonedx.json": "pkg:cargo/rustls@", "console.cyclonedx.json": "pkg:npm/preact@"}
"""The bills of materials of a native wheel, each with a library that it must name."""


def find_python(version: str, folder: Path) -> str:
    """Return this interpreter if it has the version. Else take one from PATH, or install one into the folder."""
    if version == sysconfig.get_python_version():
        return sys.executable
    for place in os.get_exec_path():
        found = shutil.which(f"python{version}", path=place)
        if found and subprocess.call([found, "-c", "import ssl, ensurepip"], stderr=subprocess.DEVNULL) == 0:
            return found
    if not shutil.which("micromamba"):
        sys.exit(f"python{version} is not on PATH: install it, as with `uv python install {version}`")
    options = ["--quiet", "--yes", "--prefix", str(folder), "--channel", "conda-forge"]
    subprocess.run(["micromamba", "create", *options, f"python={version}"], check=True)
    return str(folder / "bin" / "python")


def read_wheel(wheel: Path) -> dict[str, object]:
    """Return the files that all wheels have, with the metadata in a form that does not depend on the build tool."""
    with zipfile.ZipFile(wheel) as archive:
        files = {name: archive.read(name) for name in archive.namelist() if not ONLY_NATIVE.fullmatch(name)}
    found: dict[str, object] = {}
    for name, content in files.items():
        match name.partition(".dist-info/")[2]:
            case "METADATA":
                message = email.message_from_string(content.decode())
                found["description"] = message.get_payload().strip()
                for field in message:
                    values = [each for each in message.get_all(field) if not ONLY_FOR_NODES.fullmatch(each)]
                    found[field] = sorted(sorted(WORD.findall(each)) for each in values)
            case "entry_points.txt":
                found[name] = content.replace(b" ", b"").split()
            case "RECORD" | "WHEEL":
                pass
            case _:
                found[name] = content
    return found


def compare_wheels(native: Path, pure: Path) -> None:
    """Check that the wheel for any platform is the native one without its core."""
    with zipfile.ZipFile(pure) as archive:
        if extra := list(filter(ONLY_NATIVE.fullmatch, archive.namelist())):
            sys.exit(f"{pure.name} must not contain {', '.join(extra)}")
    one, other = read_wheel(native), read_wheel(pure)
    if different := sorted(name for name in one.keys() | other.keys() if one.get(name) != other.get(name)):
        sys.exit(f"{native.name} and {pure.name} differ in {', '.join(different)}")


def check_in_new_environments(wheels: Path, version: str, *, runs_tests: bool) -> None:
    """Check the native wheel alone, then with its extras. Then check the wheel for any platform against it."""
    environment = {name: value for name, value in os.environ.items() if not name.startswith(("NACOS_", "PYTHON"))}
    with TemporaryDirectory(ignore_cleanup_errors=True) as name:
        folder = Path(name)

        def run(*command: str | Path) -> None:
            if subprocess.call(command, cwd=folder, env=environment):
                sys.exit(f"failed with Python {version}: {' '.join(map(str, command))}")

        def pip(python: Path, *arguments: str | Path) -> None:
            run(python, "-m", "pip", "--quiet", "--disable-pip-version-check", *arguments)

        def check(wheel: Path, python: Path, extras: str, *options: str | Path) -> None:
            pip(python, "install", "--no-compile", "--prefer-binary", f"{wheel}{extras}")
            run(python, "-I", Path(__file__).resolve(), wheel, *options)

        base, python = find_python(version, folder / "python"), folder / "native" / PYTHON_IN_VENV
        run(base, "-m", "venv", "native")
        sources = ("--no-index", "--only-binary", ":all:", "--find-links", wheels)
        pip(python, "download", "--no-deps", *sources, "--dest", "chosen", PROJECT["name"])
        (native,) = (folder / "chosen").iterdir()
        if native.name.endswith(PURE_SUFFIX):
            sys.exit(f"no native wheel in {wheels} fits this system: pip takes {native.name}")
        check(native, python, "", "--installed", "alone")
        check(native, python, f"[{','.join(EXTRAS)}]", "--installed", "with-extras")
        if runs_tests:
            pip(python, "install", "--prefer-binary", "--requirement", TESTS / "requirements.txt")
            run(python, "-m", "pytest", "-c", TESTS / "installed.ini", TESTS)
        print(f"{native.name} works with Python {version}", flush=True)
        for pure in wheels.glob(f"*{PURE_SUFFIX}"):
            run(base, "-m", "venv", "pure")
            check(pure, folder / "pure" / PYTHON_IN_VENV, "", "--against", python.with_name(COMMAND.name))
            print(f"{pure.name} works with Python {version}, and pip prefers the native wheel", flush=True)


def check_metadata(wheel: Path) -> None:
    """Compare the installed package with the name of the wheel and with pyproject.toml."""
    import nacos_core

    package = metadata.distribution("nacos-core")
    _, version, python, abi, platform = wheel.stem.split("-")
    assert Path(nacos_core.__file__).is_relative_to(sys.prefix), nacos_core.__file__
    assert nacos_core.__version__ == package.version == version
    for_nodes = list(filter(ONLY_FOR_NODES.fullmatch, package.requires or ()))
    if wheel.name.endswith(PURE_SUFFIX):
        assert not for_nodes, f"the wheel for any platform must not need {for_nodes}"
    else:
        assert (f">=3.{python.removeprefix('cp3')}", abi) == (package.metadata["Requires-Python"], "abi3")
        assert for_nodes, "a native wheel installs all for nodes"
        assert platform.startswith(("manylinux", "musllinux", "macosx", "win")), "package indexes refuse others"
        for bill, library in BILLED.items():
            assert library in (package.read_text(f"sboms/{bill}") or ""), f"the bill {bill} lacks {library}"
    assert package.metadata["License-Expression"] == PROJECT["license"]
    assert set(package.metadata.get_all("Provides-Extra", [])) == set(PROJECT["optional-dependencies"])
    assert {file.name for file in package.files or ()} >= {"py.typed", "_core.pyi", *PROJECT["license-files"]}
    assert {point.group for point in package.entry_points} == {"console_scripts", "pytest11"}


@contextmanager
def start_node(*options: str, command: Path = COMMAND) -> Iterator[str]:
    """Run a node on a free port of this machine, and yield its address."""
    with subprocess.Popen([command, "--port", "0", *options], stdout=subprocess.PIPE, text=True) as node:
        watchdog = threading.Timer(TIMEOUT_SECONDS, node.kill)
        watchdog.start()
        try:
            printed = ""
            while "ready in" not in printed:
                line = node.stdout.readline()
                assert line, f"the node has ended: {printed}"
                printed += line
            yield re.findall(r"127\.0\.0\.1:\d+", printed)[0]
        finally:
            node.terminate()
            node.wait()
            watchdog.cancel()
    is_killed = IS_WINDOWS  # by `terminate`; tests/installed presses Ctrl-C
    assert is_killed or node.returncode == 0, f"the node has ended with code {node.returncode}"


def check_node(url: str, ca_file: str | None = None) -> None:
    """Load the console with its script, publish with the client, and read with the command."""
    import nacos_core

    tls = urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=ca_file))
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), tls)

    def load(name: str) -> str:
        with opener.open(f"{url}/nacos/ui/{name}", timeout=TIMEOUT_SECONDS) as response:
            body = response.read()
            return (gzip.decompress(body) if response.headers["Content-Encoding"] == "gzip" else body).decode()

    (script,) = re.findall(r'<script [^>]*src="[^"]*?([^"/]+\.js)"', load(""))
    assert "<html" not in load(script)[:100], "the script of the console is missing"
    with nacos_core.connect(url, ca_file=ca_file, request_timeout_seconds=TIMEOUT_SECONDS) as client:
        client.config.publish("address", url)
    command = [COMMAND, "config", "get", "address", "--server", url, *(["--ca-file", ca_file] if ca_file else [])]
    assert subprocess.check_output(command, text=True, timeout=TIMEOUT_SECONDS) == url


def check_without_core(address: str) -> None:
    """Apply a folder with the command, read it with the client, and ask for a node."""
    import nacos_core

    Path("folder/configs").mkdir(parents=True)
    Path("folder/configs/app.yaml").write_text("greeting: hello")
    for words in (["config", "apply", "folder"], ["backup", "saved.backup"]):
        subprocess.check_output([COMMAND, *words, "--server", address], timeout=TIMEOUT_SECONDS)
    with nacos_core.connect(address, request_timeout_seconds=TIMEOUT_SECONDS) as client:
        assert client.config.get("app.yaml").text == "greeting: hello"
    node = subprocess.run([COMMAND, "--port", "0"], capture_output=True, text=True, timeout=TIMEOUT_SECONDS)
    assert node.returncode == 1, node
    assert re.fullmatch("nacos-core: a node needs the Rust core.*\n", node.stderr), node


def main() -> None:
    """Check wheels with each version of Python, or check the installed one."""
    parser = argparse.ArgumentParser(description="Install wheels into new environments and use them.")
    parser.add_argument("wheels", type=Path, help="the folder with the wheels; for an installed wheel, its file")
    parser.add_argument("--test", action="store_true", help="also run the tests of tests/installed")
    choice = parser.add_mutually_exclusive_group(required=True)
    choice.add_argument("--python", nargs="+", metavar="VERSION", help="such as 3.15")
    choice.add_argument("--installed", choices=["alone", "with-extras"], help="check this environment")
    choice.add_argument("--against", type=Path, metavar="COMMAND", help="the same, with a node of this command")
    args = parser.parse_args()
    if args.python:
        for pure, native in product(args.wheels.glob(f"*{PURE_SUFFIX}"), args.wheels.glob("*-abi3-*.whl")):
            compare_wheels(native, pure)
        for version in args.python:
            check_in_new_environments(args.wheels.resolve(), version, runs_tests=args.test)
    elif args.against:
        check_metadata(args.wheels)
        with start_node("--data", "data-for-pure", command=args.against) as address:
            check_without_core(address)
    elif args.installed == "alone":
        check_metadata(args.wheels)
        with start_node() as address:
            check_node(f"http://{address}")
    else:
        subprocess.run([COMMAND, "tls", "init", "--folder", "tls", "127.0.0.1"], check=True, stdout=subprocess.DEVNULL)
        with start_node("--tls-cert", "tls/127.0.0.1.pem", "--tls-key", "tls/127.0.0.1-key.pem") as address:
            check_node(f"https://{address}", "tls/ca.pem")


if __name__ == "__main__":
    main()
