"""The image on a real Docker engine, with the code blocks of docs/guides/containers.md."""

import json
import os
import pty
import re
import subprocess

import pytest

from kubernetes import control_plane
from kubernetes.cluster import WAIT_S, block
from support.cluster_process import wait_until

PAGE = "containers.md"
LOGIN = "-e NACOS_CORE_ADMIN_PASSWORD=a-long-password"
COMPOSE = (
    "ADMIN_PASSWORD=a-long-password CLUSTER_SECRET=a-secret-of-16-characters "
    "docker compose --file deploy/container/compose.yaml"
)
FILE_FOR_MYSQL = """
services:
  nacos:
    image: nacos-core
    environment: [MODE=standalone, NACOS_AUTH_ENABLE=false, SPRING_DATASOURCE_PLATFORM=mysql, MYSQL_SERVICE_HOST=mysql]
"""


def state(docker, name):
    return json.loads(docker.type(f"docker inspect {name}"))[0]["State"]


def wait_healthy(docker, name):
    def is_healthy():
        found = state(docker, name)
        assert found["Status"] != "exited", docker.type(f"docker logs {name} 2>&1")
        return found["Health"]["Status"] == "healthy"

    wait_until(is_healthy, WAIT_S, lambda: docker.type(f"docker logs {name} 2>&1"))


def type_with_password(docker, script, password):
    """Type a command in a terminal, and answer its question. Return its output."""
    screen, terminal = pty.openpty()
    with subprocess.Popen(docker.command(script), stdin=terminal, stdout=subprocess.PIPE) as process:
        shown = b""
        while b"Password of nacos" not in shown:
            shown += (piece := process.stdout.read1())
            assert piece, shown
        os.write(screen, f"{password}\n".encode())
        shown += process.communicate(timeout=WAIT_S)[0]
    os.close(screen)
    os.close(terminal)
    assert process.returncode == 0, shown
    return shown.decode()


def test_commands_of_the_manual_work_as_typed(docker):
    _build, run, logs = block(PAGE, "docker run -d").splitlines()
    docker.type(run)
    wait_healthy(docker, "nacos")
    (password,) = re.findall(r"shown only once\): (\S+)", docker.type(logs))
    login = f"export NACOS_CORE_PASSWORD='{password}'\n"
    config = f"{login}docker exec -e NACOS_CORE_PASSWORD nacos nacos-core config"
    docker.type(f"{config} set kept saved")
    assert "kept" in type_with_password(docker, block(PAGE, "config list"), password)
    docker.type(login + block(PAGE, "backup -"))
    docker.type(f"{config} set kept newer")
    docker.type(block(PAGE, "restore -"))
    wait_healthy(docker, "nacos")
    assert docker.type(f"{config} get kept").strip() == "saved"


@pytest.mark.parametrize(
    "options",
    [
        "-e NACOS_CORE_PORT=9000 nacos-core",
        "-e NACOS_APPLICATION_PORT=9000 -e NACOS_AUTH_ENABLE=true --read-only --user 123456:0 nacos-core",
        "--init -v tls:/tls nacos-core --port 9000 --tls-cert /tls/a.example.pem --tls-key /tls/a.example-key.pem",
    ],
    ids=["variable", "variable-of-nacos", "arguments-with-tls"],
)
def test_commands_find_their_node_on_another_port(docker, options):
    docker.type("docker run --rm -v tls:/home/nacos/data nacos-core tls init --folder data a.example")
    docker.type(f"docker run -d --name nacos {LOGIN} {options}")
    wait_healthy(docker, "nacos")
    docker.type("docker exec nacos nacos-core config set a b; docker exec nacos nacos-core doctor")
    piped = "docker exec nacos nacos-core backup - | docker exec -i nacos nacos-core restore - --config"
    assert docker.type(f"{piped} public/DEFAULT_GROUP/a") == "b"


def test_file_for_mysql_starts_only_with_a_named_volume(docker):
    (docker.folder / "compose.yaml").write_text(FILE_FOR_MYSQL)
    refused = docker.attempt("docker compose up --exit-code-from nacos")
    assert (refused.returncode, "which is an anonymous volume" in refused.stdout + refused.stderr) == (2, True)
    for options, place in (
        ("--tmpfs /home/nacos/data:mode=777", "in memory"),
        ("-e NACOS_CORE_DATA=/tmp/a", "on no volume"),
    ):
        variables = "-e MYSQL_SERVICE_HOST=mysql -e NACOS_AUTH_ENABLE=false"
        assert place in docker.attempt(f"docker run --rm {variables} {options} nacos-core").stderr

    volume = "    volumes: [nacos:/home/nacos/data]\nvolumes: {nacos: {}}\n"
    (docker.folder / "compose.yaml").write_text(FILE_FOR_MYSQL + volume)
    docker.type("""
        docker compose down
        docker compose up --wait
        docker compose exec nacos nacos-core config set a b
        docker compose down
        docker compose up --wait
    """)
    assert docker.type("docker compose exec nacos nacos-core config get a").strip() == "b"


def test_compose_cluster_returns_after_a_restart_of_the_engine(docker):
    docker.type(f"{COMPOSE} up --wait; {COMPOSE} exec nacos1 nacos-core config set a b")
    control_plane.stop_docker()
    control_plane.start_docker()
    names = docker.type(f"{COMPOSE} ps --all --quiet").split()
    assert len(names) == 3
    for name in names:
        wait_healthy(docker, name)
    assert docker.type(f"{COMPOSE} exec nacos3 nacos-core config get a").strip() == "b"
    docker.type(f"{COMPOSE} exec nacos2 nacos-core config set a c")


def test_sigterm_right_after_the_start_is_not_lost(docker):
    """A small share of a processor stretches the start, so that the signals arrive in its different phases."""
    for number, pause_s in enumerate((0, 0, 0, 0, 0, 0.2, 0.5, 1, 2, 4)):
        docker.type(f"""
            docker run -d --name n{number} --cpus 0.1 nacos-core
            # The kernel drops a signal for process 1 that arrives before `env` has blocked it and started Python.
            pid=$(docker inspect --format '{{{{.State.Pid}}}}' n{number})
            until grep --quiet python /proc/$pid/comm; do sleep 0.01; done
            sleep {pause_s}; docker stop -t 90 n{number}
        """)
        assert state(docker, f"n{number}")["ExitCode"] == 0, pause_s


def test_many_logins_fit_a_small_container_on_a_large_host(docker):
    docker.type(f"docker run -d --name nacos --cpus 1 --memory 256m -e PYTHON_CPU_COUNT=64 {LOGIN} nacos-core")
    wait_healthy(docker, "nacos")
    curl = "curl --silent --parallel --parallel-immediate --output /dev/null --write-out '%{http_code} ' --data ''"
    url = "http://127.0.0.1:8848/nacos/v3/auth/user/login?username=user[1-16]&password=wrong"
    codes = docker.type(f"docker exec nacos {curl} '{url}'").split()
    assert len(codes) == 16
    assert "000" not in codes
    found = state(docker, "nacos")
    assert (found["Status"], found["OOMKilled"]) == ("running", False)
