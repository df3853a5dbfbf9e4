"""Builds the image of the server from its unchanged Dockerfile, and the image of the applications."""

import shutil
import ssl
import subprocess
import sys
from pathlib import Path

import test_java
from harness import HERE as SDK
from harness import run
from kubernetes.downloads import CHECKOUT, DEBIAN, PYTHON, ROOT, STATE
from nacos_core import __version__

HERE = Path(__file__).parent
MANUAL_REGISTRY = "registry.example.com"
"""The manual's name for the registry of its reader. The images of the test cluster have this name, too."""
PAUSE = "localhost/pause:1"
ARCHIVES = STATE / "images"
BUILD_S = 7200

_DOCKERFILE = CHECKOUT / "deploy/container/Dockerfile"
_CACHE = STATE / "cache"
_AUTHORITIES = _CACHE / "authorities.pem"


def server_image(registry: str = MANUAL_REGISTRY) -> str:
    return f"{registry}/nacos-core:{__version__}"


def clients_image(registry: str = MANUAL_REGISTRY) -> str:
    return f"{registry}/nacos-core-clients:{__version__}"


def build_and_push(registry: str, profile: str) -> None:
    """Build with the Docker engine of this machine, on the real base images."""
    for name, options in _builds(registry, profile).items():
        run(["docker", "build", "--tag", name, *options], CHECKOUT, within_s=BUILD_S)
        run(["docker", "push", name], CHECKOUT, within_s=BUILD_S)


def build_archives(profile: str) -> None:
    """Build without a registry or an engine, into ARCHIVES. Both base images are stand-ins."""
    for folder in (ARCHIVES, _CACHE):
        folder.mkdir(parents=True, exist_ok=True)
    shutil.copyfile(ssl.get_default_verify_paths().cafile or "/etc/ssl/certs/ca-certificates.crt", _AUTHORITIES)
    rust = subprocess.check_output(["rustc", "--print", "sysroot"], text=True).strip()
    shared = ["--volume", f"{_CACHE}:/cache", "--volume", f"{rust}:/opt/rust:ro"]
    cpython = ["--build-context", f"cpython={PYTHON}"]
    stand_ins = {
        "python:3.15-slim-trixie": ["--target", "python", *cpython],
        "rust:1.100-slim-trixie": ["--target", "rust", *cpython],
        PAUSE: ["--target", "pause", "--build-context", f"programs={ROOT}/usr/bin"],
    }
    for name, options in stand_ins.items():
        _build(name, [*options, "--file", str(HERE / "stand-ins.Dockerfile"), str(DEBIAN)], rust)
    builds = _builds(MANUAL_REGISTRY, profile)
    builds[server_image()][:0] = ["--ignorefile", f"{_DOCKERFILE}.dockerignore"]
    for name, options in builds.items():
        _build(name, [*shared, *options], rust)
    for file, name in {"pause": PAUSE, "server": server_image(), "clients": clients_image()}.items():
        (ARCHIVES / f"{file}.tar").unlink(missing_ok=True)
        buildah("push", name, f"docker-archive:{ARCHIVES}/{file}.tar:{name}")


def buildah(*arguments: str, readable: tuple[str, ...] = ()) -> None:
    """Run buildah with the network of this machine, which apt, pip, Cargo and npm need."""
    shutil.copyfile("/etc/resolv.conf", ROOT / "etc/resolv.conf")
    unshare = ["unshare", "--mount", "--pid", "--fork", "--kill-child"]
    folders = [*(f"--read={path}" for path in (CHECKOUT, *readable)), f"--write={STATE}"]
    confine = [sys.executable, str(HERE / "confine.py"), str(ROOT), *folders]
    run([*unshare, *confine, "--", "/usr/bin/buildah", *arguments], STATE, within_s=BUILD_S)


def _build(name: str, options: list[str], rust: str) -> None:
    limits = subprocess.check_output(["bash", "-c", "ulimit -Hn; ulimit -Hu"], text=True).split()
    # Without these limits, buildah would raise them, which root may not do in a container.
    kept = ["--ulimit", f"nofile={limits[0]}", "--ulimit", f"nproc={limits[1]}".replace("unlimited", "-1")]
    usual = ["--isolation=chroot", "--format=docker", "--network=host", "--pull=never", "--layers", *kept]
    buildah("build", *usual, "--tag", name, *options, readable=(rust,))


def _builds(registry: str, profile: str) -> dict[str, list[str]]:
    """Return the options of each build by the name of its image."""
    server = ["--build-arg", f"PROFILE={profile}", "--file", str(_DOCKERFILE), str(CHECKOUT)]
    clients = ["--build-arg", f"SERVER_IMAGE={server_image(registry)}", "--file", str(HERE / "clients.Dockerfile")]
    return {server_image(registry): server, clients_image(registry): [*clients, str(_gather_clients())]}


def _gather_clients() -> Path:
    """Copy the client programs of the SDK tests into one folder."""
    folder = STATE / "clients"
    shutil.rmtree(folder, ignore_errors=True)
    shutil.copytree(SDK / "python", folder / "python", ignore=shutil.ignore_patterns(".*", "__pycache__"))
    shutil.copy(HERE / "own_client.py", folder / "python")
    for module, kind in {"v1": test_java.V1, "v2": test_java.V2, "v3": test_java.V3}.items():
        kind.build()
        for part in ("classes", "lib"):
            shutil.copytree(SDK / "java" / module / "target" / part, folder / kind.name / part)
    return folder
