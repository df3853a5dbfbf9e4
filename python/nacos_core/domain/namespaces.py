"""Rules for the names of namespaces, with the error texts of Nacos (protocol/semantics.md section 5)."""

import re
from typing import Final

from nacos_core.common.diagnostics import refusal
from nacos_core.common.names import DEFAULT_NAMESPACE
from nacos_core.common.optional_core import find_key_error
from nacos_core.errors import Coded, InvalidParameter, ParameterRefused

NAMESPACE_NAME_CHARACTERS_MAX: Final = 256
NAMESPACE_DESCRIPTION_CHARACTERS_MAX: Final = 256


DEFAULT_DESCRIPTION: Final = "Default Namespace"


class NamespaceRefused(InvalidParameter, Coded):
    """An id, name or description is invalid, or the namespace is protected."""

    status, code = 400, (22000, "illegal namespace")


class NamespaceExists(InvalidParameter, Coded):
    """The id of a new namespace is taken."""

    status, code = 400, (22002, "namespace already exist")


class NamespaceAbsent(InvalidParameter, Coded):
    """There is no namespace with this id."""

    status, code = 404, (22001, "namespace not exist")


_is_name = re.compile(r"[^@#$%^&*]+").fullmatch


def exists(namespace: str) -> NamespaceExists:
    """Build the error for an id that is taken."""
    default = "is default namespace id and " if namespace == DEFAULT_NAMESPACE else ""
    return NamespaceExists(refusal("name-taken", f"namespaceId [{namespace}] {default}already exist."))


def absent(namespace: str) -> NamespaceAbsent:
    """Build the error for an unknown id."""
    return NamespaceAbsent(f"namespaceId [ {namespace} ] not exist")


def filter_names(namespace: str, name: str) -> None:
    """Raise ``ParameterRefused`` for an invalid id or name, as the parameter filter of the console of Nacos does."""
    if namespace and (refusal := find_key_error(namespace, "", "")):
        raise ParameterRefused(*refusal)
    if name and not _is_name(name):
        raise ParameterRefused("Param 'namespaceShowName' is illegal, the name must not contain @ # $ % ^ & or *.")


def check_id(namespace: str) -> None:
    """Raise ``NamespaceRefused`` for an id that is too long or has illegal characters."""
    if find_key_error(namespace, "", "") is None:
        return
    from nacos_core._core import NAMESPACE_CHARACTERS_MAX  # only the core finds errors

    if find_key_error(namespace[:NAMESPACE_CHARACTERS_MAX], "", ""):
        raise NamespaceRefused(
            refusal("id-unfit", f"namespaceId [{namespace}] mismatch the pattern", count=NAMESPACE_CHARACTERS_MAX)
        )
    raise NamespaceRefused(
        refusal("id-unfit", f"too long namespaceId, over {NAMESPACE_CHARACTERS_MAX}", count=NAMESPACE_CHARACTERS_MAX)
    )


def check_texts(name: str, description: str | None) -> None:
    """Raise ``NamespaceRefused`` for an invalid name, or a description that is too long."""
    if not _is_name(name):
        raise NamespaceRefused(f"namespaceName [{name}] contains illegal char")
    if len(name) > NAMESPACE_NAME_CHARACTERS_MAX:
        raise NamespaceRefused(
            refusal(
                "too-long",
                f"too long namespaceName, over {NAMESPACE_NAME_CHARACTERS_MAX}",
                count=NAMESPACE_NAME_CHARACTERS_MAX,
            )
        )
    if description is not None and len(description) > NAMESPACE_DESCRIPTION_CHARACTERS_MAX:
        raise NamespaceRefused(
            refusal(
                "too-long",
                f"too long namespaceDesc, over {NAMESPACE_DESCRIPTION_CHARACTERS_MAX}",
                count=NAMESPACE_DESCRIPTION_CHARACTERS_MAX,
            )
        )


def check_not_default(namespace: str) -> None:
    """Raise ``NamespaceRefused`` for the default namespace, which cannot be changed."""
    if namespace == DEFAULT_NAMESPACE:
        raise NamespaceRefused(
            refusal("name-taken", f"namespaceId [{namespace}] is default namespace id and can not be changed.")
        )
