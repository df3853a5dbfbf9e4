"""``nacos-core config edit``. The typed text stays in its file until the server has it."""

import shutil
import tempfile
from contextlib import suppress
from datetime import datetime
from pathlib import Path
from typing import TYPE_CHECKING

import click
from msgspec.structs import replace

import nacos_core
from nacos_core.cli.changes.following import report_change, settle
from nacos_core.cli.config import kept_text, merging
from nacos_core.cli.config.arguments import data_id_argument
from nacos_core.cli.config.content import print_difference
from nacos_core.cli.shared import kinds
from nacos_core.cli.shared.commands import command, flag, option
from nacos_core.cli.shared.remote import in_group, require_namespace
from nacos_core.cli.shared.target import quote
from nacos_core.cli.shared.writing import force_option, in_steps
from nacos_core.client.administration.files import decode_text, read_bytes
from nacos_core.errors import ConfigRefused, NacosCoreError, SettingsError
from nacos_core.formats.content_types import DEFAULT_TYPE, format_of
from nacos_core.system.atomic_file import replace_atomically

if TYPE_CHECKING:
    from nacos_core import BlockingClient
    from nacos_core.cli.shared.printer import Printer
    from nacos_core.client.administration.terms import Change, Terms


@command("edit")
@data_id_argument
@flag("-y", "--yes", help="publish without asking; objections still need --force with their codes")
@flag("--create", help="begin with an empty text if the configuration does not exist")
@option("--resume", metavar="FILE", type=kinds.PATH, help="go on with a kept text, and merge later changes into it")
@force_option
@in_steps()
@in_group(passes=["server"])
def edit(
    out: Printer,
    client: BlockingClient,
    data_id: str,
    group: str,
    server: str,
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
    draft = _Draft(out, client, server, data_id, group, asks=not yes)
    text = draft.resume(resume) if resume else draft.base.encode()
    if draft.current is None:
        require_namespace(client)
        if not create:
            raise nacos_core.NotFound(f"{client.namespace} has no {data_id} of group {group}: --create makes it")

    if at := terms.get("at"):
        _warn_of_earlier(out, client, data_id, group, at)
    file = Path(tempfile.mkdtemp(prefix="nacos-core-edit-"), draft.file_name)
    draft.save(file, text)
    try:
        change = draft.edit_until_published(file, terms)
    except BaseException:
        if draft.may_be_open or (file.exists() and file.read_bytes() != draft.base.encode()):
            out.note("your text is kept. To go on with it, repeat this command with", f"--resume {quote(str(file))}")
        elif set(file.parent.iterdir()) <= {file, kept_text.find_record(file)}:  # a killed editor leaves its own copy
            shutil.rmtree(file.parent)
        raise
    shutil.rmtree(file.parent, ignore_errors=True)
    if change is None:
        out.result({"md5": draft.current and draft.current.md5, "state": "unchanged"}, f"{data_id} is unchanged.")
    else:
        report_change(out, change, {"md5": settle(out, client, change)}, f"Published {data_id} in {client.namespace}.")


def _warn_of_earlier(out: Printer, client: BlockingClient, data_id: str, group: str, at: datetime) -> None:
    from nacos_core.client.administration.effects import select_earlier

    with suppress(nacos_core.ServerRefused):  # the write itself is checked in any case
        if earlier := select_earlier(client.changes.list(data_id=data_id, group=group, open_only=True), at):
            out.note(f"{', '.join(earlier)} changes {data_id} before that time, but the editor shows today's text")


class _Draft:
    def __init__(
        self, out: Printer, client: BlockingClient, server: str, data_id: str, group: str, *, asks: bool
    ) -> None:
        from nacos_core.client.servers import parse_servers

        self._out, self._client, self._data_id, self._group, self._asks = out, client, data_id, group, asks
        self.current = client.config.stored(data_id, group=group)
        """The version that the server had at the last look."""
        self.may_be_open = False
        """The editor may outlive this command, and save its text later."""
        self._is_base_known = True
        self._format = format_of(data_id, (self.current and self.current.type) or DEFAULT_TYPE)
        servers, key = [each.url for each in parse_servers(server)], (client.namespace, group, data_id)
        self._origin = kept_text.Origin(servers, key, self.current.content if self.current else None)

    @property
    def base(self) -> str:
        """The content from which the text derives."""
        return self._origin.base or ""

    @property
    def file_name(self) -> str:
        """A name that is safe in any shell, and lets the editor recognize the format."""
        name = "".join(each if each.isalnum() or each in ".-" else "_" for each in self._data_id)[-50:].lstrip(".")
        return name if name and format_of(name, DEFAULT_TYPE) == self._format else f"{name}.{self._format}"

    def resume(self, file: Path) -> bytes:
        """Return a kept text, and take over its base."""
        text, kept = read_bytes(file), kept_text.load_origin(file)
        if kept and not kept.has_target_of(self._origin):
            raise SettingsError(f"{file} is an edit of {kept.describe()}, not of {self._origin.describe()}")
        if self.current is None:  # this needs --create, so the person knows of a removal
            return text
        if kept:
            self._origin = kept
            return text
        doubt = f"the base of {file} is unknown, so it may undo changes of other writers"
        if not self._asks:
            raise ConfigRefused(f"{doubt}: check the difference in a terminal, without --yes")
        self._is_base_known = False
        self._out.note(f"{doubt}: check each line of the difference")
        return text

    def save(self, file: Path, text: bytes) -> None:
        """Write the text, then its base. After a crash between the two, an older base only repeats a merge."""
        with replace_atomically(file) as opened:
            opened.write(text)
        if self._is_base_known:
            kept_text.save_origin(file, self._origin)

    def edit_until_published(self, file: Path, terms: Terms) -> Change[str] | None:
        while True:
            self._run_editor(file)
            if (typed := read_bytes(file)) == self.base.encode():
                return None
            try:
                text = self._catch_up(file, decode_text(typed, "the text"))
                if text == self.base:
                    return None
                if not text.strip():
                    raise ConfigRefused("the text is blank, which servers refuse")
                self._print_difference(text, "edited")
                if self._asks and not self._out.ask("Publish this?"):
                    break
                return self._publish(text, terms)
            except NacosCoreError as error:
                if not self._asks or isinstance(error, nacos_core.OutcomeUnknown | nacos_core.AccessDenied):
                    raise
                self._out.note(error)
                if not self._out.ask("Edit again?"):
                    break
        raise NacosCoreError("nothing was published")

    def _run_editor(self, file: Path) -> None:
        from nacos_core.cli.shared.signals import leaving_ctrl_c_to_child

        self.may_be_open = True
        with leaving_ctrl_c_to_child() as pressed:
            try:
                click.edit(filename=str(file))
            except click.ClickException as error:
                if pressed.is_set():  # it may have ended only a launcher, such as `code --wait`
                    raise KeyboardInterrupt from None
                self.may_be_open = False
                raise NacosCoreError(f"{error.message}: nothing was published") from None
        self.may_be_open = False
        if pressed.is_set() and not self._asks:  # it may have meant "stop", and no question follows
            raise KeyboardInterrupt

    def _catch_up(self, file: Path, text: str) -> str:
        """Return the text with the changes that other writers have made since its base. Refuse a conflict."""
        if merging.has_conflict(text):
            raise ConfigRefused("the text has a conflict: keep the right lines between <<<<<<< and >>>>>>>")
        theirs = self._read_current()
        if theirs == self._origin.base:
            return text
        self._print_difference(theirs or "", "changed meanwhile")
        news = f"another writer has {'removed' if theirs is None else 'changed'} {self._data_id} meanwhile"
        merged = text if theirs is None else merging.merge(self.base, text, theirs)
        is_clean = theirs is not None and not merging.has_conflict(merged)
        if not is_clean and not self._asks:  # nobody has seen their change, so the base stays
            raise ConfigRefused(f"{news}, and your text would undo that: decide in a terminal, without --yes")

        self._origin = replace(self._origin, base=theirs)
        self.save(file, merged.encode())
        if theirs is None:
            raise ConfigRefused(f"{news}, and your text would undo that")
        if not is_clean:
            raise ConfigRefused(f"{news}, at the same lines: your text now has both versions, marked with <<<<<<<")
        self._out.note(f"{news}: that change is merged into your text")
        return merged

    def _read_current(self) -> str | None:
        self.current = self._client.config.stored(self._data_id, group=self._group)
        return self.current.content if self.current else None

    def _publish(self, text: str, terms: Terms) -> Change[str]:
        if self._read_current() != self._origin.base:  # the condition would pass after a removal
            raise ConfigRefused(f"another writer has changed {self._data_id} just now: the next edit merges that")
        md5 = (self.current and self.current.md5) or ""
        return self._client.config.set(
            self._data_id, text, group=self._group, cas_md5=md5, create_only=not self.current, **terms
        )

    def _print_difference(self, new: str, label: str) -> None:
        print_difference(self._out, self._data_id, self._format, self.base, new, label)
