"""One API everywhere: nodes and clients return the same objects, and every public name has its documentation."""

import inspect
import re
import subprocess
import sys

import msgspec

import nacos_core
from nacos_core.client import Config
from support import stopped
from support.patience import PATIENCE_S


async def test_node_and_client_return_equal_configs() -> None:
    async with nacos_core.open_node() as node, nacos_core.open_client(node.address, namespace="dev") as client:
        await client.config.publish("app.yaml", "greeting: grüß dich", encrypted_data_key="a key")
        known, read = node.config.get("app.yaml", namespace="dev"), await client.config.get("app.yaml")
        assert known is not None
        assert read is not None
        fields = {"text", *(field.name for field in msgspec.structs.fields(Config))}
        assert {name for name in fields if getattr(known, name) != getattr(read, name)} == {"content"}
        assert (known.content.decode(), read.content) == (read.text, read.text)
        assert repr(known) == repr(read)
        assert repr(read) == (
            f"Config(data_id='app.yaml', group='DEFAULT_GROUP', namespace='dev', type='yaml', md5='{read.md5}')"
        )


async def test_node_and_client_return_equal_services() -> None:
    async with nacos_core.open_node() as node, nacos_core.open_client(node.address) as client:
        await client.naming.register("orders", "10.0.0.1", 80, weight=2.0, metadata={"user.password": "a secret"})
        known, read = node.naming.list("orders"), await client.naming.list("orders")
        assert msgspec.structs.replace(known, last_ref_time=read.last_ref_time) == read  # it is a time
        assert type(known) is type(read) is nacos_core.client.Service
        assert repr(read) == "Service(name='orders', group='DEFAULT_GROUP', hosts=<1 instances>)"
        assert repr(read.hosts[0]) == "Instance(ip='10.0.0.1', port=80, weight=2.0)"
        assert node.naming.services() == await client.naming.services()


def test_representations_name_the_object() -> None:
    with stopped.server() as server, nacos_core.connect(server.address, namespace="dev") as client:
        client.config.publish("a", "a secret")
        assert repr(client) == f"<nacos_core.BlockingClient namespace='dev' server='{server.url}'>"
        assert repr(client.config) == "<nacos_core.client.blocking.BlockingConfigClient namespace='dev'>"
        with client.config.watch("a") as changes:
            assert "Changes of <LatestValue Config(data_id='a', group='DEFAULT_GROUP'" in repr(changes)
            assert "secret" not in repr(changes)


def test_module_documentation_names_everything_public() -> None:
    summary = set(re.findall(r"\w+", inspect.getdoc(nacos_core) or ""))
    assert set(nacos_core.__all__) - summary == {"__version__"}
    assert {name for name in dir(nacos_core) if not name.startswith("__")} == {*nacos_core.__all__} - {"__version__"}
    assert [name for name in nacos_core.__all__ if getattr(nacos_core, name) is None] == []


def test_import_loads_no_client_and_no_node() -> None:
    program = "import sys, nacos_core; print([name for name in sys.modules if name.startswith('nacos_core.')])"
    assert subprocess.check_output([sys.executable, "-c", program], text=True, timeout=PATIENCE_S) == "[]\n"


def test_client_does_not_load_the_core() -> None:
    program = "import sys, nacos_core; nacos_core.connect; print('nacos_core._core' in sys.modules)"
    assert subprocess.check_output([sys.executable, "-c", program], text=True, timeout=PATIENCE_S) == "False\n"


def test_import_adds_no_finder_to_the_program() -> None:
    assert [each for each in sys.meta_path if type(each).__module__.startswith("nacos_core")] == []
