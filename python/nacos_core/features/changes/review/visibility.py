"""Who may see a request, and each of its edits."""

from collections.abc import Callable
from typing import Literal

import msgspec

from nacos_core.common.names import Key
from nacos_core.features.changes.review.edits import Edit
from nacos_core.features.changes.review.resources import is_visible
from nacos_core.features.changes.review.state import Request


class Viewer(msgspec.Struct, frozen=True):
    """A user with its rights."""

    user: str | None
    may: Callable[[Literal["r", "w", "v"], Literal["config", "value"], Key], bool]
    is_administrator: bool
    reads_all: bool

    def may_see(self, request: Request) -> bool:
        """Return whether the user may see a request: all its edits, and a draft only as its author or administrator."""
        if request.stage == "draft" and self.user != request.author and not self.is_administrator:
            return False
        return all(map(self.may_view, find_own_edits(request, self.user)))

    def may_view(self, edit: Edit) -> bool:
        """Return whether the user may see an edit. The AI registry has no viewers, but private resources."""
        if not edit.resource_kind:
            return self.may_view_key(edit.key)
        return self.may("r", "config", edit.permission_key) and (self.reads_all or is_visible(edit, self.user or ""))

    def may_view_key(self, key: Key) -> bool:
        """Return whether the user may see a configuration, or the value whose key has no group."""
        if key[1]:
            return self.may("v", "config", key)
        value = key[0], "*", key[2]
        return self.may("v", "value", value) or self.may("w", "value", value)


def find_own_edits(request: Request, user: str | None) -> list[Edit]:
    """Return the edits that a user needs rights for. The author of a value needs none for its users."""
    return [each for each in request.edits if not (user == request.author and each.action == "value.fill")]
