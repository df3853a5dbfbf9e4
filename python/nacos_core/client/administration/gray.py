"""``client.gray``."""

import hashlib
from collections.abc import Sequence
from typing import Final, NamedTuple, Unpack

from nacos_core.client.administration import effects
from nacos_core.client.administration.remote import Remote, encode
from nacos_core.client.administration.terms import Change, Terms, submittable
from nacos_core.client.errors import NotFound
from nacos_core.client.values import require_values
from nacos_core.common.blocking_methods import FoundPart, blocking, blocking_items
from nacos_core.common.items import one_page
from nacos_core.common.names import DEFAULT_GROUP
from nacos_core.common.wording import Parameter, join
from nacos_core.domain.config import gray_terms
from nacos_core.domain.config.objections import object_to_line
from nacos_core.domain.config.rules import known_type
from nacos_core.errors import InvalidParameter, SettingsError
from nacos_core.results.config import ChangedRelease, GrayVersion

_CONFIG: Final = "/nacos/v3/admin/cs/config"
_VERSIONS: Final = "/nacos/v3/console/cs/config/gray/versions"


class _Selection(NamedTuple):
    """The arguments of ``start`` that select the clients."""

    percent: float | str | None
    labels: str | None
    ips: Sequence[str] | None
    tag: str | None
    name: str | None
    priority: int | str | None

    @property
    def is_fixed(self) -> bool:
        """Whether it is a release of Nacos, whose name and priority follow from its kind."""
        return bool(self.ips or self.tag)

    def check(self) -> None:
        """Raise ``SettingsError`` for arguments that exclude each other."""
        rules = [each for each in (self.percent, self.labels, self.ips, self.tag) if each is not None]
        if len(rules) > 1:
            raise SettingsError("give only one of percent, labels, ips and tag")
        if self.is_fixed and (self.name or self.priority):
            raise SettingsError(t"releases by {Parameter('ips')} or {Parameter('tag')} have a fixed name and priority")

    def parse(self) -> tuple[dict[str, str], gray_terms.Terms]:
        """Return the parameters, and their meaning for the server. Raise ``SettingsError`` for invalid ones."""
        given = encode(betaIps=self.ips, tag=self.tag, grayLabels=self.labels, grayPercent=self.percent)
        given |= encode(grayName=self.name, grayPriority=self.priority)
        form = {field: text for field, text in given.items() if text}
        try:
            rule = gray_terms.parse_terms(form.get("betaIps"), self.tag, form.get)
        except InvalidParameter as error:
            raise SettingsError(str(error)) from None
        if rule is None:  # all clients would get the content
            named = join(", ", map(Parameter, ("percent", "labels", "ips")))
            raise SettingsError(t"the rule is empty: give {named} or {Parameter('tag')} a value")
        return form, rule

    def keeps_priority(self, old: GrayVersion, rule: gray_terms.Terms) -> bool:
        """Return whether a release keeps its priority with a new rule. Each kind of rule has another default."""
        return self.priority is None and not self.is_fixed and old.release.kind == rule.kind


class GrayReleases:
    """The contents that only some clients of a configuration get (reference/rollouts.md)."""

    def __init__(self, remote: Remote) -> None:
        self._remote = remote.lacking("this server cannot manage gray releases: it is Nacos")

    @one_page
    async def list(self, data_id: str, *, group: str = DEFAULT_GROUP) -> Sequence[GrayVersion]:
        """Iterate over the releases of a configuration. A client gets the first one that selects it."""
        return await _load(self._remote, self._remote.name_config(data_id, group))

    @submittable
    async def start(
        self,
        data_id: str,
        content: str | None,
        *,
        group: str = DEFAULT_GROUP,
        percent: float | str | None = None,
        labels: str | None = None,
        ips: Sequence[str] | None = None,
        tag: str | None = None,
        name: str | None = None,
        priority: int | str | None = None,
        type: str | None = None,
        encrypted_data_key: str = "",
        values: bool | None = None,
        **terms: Unpack[Terms],
    ) -> Change[ChangedRelease]:
        """Publish a content to some clients. This replaces a release of the same name.

        Args:
            content: None changes only the rule of a running release.
            percent, labels, ips, tag: one of them selects the clients.
            name, priority: of a release by percent or labels. The highest priority wins.
            type, encrypted_data_key, values: as in ``config.publish``.
        """
        remote, key = self._remote.on(terms), self._remote.name_config(data_id, group)
        selection = _Selection(percent, labels, ips, tag, name, priority)
        selection.check()
        if content is None and (type or encrypted_data_key or values is not None):
            same, templates = Parameter("content", None, "--same-content"), Parameter("values", True)
            raise SettingsError(t"{same} cannot be combined with a content, its type, its key or {templates}")
        form, rule = selection.parse()

        releases = await _load(remote, key)
        if values:
            await require_values(remote.admin)
        if content is None:
            old = _choose(releases, key, rule.name)
            content, values = old.version.content, bool(old.version.attributes.get("values"))
            type, encrypted_data_key = old.version.type, old.version.encrypted_data_key
            form["casMd5"] = old.version.md5  # the content must still be the one that was read
            if selection.keeps_priority(old, rule):
                form["grayPriority"] = str(old.release.priority)
        else:
            type = known_type(type) if type else ""
            if terms.get("typed") == "path" and await remote.admin.identify() != "nacos-core":  # in the place of Nacos
                await remote.settle(object_to_line((remote.namespace, group, data_id), type, content, "", "path"))
        form |= encode(content=content, type=type, encryptedDataKey=encrypted_data_key, values=values)
        await _write(remote, "POST", "", key, **form)
        md5 = hashlib.md5(content.encode(), usedforsecurity=False).hexdigest()
        is_new = all(each.release.name != rule.name for each in releases)
        return remote.conclude(ChangedRelease(rule.name, md5, is_new))

    @submittable
    async def promote(
        self,
        data_id: str,
        name: str | None = None,
        *,
        group: str = DEFAULT_GROUP,
        **terms: Unpack[Terms],
    ) -> Change[ChangedRelease]:
        """Make the content of a release the formal version for all clients. None is the only release."""
        remote, key = self._remote.on(terms), self._remote.name_config(data_id, group)
        found = await _find_running(remote, key, name)
        name, md5 = found.release.name, found.version.md5
        if remote.review and (terms.get("force") is True or remote.has_confirmed("undoes-change")):
            remote.accept("undoes-change")  # a later promotion then replaces planned contents, which no objection asks
        await _write(remote, "POST", "/gray/promote", key, grayName=name, casMd5=md5)
        return remote.conclude(ChangedRelease(name, md5))

    @submittable
    async def stop(
        self, data_id: str, name: str | None = None, *, group: str = DEFAULT_GROUP, **terms: Unpack[Terms]
    ) -> Change[ChangedRelease]:
        """End a release, by default the only one. Its clients return to the formal version."""
        remote, key = self._remote.on(terms), self._remote.name_config(data_id, group)
        found = await _find_running(remote, key, name)
        await _write(remote, "DELETE", "/gray", key, grayName=found.release.name)
        return remote.conclude(ChangedRelease(found.release.name, found.version.md5))


async def _load(remote: Remote, key: dict[str, str]) -> list[GrayVersion]:
    """Return the releases. This fails with Nacos, which would ignore our rules and publish to all clients."""
    return await remote.get(_VERSIONS, list[GrayVersion], **key)


async def _find_running(remote: Remote, key: dict[str, str], name: str | None) -> GrayVersion:
    try:
        return _choose(await _load(remote, key), key, name)
    except NotFound as error:
        if earlier := await effects.list_earlier(remote, key, remote.terms.get("at")):
            raise NotFound(t"{error}. If {earlier[0]} starts it, schedule its end after that has happened") from None
        raise


async def _write(remote: Remote, method: str, path: str, key: dict[str, str], /, **fields: object) -> None:
    await remote.send(method, _CONFIG + path, **key, **fields, changeMessage=remote.message or None)


def _choose(releases: list[GrayVersion], key: dict[str, str], name: str | None) -> GrayVersion:
    chosen = [each for each in releases if name in (None, each.release.name)]
    if len(chosen) == 1:
        return chosen[0]
    config = "{dataId} of group {groupName} in namespace {namespaceId}".format(**key)
    names = ", ".join(each.release.name for each in releases)
    if chosen:
        raise SettingsError(f"{config} has several gray releases; name one of {names}")
    raise NotFound(f"{config} has no gray release" + (f" {name}, but {names}" if releases else ""))


class BlockingGrayReleases(FoundPart[GrayReleases]):
    """The methods of ``GrayReleases`` for any thread."""

    list = blocking_items(GrayReleases.list)
    start = blocking(GrayReleases.start)
    promote = blocking(GrayReleases.promote)
    stop = blocking(GrayReleases.stop)
