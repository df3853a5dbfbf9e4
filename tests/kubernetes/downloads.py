"""Downloads the programs of the test cluster into a folder, from conda-forge and from Debian."""

import os
import shutil
from pathlib import Path

from harness import build_if_changed, run

CHECKOUT = Path(__file__).resolve().parents[2]
STATE = Path(os.environ.get("CARGO_TARGET_DIR", CHECKOUT / "target")).resolve() / "kubernetes"
PROGRAMS = STATE / "downloads" / "programs"
DEBIAN = STATE / "downloads" / "debian"
"""A minimal Debian, from which the base images are made."""
PYTHON = STATE / "downloads" / "python"
"""CPython, for the folder /usr/local of the base image."""
ROOT = STATE / "downloads" / "root"
"""The root folder of the sandbox."""
DOWNLOAD_S = 3600

_FROM_CONDA = ("kubernetes-server=1.34", "kubernetes-node=1.34", "kubernetes-client=1.34")
_ALSO_FROM_CONDA = ("kubernetes-helm", "etcd", "coredns")
_FROM_DEBIAN = (
    *("containerd", "runc", "containernetworking-plugins", "catatonit", "buildah", "netavark"),
    *("docker.io", "docker-cli", "docker-compose"),
    *("iptables", "nftables", "conntrack", "iproute2", "procps", "ca-certificates", "openssl", "curl"),
)
_SETTINGS = {
    "usr/sbin/policy-rc.d": "#!/bin/sh\nexit 101 # packages start no services\n",
    "etc/dpkg/dpkg.cfg.d/tests": "force-unsafe-io\npath-exclude /usr/share/doc/*\npath-exclude /usr/share/locale/*\n",
    "etc/apt/apt.conf.d/tests": 'APT::Keep-Downloaded-Packages "false";\nAcquire::Check-Valid-Until "false";\n',
}


def download() -> None:
    """Fill the folders, unless an earlier run has done so."""
    build_if_changed(STATE / "downloads", [Path(__file__)], _download)


def _download() -> None:
    for folder in (PROGRAMS, DEBIAN, PYTHON, ROOT):
        shutil.rmtree(folder, ignore_errors=True)
    conda = ["micromamba", "create", "--quiet", "--yes", "--channel", "conda-forge", "--prefix"]
    run([*conda, str(PROGRAMS), *_FROM_CONDA, *_ALSO_FROM_CONDA], STATE, within_s=DOWNLOAD_S)
    run([*conda, str(PYTHON), "--relocate-prefix", "/usr/local", "python=3.15", "pip"], STATE, within_s=DOWNLOAD_S)

    _run_with_own_mounts("debootstrap", "--variant=minbase", "trixie", str(DEBIAN))
    for package in DEBIAN.glob("var/cache/apt/archives/*.deb"):
        package.unlink()
    for name, text in _SETTINGS.items():
        (DEBIAN / name).write_text(text)
    (DEBIAN / "usr/sbin/policy-rc.d").chmod(0o755)

    run(["cp", "--archive", str(DEBIAN), str(ROOT)], STATE)
    in_root = (f"--mount-proc={ROOT}/proc", "chroot", str(ROOT))
    _run_with_own_mounts(*in_root, "apt-get", "update")
    _run_with_own_mounts(*in_root, "apt-get", "install", "--yes", "--no-install-recommends", *_FROM_DEBIAN)


def _run_with_own_mounts(*command: str) -> None:
    unshare = ["unshare", "--mount", "--pid", "--fork", "--kill-child"]
    run([*unshare, *command], STATE, within_s=DOWNLOAD_S, DEBIAN_FRONTEND="noninteractive")
