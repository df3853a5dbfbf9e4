"""Commands that publish and remove configurations, for HTTP and gRPC.

The parameters of beta and tag releases, and those of our own gray releases, turn a publication into a gray release
(docs/reference/rollouts.md).
"""

import msgspec

from nacos_core._core import GrpcRequest, HttpRequest
from nacos_core.domain.config.contents import NO_CONTENT_MD5
from nacos_core.domain.config.gray_terms import Terms, tag_name
from nacos_core.features.config import gray
from nacos_core.features.config.commands import PublishConfig, RemoveConfig
from nacos_core.features.config.gray_commands import PublishGray, RemoveGray
from nacos_core.features.config.service import ConfigCommands
from nacos_core.server.authorization import check
from nacos_core.server.context import Context


def admit_publication(
    context: Context, request: HttpRequest | GrpcRequest, command: PublishConfig, terms: Terms | None
) -> PublishConfig | PublishGray:
    """Check the user's right to a publication. Return it, or the gray release that gives its content to some clients.

    A gray release has the type of the formal version unless the request names one, and is checked against that.

    Args:
        terms: name and rule of the gray release; None publishes to all clients.

    Raises:
        GrayRefused: the gray release is not valid.
        Denied: the user lacks the permission.
    """
    own_key = command.namespace, command.group, command.data_id
    check(context, request, "w", "config", own_key)
    if command.cas_md5 and command.cas_md5 != NO_CONTENT_MD5:
        check(context, request, "r", "config", own_key)  # the result confirms or refutes a guess of the content
    if terms is None:
        return command
    # Clients send the type text if the program names none. As for the formal version, a schema then keeps its type.
    if kept := context.hub.configs.kept_schema(*own_key, command.type):
        command = msgspec.structs.replace(command, type=kept[0])
    return gray.build_publish_gray(command, terms)


def build_remove_command(
    context: Context,
    request: HttpRequest | GrpcRequest,
    key: tuple[str | None, str, str],
    tag: str,
    user: str | None,
    message: str = "",
) -> RemoveConfig | RemoveGray:
    """Return the command that removes a configuration, or its release for a tag.

    Raises:
        ParameterRefused, ConfigRefused: a name is not valid.
        Denied: the user lacks the permission.
    """
    command = context.own(ConfigCommands).build_remove(
        *key, source_user=user, source_ip=request.client_ip, message=message
    )
    own_key = command.namespace, command.group, command.data_id
    check(context, request, "w", "config", own_key)
    if not tag:
        return command
    return RemoveGray(*own_key, name=tag_name(tag), source_user=user, source_ip=request.client_ip, message=message)
