"""Starts a node and the whole platform, until Ctrl-C: python start.py [PORT]"""

import os
import subprocess
import sys
from contextlib import ExitStack, suppress
from pathlib import Path

import nacos_core.testing

port = sys.argv[1] if sys.argv[1:] else "8000"
COMMANDS = (
    "-m gunicorn templates:application --bind 127.0.0.1:0 --workers 2 --no-control-socket",
    "calculation.py 1",
    "calculation.py 1",
    "expiry.py",
    "expiry.py",
    f"-m uvicorn gateway:app --port {port}",
)

os.chdir(Path(__file__).parent)
with nacos_core.testing.server(seeds="nacos") as node, ExitStack() as processes, suppress(KeyboardInterrupt):
    os.environ["NACOS_CORE_SERVER"] = node.url
    print(f"export NACOS_CORE_SERVER={node.url}", flush=True)
    subprocess.run([sys.executable, "templates.py"], check=True)
    for command in COMMANDS:
        process = processes.enter_context(subprocess.Popen([sys.executable, *command.split()], start_new_session=True))
        processes.callback(process.terminate)
    process.wait()
