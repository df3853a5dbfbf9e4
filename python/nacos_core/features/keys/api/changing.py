"""The endpoint that sets and removes keys. It computes a whole content, and writes it if its base is still there."""

from typing import Final
from weakref import WeakValueDictionary

import msgspec
import trio

from nacos_core.common.decoding import DECODING_ERRORS
from nacos_core.common.diagnostics import Diagnostic, to_diagnostic
from nacos_core.common.meetings import list_conflicts
from nacos_core.common.names import Key
from nacos_core.domain.config.attributes import IS_TEMPLATE
from nacos_core.domain.config.rules import read_message
from nacos_core.domain.rollouts.plan import parse_plan
from nacos_core.errors import CasMismatch, CommandRefused, ConfigRefused, NacosCoreError
from nacos_core.features.changes.store.state import ChangeStore
from nacos_core.features.config.change_sets import ApplyChanges, ConfigChange, describe_items, name_apply
from nacos_core.features.config.commands import PublishConfig
from nacos_core.features.config.error_redaction import hide_usage
from nacos_core.features.config.service import ConfigCommands
from nacos_core.features.config.versions import Version, to_stored
from nacos_core.features.keys.api.parameters import CONFIG, paths, refuse_absent
from nacos_core.features.keys.starts import Later, Start, find_start
from nacos_core.features.values.state import Values
from nacos_core.formats.keys.admission import EDITS_COUNT_MAX, check_edits
from nacos_core.formats.keys.messages import EditedKeys, EditKeys
from nacos_core.formats.keys.objections import list_objections
from nacos_core.replication.applied_requests import AppliedRequest
from nacos_core.replication.commands import md5
from nacos_core.replication.proposals import Unapplied
from nacos_core.results.keys import KeyEdit, KeysChanged, KeysRequest, KeyWarning
from nacos_core.server.authorization import author_of, config_reader
from nacos_core.server.call import Call
from nacos_core.server.endpoint import POST, endpoint
from nacos_core.server.forecasts import is_forecast
from nacos_core.server.key_reader import KeyReader
from nacos_core.server.parameters import Body, Input, Parameters, composed, flag, optional_text, text
from nacos_core.server.response_styles import RequestError
from nacos_core.server.responses import CONFLICT, VALIDATION
from nacos_core.server.review_terms import Submitted, read_number, read_terms, wants_review
from nacos_core.server.steps import Findings
from nacos_core.server.writes import WriteOptions

ATTEMPTS_COUNT_MAX: Final = 100
"""How often a change is computed while other writers come first."""
BODY_BYTES_MAX: Final = 2 * 1024 * 1024


class Turns:
    """Lets this member compute one change of a configuration at a time: all others would lose their base."""

    def __init__(self) -> None:
        self._locks = WeakValueDictionary[Key, trio.Lock]()

    def find(self, config: Key) -> trio.Lock:
        """Return the lock of a configuration. It lasts as long as a caller holds it or waits for it."""
        return self._locks.setdefault(config, trio.Lock())


class ChangeKeys(Parameters):
    config: Key = CONFIG
    body: bytes = composed(lambda call: call.request.body, body=Body(KeysRequest))
    is_dry_run: bool = flag("dryRun", "Check the change and return its difference, but write nothing.")
    has_values: bool = flag("values", "Make it a template, so that the node fills in its references to values.")
    message: str = text("changeMessage", "Reason for the change, for the history and the audit log.")
    author: str | None = optional_text(Input("srcUser", "User for the history, if authentication is off."))


def _recall(call: Call, first: AppliedRequest) -> KeysChanged:
    if first.state == "unchanged":
        return KeysChanged("", "unchanged", [], "", [])
    return KeysChanged(first.change_id, "done" if first.state == "done" else "running", [], "", [])


@endpoint(
    POST(*paths()), access="permission", response=KeysChanged, statuses=(404, 409), has_forecast=True, recall=_recall
)
async def change_keys(call: Call, asked: ChangeKeys) -> KeysChanged | Unapplied:
    """Set and remove keys of a configuration as one change. All other bytes stay."""
    change = _Change(call, asked, _read_body(asked.body))
    turn = call.context.own(Turns).find(asked.config)
    async with turn:
        await call.context.writes.confirm()  # "unchanged" and refusals must hold for the latest version
        for _ in range(ATTEMPTS_COUNT_MAX):
            if (answer := await change.attempt()) is not None:
                return answer
    why = f"other writers of {asked.config[2]} came first {ATTEMPTS_COUNT_MAX} times"
    raise RequestError(409, CONFLICT, f"nothing was changed, because {why}: try again")


def _read_body(body: bytes) -> KeysRequest:
    if len(body) > BODY_BYTES_MAX:
        raise ConfigRefused(f"a change of keys has at most {BODY_BYTES_MAX >> 20} MiB")
    try:
        wanted = msgspec.json.decode(body, type=KeysRequest)
    except DECODING_ERRORS as error:
        raise RequestError(400, VALIDATION, f"the body is not a change of keys in JSON: {error}") from None
    check_edits(wanted.edits, wanted.items)
    if len(wanted.expected) > EDITS_COUNT_MAX:
        raise ConfigRefused(f"'expected' has at most {EDITS_COUNT_MAX} keys, not {len(wanted.expected)}")
    if wanted.plan is not None:
        parse_plan(wanted.plan.steps, wanted.plan.pause_seconds, wanted.plan.tolerance_percent)
    return wanted


class _Change:
    """The change that one request asks for."""

    def __init__(self, call: Call, asked: ChangeKeys, wanted: KeysRequest) -> None:
        self._call, self._context, self._wanted = call, call.context, wanted
        self._config, self._is_dry_run = asked.config, asked.is_dry_run
        self._author, self._message = author_of(call.context, call.request, asked.author), read_message(asked.message)
        self._has_values = asked.has_values
        self._later: Later | None = None
        if wants_review(call.request):
            terms = read_terms(call.request)
            user = author_of(call.context, call.request, terms.get("srcUser") or terms.get("src_user")) or ""
            self._later = Later(user, read_number(terms, "reviewId") or 0, read_number(terms, "reviewAt"))

    async def attempt(self) -> KeysChanged | Unapplied | None:
        """Compute the change and make it. Return None if another write came first, and nothing was written."""
        start = self._find_start()
        if start.version is None:
            raise refuse_absent(self._config)
        edited = await self._edit(start, start.version)
        objections = list_objections(self._config, edited.warnings)
        warnings = [each for each in edited.warnings if self._is_dry_run or each.severity != "objection"]
        edits = _merge_edits(start, edited)
        if self._has_values:  # on another base, its edits alone would not make a template
            edits = ()
        answer = KeysChanged("", "unchanged", edited.changes, edited.difference, [])
        command = self._build_command(start, start.version, edited.content)
        options = WriteOptions(plan=self._wanted.plan, key_edits=edits, known_objections=objections)
        options["skips_unchanged"] = True
        try:
            found = await (self._try_out if self._is_dry_run else self._write)(command, options, answer)
        except (CommandRefused, ConfigRefused) as error:
            if isinstance(error, CasMismatch) or self._find_start() != start:
                return None
            raise hide_usage(config_reader(self._context, self._call.request), self._config[0], error) from None
        if isinstance(found, Submitted):
            return _add_warnings(found, warnings)
        if isinstance(found, Findings):
            if is_forecast(self._call.request):
                return found
            if self._find_start() != start:
                return None
            answer.meetings, answer.objections = found.meetings, found.objections
        answer.set_diagnostics([*warnings, *list_conflicts(answer.meetings), *map(to_diagnostic, answer.warnings)])
        return answer

    def _find_start(self) -> Start:
        return find_start(self._context.state, self._config, self._later)

    async def _edit(self, start: Start, version: Version) -> EditedKeys:
        namespace, _, data_id = self._config
        known = self._context.state[Values].secret_texts(namespace)
        if self._is_dry_run:  # a mask would confirm the guess of a named secret, and leave no trace
            known = frozenset(each for each in known if each.encode() in version.content)
        earlier = (start.kept_edits or ()) if start.is_outdated else ()
        wanted, former = self._wanted, to_stored(start.former_base) if earlier and start.former_base else None
        question = EditKeys(
            data_id,
            known,
            to_stored(version)._replace(is_template=False) if self._has_values else to_stored(version),
            earlier,
            wanted.edits,
            wanted.expected,
            wanted.items,
            wanted.exact,
            former,
        )
        edited = await self._context.own(KeyReader).ask(question, EditedKeys)
        if edited.unexpected:
            why = f"this has changed since it was read: {', '.join(edited.unexpected)}"
            raise RequestError(409, CONFLICT, f"nothing was changed, because {why}")
        return edited

    def _build_command(self, start: Start, version: Version, content: str) -> PublishConfig | ApplyChanges:
        is_template = self._has_values or "values" in version.fields
        # A content that its request has already is saved again on the base of that request.
        seen = start.base if start.base and content.encode() == version.content else version
        publication = self._context.own(ConfigCommands).build_publish(
            *self._config,
            content,
            version.fields["type"] if is_template else None,  # a template is filled in for the type of its command
            {"values": IS_TEMPLATE if is_template else ""},
            cas_md5=md5(seen.content) if self._later else "",
            source_user=self._author,
            source_ip=self._call.request.client_ip,
        )
        if self._later and self._wanted.plan is None:  # only publications can share a request
            return publication
        # The MD5 of a publication would not do as the condition: it also suits a configuration that was removed.
        return ApplyChanges([ConfigChange(publication, start.revision)], self._message, self._author)

    async def _try_out(
        self, command: PublishConfig | ApplyChanges, options: WriteOptions, answer: KeysChanged
    ) -> Findings:
        """Make a dry run, and raise the refusal that the write would get."""
        found = await self._context.writes.dry_run([command], self._call.request, **options)
        if found.obstacle is not None:
            raise found.obstacle
        answer.refusal = found.protection
        if not found.is_unchanged:
            answer.state = "checked"
        return found

    async def _write(
        self, command: PublishConfig | ApplyChanges, options: WriteOptions, answer: KeysChanged
    ) -> Unapplied | None:
        context, request, plan = self._context, self._call.request, self._wanted.plan
        auditor = context.auditor if request.user is not None and plan is None else None
        note = auditor.watch(request, command.edits()[0]) if auditor and isinstance(command, ApplyChanges) else None
        results = await context.writes.apply_all([command], request, 1, warnings=answer.warnings, **options)
        if isinstance(results, Unapplied):
            return results
        (result,) = results
        if isinstance(result, NacosCoreError):
            raise result
        assert isinstance(command, ApplyChanges), "a write for later is not applied"
        if note is not None:
            note(None, f"apply-{result}")
        for each in describe_items(command, result, is_rollout=plan is not None):
            self._call.note(*each)
        answer.change_id = context.state[ChangeStore].find_id(name_apply(result, is_rollout=plan is not None))
        answer.state = "done" if plan is None else "running"
        return None


def _merge_edits(start: Start, edited: EditedKeys) -> tuple[KeyEdit, ...]:
    """Return the edits that a request remembers."""
    if start.kept_edits is None:
        return ()
    merged = tuple({each.key: each for each in (*start.kept_edits, *edited.edits)}.values())
    check_edits(merged)
    return merged


def _add_warnings(submitted: Submitted, own: list[Diagnostic]) -> Submitted:
    submitted = submitted.with_warnings(own)
    if submitted.warnings:
        submitted.details["codedWarnings"] = list(map(KeyWarning.of, submitted.warnings))
    return submitted
