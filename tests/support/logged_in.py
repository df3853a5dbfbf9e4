"""An application that keeps its token after a refusal, as most official clients do."""

from support.accounts import AUTH, log_in
from support.wire import phrases
from support.wire.client import GrpcConnection, call_http


class Application(GrpcConnection):
    """A listener of the configuration `a`."""

    def __init__(self, node, name, user, password):
        super().__init__(node.grpc_port)
        self.node, self.token = node, log_in(node.port, user, password)
        self.set_up(labels={"AppName": name})
        assert self.is_served()

    def is_served(self, **headers):
        """Listen again, and return whether that is accepted."""
        answer = self.call(
            "ConfigBatchListenRequest", phrases.listen(("a", "")), headers or {"accessToken": self.token}
        )
        assert answer.body["errorCode"] in (0, 403), answer
        return not answer.body["errorCode"]


def accepts(node, token="", **query):
    """Return whether a node serves an application over HTTP."""
    status = call_http(
        node.port, "GET", "/nacos/v1/ns/instance/list", {"serviceName": "a", "accessToken": token} | query
    ).status
    assert status in (200, 403)
    return status == 200


def try_login(node, user, password):
    return call_http(node.port, "POST", f"{AUTH}/user/login", form={"username": user, "password": password})
