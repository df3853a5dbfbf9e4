"""The first process of new namespaces: makes a folder their root, then runs a command there.

    python confine.py ROOT [--node] [--read PATH]... [--write PATH]... -- COMMAND...

The named paths keep their names. The settings of the kernel are read-only, except those of a network of its own.
"""

import argparse
import os
import subprocess
from pathlib import Path

DEVICES = ("null", "zero", "full", "random", "urandom", "tty")
LINKS = {"ptmx": "pts/ptmx", "fd": "/proc/self/fd", "stdin": "fd/0", "stdout": "fd/1", "stderr": "fd/2"}
KUBELET_EXPECTS = {"vm/overcommit_memory": 1, "vm/panic_on_oom": 0, "kernel/panic": 10, "kernel/panic_on_oops": 1}
"""The kubelet does not start with other values, so it gets plain files in their place."""


def mount_new(kind: str, place: str, options: str = "defaults") -> None:
    Path(place).mkdir(parents=True, exist_ok=True)
    subprocess.run(["mount", "--types", kind, "--options", options, kind, place], check=True)


def bind(source: str, place: str, options: str = "bind") -> None:
    if Path(source).is_dir():
        Path(place).mkdir(parents=True, exist_ok=True)
    elif not Path(place).exists():
        Path(place).touch()
    subprocess.run(["mount", "--options", options, source, place], check=True)


def mount_devices() -> None:
    mount_new("tmpfs", "dev", "mode=755")
    mount_new("tmpfs", "dev/shm")
    mount_new("devpts", "dev/pts", "newinstance,ptmxmode=666")
    for name in DEVICES:
        bind(f"/dev/{name}", f"dev/{name}")
    for name, target in LINKS.items():
        Path("dev", name).symlink_to(target)


def mount_kernel() -> None:
    mount_new("sysfs", "sys", "ro")
    mount_new("proc", "proc")
    bind("proc/sys", "proc/sys", "bind,ro")


def mount_for_kubelet() -> None:
    bind("proc/sys/net", "proc/sys/net")
    subprocess.run(["mount", "--options", "remount,bind,rw", "proc/sys/net"], check=True)
    Path("dev/kmsg").touch()
    for name, value in KUBELET_EXPECTS.items():
        file = Path("run", name.replace("/", "."))
        file.write_text(f"{value}\n")
        bind(str(file), f"proc/sys/{name}")


def mount_control_groups() -> None:
    """Mount the hierarchies of the machine. In this namespace, they begin at the groups of this process."""
    mount_new("tmpfs", "sys/fs/cgroup", "mode=755")
    for line in Path("/proc/self/cgroup").read_text().splitlines():
        controllers = line.split(":")[1]
        place = f"sys/fs/cgroup/{controllers.removeprefix('name=') or 'unified'}"
        if not controllers:
            mount_new("cgroup2", place)
        else:
            mount_new("cgroup", place, f"none,{controllers}" if "=" in controllers else controllers)
        if "," in controllers:
            for controller in controllers.split(","):
                Path("sys/fs/cgroup", controller).symlink_to(controllers)


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("root")
    parser.add_argument("--node", action="store_true", help="there are also namespaces for network and control groups")
    parser.add_argument("--read", action="append", default=[])
    parser.add_argument("--write", action="append", default=[])
    parser.add_argument("command", nargs="+")
    given = parser.parse_args()

    bind(given.root, given.root)
    os.chdir(given.root)
    mount_new("tmpfs", "run", "mode=755")
    mount_devices()
    mount_kernel()
    if given.node:
        mount_for_kubelet()
        mount_control_groups()
    for path in sorted([*given.read, *given.write]):  # a folder comes before those within it
        bind(path, path.lstrip("/"), "bind" if path in given.write else "bind,ro")

    subprocess.run(["pivot_root", ".", "mnt"], check=True)
    os.chdir("/")
    subprocess.run(["/usr/bin/umount", "--lazy", "/mnt"], check=True)
    subprocess.run(["/usr/bin/mount", "--make-rshared", "/"], check=True)
    os.execve(given.command[0], given.command, {"PATH": "/usr/sbin:/usr/bin", "HOME": "/root"})


if __name__ == "__main__":
    main()
