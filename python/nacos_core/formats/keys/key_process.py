"""Process that reads and edits keys for a node. The kernel limits its processor time and memory."""

import sys
from bisect import bisect_right
from collections.abc import Iterable, Sequence
from contextlib import suppress
from functools import partial
from typing import Final

import msgspec

from nacos_core.formats.content_types import ENV_TYPE
from nacos_core.formats.difference import unified
from nacos_core.formats.keys import messages
from nacos_core.formats.keys.content import KeyedContent, check_has_keys
from nacos_core.formats.keys.editing import edit_keys
from nacos_core.formats.keys.focus import READ_BYTES, find_index, find_stem
from nacos_core.formats.keys.given import read_json
from nacos_core.formats.keys.lists import merge_lists
from nacos_core.formats.keys.messages import LENGTH_BYTES, EditedKeys, Question, Stored
from nacos_core.formats.keys.outline import Span, Uncertain
from nacos_core.formats.keys.reading import BOM, StoredContent, choose_format
from nacos_core.formats.keys.reversal import revert_keys
from nacos_core.formats.keys.typed import to_json
from nacos_core.formats.masking.hiding import hide_found
from nacos_core.formats.masking.secret_values import read_secrets
from nacos_core.formats.memo import Memo
from nacos_core.formats.parse_errors import TOO_DEEP, Malformed
from nacos_core.results.keys import ConfigKey, KeyChange, KeyEdit
from nacos_core.system.platforms import PLATFORM

CONTENTS_BYTES_MAX: Final = 16 * 1024 * 1024
"""Memory for the contents that stay read. The result of a change is often the base of the next."""
_AnyQuestion = (
    messages.ListKeys
    | messages.TraceKeys
    | messages.NameChanges
    | messages.EditKeys
    | messages.RepeatEdits
    | messages.RevertKeys
    | messages.CompareKeys
)

_NO_CONTENT: Final = KeyedContent(StoredContent("", "properties"), "properties")
_kept: Final = Memo[KeyedContent | None](CONTENTS_BYTES_MAX)


def _open(asked: Question, version: Stored) -> tuple[StoredContent, str]:
    """Return a version with its format."""
    format = choose_format(asked.data_id, version.type)
    if version.is_encrypted:
        raise Uncertain("an encrypted content has no keys")
    try:
        stored = StoredContent(version.content.decode(), version.type, version.is_template)
    except UnicodeDecodeError:
        raise Uncertain("the content is not UTF-8") from None
    check_has_keys(asked.data_id, stored)
    return stored, format


def _read(asked: Question, version: Stored, keys: Iterable[str] | None = None) -> KeyedContent:
    """Return a version that has at least these keys in all their spellings; by default, all keys."""
    stored, format = _open(asked, version)
    return _read_stems(stored, format, asked.known, None if keys is None else frozenset(map(find_stem, keys)))


def _read_stems(
    stored: StoredContent, format: str, known: frozenset[str], stems: frozenset[str] | None
) -> KeyedContent:
    def read() -> KeyedContent | None:
        is_possible = stems is None or find_index(stored, format).has_pieces
        return KeyedContent(stored, format, known, stems=stems) if is_possible else None

    found = _kept.find((stored, format, known, stems), read, partial(_weigh, stored, known))
    return found or _read_stems(stored, format, known, None)


def _weigh(stored: StoredContent, known: frozenset[str], content: KeyedContent | None) -> int:
    read_count = len(stored.content) - sum(end - start for start, end in content.skipped) if content else 0
    return READ_BYTES * read_count + 3 * len(stored.content) + sum(map(len, known))


def _list_keys(asked: messages.ListKeys) -> messages.Listed:
    try:
        content = _read(asked, asked.version, [asked.key] if asked.key else None)
    except Uncertain:
        if asked.is_viewer:  # the reason may have a name or a size that the masked text does not show
            raise Uncertain("the content cannot be read by key: it must be valid in a format that has keys") from None
        raise
    has_revealed = asked.reveals and bool(content.secrets)
    if not asked.key:
        return messages.Listed(content.format, content.list_keys(reveals=asked.reveals), "", has_revealed)
    found = content.look_up(asked.key, reveals=asked.reveals)
    if found is None:
        missing = _read(asked, asked.version).explain_missing(asked.key)
        return messages.Listed(content.format, [], str(missing), has_revealed=False)
    return messages.Listed(content.format, [found], "", has_revealed)


def _list_suspects(asked: Question, one: Stored | None, other: Stored | None) -> set[str] | None:
    """Return the keys that may differ between two versions, for ``_read``."""
    return one and other and find_index(*_open(asked, one)).find_changed(find_index(*_open(asked, other)))


def _has_secret(stored: StoredContent, format: str, known: frozenset[str], spans: list[Span]) -> bool:
    secrets = read_secrets(stored.content.removeprefix(BOM), format, known) if spans else ()
    following = ((bisect_right(secrets, start, key=lambda each: each.end), end) for start, end in spans)
    return any(at < len(secrets) and secrets[at].start < end for at, end in following)


def _name_changes(asked: messages.NameChanges) -> messages.Named:
    versions = [_open(asked, each) for each in (asked.old, asked.new)]
    earlier, later = (find_index(*each) for each in versions)
    if versions[0][1] == versions[1][1] and (found := later.find_new_values(earlier)):
        keys, places = found
        if not any(_has_secret(*it, asked.known, spans) for it, spans in zip(versions, places, strict=True)):
            return messages.Named(keys[: asked.count_max], len(keys))
    suspects = _list_suspects(asked, asked.old, asked.new)
    old, new = _read(asked, asked.old, suspects), _read(asked, asked.new, suspects)
    keys = new.list_changed(old)
    return messages.Named([new.describe_change(old, each).key for each in keys[: asked.count_max]], len(keys))


class _Tracer:
    """Finds the changes of keys in a series of versions."""

    def __init__(self, asked: messages.TraceKeys) -> None:
        self._asked = asked
        self._seen: set[str] = set()
        self._has_revealed = False

    def trace(self) -> messages.Traced:
        changes: list[list[KeyChange] | None] = []
        for old, new in self._asked.steps:
            try:
                changes.append(self._compare(*self._read(new, old)))
            except Uncertain:
                changes.append(None)
        return messages.Traced(changes, self._has_revealed)

    def _read(self, *positions: int | None) -> list[KeyedContent]:
        asked = self._asked
        versions = [None if each is None else asked.versions[each] for each in positions]
        keys = [asked.key] if asked.key else _list_suspects(asked, *versions)
        return [_read(asked, each, keys) if each else _NO_CONTENT for each in versions]

    def _compare(self, new: KeyedContent, old: KeyedContent) -> list[KeyChange]:
        wanted, reveals = self._asked.key, self._asked.reveals
        if wanted:
            # A name that has a secret is not found. Whether it has changed must not show either.
            is_known = [each.find(wanted, reveals=reveals) is not None for each in (old, new)]
            is_there = [wanted in each.settings for each in (old, new)]
            keys = [wanted] if is_known == is_there and new.differs(old, wanted) else []
        else:
            keys = [each for each in new.list_changed(old) if each not in self._seen]
            self._seen.update(keys)
        if keys and reveals and (old.secrets or new.secrets):
            self._has_revealed = True
        return [new.describe_change(old, each, reveals=reveals) for each in keys]


def _edit(asked: messages.EditKeys) -> EditedKeys:
    is_env = choose_format(asked.data_id, asked.version.type) == ENV_TYPE  # its checks need all variables
    if not (asked.earlier or is_env) and all(each.value is not None for each in asked.edits):
        keys = [*(each.key for each in asked.edits), *(each.key for each in asked.items)]
        old = _read(asked, asked.version, [*keys, *asked.expected])
        if old.skipped and all(each in old.settings for each in keys):
            with suppress(Uncertain):  # the whole content decides that, and explains it
                return _edit_content(asked, old, [])
    base, earlier = _read(asked, asked.version), list(asked.earlier)
    if earlier and asked.earlier_base is not None:
        earlier = [_follow_list(each, _read(asked, asked.earlier_base), base) for each in earlier]
    return _edit_content(asked, _repeat(base, earlier), earlier)


def _edit_content(asked: messages.EditKeys, old: KeyedContent, earlier: list[KeyEdit]) -> EditedKeys:
    unexpected = [key for key, seen in asked.expected.items() if not _is_as_seen(old, key, seen)]
    try:
        new, changed, warnings, edits = edit_keys(old, asked.edits, asked.items, is_exact=asked.is_exact)
    except Uncertain:
        if unexpected and not old.skipped:
            return EditedKeys("", unexpected=unexpected)
        raise
    if old.list_skipped_texts() != new.list_skipped_texts():
        raise Uncertain("the change may concern keys that were not read")
    answer = EditedKeys(new.stored.content, warnings=warnings, edits=[*earlier, *edits])
    if not changed:  # whatever was expected: this may be the repetition of a write whose answer was lost
        return answer
    if unexpected:
        return EditedKeys("", unexpected=unexpected)
    _kept.find((new.stored, new.format, asked.known, new.stems), lambda: new, partial(_weigh, new.stored, asked.known))
    answer.changes = [new.describe_change(old, each) for each in changed]
    names = f"{asked.data_id} before", f"{asked.data_id} after"
    answer.difference = unified(*hide_found(old.outline.text, new.outline.text, old.secrets, new.secrets), *names)
    return answer


def _follow_list(edit: KeyEdit, before: KeyedContent, present: KeyedContent) -> KeyEdit:
    """A request stores a whole list, also for one item. Made again, it must keep the items of other writers."""
    base, latest = (it.read_value(it.settings[edit.key]) if edit.key in it.settings else [] for it in (before, present))
    if edit.value is None or not edit.value.lstrip().startswith("[") or not before.differs(present, edit.key):
        return edit
    if not (isinstance(base, list) and isinstance(latest, list) and (base or edit.spelling == "json")):
        return edit
    own = present.outline.adapt(read_json(edit.key, edit.value))
    assert isinstance(own, list), "it begins with a bracket"
    return KeyEdit(edit.key, to_json(merge_lists(base, own, latest)), "json")


def _is_as_seen(content: KeyedContent, key: str, seen: ConfigKey | None) -> bool:
    revealed = content.find(key, reveals=True)
    if revealed is None or seen is None:
        return revealed is seen
    shown = (each for each in (revealed, content.find(key)) if each is not None)
    return seen.is_hidden or any((each.value, each.type) == (seen.value, seen.type) for each in shown)


def _repeat(content: KeyedContent, edits: Sequence[KeyEdit]) -> KeyedContent:
    """Make the edits of a request. It may remove a key that it had added itself, which the content lacks."""
    needed = [each for each in edits if each.value is not None or each.key in content.settings]
    return edit_keys(content, needed, is_exact=True).content if needed else content


def _repeat_on_base(asked: messages.RepeatEdits) -> EditedKeys:
    before, after, base = (_read(asked, each) for each in (asked.before, asked.after, asked.base))
    result = _repeat(base, asked.edits)
    keys = {*(each.key for each in asked.edits), *after.list_changed(before), *result.list_changed(base)}
    if any(base.differs(before, each) or result.differs(after, each) for each in keys):
        raise Uncertain("one of its own keys has changed")
    if any(_has_twin(result, each) and not _has_twin(after, each) for each in keys):
        raise Uncertain("one of its own keys was added in another spelling")
    return EditedKeys(result.stored.content)


def _revert(asked: messages.RevertKeys) -> messages.Reverted:
    before, after, present = (_read(asked, each) for each in (asked.before, asked.after, asked.present))
    if again := [key for key in after.list_changed(before) if present.differs(after, key)]:
        return messages.Reverted("", [present.describe_change(after, key).key for key in again])
    return messages.Reverted(revert_keys(asked.data_id, before, after, present).stored.content)


def _has_twin(content: KeyedContent, key: str) -> bool:
    setting = content.settings.get(key)
    return setting is not None and content.twins.find(setting.name, setting.scope) is not None


def _compare(asked: messages.CompareKeys) -> messages.Differing:
    one, other = _read(asked, asked.one, asked.keys), _read(asked, asked.other, asked.keys)
    return messages.Differing([each for each in asked.keys if one.differs(other, each)])


def _answer(asked: _AnyQuestion) -> msgspec.Struct:
    match asked:
        case messages.ListKeys():
            return _list_keys(asked)
        case messages.TraceKeys():
            return _Tracer(asked).trace()
        case messages.NameChanges():
            return _name_changes(asked)
        case messages.EditKeys():
            return _edit(asked)
        case messages.RepeatEdits():
            return _repeat_on_base(asked)
        case messages.RevertKeys():
            return _revert(asked)
        case messages.CompareKeys():
            return _compare(asked)


def _encode_answer(asked: _AnyQuestion) -> bytes:
    try:
        return msgspec.msgpack.encode(("", _answer(asked)))
    except Uncertain as error:
        refusal = str(error)
    except UnicodeEncodeError:
        refusal = "the content has an escape that is not valid Unicode"
    except Malformed as error:
        refusal = f"the keys cannot be read: {error}"
    except RecursionError:
        refusal = f"the keys cannot be read: {TOO_DEEP}"
    except MemoryError:
        _kept.clear()
        refusal = "the keys cannot be read: it takes too much memory"
    return msgspec.msgpack.encode((refusal.encode(errors="replace").decode(), None))


def main(cpu_seconds: float) -> None:
    """Answer questions until stdin is closed. The kernel ends the process if one exceeds ``cpu_seconds``."""
    questions, answers, decoder = sys.stdin.buffer, sys.stdout.buffer, msgspec.msgpack.Decoder(_AnyQuestion)
    while len(head := questions.read(LENGTH_BYTES)) == LENGTH_BYTES:
        asked = decoder.decode(questions.read(int.from_bytes(head, "big")))
        PLATFORM.set_work_timer(cpu_seconds)
        answer = _encode_answer(asked)
        PLATFORM.set_work_timer(0)
        answers.write(len(answer).to_bytes(LENGTH_BYTES, "big") + answer)
        answers.flush()
