"""``client.namespaces``."""

from collections.abc import Sequence
from contextlib import suppress
from typing import Final

from nacos_core.client.administration.remote import PROTECTIONS_PATH, Remote
from nacos_core.client.answers import decode
from nacos_core.client.errors import NoSuchRoute, NotFound, ServerRefused
from nacos_core.common.blocking_methods import FoundPart, blocking, blocking_items
from nacos_core.common.items import one_page
from nacos_core.common.names import DEFAULT_NAMESPACE, namespace_of
from nacos_core.common.suggestions import explain_unknown_namespace
from nacos_core.common.wording import Message, Parameter, action, join
from nacos_core.errors import AlreadyExists, NacosCoreError
from nacos_core.results.namespaces import NamespaceDetail, ProtectedNamespace

_PATH: Final = "/nacos/v3/admin/core/namespace"
_EXISTS: Final = 22002


class Namespaces:
    """The namespaces of the cluster."""

    def __init__(self, remote: Remote) -> None:
        self._remote = remote

    @one_page
    async def list(self) -> Sequence[NamespaceDetail]:
        """Iterate over the namespaces that were created."""
        return await _load(self._remote)

    async def get(self, id: str) -> NamespaceDetail:
        """Return a namespace. Raise ``NotFound`` if nobody has created it."""
        lack = "this server cannot list its namespaces: it is older than Nacos 3"
        known = await _load(self._remote.lacking(lack))
        return _choose(known, namespace_of(id))

    async def create(self, id: str, *, name: str = "", description: str = "") -> None:
        """Create a namespace. Its name is for people; the default is the id. Raise ``AlreadyExists`` if it exists."""
        try:
            await self._remote.send("POST", _PATH, namespaceId=id, namespaceName=name or id, namespaceDesc=description)
        except ServerRefused as error:
            if error.code == _EXISTS:
                raise AlreadyExists(str(error), error.code) from None
            raise

    async def remove(self, id: str, *, force: bool = False) -> None:
        """Remove an empty namespace. With ``force`` it may have configurations and values, which stay."""
        found = _choose([each async for each in self.list()], id)
        contents: list[Message] = [f"{found.config_count} configurations"] if found.config_count else []
        if found.has_values:
            contents.append(t"values or secrets ({action('value list', namespace=id)})")
        if contents and not force:
            remedy = t"remove them, or use {Parameter('force', True)} to keep them"
            raise ServerRefused(t"{id} has {join(' and ', contents)}: {remedy}")
        await self._remote.send("DELETE", _PATH, namespaceId=id)

    @one_page
    async def protections(self) -> Sequence[ProtectedNamespace]:
        """Iterate over the namespaces whose changes need a review. Nacos has none."""
        with suppress(NoSuchRoute):
            return decode(
                await self._remote.admin.request("GET", f"{PROTECTIONS_PATH}/list", {}), list[ProtectedNamespace]
            )
        return []

    async def protect(
        self,
        id: str,
        *,
        exempt_roles: Sequence[str] | None = None,
        exempt_groups: Sequence[str] | None = None,
        ai: bool | None = None,
    ) -> ProtectedNamespace:
        """Demand a second person's approval for the changes of a namespace. None keeps a setting as it is.

        Args:
            exempt_roles, exempt_groups: these write, or are written, without a review.
            ai: protect the whole AI registry, and not only its public prompts.
        """
        exempt = {"exemptRoles": exempt_roles, "exemptGroups": exempt_groups}
        await self._remote.send("PUT", PROTECTIONS_PATH, namespaceId=id, aiRegistry=ai, **exempt)
        found = [each async for each in self.protections() if each.namespace == namespace_of(id)]
        if not found:
            raise ServerRefused(f"the protection of {id} was accepted, but the server does not list it")
        return found[0]

    async def unprotect(self, id: str) -> None:
        """Allow direct changes again."""
        if not await self._remote.send("DELETE", PROTECTIONS_PATH, namespaceId=id):
            raise NotFound(f"{id} is not protected")


async def _load(remote: Remote) -> list[NamespaceDetail]:
    listed = await remote.send("GET", f"{_PATH}/list")
    return decode([{"namespaceDesc": None} | each for each in listed], list[NamespaceDetail])  # Nacos may omit it


def _choose(known: list[NamespaceDetail], id: str) -> NamespaceDetail:
    for each in known:
        if each.id == id:
            return each
    raise NotFound(explain_unknown_namespace(id, {namespace_of(it.id): it.name for it in known}))


async def explain_missing(remote: Remote, namespace: str) -> str:
    """Return a text if a namespace does not exist; an empty one if it exists, or if that is unknown."""
    try:
        if namespace_of(namespace) != DEFAULT_NAMESPACE:
            await Namespaces(remote).get(namespace)
    except NacosCoreError as error:
        return str(error) if isinstance(error, NotFound) else ""
    return ""


class BlockingNamespaces(FoundPart[Namespaces]):
    """The methods of ``Namespaces`` for any thread."""

    list = blocking_items(Namespaces.list)
    get = blocking(Namespaces.get)
    create = blocking(Namespaces.create)
    remove = blocking(Namespaces.remove)
    protections = blocking_items(Namespaces.protections)
    protect = blocking(Namespaces.protect)
    unprotect = blocking(Namespaces.unprotect)
