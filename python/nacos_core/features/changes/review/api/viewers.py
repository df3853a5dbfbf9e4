"""The rights of a user to see requests."""

from functools import partial

from nacos_core.features.changes.review.visibility import Viewer
from nacos_core.server.authorization import is_administrator, may, may_read_all
from nacos_core.server.context import Context, Request


def build_viewer(context: Context, request: Request) -> Viewer:
    """Return the viewer for the user of a request."""
    rights = partial(may, context, request)
    return Viewer(request.user, rights, is_administrator(context, request), may_read_all(context, request))
