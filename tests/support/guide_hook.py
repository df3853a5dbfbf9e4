"""The preStop hook of the guide on graceful shutdown."""

import json
import subprocess
from pathlib import Path

import yaml

GUIDE = Path(__file__).parents[2] / "docs/guides/graceful-shutdown.md"


def read_pod_spec():
    return yaml.safe_load(GUIDE.read_text().partition("```yaml\n")[2].partition("```")[0])["spec"]


def start_hook(server, ip, port, cache_seconds=35, token=""):
    """Start the hook for a process of this machine."""
    *shell, script = read_pod_spec()["containers"][0]["lifecycle"]["preStop"]["exec"]["command"]
    script = script.replace("35", str(cache_seconds)).replace("port=8080", f"port={port}")
    script = script.replace("curl", f'curl -H "Authorization: Bearer {token}"' if token else "curl")
    command = ["env", f"POD_IP={ip}", "no_proxy=*", *shell, script.replace("nacos-core:8848", server)]
    return subprocess.Popen(command, stdout=subprocess.PIPE, text=True)


def finish_hook(hook):
    """Return the report of a hook that must succeed."""
    output, _ = hook.communicate()
    assert hook.returncode == 0, output
    return json.loads(output)["data"]
