"""The form in which the core and Python exchange the notes for the access report."""

from typing import NamedTuple


class Subject(NamedTuple):
    """A client with one of its needs. The core stores these texts in this order, and also notes permissions so."""

    application: str = ""
    address: str = ""
    user: str = ""
    action: str = ""
    """Of a missing permission. It is empty for any other need."""
    kind: str = ""
    """The type of the resource of a permission, or else the kind of the need, such as ``dns``."""
    namespace: str = ""
    group: str = ""
    """For the kind ``role`` the missing role, and for ``input`` the reason of the refusal."""
    name: str = ""
    """Of the resource. A need without a kind is described here."""
