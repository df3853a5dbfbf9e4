"""``nacos-core config edit``. The typed text stays in its file until the server has it."""

from __future__ import annotations

import shlex
import shutil
import tempfile
from pathlib import Path
from typing import TYPE_CHECKING

import click

import nacos_core
from nacos_core.client.administration.files import decode_text, read_bytes
from nacos_core.common.content_types import DEFAULT_TYPE, format_of
from nacos_core.errors import ConfigRefused, NacosCoreError, SettingsError
from nacos_core.system.atomic_file import replace_atomically
from nacos_core.tools.changes.following import report_change, settle
from nacos_core.tools.config.content import data_id_argument
from nacos_core.tools.shared import kinds
from nacos_core.tools.shared.commands import command, flag, option
from nacos_core.tools.shared.remote import in_group, require_namespace
from nacos_core.tools.shared.writing import in_steps

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.client.administration.terms import Change, Terms
    from nacos_core.tools.shared.printer import Printer


@command("edit")
@data_id_argument
@flag("-y", "--yes", help="publish without asking")
@flag("--create", help="begin with an empty text if the configuration does not exist")
@option("--resume", metavar="FILE", type=kinds.PATH, help="begin with the text that an earlier edit has kept")
@flag("--force", help="also if the content does not parse, or a value does not fit its place")
@in_steps()
@in_group(names_change=True)
def edit(
    out: Printer,
    client: BlockingClient,
    data_id: str,
    group: str,
    yes: bool,
    create: bool,
    resume: Path | None,
    terms: Terms,
) -> None:
    """Change a configuration or its template in $VISUAL or $EDITOR."""
    if not yes and (out.is_json or not out.can_ask()):
        raise SettingsError("only a terminal can confirm the difference: give --yes")
    if data_id.startswith("cipher-"):
        raise ConfigRefused(f"only its clients can decrypt {data_id}")
    draft = _Draft(out, client, data_id, group)
    if draft.base is None:
        require_namespace(client)
        if not create:
            raise nacos_core.NotFound(f"{client.namespace} has no {data_id} of group {group}: --create makes it")

    folder, original = Path(tempfile.mkdtemp(prefix="nacos-core-edit-")), draft.content.encode()
    file = folder / draft.file_name
    with replace_atomically(file) as opened:
        opened.write(read_bytes(resume) if resume else original)
    try:
        change = draft.edit_until_published(file, terms, asks=not yes)
    except BaseException:
        if file.exists() and file.read_bytes() != original:
            out.note("your text is kept. To go on with it, add", f"--resume {shlex.quote(str(file))}")
        elif list(folder.iterdir()) == [file]:  # an editor that was killed leaves its own copy
            shutil.rmtree(folder)
        raise
    shutil.rmtree(folder, ignore_errors=True)
    if change is None:
        out.result({"md5": draft.base and draft.base.md5}, f"{data_id} is unchanged.")
    else:
        report_change(out, change, {"md5": settle(out, client, change)}, f"Published {data_id} in {client.namespace}.")


class _Draft:
    def __init__(self, out: Printer, client: BlockingClient, data_id: str, group: str) -> None:
        self._out, self._client, self._data_id, self._group = out, client, data_id, group
        self.base = client.config.stored(data_id, group=group)
        """The version that the person knows."""
        self._format = format_of(data_id, (self.base and self.base.type) or DEFAULT_TYPE)

    @property
    def content(self) -> str:
        return self.base.content if self.base else ""

    @property
    def file_name(self) -> str:
        """A name that is safe in any shell, and lets the editor recognize the format."""
        name = "".join(each if each.isalnum() or each in ".-" else "_" for each in self._data_id)[-50:].lstrip(".")
        return name if name and format_of(name, DEFAULT_TYPE) == self._format else f"{name}.{self._format}"

    def edit_until_published(self, file: Path, terms: Terms, *, asks: bool) -> Change[str] | None:
        while True:
            try:
                click.edit(filename=str(file))
            except click.ClickException as error:
                raise NacosCoreError(f"{error.message}: nothing was published") from None
            if (typed := read_bytes(file)) == self.content.encode():
                return None
            try:
                text = decode_text(typed, "the text")
                self._check(text, is_forced=terms.get("force", False))
                self._print_difference(self.content, text, "edited")
                if asks and not self._out.ask("Publish this?"):
                    break
                return self._publish(text, terms)
            except NacosCoreError as error:
                if not asks or isinstance(error, nacos_core.OutcomeUnknown | nacos_core.AccessDenied):
                    raise
                self._out.note(str(error))
                if not self._out.ask("Edit again?"):
                    break
        raise NacosCoreError("nothing was published")

    def _check(self, text: str, *, is_forced: bool) -> None:
        import anyio

        from nacos_core.client.administration.folders.validation import find_syntax_error
        from nacos_core.features.config.masking.secret_values import REFERENCE

        if not text.strip():
            raise ConfigRefused("the text is blank, which servers refuse")
        if self.base and self.base.values:  # a number is valid wherever a value may stand
            text = REFERENCE.sub(lambda found: str(1 + found.start()).ljust(len(found[0]), "0"), text)
        if not is_forced and (why := anyio.run(find_syntax_error, self._format, text)):
            raise ConfigRefused(f"the text is not valid {self._format}: {why}")
        self._check_base()

    def _check_base(self) -> None:
        known, self.base = self.content, self._client.config.stored(self._data_id, group=self._group)
        if self.content != known:
            self._print_difference(known, self.content, "changed meanwhile")
            done = "changed" if self.base else "removed"
            raise ConfigRefused(f"another writer has {done} {self._data_id} meanwhile, and your text would undo that")

    def _publish(self, text: str, terms: Terms) -> Change[str]:
        self._check_base()  # the condition would pass after a removal
        md5 = (self.base and self.base.md5) or ""
        return self._client.config.set(
            self._data_id, text, group=self._group, cas_md5=md5, create_only=not self.base, **terms
        )

    def _print_difference(self, old: str, new: str, label: str) -> None:
        from nacos_core.features.config.masking.hiding import hidden_difference

        name = self._data_id
        self._out.patch(hidden_difference(old, new, self._format, name, name, f"{name}, {label}").split("\n")[:-1])
