"""The codes and arguments of the reason of a rollout, for programs and for the translations of the console.

The log and the snapshots have each reason as an English sentence, which members of released versions write and show. So
the codes are found when an answer is made. The tests of rollouts check that no part of a reason is without a code.
"""

import re
from functools import cache
from string import Formatter
from typing import Final

from nacos_core.results.rollouts import ReasonPart

PHRASES: Final = {
    "concerns-many": "this concerns {names} and {count} more",
    "concerns": "this concerns {names}",
    "untested": "no client listens, so it was applied without a test",
    "no-canary": "new listeners have had no canary",
    "passed": "all steps have passed",
    "allowed": "a person allowed the end without evidence",
    "paused": "a person paused it",
    "aborted": "a person aborted it",
    "paused-by": "{user} paused it",
    "aborted-by": "{user} aborted it",
    "removed": "somebody removed the configuration",
    "published": "somebody published the new version to all clients",
    "replaced": "somebody published another version, which all clients get instead",
    "value-used": "somebody made {name} refer to one of its values",
    "value-changed": "somebody changed the value {name}",
    "changed": "somebody changed {name}",
    "other-release-ended": "somebody stopped or replaced the gray release rollout of {name}",
    "release-stopped": "somebody stopped the gray release rollout",
    "release-replaced": "somebody replaced the gray release rollout",
    "release-unwatched": "it stays, and nothing watches it",
    "step-refused": "the next step cannot be published",
    "end-refused": "the new version cannot become the formal one",
    "held": "held since a forced promotion: abort it, or release it with",
    "restored": "this cluster is a restored copy, so it watches no client and takes no step until",
    "member-silent": "the member {member} does not answer, so its clients are unknown",
    "member-interrupted": "a member was interrupted, so the step is watched again",
    "not-returned": "{count} addresses have not returned after a member was interrupted",
    "member-unsteady": "a member keeps interrupting its clients",
    "unclear-again": "no clear result, so the step is watched again",
    "unclear": "no clear result",
    "step-empty": "no client of this step listens",
    "no-listener": "no client listens to the configuration and has its version",
    "too-many-clients": "the step of {percent} % would reach {count} of {total} clients",
    "shared-addresses": ", because they share addresses",
    "inseparable": "the steps cannot reach different clients",
    "too-many-addresses": "the step of {percent} % would reach {count} of {total} addresses",
    "in-step": "in the step of {percent} %, ",
    "interrupted": "{count} of {total} addresses disconnected and returned",
    "gone": "{count} of {total} addresses disconnected",
    "unhealthy": "{count} of {total} addresses lost healthy instances",
    "behind": "{count} of {total} addresses did not receive the new version",
    "others": "{count} of {total} others had troubles",
    "rejected": "{count} address{plural} rejected the new version",
    "not-listening": "{count} address{plural} read the new version without listening",
    "crashing": "clients at {count} address{plural} keep ending after they have read the new version",
    "check-bad-before": "a check is not good before the change, so it cannot judge the new version",
    "check-unwatched": "it is good, but no watched client has the new version",
    "check-unsteady": "a check has failed for a while",
    "check-never-passed": "it had not passed before the change either",
    "fails-on": " fails on {count} of {total} instances",
    "unreadable-on": " cannot be read on {count} of {total} instances",
    "no-instance": " has no instance to probe",
    "unread": " was not read yet",
    "unreadable": " cannot be read",
    "fails": " fails:",
    "health-path": "the health path",
    "prometheus": "the Prometheus query",
    "url": "the URL",
    "status": "it answers with status {status}",
    "redirect": ", and redirects are not followed",
    "timeout": "it does not answer within {seconds} s",
    "no-connection": "no connection",
    "connection-refused": "it is refused",
    "connection-timeout": "it is not accepted in time",
    "unreachable": "the address cannot be reached",
    "tls": "TLS has failed",
    "request-failed": "the request has failed",
    "unknown-host": "the host {host} is not found",
    "forbidden": "{option} does not allow it",
    "forbidden-host": "{option} does not allow {host} ({detail})",
    "no-networks": "{option} lists no network: give every member the networks of the receivers",
    "query-refused": "Prometheus refuses the query",
    "query-answer": "the answer is too long, or no result of an instant query",
    "query-partial": "the answer is partial: run the query to see its warnings",
    "query-empty": "the result is empty",
    "query-not-boolean": "the result is neither 0 nor 1: compare with `bool`",
    "query-zero": "the result is 0",
    "colon": ": ",
    "semicolon": "; ",
}
"""Longer phrases come before their parts."""

_ARGUMENTS: Final = {
    "names": "[^;]+",
    "name": r"[^\s;]+",
    "user": "^.+",
    "member": ".+?",
    "host": r"\S+",
    "option": r"--[\w-]+",
    "detail": ".*?",
    "plural": "(?:es)?",
}
"""All others are numbers."""


def split_reason(reason: str) -> list[ReasonPart]:
    """Return the phrases of a reason. What lies between them, such as the text of a refusal, has the code ``text``."""
    if not reason:
        return []
    parts, end = [], 0
    for found in _compile_all().finditer(reason):
        code = list(PHRASES)[int((found.lastgroup or "").removeprefix("_"))]
        arguments = {name.partition("_")[0]: text for name, text in found.groupdict().items() if text}
        if between := reason[end : found.start()]:
            parts.append(ReasonPart("text", {"text": between}))
        parts.append(ReasonPart(code, {name: text for name, text in arguments.items() if name not in ("", "plural")}))
        end = found.end()
    return [*parts, ReasonPart("text", {"text": reason[end:]})] if reason[end:] else parts


@cache
def _compile_all() -> re.Pattern[str]:
    """Return one pattern, in which the phrase with the number 7 is the group ``_7``, and its count ``count_7``."""
    patterns = []
    for number, phrase in enumerate(PHRASES.values()):
        pattern = ""
        for text, name, _, _ in Formatter().parse(phrase):
            pattern += re.escape(text) + (f"(?P<{name}_{number}>{_ARGUMENTS.get(name, '[0-9]{1,12}')})" if name else "")
        patterns.append(f"(?P<_{number}>{pattern})")
    return re.compile("|".join(patterns))
