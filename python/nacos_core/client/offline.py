"""A client without any server, which reads a folder in the form of ``dev --seed`` (docs/reference/client.md)."""

import hashlib
import logging
import os
from functools import cache
from typing import TYPE_CHECKING, Any

import anyio
import msgspec

from nacos_core.client.errors import InvalidSettings, NotSupported, ServerRefused, Unreachable
from nacos_core.client.session import NO_HANDLER, GrpcResponse, Session
from nacos_core.common.names import Key, namespace_of
from nacos_core.config_folders.filling import fill
from nacos_core.config_folders.folder import SeedFolder
from nacos_core.config_folders.values import find_stand_in
from nacos_core.domain.config import rules
from nacos_core.errors import SettingsError
from nacos_core.formats.content_types import format_of, type_of_name

if TYPE_CHECKING:
    from nacos_core.client.administration.remote import Remote

_ABSENT = 300

_logger = logging.getLogger(__name__)


class OfflineSession(Session):
    """Answers reads from the files as they were at its start, and connects to nothing.

    Raises:
        SettingsError: the folder cannot be read, or lacks the namespace.
    """

    def __init__(self, folder: str | os.PathLike[str], **options: Any) -> None:
        super().__init__(**options, waits_for_server=False)
        self._seeds = SeedFolder(folder).read()
        if self._namespace not in (known := (namespace_of(""), *self._seeds.namespaces)):
            raise SettingsError(f"the folder {folder} has no namespace {self._namespace}, only {', '.join(known)}")
        self._reason = f"this client reads the offline folder {folder}, and uses no server"
        self._find_stand_in = cache(find_stand_in)  # it warns
        self.outages.close()  # so settings are stale
        _logger.warning("%s", self._reason)

    async def run(self) -> None:
        """Never connect."""
        await anyio.sleep_forever()

    @property
    def remote(self) -> Remote:
        """Raise ``Unreachable``."""
        raise Unreachable(self._reason)

    async def announces(self, ability: str) -> bool:
        """Return False."""
        return False

    async def request[Response: GrpcResponse](
        self, type: str, fields: object, response_type: type[Response], **options: Any
    ) -> Response:
        """Answer a read. Any other request fails at once, as with a server that is down."""
        self._check_usable()
        await anyio.lowlevel.checkpoint()
        return msgspec.convert(self._answer(type, msgspec.to_builtins(fields)), response_type)

    def _answer(self, type: str, fields: dict[str, Any]) -> dict[str, object]:
        match type:
            case "ConfigQueryRequest":
                return self._read_config((self._namespace, fields["group"], fields["dataId"]))
            case "ConfigBatchListenRequest":
                return {}
            case "ServiceQueryRequest" | "SubscribeServiceRequest":
                return {"serviceInfo": self._read_service(fields)}
            case "ServiceListRequest":
                names = sorted(
                    key[2] for key in self._seeds.services if key[:2] == (self._namespace, fields["groupName"])
                )
                start = (fields["pageNo"] - 1) * fields["pageSize"]
                return {"count": len(names), "serviceNames": names[start : start + fields["pageSize"]]}
            case "NamingFuzzyWatchRequest":  # the client lists the services instead
                raise ServerRefused(self._reason, NO_HANDLER)
            case "LockOperationRequest":  # a lock would wait for a server without end
                raise NotSupported(f"there are no locks: {self._reason}")
        raise Unreachable(self._reason)

    def _read_config(self, key: Key) -> dict[str, object]:
        if (config := self._seeds.configs.get(key)) is None:
            raise ServerRefused(self._reason, _ABSENT)
        type, content = rules.known_type(config.type or type_of_name(key[2])), config.content
        if rules.read_values(config.values):
            try:
                content = fill(content, format_of(key[2], type), self._find_value)
            except ValueError as error:
                raise InvalidSettings(f"cannot fill in the template {key[2]}: {error}") from None
        md5 = hashlib.md5(content.encode(), usedforsecurity=False).hexdigest()
        return {"content": content, "contentType": type, "md5": md5, "encryptedDataKey": config.encrypted_data_key}

    def _find_value(self, namespace: str, name: str) -> tuple[str, bool]:
        namespace = namespace or self._namespace
        value = self._seeds.values.get((namespace, name))
        if value is None or self._namespace not in (namespace, *value.shared_with):
            lack = f"the folder has no value {namespace}/{name} for the namespace {self._namespace}"
            raise ValueError(f"{lack}: add it to values.yaml, a secret as `{name}: {{secret: true}}`")
        return self._find_stand_in(name) if value.text is None else value.text, value.is_secret

    def _read_service(self, fields: dict[str, Any]) -> dict[str, object]:
        group, name, clusters = fields["groupName"], fields["serviceName"], fields.get("cluster", "")
        wanted = {each.strip() for each in clusters.split(",")} - {""}
        hosts = [
            each
            for each in self._seeds.services.get((self._namespace, group, name), ())
            if each.enabled
            and (each.healthy or not fields.get("healthyOnly"))
            and (each.cluster in wanted or not wanted)
        ]
        listed = {"name": name, "groupName": group, "clusters": clusters, "lastRefTime": 0}
        return listed | {"hosts": msgspec.to_builtins(hosts)}
