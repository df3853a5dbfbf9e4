"""A machine within this one: its own processes, mounts, control groups and network, with no route out."""

import os
import shlex
import shutil
import signal
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

from kubernetes.downloads import CHECKOUT, PROGRAMS, ROOT, STATE
from support.cluster_process import wait_until
from support.patience import PATIENCE_S

ADDRESS = "10.99.0.1"
NAME_SERVER = "10.96.0.10"
SERVICES = "10.96.0.0/16"
ENTER = STATE / "enter"
"""Runs its arguments in the sandbox, in the current folder. The checkout and STATE have the same paths there."""
RUN = STATE / "run"
"""Settings, logs and work folders of one run."""
KUBECONFIG = RUN / "kubeconfig"

_FIRST_PROCESS = RUN / "first-process"
_GROUPS = RUN / "control-groups"
_HIERARCHIES = Path("/sys/fs/cgroup")
_LEFT_BY_A_RUN = ("var/lib/kubelet", "var/lib/containerd", "var/lib/cni", "var/lib/docker", "var/log/pods", "volumes")
_NETWORK = f"""
    hostname node
    ip link set lo up
    ip link add node0 up type bridge
    ip address add {ADDRESS}/24 dev node0
    ip address add {NAME_SERVER}/32 dev node0
    ip route add {SERVICES} dev node0
    sysctl --quiet net.ipv4.ip_forward=1 net.bridge.bridge-nf-call-iptables=1
    echo "nameserver {NAME_SERVER}" >/run/resolv.conf
    mount --bind /run/resolv.conf /etc/resolv.conf
    printf "127.0.0.1 localhost\\n{ADDRESS} node\\n" >/etc/hosts
    openssl rand -hex 16 >/etc/machine-id
"""


def missing() -> str | None:
    """Return what this machine lacks for a sandbox."""
    if os.geteuid() != 0:
        return "root"
    if not (_HIERARCHIES / "memory").is_dir():
        return "control groups of version 1"
    absent = [name for name in ("micromamba", "debootstrap", "unshare", "nsenter") if not shutil.which(name)]
    return ", ".join(absent) or None


def start() -> None:
    """Start an empty sandbox, in place of one that an earlier run has kept."""
    stop()
    for folder in (RUN, *(ROOT / name for name in _LEFT_BY_A_RUN)):
        subprocess.run(["rm", "--recursive", "--force", "--one-file-system", folder], check=True)
    (RUN / "logs").mkdir(parents=True)
    groups = _create_control_groups()

    namespaces = ["--net", "--mount", "--pid", "--uts", "--ipc", "--cgroup"]
    folders = [f"--read={CHECKOUT}", f"--write={STATE}"]
    confine = [sys.executable, str(Path(__file__).with_name("confine.py")), str(ROOT), "--node", *folders]
    first = ["unshare", *namespaces, "--fork", "--kill-child", *confine, "--", "/usr/bin/catatonit", "-P"]
    script = f"{_join(groups)}\n{shlex.join(first)} </dev/null >{RUN}/logs/sandbox.log 2>&1 &\necho $!"
    parent = subprocess.check_output(["setsid", "sh", "-ec", script], text=True).strip()

    def first_process() -> str | None:
        child = Path(f"/proc/{parent}/task/{parent}/children").read_text().strip()
        return child if child and Path(f"/proc/{child}/comm").read_text() == "catatonit\n" else None

    wait_until(lambda: first_process() is not None, PATIENCE_S, (RUN / "logs/sandbox.log").read_text)
    pid = str(first_process())
    _FIRST_PROCESS.write_text(f"{pid} {os.readlink(f'/proc/{pid}/ns/pid')}")
    ENTER.write_text(f"""#!/bin/sh -e
{_join([group / "system" for group in groups])}
exec nsenter --target {pid} {" ".join(namespaces)} --root --wd env --ignore-environment --chdir "$PWD" HOME=/root \\
    PATH=/usr/sbin:/usr/bin:{PROGRAMS}/bin KUBECONFIG={KUBECONFIG} "$@"
""")
    ENTER.chmod(0o700)
    run("sh", "-ec", _NETWORK)


def stop() -> None:
    """End the first process, and with it all other processes, mounts and networks of the sandbox."""
    ENTER.unlink(missing_ok=True)
    groups = [Path(line) for line in _GROUPS.read_text().splitlines()] if _GROUPS.exists() else []
    for state in (file for group in groups for file in group.rglob("freezer.state")):
        state.write_text("THAWED")  # a frozen process does not end
    with suppress(FileNotFoundError):
        pid, namespace = _FIRST_PROCESS.read_text().split()
        if os.readlink(f"/proc/{pid}/ns/pid") == namespace:  # the number may belong to another process by now
            os.kill(int(pid), signal.SIGKILL)
    wait_until(lambda: all(map(_remove, groups)), PATIENCE_S, lambda: f"processes are left in {groups}")


def run(*command: str, stdin: str = "") -> str:
    done = subprocess.run([ENTER, *command], cwd=RUN, input=stdin, capture_output=True, text=True, check=False)
    assert done.returncode == 0, f"{shlex.join(command)}: {done.stdout}{done.stderr}"
    return done.stdout


def succeeds(*command: str) -> bool:
    return subprocess.run([ENTER, *command], cwd=RUN, capture_output=True, check=False).returncode == 0


def start_daemon(*command: str) -> None:
    with (RUN / "logs" / f"{command[0]}.log").open("a") as log:
        detached = [ENTER, "setsid", "--fork", *command]
        subprocess.run(detached, cwd=RUN, stdin=subprocess.DEVNULL, stdout=log, stderr=log, check=True)


def _create_control_groups() -> list[Path]:
    """Create a group below each group of this process, so that the limits of the caller still hold."""
    groups = []
    for line in Path("/proc/self/cgroup").read_text().splitlines():
        _, controllers, path = line.split(":", 2)
        hierarchy = _HIERARCHIES / (controllers.removeprefix("name=") or "unified")
        groups.append(hierarchy / path.lstrip("/") / f"nacos-core-test-{os.getpid()}")
    _GROUPS.write_text("\n".join(map(str, groups)))
    for group in groups:
        for folder in (group, group / "system"):
            folder.mkdir()
            for name in ("cpuset.cpus", "cpuset.mems"):  # a new group has no processors
                if (folder / name).exists():
                    (folder / name).write_text((folder.parent / name).read_text())
        if (group / "cpu.shares").exists():
            (group / "cpu.shares").write_text("16384")  # the weight of its processes, instead of that of one
    return groups


def _join(groups: list[Path]) -> str:
    return "\n".join(f"echo $$ >{shlex.quote(str(group))}/cgroup.procs" for group in groups)


def _remove(group: Path) -> bool:
    for folder, _, _ in os.walk(group, topdown=False):
        with suppress(OSError):
            os.rmdir(folder)
    return not group.exists()
