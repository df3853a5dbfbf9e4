"""A recording gives back the responses of Nacos as they were."""

import io
import zipfile
from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from support.nacos_target import Nacos


def test_redirect_has_its_location(nacos: Nacos) -> None:
    response = nacos.http.get(f"{nacos.url}/nacos")
    assert (response.status_code, response.headers["location"]) == (302, f"{nacos.url}/nacos/")


@pytest.mark.confirms("unknown-namespace")
def test_archive_and_grpc_answer_are_whole(nacos: Nacos) -> None:
    assert nacos.run("config", "set", "a", "名称", "--namespace", nacos.namespace).code == 0
    archive = nacos.http.get("v3/admin/cs/config/export", params={"namespaceId": nacos.namespace, "ids": ""})
    assert zipfile.ZipFile(io.BytesIO(archive.content)).read("DEFAULT_GROUP/a").decode() == "名称"
