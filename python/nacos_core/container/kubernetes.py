"""A node as a pod of a StatefulSet.

The pod's DNS name identifies the member, because its address changes. When a pod starts, the size of the StatefulSet
determines its member list. When the StatefulSet is scaled down, a pod leaves the cluster before it stops. With two
sites, each has a StatefulSet of its own.
"""

import http.client
import json
import logging
import os
import re
import signal
from collections.abc import Callable, MutableMapping
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Final

import msgspec
import trio

from nacos_core.cli.backup.in_place import describe_old, write_folder
from nacos_core.common.back_off import lengthen
from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.common.wording import HTTP
from nacos_core.consensus.raft.configuration import Configuration, RemoveMember
from nacos_core.container.members import is_standby
from nacos_core.errors import NacosCoreError, SettingsError
from nacos_core.system.authorities import trusting
from nacos_core.system.identity import IDENTITY_FILE, Identity

if TYPE_CHECKING:
    from nacos_core.node import Node

_logger = logging.getLogger(__name__)

ACCOUNT = Path("/var/run/secrets/kubernetes.io/serviceaccount")
"""Folder with the certificate of the API server and the token of the pod."""
LEFT_FILE: Final = "left-cluster"
"""Marks the data folder of a member that has left its cluster. It must not return with this folder."""
API_TIMEOUT_SECONDS: Final = 5.0
LEAVE_SECONDS: Final = 30.0
RETRY_SECONDS: Final = 0.2
LOOKUP_SECONDS_MIN: Final = 1.0
LOOKUP_SECONDS_MAX: Final = 10.0
"""The interval at which a pod that misses a member asks for the addresses of the pods grows up to this."""
_REMOVAL_POLL_SECONDS: Final = 0.5
_RESPONSE_BYTES_MAX: Final = 1_000_000


@dataclass(frozen=True, slots=True)
class StatefulSet:
    """The size of a StatefulSet: its pods have the numbers from ``first`` to ``first + count - 1``."""

    count: int
    first: int = 0
    is_deleted: bool = False

    def numbers(self) -> range:
        """Return the numbers of the pods that should exist."""
        return range(self.first, self.first + self.count)

    def gives_up(self, number: int) -> bool:
        """Return whether this pod was scaled away. A size of 0 only pauses all members, which keep their data."""
        return not self.is_deleted and self.count > 0 and number not in self.numbers()


class _Endpoint(msgspec.Struct):
    addresses: list[str] = []
    hostname: str = ""


class _Slice(msgspec.Struct):
    endpoints: list[_Endpoint] | None = None


class _Slices(msgspec.Struct):
    items: list[_Slice]


def load_stateful_set(namespace: str, name: str) -> StatefulSet:
    """Ask the API server of this pod's cluster for the size of a StatefulSet.

    Raises:
        OSError: there is no usable response.
    """
    status, body = _get(f"/apis/apps/v1/namespaces/{namespace}/statefulsets/{name}")
    if status == 404:
        return StatefulSet(0, is_deleted=True)
    if status != 200:
        raise OSError(f"the API server answers {status}; the pod's service account needs the verb get")
    try:
        found = json.loads(body)
        spec = found["spec"]
        first = int((spec.get("ordinals") or {}).get("start") or 0)
        return StatefulSet(int(spec["replicas"]), first, "deletionTimestamp" in found["metadata"])
    except (KeyError, TypeError, ValueError) as error:
        raise OSError(f"the API server sent an invalid response: {error!r}") from None


def load_pod_addresses(namespace: str, service: str) -> list[tuple[str, str]]:
    """Ask the API server for the names and IP addresses of the pods of a headless Service.

    Raises:
        OSError: there is no usable response.
    """
    selector = f"labelSelector=kubernetes.io%2Fservice-name%3D{service}"
    status, body = _get(f"/apis/discovery.k8s.io/v1/namespaces/{namespace}/endpointslices?{selector}")
    if status != 200:
        raise OSError(f"the API server answers {status}; the pod's service account needs to list endpointslices")
    try:
        slices = msgspec.json.decode(body, type=_Slices).items
    except DECODING_ERRORS as error:
        raise OSError(f"the API server sent an invalid response: {error!r}") from None
    pods = (pod for each in slices for pod in each.endpoints or () if pod.hostname)
    return [(pod.hostname, ip) for pod in pods for ip in pod.addresses]


def _get(path: str) -> tuple[int, bytes]:
    """Return status and body of a response of the API server. Raise OSError if there is none."""
    host, port = os.environ.get("KUBERNETES_SERVICE_HOST", ""), os.environ.get("KUBERNETES_SERVICE_PORT", "443")
    trust = trusting(ACCOUNT / "ca.crt")
    token = (ACCOUNT / "token").read_text().strip()
    connection = http.client.HTTPSConnection(host, int(port), timeout=API_TIMEOUT_SECONDS, context=trust)
    try:
        connection.request("GET", path, headers={"Authorization": f"Bearer {token}", "Accept": "application/json"})
        response = connection.getresponse()
        return response.status, response.read(_RESPONSE_BYTES_MAX)
    except (http.client.HTTPException, ValueError) as error:
        raise OSError(f"the API server sent an invalid response: {error!r}") from None
    finally:
        connection.close()


def prepare(environment: MutableMapping[str, str], data: Path, say: Callable[[str], None]) -> Pod:
    """Set the variables that make this pod a member of its cluster.

    Raises:
        SettingsError: a variable of the chart is missing.
        OSError: the API server is needed and does not answer. The pod should start again later.
    """
    try:
        pod, namespace = environment["POD_NAME"], environment["POD_NAMESPACE"]
        name, service = environment["STATEFULSET_NAME"], environment["STATEFULSET_SERVICE"]
        number = int(pod.removeprefix(f"{name}-"))
    except KeyError as error:
        raise SettingsError(f"{error.args[0]} is missing in the environment; the Helm chart sets it") from None
    except ValueError:
        raise SettingsError(f"POD_NAME={pod} is no pod of the StatefulSet {name}") from None
    port = environment.get("NACOS_CORE_PORT", "8848")
    companion = Pod(namespace, name, number, data, service, environment.get("STATEFULSET_DOMAIN", ""))

    def address(number: int) -> str:
        return f"{name}-{number}.{companion.domain}:{port}"

    environment["NACOS_CORE_ADVERTISE"] = address(number)
    if ":" in environment.get("POD_IPS", "") and environment.get("NACOS_CORE_HOST") == "0.0.0.0":
        environment["NACOS_CORE_HOST"] = "::"  # includes IPv4; not the default, because some kernels lack IPv6
    if (data / LEFT_FILE).exists():
        say("this member has left its cluster: it joins again as a new member")
        say(_set_aside(data))
    # A member needs the list only to find copies of its volume in other pods, so it also starts without one.
    try:
        found = load_stateful_set(namespace, name)
    except OSError as error:
        if not _is_member(data):
            raise OSError(f"cannot read the size of StatefulSet {name}: {error}") from None
        say(f"cannot read the size of StatefulSet {name}, so this member starts without a list: {error}")
    else:
        if "NACOS_CORE_JOIN" not in environment or is_standby(environment.get("NACOS_CORE_STANDBY")):
            environment["NACOS_CORE_CLUSTER"] = ",".join(map(address, sorted({*found.numbers(), number})))
    return companion


def _is_member(data: Path) -> bool:
    """Return whether the data folder belongs to a member of a cluster. The node reports a damaged folder."""
    try:
        return bool(msgspec.json.decode((data / IDENTITY_FILE).read_bytes(), type=Identity).cluster_id)
    except FileNotFoundError:
        return False
    except (OSError, *DECODING_ERRORS):
        return True


def _reaches_all(node: Node) -> bool:
    """Return whether a node is a member with connections to all others in its site."""
    configuration, cluster = node.raft.machine.state.configuration, node.cluster
    if configuration is None or cluster is None:
        return False
    own_id = node.identity.node_id
    near_ids = configuration.ids_in(configuration.site_of(own_id))
    return all(each == own_id or cluster.is_connected(each) for each in near_ids)


def _set_aside(data: Path) -> str:
    """Move the files of a former member into a subfolder, and return a line that names it. Raise OSError on failure.

    They may be the last copy of the data, if the other volumes were lost meanwhile.
    """
    try:
        with write_folder(data, is_replacing=True) as folders:
            pass
    except NacosCoreError as error:
        raise OSError(HTTP.render(error)) from None
    return describe_old(data, folders.old)


class Pod:
    """Companion of a node in a pod. See ``cli.Companion`` and ``cli.Guide``."""

    def __init__(
        self, namespace: str, stateful_set: str, number: int, data: Path, service: str = "", domain: str = ""
    ) -> None:
        self.domain = domain or f"{service}.{namespace}.svc"
        """The end of the DNS names of all pods."""
        self._service = service
        self._namespace = namespace
        self._stateful_set = stateful_set
        self._number = number
        self._data = data
        self._refusal = ""
        """Why the last attempt to leave failed."""
        self._has_started = False

    async def guide(self, node: Node) -> None:
        """Find the other pods, and notice a removal. A removed member gets no instances, so its start would not end."""
        async with trio.open_nursery() as nursery:
            nursery.start_soon(self._return_if_removed, node)
            await self._find_pods(node)

    async def _find_pods(self, node: Node) -> None:
        """Ask the API server for the addresses of the pods while a member is missing.

        If all pods have new addresses, no member knows any of them, and DNS caches may not either.
        """
        pause_seconds, last_error = LOOKUP_SECONDS_MIN, ""
        while node.cluster is not None:
            await trio.sleep(pause_seconds)
            if _reaches_all(node):
                pause_seconds = LOOKUP_SECONDS_MIN
                continue
            pause_seconds = lengthen(pause_seconds, first=LOOKUP_SECONDS_MIN, most=LOOKUP_SECONDS_MAX, factor=1.2)
            try:
                pods = await trio.to_thread.run_sync(
                    load_pod_addresses, self._namespace, self._service, abandon_on_cancel=True
                )
            except OSError as error:
                if str(error) != last_error:
                    _logger.warning("cannot read the addresses of the pods, so DNS must find them: %s", error)
                last_error = str(error)
            else:
                for pod, ip in pods:
                    node.cluster.suggest_address(f"{pod}.{self.domain}", ip)

    async def accompany(self, node: Node) -> None:
        """Announce the stop at SIGUSR1, which preStop sends.

        The gRPC clients stay until SIGTERM. Before that, the Service could lead them back to this pod.
        """
        self._has_started = True
        with trio.open_signal_receiver(signal.SIGUSR1) as signals:
            async for _ in signals:
                node.standing.announce_stop()
                await self._hand_over(node)

    async def before_stop(self, node: Node) -> None:
        """Leave the cluster if the StatefulSet was scaled down."""
        try:
            found = await trio.to_thread.run_sync(load_stateful_set, self._namespace, self._stateful_set)
        except OSError as error:
            _logger.warning("this node stays a member, because the size of its StatefulSet is unknown: %s", error)
            return
        if not found.gives_up(self._number):
            return
        await node.drain()  # a removed member refuses its clients
        self._refusal = "no leader has answered"
        with trio.move_on_after(LEAVE_SECONDS) as limit:
            await self._hand_over(node)
            await self._leave(node, found)
        if limit.cancelled_caught:
            _logger.error(
                "this node could not leave its cluster within %d s and stays a member: %s. Scale up again until all "
                "pods are ready, or run `nacos-core cluster remove %s` while the cluster has a leader",
                LEAVE_SECONDS,
                self._refusal,
                node.identity.node_id,
            )

    async def _return_if_removed(self, node: Node) -> None:
        """Mark the folder of a removed member. Restart one that was removed while it was down: it is wanted again."""
        was_member = False
        while not node.raft.machine.state.is_removed:
            was_member = was_member or (self._has_started and bool(node.raft.leader_id))
            await trio.sleep(_REMOVAL_POLL_SECONDS)
        (self._data / LEFT_FILE).touch(mode=0o600)
        if not was_member:
            _logger.warning("this pod was removed from its cluster while it was down: it restarts as a new member")
            signal.raise_signal(signal.SIGTERM)

    async def _hand_over(self, node: Node) -> None:
        if node.cluster is None or not node.raft.is_leader or node.raft.machine.is_alone:
            return
        try:
            await node.cluster.hand_over("")
        except NacosCoreError as error:
            _logger.warning("cannot hand over the leadership: %s", error)

    async def _leave(self, node: Node, found: StatefulSet) -> None:
        """Remove this member. The result of a change precedes its commit, so only the leader's notice is certain."""
        own_id, state = node.identity.node_id, node.raft.machine.state
        while node.cluster is not None and state.configuration is not None and not state.is_removed:
            if state.configuration.voters == (own_id,):
                _logger.warning("this node is the last voter and stays a member")
                return
            # Surplus pods that are down cannot leave by themselves, and the smaller cluster may not survive them.
            surplus = self.find_surplus(state.configuration, own_id, found)
            down = [each for each in surplus if each != own_id and not node.cluster.is_connected(each)]
            try:
                await node.cluster.change_members(RemoveMember(down[0] if down else own_id))
            except NacosCoreError as error:
                self._refusal = str(error)
                _logger.debug("cannot leave yet: %s", error)
            await trio.sleep(RETRY_SECONDS)
        (self._data / LEFT_FILE).touch(mode=0o600)
        _logger.info("left the cluster, because StatefulSet %s was scaled down", self._stateful_set)

    def find_surplus(self, configuration: Configuration, own_id: str, found: StatefulSet) -> list[str]:
        """Return the ids of the members that are pods of this StatefulSet, and were scaled away."""
        name = re.compile(rf"{re.escape(self._stateful_set)}-(\d+)\.{re.escape(self.domain)}:\d+")
        far_ids = configuration.find_far(own_id)  # the other site may use the same names in its own Kubernetes
        near = (member for member in configuration.members if member.node_id not in far_ids)
        pods = ((member.node_id, name.fullmatch(member.address)) for member in near)
        return [node_id for node_id, pod in pods if pod is not None and found.gives_up(int(pod[1]))]
