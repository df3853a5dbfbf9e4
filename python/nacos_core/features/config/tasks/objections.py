"""The step of the stage ``objections`` for configurations and values (docs/reference/objections.md).

Only the node that receives a write objects to it. Members apply the log as it is.
"""

from collections.abc import Iterator, Sequence
from functools import partial

from nacos_core._core import HttpRequest
from nacos_core.common.names import DEFAULT_NAMESPACE
from nacos_core.common.objections import Objection
from nacos_core.common.suggestions import explain_unknown_namespace
from nacos_core.common.wording import Parameter
from nacos_core.domain.config import objections
from nacos_core.domain.config.contents import NO_CONTENT_MD5
from nacos_core.features.config.change_sets import ApplyChanges, find_filler
from nacos_core.features.config.commands import PublishConfig, PublishWithValues
from nacos_core.features.config.drift import object_to_drift
from nacos_core.features.config.edits import ConfigEdit, NewVersion
from nacos_core.features.config.folders import ApplyFolder
from nacos_core.features.config.gray_commands import PublishGray, WithGray
from nacos_core.features.config.tasks.syntax import SyntaxCheck
from nacos_core.features.namespaces.state import Namespaces
from nacos_core.features.values.objections import object_to_value
from nacos_core.features.values.state import Values
from nacos_core.formats.validation.schema import explain_unenforced, is_schema
from nacos_core.replication.commands import Command
from nacos_core.server.authorization import may_enter, may_view
from nacos_core.server.context import Context
from nacos_core.server.objections import read_typed
from nacos_core.server.steps import Pause, Request, Write


class Objector:
    """Adds the objections to the contents, the values and the namespaces of writes."""

    def __init__(self, context: Context) -> None:
        self._context, self._state = context, context.state

    def check(self, writes: Sequence[Write]) -> Iterator[Pause]:
        """Add the objections to the findings."""
        assert writes[0].request is not None, "only requests pass this stage"
        yield partial(self._object, writes[0].request, writes)

    async def _object(self, request: Request, writes: Sequence[Write]) -> None:
        background, found, namespaces = self._context.background, list[Objection](), set[str]()
        syntax = SyntaxCheck(self._context, request)
        checks_syntax = "invalid-syntax" not in writes[0].confirmed  # after `true`, the change records what it finds

        def scan() -> Iterator[None]:
            for write in writes:
                command, filler = write.command, find_filler(write.command, self._state)
                for edit in _list_edits(command):
                    if (new := edit.new_version(self._state.hub.configs)) is not None:
                        found.extend(self._object_to_edit(request, write, edit, new))
                        namespaces.add(edit.namespace)
                        if checks_syntax:
                            syntax.add(edit, new, filler)
                    yield
                if isinstance(command, ApplyChanges):
                    yield from map(found.extend, self._object_to_apply(request, command))
                    namespaces.update(each.namespace for each in command.values if each.text is not None)
                    namespaces.difference_update(command.new_namespaces)

        await background.run_steps(scan())
        found += self._object_to_namespaces(request, namespaces)
        writes[0].findings.objections += (*found, *await syntax.run(is_bulk=len(writes) > 1))
        if syntax.reads_content:
            for write in writes:
                write.reads_content = True

    def _object_to_edit(self, request: Request, write: Write, edit: ConfigEdit, new: NewVersion) -> Iterator[Objection]:
        if new.encrypted_data_key:
            return
        old, is_visible = self._state.hub.configs.get(*edit.key), may_view(self._context, request, edit.key)
        if isinstance(edit, PublishConfig | PublishGray) and not _takes_back(write.command):
            write.reads_content |= edit.data_id.startswith(objections.ENCRYPTED_PREFIX)
            if old is None:
                yield from objections.object_to_plain_text(edit.key)
            if (
                (typed := read_typed(request))
                and len(new.content) <= objections.LINE_BYTES_MAX
                and _is_blind(request, edit)
            ):
                before = old.text if old else ""
                write.reads_content |= b"\n" not in new.content.strip()
                yield from objections.object_to_line(
                    edit.key, new.type, new.content.decode(), before, typed, may_view=is_visible
                )
            if b"<<<<<<< " in new.content:
                before, write.reads_content = old.text if old and is_visible else "", True
                yield from objections.object_to_conflict(edit.key, new.content.decode(), before)
            if b"${{" in new.content and not new.is_template and not _is_marked_plain(request, edit):
                plain, write.reads_content = old.text if old and is_visible and not old.values else "", True
                yield from objections.object_to_references(edit.key, new.type, new.content.decode(), plain)
        schema = new.schema if new.schema_source == "command" and (old is None or old.schema != new.schema) else None
        is_copy = write.label is not None or isinstance(write.command, ApplyChanges)  # it may have a remark of Nacos
        if schema and (is_schema(schema) or not is_copy) and (why := explain_unenforced(schema, new.type)):
            text = f"the schema of {objections.name_config(edit.key)} would check nothing, because {why}"
            remedy = t"attach a JSON Schema, and give the type with {Parameter('type')}"
            yield Objection.of("schema-unenforced", text, remedy, "/".join(edit.key), {"type": new.type})

    def _object_to_apply(self, request: Request, command: ApplyChanges) -> Iterator[Sequence[Objection]]:
        """Yield after each item."""
        if not _takes_back(command):
            # An extraction only moves texts that clients have already, and an apply has its texts from files.
            is_apply = isinstance(command, ApplyFolder) or (
                isinstance(request, HttpRequest) and request.path.endswith("/apply")
            )
            is_typed = not (command.changes or is_apply)
            yield from (list(object_to_value(self._state[Values], it, is_typed=is_typed)) for it in command.values)
        if isinstance(command, ApplyFolder):
            yield from object_to_drift(self._state, command)

    def _object_to_namespaces(self, request: Request, ids: set[str]) -> Iterator[Objection]:
        """Object to a namespace that was not created and is not in use. Clients of Nacos fill any id."""
        created = self._state[Namespaces]
        for id in sorted(ids - {DEFAULT_NAMESPACE}):
            if created.get(id) or self._state.hub.configs.count(id):
                continue
            if all(each.namespace != id for each in self._state[Values]):
                names = {DEFAULT_NAMESPACE: "", **{each.namespace: each.name for each in created}}
                known = {each: name for each, name in names.items() if may_enter(self._context, request, each)}
                yield objections.object_to_namespace(id, explain_unknown_namespace(id, known))


def _list_edits(command: Command) -> Sequence[ConfigEdit]:
    if isinstance(command, ApplyChanges):
        return command.edits()
    edit = command.release if isinstance(command, WithGray) else command
    return [edit] if isinstance(edit, ConfigEdit) else []


def _takes_back(command: Command) -> bool:
    return isinstance(command, ApplyChanges) and bool(command.undone_id)


def _read_parameter(request: Request, name: str) -> str:
    return request.parameters.get(name, "") if isinstance(request, HttpRequest) else ""


def _is_marked_plain(request: Request, edit: ConfigEdit) -> bool:
    return isinstance(edit, PublishWithValues) or _read_parameter(request, "values").lower() == "false"


def _is_blind(request: Request, edit: PublishConfig | PublishGray) -> bool:
    """Return whether a write has no condition, so that its author may not have seen the present content."""
    return edit.cas_md5 in ("", NO_CONTENT_MD5) and _read_parameter(request, "keepBase") != "true"
