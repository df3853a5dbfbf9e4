"""Names that several features share."""

from typing import Final, TypeAlias

Key: TypeAlias = tuple[str, str, str]
"""Namespace, group and name of a configuration or a service. An AI resource has its kind in place of the group."""

DEFAULT_NAMESPACE: Final = "public"
DEFAULT_GROUP: Final = "DEFAULT_GROUP"
INTERACTIVE_LABEL: Final = "interactive"
"""With the value ``true``, it marks the connection of a person. Such a client decides no rollout."""
RECEIPT_HEADER: Final = "nacos-receipt"
"""Asks what a write has done. A number is the time in ms for which its answer may wait for warnings."""
ERROR_HEADER: Final = "nacos-error"
"""Asks for the ``wire_kind`` and the ``diagnostic`` of an error, and carries the first in an HTTP response."""
CONFIRM_HEADER: Final = "nacos-confirm"
"""Asks that the handler of an HTTP request runs only after the leader has confirmed the data of the member."""
UNCONFIRMED_KIND: Final = "unconfirmed"
"""In ``ERROR_HEADER``: no leader has done so."""
KEEP_BASE_HEADER: Final = "nacos-keep-base"
"""Asks that a ``casMd5`` fails after a removal too, and that its refusal names the other change."""
REQUEST_ID_HEADER: Final = "nacos-request-id"
"""A random text that is the same for all attempts of a write. In the response to a check of liveness, it says that the
cluster applies such a write only once."""
REQUEST_IDS_ABILITY: Final = "requestIds"
RETRY_HEADER: Final = "nacos-retry"
"""Marks a further attempt over gRPC. A member with that ability refuses it until its upgrade is finished."""
SEEN_HEADER: Final = "nacos-seen"
TYPED_HEADER: Final = "nacos-typed"
FORCE_HEADER: Final = "nacos-force"
"""Confirms the objections to a write: ``true`` for all, or codes with commas (reference/objections.md)."""
REFUSED: Final = "Code: 403, Message: authorization failed!"
"""Start of every refusal for lack of a right."""
ADMINISTRATOR_ROLE: Final = "ROLE_ADMIN"
"""Role of administrators. The first one, ``nacos``, always has it."""
READER_ROLE: Final = "ROLE_READ_ALL"
"""Role of users who may read everything, also what only administrators can read otherwise, and change nothing."""


def namespace_of(tenant: str | None) -> str:
    """Return the namespace of a tenant. None, blank and ``public`` are the same namespace."""
    return (tenant or "").strip() or DEFAULT_NAMESPACE
