"""``client.values``."""

from collections.abc import Awaitable, Mapping, Sequence
from contextlib import suppress
from typing import Unpack

from nacos_core.client import values
from nacos_core.client.administration import rollouts
from nacos_core.client.administration.notes import warn
from nacos_core.client.administration.remote import Remote, encode, require_unprotected
from nacos_core.client.administration.terms import Change, Confirm, Terms, submittable
from nacos_core.client.errors import AccessDenied, NoSuchRoute, NotFound, NotSupported
from nacos_core.common.blocking_methods import FoundPart, blocking, blocking_items
from nacos_core.common.diagnostics import reword
from nacos_core.common.items import one_page
from nacos_core.common.meetings import list_conflicts
from nacos_core.common.optional_core import require_core
from nacos_core.common.wording import Parameter
from nacos_core.errors import SettingsError
from nacos_core.results.values import ChangedValue, Extraction, NamedValue, ValueDetails


class Values:
    """The named values and secrets of a namespace, to which templates refer as ``${{ NAME }}``.

    With ``revision``, a write needs that to be the current revision; 0: the value must not exist. With ``dry_run``, it
    is only checked. With ``must_fill``, it raises ``NotFound`` and writes nothing if no configuration uses the value:
    give it before you wait for the applications, because none would try a value with a misspelt name.
    """

    def __init__(self, remote: Remote) -> None:
        self._remote = remote
        self._namespace = remote.namespace

    @one_page
    async def list(self) -> Sequence[NamedValue]:
        """Iterate over the values of the namespace, and those that are shared with it."""
        return await self._explain(values.list_values(self._remote.admin, self._namespace))

    async def get(self, name: str) -> ValueDetails:
        """Return a value with the templates that use it and its earlier versions. A secret has no text here."""
        return await self._explain(values.read_value(self._remote.admin, self._namespace, name))

    async def reveal(self, name: str) -> str:
        """Return the text of a secret. The audit log records this."""
        return await self._explain(values.reveal_value(self._remote.admin, self._namespace, name))

    @submittable
    async def set(
        self,
        name: str,
        text: str,
        *,
        secret: bool = False,
        must_fill: bool = False,
        revision: int | None = None,
        dry_run: bool = False,
        **terms: Unpack[Terms],
    ) -> Change[ChangedValue]:
        """Create or change a value, and fill in all configurations that use it. A secret always needs ``secret``."""
        if not isinstance(text, str):  # None would remove it
            raise SettingsError(f"a value must be a text, got a {type(text).__name__}")
        if must_fill:
            await self._check_users(name, terms)
        if not secret:
            await self._check_plain(name)
            return await self._change(name, {"value": text}, revision, dry_run, terms)
        if not text.strip():  # as from a variable that a pipeline has not set
            raise SettingsError("the secret is blank; nothing was changed")
        return await self._change(name, {"value": text, "secret": True}, revision, dry_run, terms)

    async def share(
        self,
        name: str,
        namespaces: Sequence[str],
        *,
        revision: int | None = None,
        dry_run: bool = False,
        **terms: Unpack[Terms],
    ) -> Change[ChangedValue]:
        """Name all other namespaces that may refer to a value. An empty list ends the sharing."""
        return await self._change(name, {"sharedWith": namespaces}, revision, dry_run, terms)

    async def roll_back(
        self,
        name: str,
        to: int,
        *,
        must_fill: bool = False,
        revision: int | None = None,
        dry_run: bool = False,
        **terms: Unpack[Terms],
    ) -> Change[ChangedValue]:
        """Give a value the text of the earlier revision ``to``. This restores a secret without revealing it."""
        if must_fill:
            await self._check_users(name, terms)
        return await self._change(name, {"restore": to}, revision, dry_run, terms)

    async def remove(self, name: str, *, revision: int | None = None, **terms: Unpack[Terms]) -> Change[ChangedValue]:
        """Remove a value that no configuration uses."""
        return await self._change(name, {"value": None}, revision, False, terms)

    @submittable
    async def extract(
        self,
        *,
        only: Sequence[str] = (),
        skip: Sequence[str] = (),
        rename: Mapping[str, str] | None = None,
        dry_run: bool = False,
        confirm: Confirm[Extraction] | None = None,
        **terms: Unpack[Terms],
    ) -> Change[Extraction]:
        """Move the secrets of the configurations into values. Clients get the same bytes. This needs the Rust core.

        Args:
            only, skip, rename: a proposed name, ``GROUP/DATA_ID`` or ``GROUP/DATA_ID:LINE``, also with ``*``.
            confirm: gets the plan. If it returns False, the result is that of a dry run.
        """
        require_core("building templates")
        from nacos_core.client.administration.extraction.extract import extract
        from nacos_core.client.administration.extraction.proposals import Choice

        remote = self._remote.on(terms)
        _check_dry_run(remote, dry_run)
        return await extract(remote, Choice.of(only, skip, rename or {}), confirm, is_dry_run=dry_run)

    async def _check_users(self, name: str, terms: Terms) -> None:
        if terms.get("request") is not None:  # that change may add the first template
            return
        admin, namespace = self._remote.admin, self._namespace
        try:
            try:
                users_count = (await self.get(name)).value.users_count
            except AccessDenied:  # the user may only write. A dry run without a text counts the users too
                users_count = (await values.set_value(admin, namespace, name, encode(dryRun=True))).users_count
        except NotFound:
            users_count = 0
        if not users_count:
            remedy = t"check the name and the namespace, or omit {Parameter('must_fill', True, '--wait')}"
            raise NotFound(t"{namespace}/{name} fills in no configuration, so nothing was changed: {remedy}")

    async def _check_plain(self, name: str) -> None:
        with suppress(NotFound, AccessDenied):  # the user may have only the right to write
            if (await values.read_value(self._remote.admin, self._namespace, name)).value.secret:
                raise SettingsError(t"{name} is a secret: give {Parameter('secret', True)}")

    @submittable
    async def _change(
        self, name: str, wanted: dict[str, object], revision: int | None, dry_run: bool, terms: Terms
    ) -> Change[ChangedValue]:
        """Make a change. ``wanted`` has the members of a value in an apply."""
        remote, key = self._remote.on(terms, has_steps=True), {"namespaceId": self._namespace, "name": name}
        if dry_run and remote.steps:
            dry = Parameter("dry_run", True)
            raise SettingsError(t"{dry} changes nothing, and takes no steps: omit {dry} or {Parameter('steps')}")
        is_computed = revision is not None or "sharedWith" in wanted  # sharing writes today's text again
        base = encode(keepBase=is_computed or None)
        if remote.steps:
            return await rollouts.start(remote, {"values": [{**key, "revision": revision, **wanted}]}, **base)
        fields = encode(**wanted, revision=revision, changeMessage=remote.message or None, dryRun=dry_run or None)
        write = values.remove_value if wanted == {"value": None} else values.set_value
        done = await self._explain(write(remote.admin, self._namespace, name, fields | base))
        require_unprotected(done.refusal)
        if done.apply_id is None:
            done.meetings = [reword(each, remote.reader) for each in done.meetings]
            warn(*list_conflicts(done.meetings))
            is_checked = dry_run and not done.is_unchanged
            return Change("", "checked" if is_checked else "unchanged", done, meetings=tuple(done.meetings))
        return remote.conclude(done, done.change_id or "")

    async def _explain[Answer](self, request: Awaitable[Answer]) -> Answer:
        try:
            return await request
        except NoSuchRoute as error:
            raise NotSupported(values.NO_VALUES if await self._remote.admin.identify() else str(error)) from None


def _check_dry_run(remote: Remote, dry_run: bool) -> None:
    if dry_run and (remote.review or remote.steps):
        raise SettingsError(
            t"{Parameter('dry_run', True)} changes nothing, and needs no review, time or steps: omit those"
        )


class BlockingValues(FoundPart[Values]):
    """The methods of ``Values`` for any thread."""

    list = blocking_items(Values.list)
    get = blocking(Values.get)
    reveal = blocking(Values.reveal)
    set = blocking(Values.set)
    share = blocking(Values.share)
    roll_back = blocking(Values.roll_back)
    remove = blocking(Values.remove)
    extract = blocking(Values.extract)
