"""The phrases from which rollouts build their reasons. The console translates them by their codes."""

from typing import Final

from nacos_core.features.changes.store.reasons import NO_REASON, Phrase, Reason

VERBATIM: Final = "text"
"""The code of words that no language changes, such as addresses, or that come from elsewhere, such as a refusal."""

PHRASES: Final = {
    "concerns-many": "this concerns {names} and {count} more",
    "concerns": "this concerns {names}",
    "untested": "no client listens, so it was applied without a test",
    "no-canary": "new listeners have had no canary",
    "skipped": "the steps before the last one were skipped, because each configuration has only one client or instance",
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
    "far-reach": "the step of {percent} % reaches {count} of {total} clients",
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
    "sync-undecided": "`sync` has neither applied nor rejected the new version",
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
"""The English text of each code. ``{plural}`` follows from ``{count}``.

``stored_reasons.py`` also finds these texts in the reasons of earlier releases. For that, longer phrases come before
their parts, and a new wording needs a new code.
"""


def say(code: str, **arguments: str | int) -> Reason:
    """Return the reason that consists of one phrase."""
    text = PHRASES[code].format(**arguments, plural="" if arguments.get("count") == 1 else "es")
    return Reason((Phrase(code, text, tuple((name, str(value)) for name, value in arguments.items())),))


def verbatim(text: str) -> Reason:
    """Return words that are not translated."""
    return Reason((Phrase(VERBATIM, text),))


def with_cause(reason: Reason, cause: Reason) -> Reason:
    """Return ``reason: cause``."""
    return reason + say("colon") + cause


def with_examples(reason: Reason, examples: str) -> Reason:
    """Return ``reason (examples)``."""
    return reason + verbatim(f" ({examples})")


def join_reasons(*reasons: Reason, separator: Reason | None = None) -> Reason:
    """Return the reasons that are not empty, with a semicolon or the ``separator`` between them."""
    joined = NO_REASON
    for each in filter(None, reasons):
        if joined:
            joined += separator or say("semicolon")
        joined += each
    return joined
