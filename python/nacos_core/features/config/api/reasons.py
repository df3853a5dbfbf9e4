"""Chooses the secrets that are hidden in the reasons of one reporter."""

from functools import cached_property
from typing import Final

from nacos_core.common.names import Key
from nacos_core.domain.config.reports import REASON_CHARACTERS_MAX
from nacos_core.features.config.reasons import ReasonMasks
from nacos_core.features.config.receivers import find_served
from nacos_core.features.config.templates.value_uses import list_stored_references
from nacos_core.features.values.state import Value, Values
from nacos_core.server.authorization import ANY, may
from nacos_core.server.context import Context
from nacos_core.server.steps import Request

_OF_OTHER_VERSION: Final = "(hidden, because this version is not served and may have secrets)"


class ReasonFilter:
    """Hides the secrets of a namespace that the sender of a request gets. Others would let it test guesses."""

    def __init__(self, context: Context, request: Request, namespace: str) -> None:
        self._context, self._request, self._namespace = context, request, namespace

    def hide(self, key: Key, md5: str, reason: str) -> str:
        """Return the reason of a report on a configuration that the sender may read."""
        configs, values = self._context.hub.configs, self._context.state[Values]
        if not reason or not values.secret_texts(self._namespace):
            return reason
        if md5 not in find_served(configs, key):  # this member may not know its secrets yet
            return _OF_OTHER_VERSION
        formal = configs.get(*key)
        versions = [*(each.config for each in configs.grays(*key)), *([formal] if formal else [])]
        used = {it for each in versions for it in list_stored_references(key, each, formal.type if formal else "")}
        own = used - self._obtainable.keys()
        return (self._build_masks(own) if own else self._common_masks).hide(reason, REASON_CHARACTERS_MAX)

    def _build_masks(self, own: set[str]) -> ReasonMasks:
        """Return the masks for the obtainable secrets, and for those among the values of one configuration."""
        values = self._context.state[Values]
        secrets = [each for each in map(values.get, own) if each is not None and each.is_secret]
        tried = [each for each in values.list_tried() if each.reference in own or each.reference in self._obtainable]
        return ReasonMasks([*secrets, *self._obtainable.values()], tried, self._namespace)

    @cached_property
    def _common_masks(self) -> ReasonMasks:
        return self._build_masks(set())

    @cached_property
    def _obtainable(self) -> dict[str, Value]:
        """The secrets that the sender may reveal, or surely gets from some configuration."""
        context, request = self._context, self._request
        users_counts = context.hub.configs.count_users()

        def is_obtainable(secret: Value) -> bool:
            if all(may(context, request, it, "value", (secret.namespace, ANY, secret.name)) for it in ("r", "u")):
                return True
            namespaces = (secret.namespace, *secret.current.shared_with)
            reads_users = all(may(context, request, "r", "config", (each, ANY, ANY)) for each in namespaces)
            return reads_users and secret.reference in users_counts

        secrets = (each for each in context.state[Values] if each.is_secret and each.is_known_in(self._namespace))
        return {each.reference: each for each in secrets if is_obtainable(each)}
