"""Two sites in network namespaces. Each has a switch, and a link with a delay connects the switches."""

import json
import subprocess
import sys
from pathlib import Path
from typing import TYPE_CHECKING, Any, Self

from support.cluster_process import ask, wait_until
from support.network_namespaces import PORT, NamespaceCluster, _ip
from support.patience import PATIENCE_S

if TYPE_CHECKING:
    from support.node_process import NodeProcess

ROUND_TRIP_S = 0.04
SHARED_ADDRESS = "10.98.0.254"
"""Leads to the member that `share_address` has chosen, like a DNS name that an operator changes."""
_ENDS = {"end-a": "switch", "end-b": "other"}


class SiteCluster(NamespaceCluster):
    """The primary site `a` and the standby `b`. The test reaches both without delay, also while the link is cut."""

    def __init__(self, folder: Path, *arguments: str, site_count: int = 3, interpreter: str = sys.executable) -> None:
        self._site_count = site_count
        super().__init__(folder, *arguments, count=2 * site_count, interpreter=interpreter)
        self.sites = {"a": self.nodes[:site_count], "b": self.nodes[site_count:]}

    def __enter__(self) -> Self:
        super().__enter__()
        program = [sys.executable, str(Path(__file__).with_name("delay_line.py")), *_ENDS, str(ROUND_TRIP_S / 2)]
        self._network.enter_context(
            subprocess.Popen(["ip", "netns", "exec", self._switch, *program], stdin=subprocess.PIPE)
        )
        return self

    def cut_link(self) -> None:
        _ip("-n", self._switch, "link", "set", "end-b", "nomaster")

    def repair_link(self) -> None:
        _ip("-n", self._switch, "link", "set", "end-b", "master", _ENDS["end-b"])

    def link_bytes(self) -> tuple[int, int]:
        """Return the bytes of all frames so far: from `a` to `b`, and back."""
        command = ["ip", "-n", self._switch, "-json", "-stats", "link", "show", "end-a"]
        counters = json.loads(subprocess.check_output(command))[0]["stats64"]
        return counters["tx"]["bytes"], counters["rx"]["bytes"]

    def share_address(self, node: NodeProcess) -> None:
        _ip("route", "replace", SHARED_ADDRESS, "via", node.host)

    def wait_in_order(self, primary: str) -> None:
        """Wait until all members name this primary, no promotion is under way, and the standby lacks nothing."""

        def is_in_order(sites: Any) -> bool:
            lags = [each["entries"] for each in sites.get("lags", ())]
            return lags == [0] * self._site_count and sites["primary"] == primary and not sites["isPromoting"]

        wait_until(
            lambda: all(is_in_order(read_sites(node)) for node in self.nodes),
            2 * PATIENCE_S,
            lambda: f"{primary} is not the primary of a current standby: {[read_sites(node) for node in self.nodes]}",
        )

    def _membership(self, number: int) -> tuple[str, ...]:
        if number >= self._site_count:
            return "--site", "b", "--standby", "--join", f"{self.inner_host(0)}:{PORT}"
        return "--site", "a", "--cluster", ",".join(self.members.split(",")[: self._site_count])

    def _build(self) -> None:
        super()._build()
        for number, node in enumerate(self.nodes):
            _ip("-n", self._name(number), "address", "add", f"{SHARED_ADDRESS}/32", "dev", "lo")
            if number >= self._site_count:
                self.cut_together(node)
        for end, switch in _ENDS.items():
            _ip("-n", self._switch, "tuntap", "add", "dev", end, "mode", "tap")
            _ip("-n", self._switch, "link", "set", end, "master", switch, "txqueuelen", "10000", "up")


def read_sites(node: NodeProcess) -> Any:
    """Return what a member knows about the sites; an empty dict if it does not answer with that."""
    answer = ask(node, "GET", "/nacos/v3/admin/core/cluster/sites")
    return answer.json["data"] if answer is not None and answer.status == 200 else {}
