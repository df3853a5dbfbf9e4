"""The routes of Nacos for the lifecycle. They differ between the kinds only in their path and in one parameter."""

from collections.abc import Callable

from msgspec.structs import replace

from nacos_core.domain.ai.rules import Reason, Refused
from nacos_core.features.ai import lifecycle
from nacos_core.features.ai.api.access import Target
from nacos_core.features.ai.api.parameters import REQUIRED_VERSION, VERSION, both, named, read_json, read_tags
from nacos_core.features.ai.kind import Actor, Kind
from nacos_core.features.ai.state import Resource, ResourceVersion
from nacos_core.server.call import Call, Deferred
from nacos_core.server.endpoint import DELETE, POST, PUT, Endpoint, Route, endpoint
from nacos_core.server.parameters import ALWAYS, Parameters, flag, text
from nacos_core.server.response_styles import MissingParameter


def declare_lifecycle(
    kind: Kind, path: str, parameter: str, show: Callable[[Resource, ResourceVersion], object] | None = None
) -> list[Endpoint]:
    """Return the endpoints that change the status, labels, tags and scope of a kind, and delete it or its draft.

    Args:
        path: below ``/ai``.
        parameter: has the name of the resource.
        show: returns the answer after a change of a version, and then labels are answered too. The default is "ok".
    """

    def declare(routes: Callable[..., tuple[Route, ...]], name: str) -> Callable[[Callable[..., Deferred]], Endpoint]:
        return endpoint(routes(*both(f"{path}/{name}")), access="permission", statuses=(404, 409))

    def shown(version: str) -> Callable[[Resource], object]:
        return lambda after: (
            "ok" if show is None or not version else show(after, lifecycle.select(kind, after, version))
        )

    class One(Parameters):
        target: Target = named(kind, parameter)
        version: str = VERSION

    class Published(Parameters):
        target: Target = named(kind, parameter)
        version: str = REQUIRED_VERSION
        is_latest: bool = flag("updateLatestLabel", "Make this version the latest (default: true).", default=True)

    class Switched(One):
        scope: str = text("scope", f"`{kind.name}`: the whole {kind.title}, instead of a version.")

    class Labelled(Parameters):
        target: Target = named(kind, parameter)
        labels: str = text("labels", "All labels: a JSON object with their versions. `latest` is ignored.")

    class Tagged(Parameters):
        target: Target = named(kind, parameter)
        tags: str = text("bizTags", "All tags: a JSON array, or a text with commas.")

    class Scoped(Parameters):
        target: Target = named(kind, parameter)
        scope: str = text("scope", "PUBLIC or PRIVATE.", required=ALWAYS)

    @declare(POST, "submit")
    def submit(call: Call, asked: One) -> Deferred:
        """Put the draft online, as the latest version. There are no pipelines that would judge it first."""
        version = asked.version

        def edit(before: Resource, actor: Actor) -> Resource:
            nonlocal version
            version = asked.version or lifecycle.get_draft(kind, before).name
            status = lifecycle.get_version(kind, before, version).status
            if status == "offline":
                raise Refused(Reason.INVALID, f"Only a draft can be submitted: {version}")
            return before if status == "online" else lifecycle.publish(kind, before, version)

        return asked.target.answer_change(
            call, "submit", edit, lambda after: shown(version)(after) if show else version
        )

    def publish_from(status: str, refusal: str, call: Call, asked: Published) -> Deferred:
        def edit(before: Resource, actor: Actor) -> Resource:
            if lifecycle.get_version(kind, before, asked.version).status != status:
                raise Refused(Reason.INVALID, f"{refusal}: {asked.version}")
            return lifecycle.publish(kind, before, asked.version, is_latest=asked.is_latest)

        return asked.target.answer_change(call, "publish", edit, shown(asked.version))

    @declare(POST, "publish")
    def publish(call: Call, asked: Published) -> Deferred:
        """Make a submitted version the latest."""
        return publish_from("online", "Only reviewing version can be published", call, asked)

    @declare(POST, "force-publish")
    def force_publish(call: Call, asked: Published) -> Deferred:
        """Put a draft online."""
        return publish_from("draft", "Force-publish is not allowed for online or offline version", call, asked)

    @declare(POST, "redraft")
    def redraft(call: Call, asked: Published) -> Deferred:
        """Refuse to turn a version into a draft: only a pipeline leaves versions that allow it."""
        status = lifecycle.get_version(kind, asked.target.get(), asked.version).status
        raise Refused(Reason.INVALID, f"Only reviewed version can be redrafted, and {asked.version} is {status}")

    def switch(is_on: bool, call: Call, asked: Switched) -> Deferred:
        version = "" if asked.scope.lower() == kind.name else asked.version
        if not version and kind.name in ("mcp", "prompt") and asked.scope.lower() != kind.name:
            raise MissingParameter("version")

        def edit(before: Resource, actor: Actor) -> Resource:
            if not version:
                return replace(before, is_enabled=is_on)
            if not is_on:
                return lifecycle.take_offline(kind, before, version)
            status = lifecycle.get_version(kind, before, version).status
            if status == "draft":
                raise Refused(Reason.INVALID, f"A draft goes online when it is submitted: {version}")
            return before if status == "online" else lifecycle.publish(kind, before, version)

        return asked.target.answer_change(call, "online" if is_on else "offline", edit, shown(version))

    @declare(POST, "online")
    def put_online(call: Call, asked: Switched) -> Deferred:
        """Put an offline version online again, as the latest; or enable the whole resource."""
        return switch(True, call, asked)

    @declare(POST, "offline")
    def take_offline(call: Call, asked: Switched) -> Deferred:
        """Take a version offline, or disable the whole resource."""
        return switch(False, call, asked)

    @declare(DELETE, "draft")
    def delete_draft(call: Call, asked: One) -> Deferred:
        """Delete the draft. Without a version, this also succeeds if there is none."""

        def edit(before: Resource, actor: Actor) -> Resource:
            if asked.version and lifecycle.get_version(kind, before, asked.version).status != "draft":
                raise Refused(Reason.INVALID, f"Current editing version is not draft: {asked.version}")
            return lifecycle.remove_draft(kind, before)

        return asked.target.answer_change(call, "delete draft", edit, lambda _: None if show else "ok")

    @declare(PUT, "labels")
    def set_labels(call: Call, asked: Labelled) -> Deferred:
        """Replace the labels."""
        if not asked.labels and show is None:
            raise Refused(Reason.MISSING, "Required parameter 'labels' type String is not present")
        labels = read_json("labels", asked.labels or "{}", dict[str, str])
        labels.pop(lifecycle.LATEST, None)
        return asked.target.answer_change(
            call,
            "label",
            lambda before, _: lifecycle.set_labels(kind, before, labels),
            lambda after: after.labels if show else "ok",
        )

    @declare(PUT, "biz-tags")
    def set_tags(call: Call, asked: Tagged) -> Deferred:
        """Replace the tags."""
        tags = read_tags(asked.tags)
        return asked.target.answer_change(call, "tag", lambda before, _: lifecycle.describe(before, tags=tags))

    @declare(PUT, "scope")
    def set_scope(call: Call, asked: Scoped) -> Deferred:
        """Set who sees the resource. Only its owner and administrators may."""
        return asked.target.answer_change(
            call, "share", lambda each, actor: lifecycle.set_scope(each, actor, asked.scope)
        )

    @endpoint(DELETE(*both(path)), access="permission")
    def delete(call: Call, asked: One) -> object:
        """Delete a resource with all its versions. This also succeeds if there is none."""
        if asked.version:
            raise Refused(Reason.INVALID, "this route deletes all versions: delete one with DELETE .../ai/resources")
        target, answer = asked.target, kind.name == "prompt" or "ok"
        return target.answer_change(call, "delete", lambda *_: None, lambda _: answer) if target.load() else answer

    switches = (submit, publish, force_publish, redraft, put_online, take_offline)
    return [*switches, delete_draft, set_labels, set_tags, set_scope, *([] if kind.name == "mcp" else [delete])]
