"""Builds the command of a gray release, and refuses parameters that start none (docs/reference/rollouts.md)."""

from typing import Final

from nacos_core.domain.config.attributes import Omitted
from nacos_core.domain.config.gray_terms import Get, GrayRefused, Terms
from nacos_core.features.config.commands import PublishConfig
from nacos_core.features.config.gray_commands import PublishGray, PublishGrayTemplate
from nacos_core.formats.content_types import DEFAULT_TYPE

PARAMETERS: Final = (
    *("grayName", "grayPriority", "grayLabels", "grayPercent"),
    *("grayType", "grayVersion", "grayRuleExp", "grayMatchRuleExp"),
)
"""Parameters of gray releases, of this server and of Nacos."""


def refuse_own_rules(get: Get) -> None:
    """Raise ``GrayRefused`` if a request has a rule that its API does not know. All clients would get its content."""
    for name in ("grayLabels", "grayPercent"):
        if get(name):
            raise GrayRefused(f"Parameter '{name}' is not supported here: use POST /nacos/v3/admin/cs/config.")


def find_parameter(get: Get) -> str | None:
    """Return the name of a parameter of gray releases in a request. Values that SDKs send by default do not count."""
    return next((name for name in PARAMETERS if get(name) and (name, get(name)) != ("grayPriority", "0")), None)


def refuse_unused(terms: Terms | None, get: Get) -> None:
    """Raise ``GrayRefused`` if a request has parameters of a gray release, but all clients would get its content."""
    if terms is None and (name := find_parameter(get)):
        raise GrayRefused(
            f"Parameter '{name}' starts no gray release: use betaIps or tag, or grayLabels or grayPercent with "
            "POST /nacos/v3/admin/cs/config. Rules of the type tagv2 go to POST /nacos/v3/admin/cs/config/gray."
        )


def build_publish_gray(command: PublishConfig, terms: Terms) -> PublishGray:
    """Build the command that publishes the content of ``command`` as a gray release.

    Raises:
        GrayRefused: ``command`` is create-only, which gray releases do not support.
    """
    if command.create_only:
        raise GrayRefused("createOnly is not supported for gray releases.")
    kind = PublishGrayTemplate if command.values else PublishGray
    return kind(
        command.namespace,
        command.group,
        command.data_id,
        name=terms.name,
        priority=terms.priority,
        kind=terms.kind,
        rule=terms.rule,
        content=command.content,
        # The default type becomes the type of the formal version when the command is applied.
        type="" if command.omitted & Omitted.TYPE and command.type == DEFAULT_TYPE else command.type,
        cas_md5=command.cas_md5,
        encrypted_data_key=command.encrypted_data_key,
        application=command.application,
        source_user=command.source_user,
        source_ip=command.source_ip,
        message=command.message,
    )
