"""Writes the parts of the reference that follow from the code. They stand below a mark, at the end of their pages."""

from __future__ import annotations

from fnmatch import fnmatch
from itertools import groupby
from pathlib import Path
from typing import TYPE_CHECKING

from reference import arguments
from reference.commands import list_commands
from reference.limits import list_limits
from reference.metrics import list_metrics

from nacos_core.domain.releases import FIRST_EXPLICIT_VERSION, RELEASES
from nacos_core.features.accounts.commands import BindRole, CreateUser, PermitRole
from nacos_core.features.config.commands import PublishConfig, RemoveConfig
from nacos_core.features.config.gray_commands import PublishGray
from nacos_core.features.config.transactions import Transaction
from nacos_core.features.locks.commands import ReleaseLock
from nacos_core.features.naming.commands import ChangeMetadata, RegisterPersistent
from nacos_core.features.naming.nearest import SetNearest
from nacos_core.features.review.commands.guarded import Guarded
from nacos_core.features.rollouts.commands import BeginRound, DecideWithEvidence, NoteRollout
from nacos_core.features.rollouts.evidence import Evidence, Verdict
from nacos_core.features.rollouts.reasons import say
from nacos_core.features.rollouts.state import Baseline, Tally
from nacos_core.features.webhooks.commands import AddTarget, Announce
from nacos_core.features.webhooks.events import Event
from nacos_core.features.webhooks.state import Target
from nacos_core.node.features import FEATURES, ROUTES
from nacos_core.settings import OPTIONS
from nacos_core.settings.parsers import Number
from nacos_core.system.trouble_kinds import KINDS

if TYPE_CHECKING:
    from collections.abc import Iterator

    from nacos_core.replication.commands import Command

MARK = "<!-- `make api` writes the rest of this page -->"

COMMANDS = {str(each.__struct_config__.tag): each for feature in FEATURES for each in feature.commands}
NEWER_COMMANDS = {
    "a new access token": "token.add",
    "[enforcing](access.md) a namespace, disabling a user, limiting a role, and ending a session": (
        "access.* user.disable user.enable role.limit session.end"
    ),
    "`config apply` as one change, and its undoing": "config.apply",
    "any step of a [rollout](rollouts.md)": (
        "rollout.start rollout.pause rollout.continue rollout.abort rollout.note rollout.round rollout.end"
    ),
    "outside checks of a rollout. Until then its evidence is not stored, and no webhook reports that it waits": (
        "rollout.start.checked rollout.evidence"
    ),
    "the webhook event `review.unprotected`; until then a protection ends without it": "namespace.unprotect.announced",
    "protecting a namespace, and requests for [review](review.md)": (
        "namespace.*protect review.permit review.override review.save review.revise review.approve review.reject "
        "review.withdraw review.due"
    ),
    "`namespace protect --ai on`, and requests that show a [resource](review.md#ai-registry) of the AI registry": (
        "namespace.protect.ai review.save.ai"
    ),
    "[locks](locks.md) of clients since 3.3 and of our Python client": (
        "lock.claim lock.renew lock.unclaim lock.cancel lock.disconnect"
    ),
    "any change in the [AI registry](ai.md), except MCP servers while a member has 0.1.0": "ai.change",
    "adding a [webhook](webhooks.md), and its deliveries": "webhook.*",
    "keeping [locks](locks.md#outages) whose lease ends during an outage": "lock.prolong",
    "deleting closed requests for review when the [memory](limits.md#stored-data) is short": "requests.forget",
    "[named values](values.md) and templates": "*.values",
    "recording imports, changes of instances and undos for the [list of changes](changes.md#ids-and-retention)": (
        "config.bulk config.undo instances.*"
    ),
    "recording the versions of a folder, to find [drift](git.md#changes-on-the-server)": (
        "config.apply.folder config.confirm"
    ),
    "correcting the [time of the cluster](failures.md#clocks)": "time.shift",
    "one id for each [change](changes.md), and imports, clones and bulk removals as one change": "change.part",
    "checking an [edit](review.md#computed-contents) again when it is applied. Until then only its member checks it": (
        "change.guarded"
    ),
    "a [rollout](rollouts.md) of several configurations or of values": "rollout.start.change",
    "scheduling a change without a [review](review.md). Until then a changed value does not outdate a request": (
        "review.schedule review.due.checked"
    ),
    "a request for [single keys](keys.md) that follows changes of other keys. Until then they outdate it": (
        "review.rebase"
    ),
    "renewing the [hash of a password](users.md#many-logins-at-once)": "user.rehash",
    "an [overlap](credentials.md) of passwords or signing keys; a password of `nacos` that keeps other logins": (
        "user.rotate user.retire signing-key.rotate signing-key.retire administrator.password"
    ),
    "the record of runs [without authentication](users.md#data-that-has-run-with-authentication)": (
        "administrator.prepare authentication.note signing-key.replace"
    ),
    "marking the requests of a [removed user](users.md#removed-users)": "user.disown",
    "a minimum for [nearest first](sites-discovery.md#nearest-first)": "nearest.set",
    "a [history that lasts](history.md) for the retention time": "history.forget",
    "keeping and dismissing the [state of a service](discovery.md#the-state-of-a-service)": (
        "services.note service.dismiss"
    ),
}
"""The changes as users know them, with the tags of their commands. Each ``min_version`` above 0 is here."""

_KEY = ("public", "G", "a")
_CHINESE_KEY = ("public", "G", "\u8ba2")
NEWER_FIELDS: dict[str, list[Command]] = {
    "the roles `ROLE_ADMIN` and `ROLE_READ_ALL` for a user": [BindRole("ROLE_ADMIN", "ann")],
    "a permission for the role of a group": [PermitRole("dev", "*", "r", creates_role=True)],
    "any change of a configuration with a message; a member of 0.1.0 costs only the message": [
        PublishConfig(*_KEY, b"", "text", message="why"),
        Transaction(*_KEY, "", [], [RemoveConfig(*_KEY, message="why")]),
    ],
    "a [gray release](gray.md) with a `tagv2` rule": [PublishGray(*_KEY, "a", 1, "tagv2", "", b"", "text")],
    "the type [`env`](templates.md#env-files); until then it is stored as `text`": [PublishConfig(*_KEY, b"", "env")],
    "a password as Argon2id; until then it is stored as scrypt": [CreateUser("ann", "$argon2id$")],
    "[Chinese names, and metadata above 1,024 characters](differences.md#names-and-limits)": [
        PublishConfig(*_CHINESE_KEY, b"", "text"),
        RegisterPersistent(*_CHINESE_KEY, b""),
        ChangeMetadata(*_CHINESE_KEY, b""),
        SetNearest(_CHINESE_KEY, 1),
    ],
    "a permission to view (`v`)": [PermitRole("dev", "*", "v")],
    "a permission to use secrets (`u`), or one for the type `value`": [
        PermitRole("dev", "*", "u"),
        PermitRole("dev", "dev:*:value/*", "r"),
    ],
    "a permission to override a protection (`o`)": [PermitRole("dev", "*", "o")],
    "freeing a `REENTRANT` or `NON_REENTRANT` lock as an administrator": [ReleaseLock("a", kind="REENTRANT")],
    "the webhook event [`client.rejected`](delivery.md)": [Announce(Event("client.rejected", 0, "", ""))],
    "the `revision` of a publication against a write at the same moment": [Guarded(None, (), (), "revision")],
    "the `--differences` of a [webhook](webhooks.md#contents). An older leader sends them to all": [
        AddTarget(Target("a", "", "standard", ""), gets_differences=True)
    ],
    "the `--groups` of a [webhook](webhooks.md)": [AddTarget(Target("a", "", "standard", ""), ("G",))],
    "canaries for each service in a [rollout](rollouts.md); until then all clients count together": [
        BeginRound(_KEY, 1, 1, Tally(), Tally(), step=1, threshold=1, baseline=Baseline(), exceptions=(2,))
    ],
    "the codes of the reasons of a rollout; until then only their English text is stored": [
        NoteRollout(_KEY, 1, 1, Tally(), Tally(), say("unclear")),
        DecideWithEvidence(
            NoteRollout(_KEY, 1, 1, Tally(), Tally()), Evidence(verdicts=(Verdict("url", "bad", say("fails")),))
        ),
    ],
}
"""The same for fields, with examples. Each definition of ``needed_version`` is here."""


def find_tags(patterns: str) -> list[str]:
    return [tag for tag in COMMANDS if any(fnmatch(tag, each) for each in patterns.split())]


def list_versions() -> Iterator[str]:
    rows = [(COMMANDS[tag].min_version, text) for text, tags in NEWER_COMMANDS.items() for tag in find_tags(tags)]
    rows += [(each.needed_version(), text) for text, examples in NEWER_FIELDS.items() for each in examples]
    yield from ("", "| Change | Needs | Cluster version | Waits for `finish-upgrade` |", "|---|---|---|---|")
    for version, text in sorted(dict.fromkeys(rows), key=lambda row: row[0]):
        waits = version >= FIRST_EXPLICIT_VERSION
        yield f"| {text} | {RELEASES[version]} | {version} | {'yes' if waits else 'no'} |"


def list_options() -> Iterator[str]:
    for group, options in groupby(OPTIONS, lambda option: option.group):
        yield from ("", f"## {group.title[0].upper()}{group.title[1:]}", "")
        if group.page:
            yield from (f"See [{group.page.partition('#')[0]}]({group.page}).", "")
        yield from ("| Option | Default | Range | Meaning |", "|---|---|---|---|")
        for each in options:
            bounds = f"{each.parse.lowest:,} to {each.parse.highest:,}" if isinstance(each.parse, Number) else ""
            meaning = ". ".join(filter(None, (each.meaning, each.more)))
            yield f"| `{each.flag}` | {each.default} | {bounds} | {meaning} |"


def list_routes() -> Iterator[str]:
    yield from ("", "## HTTP routes", "", "| Path | Methods |", "|---|---|")
    for path, methods in sorted(ROUTES.methods.items()):
        yield f"| `{path}` | {', '.join(sorted(methods))} |"
    yield from ("", "## gRPC requests", "", "| Request | Response |", "|---|---|")
    for request_type, response_type in sorted(ROUTES.response_types.items()):
        yield f"| `{request_type}` | `{response_type}` |"


def list_troubles() -> Iterator[str]:
    for heading, kinds in KINDS.items():
        yield from ("", f"## {heading}", "", "| Kind | Meaning | Remedy |", "|---|---|---|")
        yield from (f"| `{name}` | {each.meaning} | {each.remedy} |" for name, each in kinds.items())


TABLES = {
    "cli.md": list_commands,
    "settings.md": list_options,
    "limits.md": list_limits,
    "history.md": lambda: list_limits("history.md.in"),
    "metrics.md": list_metrics,
    "troubles.md": list_troubles,
    "routes.md": list_routes,
    "upgrading.md": list_versions,
}


def render() -> dict[Path, str]:
    """Return the texts of the pages."""
    pages = {Path(__file__).parents[1] / "reference" / name: lines for name, lines in TABLES.items()}
    texts = {
        page: "\n".join([page.read_text().partition(MARK)[0] + MARK, *lines(), ""]) for page, lines in pages.items()
    }
    return texts | {arguments.FILE: arguments.render()}


if __name__ == "__main__":
    for page, text in render().items():
        page.write_text(text)
