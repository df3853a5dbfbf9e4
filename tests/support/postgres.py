"""A real PostgreSQL on loopback, which asks for passwords."""

import os
import shutil
import subprocess
import tempfile
from contextlib import contextmanager
from glob import glob
from pathlib import Path

import psycopg
import pytest

from support.ports import free_ports

INITDB = shutil.which("initdb") or max(glob("/usr/lib/postgresql/*/bin/initdb"), default=None)
needs_postgres = pytest.mark.skipif(INITDB is None, reason="needs PostgreSQL")


class Postgres:
    def __init__(self, port):
        self.port = port

    def run(self, *statements):
        with psycopg.connect(host="127.0.0.1", port=self.port, user="postgres", password="root", autocommit=True) as db:
            for each in statements:
                cursor = db.execute(each)
            return cursor.fetchall() if cursor.description else None

    def add_login(self, user, password):
        self.run(f"CREATE ROLE {user} LOGIN PASSWORD '{password}' IN ROLE shop")

    def end_login(self, user):
        """Its open sessions lose their rights, too."""
        self.run(f"ALTER ROLE {user} NOLOGIN", f"REVOKE shop FROM {user}")


@contextmanager
def open_postgres():
    """It has the role `shop`, which may create tables."""
    as_user = ["unshare", "--map-user=65534", "--map-group=65534"] if os.getuid() == 0 else []  # it refuses root
    with tempfile.TemporaryDirectory() as name:
        folder, (port,) = Path(name), free_ports(1)
        (folder / "password").write_text("root")

        def call(program, *words):
            subprocess.run(
                [*as_user, Path(INITDB).resolve().with_name(program), "-D", "data", *words], cwd=folder, check=True
            )

        call("initdb", "--username=postgres", "--pwfile=password", "--auth=scram-sha-256", "--no-sync")
        call("pg_ctl", "-l", "log", "-o", f"-h 127.0.0.1 -p {port} -k {folder} -F", "start")
        try:
            postgres = Postgres(port)
            postgres.run("CREATE ROLE shop", "GRANT ALL ON SCHEMA public TO shop")
            yield postgres
        finally:
            call("pg_ctl", "-m", "immediate", "stop")
