"""The events of a run. Each yields whenever its changes have stopped, and the judge then reads the records.

Killed members start again after each verdict.
"""

import signal
import threading
import time
from collections.abc import Iterator
from typing import TYPE_CHECKING

from chaos.delivery.applications import FILES, content_of

if TYPE_CHECKING:
    from chaos.delivery.site import Site

ROUNDS = 4
SESSION_S = 120
_FAST_CLOCK = """
import sys, time
real = time.time_ns
time.time_ns = lambda: real() + 40 * 10**9
from nacos_core import cli
sys.exit(cli.main(sys.argv[1:]))
"""


def _apply(site: Site, *options: str) -> None:
    folder = site.cluster.folder / "git" / "configs" / "DEFAULT_GROUP"
    folder.mkdir(parents=True, exist_ok=True)
    for file, content in site.expect(next(site.versions)).items():
        (folder / file).write_text(content)
    site.command("config", "apply", "git", "--force", *options)  # other events write on the server


def apply(site: Site) -> Iterator[None]:
    for _ in range(ROUNDS):
        _apply(site)
        yield


def value(site: Site) -> Iterator[None]:
    site.command("value", "set", "version", "1")
    for file in FILES:
        site.command("config", "set", file, content_of(file, "${{ version }}"), "--values")
    for _ in range(ROUNDS):
        site.expect(version := next(site.versions))
        site.command("value", "set", "version", str(version))
        yield
    for file, content in site.expect(next(site.versions)).items():
        site.command("config", "set", file, content, "--no-values")
    yield


def rollout(site: Site) -> Iterator[None]:
    """Take one step, because all applications have the same address."""
    _apply(site, "--steps", "100", "--pause", "2", "--wait")
    yield


def burst(site: Site) -> Iterator[None]:
    for count in (1, 1, 3, 20):
        for _ in range(count):
            site.publish()
        yield


def removal(site: Site) -> Iterator[None]:
    """Remove the files and publish them again: at once, and after the clients have read the removal."""
    for pause_s in (0, 2):
        for file in FILES:
            site.deployer.config.remove(file)
        time.sleep(pause_s)
        site.publish()
        yield


def deployment(site: Site) -> Iterator[None]:
    for count in (1, 10):
        for _ in range(count):
            site.deploy()
        yield


def rolling_restart(site: Site) -> Iterator[None]:
    for node in site.cluster.nodes:
        site.restart(node)
        site.publish(FILES[:2])
    site.change_all()
    yield


def restart_of_all(site: Site) -> Iterator[None]:
    """Change one file before most clients are back. Then check that they still listen to the others."""
    site.stop_all()
    site.cluster.start()
    site.publish(FILES[:1])
    yield
    site.change_all()
    yield


def killed_member(site: Site) -> Iterator[None]:
    """Kill each member while its clients load changes of one file."""
    for node in site.cluster.nodes:
        (killer := threading.Timer(0.3, node.kill)).start()
        while killer.is_alive():
            site.publish(FILES[:1])
        site.change_all()
        yield


def proxy_reload(site: Site) -> Iterator[None]:
    """Let nginx close all connections, a second after the signal."""
    site.proxy.send_signal(signal.SIGHUP)
    until = time.monotonic() + 2
    while time.monotonic() < until:
        site.publish(FILES[:1])
        time.sleep(0.2)
    site.change_all()
    yield


def restore(site: Site) -> Iterator[None]:
    name, saved = f"backup-{next(site.versions)}", {each: site.current[each] for each in FILES}
    site.command("backup", name)
    site.publish(FILES[:2])
    yield
    site.stop_all()
    for node in site.cluster.nodes:
        node.data.rename(node.folder / f"before-{name}")
        (node.folder / "stderr").rename(node.folder / f"stderr-before-{name}")  # it names leaders of the old cluster
    site.command("restore", name, "--data", str(site.cluster.nodes[0].data))
    site.cluster.start()
    site.command("cluster", "resume")
    site.current |= saved
    yield
    site.change_all()
    yield


def fast_clock(site: Site) -> Iterator[None]:
    """Bring all clients to a member whose clock is 40 s ahead, and kill it."""
    fast, *others = site.cluster.nodes
    fast.use(site.interpreter, _FAST_CLOCK)
    site.restart(fast)
    for node in others:
        node.stop()
    for node in others:
        site.restart(node)
    site.change_all()
    yield
    fast.kill()
    fast.use(site.interpreter)
    site.change_all()
    yield


def expiring_logins(site: Site) -> Iterator[None]:
    """Shorten the logins for the rest of the run, and outlast the first ones."""
    for node in site.cluster.nodes:
        node.environment["NACOS_CORE_SESSION_SECONDS"] = str(SESSION_S)
        site.restart(node)
    site.start_applications(site.applications)
    site.watch_providers()
    time.sleep(SESSION_S + 5)
    site.change_all()
    yield


CHANGES = (apply, value, rollout, burst, removal, deployment)
"""No connection breaks, so no client has an excuse."""
DISRUPTIONS = (rolling_restart, restart_of_all, killed_member, proxy_reload, restore, fast_clock)
