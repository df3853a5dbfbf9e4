"""Workers of uWSGI, Celery and multiprocessing follow the settings, and their calls return."""

import json
import os
import subprocess
import sys
from contextlib import nullcontext
from pathlib import Path

import httpx
import pytest

import nacos_core
from support.node_process import NodeProcess, clean_environment
from support.patience import PATIENCE_S, wait_until
from support.ports import free_ports

pytestmark = pytest.mark.process

SHOP = """
import json, os, time, nacos_core
client = nacos_core.connect(cache="cache", application="shop", request_timeout_seconds=60)
settings = client.config.live("shop.yaml", dict)

def look(_=None):
    return [os.getpid(), settings.value["pool"], settings.is_stale, client.config.get("other").text]

def application(request, start):
    start("200 OK", [])
    return [json.dumps(look()).encode()]

def wait_for_change(_=None):
    print("waiting", flush=True)
    while settings.value["pool"] == 1:
        time.sleep(0.01)
    return look()
"""
FORKED_IN_C = """
import ctypes, json, os, signal, sys, types
sys.modules["uwsgi"] = types.ModuleType("uwsgi")
import shop
sys.modules["uwsgi"].post_fork_hook = lambda: os.environ.update(OTHER_HOOK="ran")  # as uwsgidecorators does
parents = shop.client._background.loops
if ctypes.PyDLL(None).fork() == 0:
    signal.alarm(120)
    sys.modules["uwsgi"].post_fork_hook()
    assert os.environ["OTHER_HOOK"] and shop.client._background.loops != parents, "the worker connects at its start"
    print(json.dumps(shop.wait_for_change()), flush=True)
    os._exit(0)
os.wait()
"""
FORKED_WHILE_BUSY = """
import ctypes, os, sys, time, types
sys.modules["uwsgi"] = types.ModuleType("uwsgi")
import shop

def spin():
    running.append(end := time.monotonic() + 0.05)
    while time.monotonic() < end:
        pass
    running.pop()

running, libc, loop = [], getattr(ctypes, sys.argv[1])(None), shop.client._running()._loop
for work in 3 * [[spin], [loop.run_in_executor, None, spin]]:
    loop.call_soon_threadsafe(*work)
    time.sleep(0.001)
    if (pid := libc.fork()) == 0:
        libc._exit(len(running))
    print(os.waitpid(pid, 0)[1])
if (pid := os.fork()) == 0:
    os._exit(0)
os.waitpid(pid, 0)
print(shop.look()[-1])
"""
FORK_SERVER = """
import json, multiprocessing, shop
if __name__ == "__main__":
    context = multiprocessing.get_context("forkserver")
    context.set_forkserver_preload(["shop"])
    with context.Pool(1) as pool:
        print(json.dumps(pool.apply(shop.wait_for_change)))
"""


@pytest.fixture
def client(tmp_path):
    (tmp_path / "shop.py").write_text(SHOP)
    with (
        NodeProcess(tmp_path / "node") as node,
        nacos_core.connect(node.address, request_timeout_seconds=PATIENCE_S) as connected,
    ):
        connected.config.publish("shop.yaml", "pool: 1")
        connected.config.publish("other", "read")
        yield connected


@pytest.fixture
def start(client, tmp_path):
    def start(*command, **options):
        environment = clean_environment() | {"NACOS_CORE_SERVER": client.server, "PYTHONPATH": str(tmp_path)}
        processes.append(subprocess.Popen(command, cwd=tmp_path, env=environment, start_new_session=True, **options))
        return processes[-1]

    processes = []
    yield start
    for each in processes:
        if each.poll() is None:
            os.killpg(each.pid, 9)
        each.communicate()


@pytest.mark.parametrize(
    "program", [FORKED_IN_C, pytest.param(FORK_SERVER, marks=pytest.mark.thorough)], ids=["C", "forkserver"]
)
def test_forked_worker_gets_changes(program, client, start, tmp_path):
    (tmp_path / "main.py").write_text(program)
    process = start(sys.executable, "main.py", stdout=subprocess.PIPE, text=True)
    assert process.stdout.readline() == "waiting\n"
    client.config.publish("shop.yaml", "pool: 2")
    assert json.loads(process.communicate(timeout=PATIENCE_S)[0])[1:] == [2, False, "read"]


@pytest.mark.parametrize("library", ["CDLL", "PyDLL"], ids=["without the interpreter's lock", "with it"])
def test_fork_in_c_finds_no_thread_at_work(library, start, tmp_path):
    (tmp_path / "main.py").write_text(FORKED_WHILE_BUSY)
    process = start(sys.executable, "main.py", library, stdout=subprocess.PIPE, text=True)
    assert process.communicate(timeout=PATIENCE_S)[0].split() == [*6 * ["0"], "read"]


@pytest.mark.slow
@pytest.mark.parametrize(
    "options",
    [
        "",
        "--master",
        "--master --threads 2",
        "--master --py-call-uwsgi-fork-hooks",
        "--master --max-requests 3 --min-worker-lifetime 1",
    ],
)
def test_workers_of_uwsgi_get_changes(options, client, start):
    def have(pool):
        try:
            pid, *state = httpx.get(f"http://127.0.0.1:{port}/", timeout=PATIENCE_S).json()
        except httpx.ConnectError:
            return False
        seen[pid] = state
        return list(seen.values()).count([pool, False, "read"]) >= 2

    (port,), seen = free_ports(1), {}
    words = f"--processes 2 --enable-threads --http-socket 127.0.0.1:{port} --module shop {options}"
    start(Path(sys.executable).with_name("uwsgi"), "--virtualenv", sys.prefix, *words.split())
    wait_until(lambda: have(1))
    client.config.publish("shop.yaml", "pool: 2")
    wait_until(lambda: have(2))


CELERY = """
import celery, celery.signals, shop, time
options = {"data_folder_in": ".", "data_folder_out": ".", "polling_interval": 0.05}
app = celery.Celery(broker="filesystem://", broker_transport_options=options)

@app.task(name="work")
def work():
    with open("pids", "a") as file:
        print(shop.look()[0], file=file)
    time.sleep(1)
    work.delay()

celery.signals.worker_ready.connect(lambda **_: work.delay(), weak=False)
"""
RECYCLER = """
import os, signal, sys, time, nacos_core
if "late" in sys.argv:  # as without --preload: the master only registers, and no worker listens for a while
    nacos_core.connect().naming.register("shop", "127.0.0.1", 80)
else:
    import shop
while True:
    time.sleep("late" in sys.argv)
    if (pid := os.fork()) == 0:
        import shop
        with open("pids", "a") as file:
            print(shop.look()[0], file=file)
        time.sleep(1)
        os.kill(os.getpid(), signal.SIGKILL) if "crash" in sys.argv and shop.settings.value["pool"] == 2 else sys.exit()
    os.waitpid(pid, 0)
"""


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("command", "is_harmless"),
    [
        ("recycler", True),
        ("recycler late", True),
        ("recycler crash", False),
        pytest.param("celery -A tasks worker --concurrency 1 --max-tasks-per-child 1", True, marks=pytest.mark.slow),
    ],
)
def test_only_crashing_workers_take_a_rollout_back(command, is_harmless, client, start, tmp_path):
    def count_workers():
        return len(set(pids.read_text().split()))

    (tmp_path / "recycler.py").write_text(RECYCLER)
    (tmp_path / "tasks.py").write_text(CELERY)
    (pids := tmp_path / "pids").touch()
    start(sys.executable, "-m", *command.split())
    wait_until(lambda: count_workers() > 1)
    change = client.config.set("shop.yaml", "pool: 2", steps=nacos_core.Steps([100], pause_seconds=8))
    before = count_workers()
    with nullcontext() if is_harmless else pytest.raises(nacos_core.ChangeFailed):
        client.changes.wait(change, timeout_seconds=PATIENCE_S)
    assert client.config.get("shop.yaml").text == f"pool: {1 + is_harmless}"
    assert count_workers() > before + 1 or not is_harmless
