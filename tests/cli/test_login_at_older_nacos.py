"""The state of Nacos before 2.2.2 does not say whether authentication is on. `login` and `doctor` find it out."""

import threading
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

from support.commands import run_here
from support.node_process import clean_environment

STATE = b'{"standalone_mode":"standalone","function_mode":null,"version":"2.0.4"}'


@contextmanager
def older_nacos(status_of_a_read):
    """Yield the URL of a server that has only its state and the list of services."""
    answers = {
        "/nacos/v1/console/server/state": (200, STATE),
        "/nacos/v1/ns/service/list?pageNo=1&pageSize=1": (status_of_a_read, b"{}"),
    }

    class Answer(BaseHTTPRequestHandler):
        def do_GET(self):
            status, body = answers.get(self.path, (404, b""))
            self.send_response_only(status)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    with ThreadingHTTPServer(("127.0.0.1", 0), Answer) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


def run(folder, *words):
    return run_here([*words, "--timeout", "1m"], folder, clean_environment() | {"XDG_CONFIG_HOME": str(folder)}, "")


@pytest.mark.parametrize(
    ("status", "code", "expected"),
    [(200, 0, "The server has no logins."), (403, 2, "needs a password"), (503, 2, "needs a password")],
)
def test_login_needs_no_password_only_if_a_read_is_served(tmp_path, status, code, expected):
    with older_nacos(status) as url:
        done = run(tmp_path, "login", url)
    assert done.returncode == code, done
    assert expected in done.stdout + done.stderr


@pytest.mark.parametrize("status", [200, 403, 503])
def test_doctor_asks_for_a_user_only_if_a_read_is_denied(tmp_path, monkeypatch, status):
    async def skip_grpc(*_):
        return []

    monkeypatch.setattr("nacos_core.client.diagnosis._check_grpc_ports", skip_grpc)  # that port is not ours
    with older_nacos(status) as url:
        done = run(tmp_path, "doctor", "--server", url)
    assert "version 2.0.4" in done.stdout, done
    assert ("clients must log in" in done.stdout) == (status == 403)
