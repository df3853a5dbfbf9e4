"""The checks of ``doctor`` for the namespace of a client, and for listeners in a wrong one."""

from collections.abc import Sequence
from typing import Final

from nacos_core.client.administration.namespaces import Namespaces
from nacos_core.client.administration.places import Places
from nacos_core.client.administration.remote import Remote
from nacos_core.client.diagnosis import Finding, Outcome
from nacos_core.client.errors import NotFound
from nacos_core.common.names import DEFAULT_NAMESPACE
from nacos_core.common.wording import action
from nacos_core.errors import NacosCoreError

_REQUIRED: Final = ("HTTP", "ready", "login")


def can_be_asked(findings: Sequence[Finding]) -> bool:
    """Return whether the server of these findings answers requests of administration."""
    return not any(each.outcome == "problem" and each.check in _REQUIRED for each in findings)


async def check_namespace(remote: Remote) -> list[Finding]:
    """Return the findings. Listeners are never a problem, because a name may be missing on purpose."""
    findings = []
    if remote.namespace != DEFAULT_NAMESPACE:
        outcome, text = await _judge(remote)
        findings.append(Finding(check="namespace", outcome=outcome, text=text))
    try:
        texts = await Places(remote).explain_listeners()
    except NacosCoreError as error:
        texts = [f"not checked: {error}"]
    return findings + [Finding(check="listeners", outcome="note", text=each) for each in texts]


async def _judge(remote: Remote) -> tuple[Outcome, str]:
    namespace, places = remote.namespace, Places(remote)
    try:
        await Namespaces(remote).get(namespace)
    except NotFound as error:
        if await places.is_denied():
            return "problem", f"this user has no permission in {namespace}: correct the id, or give the user one"
        if await places.is_used():
            add = remote.reader.mention(action("namespace add", namespace))
            return "note", f"{error}: it is in use, but {add} has not created it"
        return (
            "problem",
            f"{error} (clients name its id, which {remote.reader.mention(action('namespace list'))} shows)",
        )
    except NacosCoreError as error:
        return "note", f"{namespace} was not checked: {error}"
    return "ok", f"{namespace} exists"
