"""Applications that register, subscribe and listen over gRPC."""

from collections.abc import Sequence
from contextlib import ExitStack
from typing import TYPE_CHECKING, Any

from support.wire import phrases
from support.wire.client import GrpcConnection

if TYPE_CHECKING:
    from support.node_process import NodeProcess


class Applications(ExitStack):
    """The applications of one namespace. They use the default group for services, and ``G`` for configurations."""

    def __init__(self, node: NodeProcess, token: str = "") -> None:
        super().__init__()
        self.namespace = phrases.unique("shop")
        self._node, self._headers = node, {"accessToken": token}

    def start(self, name: str, ip: str, *, calls: Sequence[str] = (), listens: Sequence[str] = ()) -> GrpcConnection:
        """Connect an application. It registers a service unless its name is empty."""
        client = self.enter_context(GrpcConnection(self._node.grpc_port))
        client.set_up(client_ip=ip, version="Nacos-Java-Client:v3.1.0")
        if name:
            self.send(client, "InstanceRequest", phrases.register(name, ip=ip))
        for each in calls:
            self.send(client, "SubscribeServiceRequest", phrases.subscribe(each))
        if listens:
            keys = [{"dataId": each, "group": "G", "tenant": self.namespace, "md5": ""} for each in listens]
            self.send(client, "ConfigBatchListenRequest", {"listen": True, "configListenContexts": keys})
        return client

    def send(self, client: GrpcConnection, kind: str, body: dict[str, Any]) -> None:
        place = {"namespace": self.namespace, "groupName": "DEFAULT_GROUP"} if "serviceName" in body else {}
        answer = client.call(kind, body | place, self._headers)
        assert answer.body["resultCode"] == 200, answer

    def page_of(self, service: str, tab: str) -> str:
        return f"service?namespace={self.namespace}&name={service}&tab={tab}"
