"""Compares the meetings in the receipts of a write with the fate of the open changes, in both directions."""

import re

from stateful.model import require

_GRAY = "gray:"


class Forecast:
    """The meetings of one write.

    Args:
        before: the rows of the open changes by their ids, right before the write.
        warnings: those of the answer. They name the earlier applies that the client has ended for this one.
    """

    def __init__(self, change, meetings, before, warnings):
        self._change, self._meetings, self._before = change, meetings, before
        self._replaced = set(re.findall(r"^(?:aborted|withdrew) (change-\d+)$", "\n".join(warnings), re.MULTILINE))

    def find(self, *effects):
        """Return the ids that have one of these effects."""
        return {each.id for each in self._meetings if each.effect in effects}

    def _require(self, holds, promise, *details):
        require(holds, promise, *details, self._change, *self._meetings)

    def check_requests(self, after):
        """Check the requests and schedules by their rows right after the write."""
        before, named = self._before, {each.id for each in self._meetings if not each.id.startswith(_GRAY)}
        self._require(named <= before.keys(), "a meeting names an open change", named)
        for id in self.find("outdated") - self._replaced:  # it may have built on a replaced apply
            is_stale = before[id].is_stale or (self._replaced and after[id].is_stale)
            self._require(is_stale, "`outdated` was true before", id)
        if self._change.is_rolling:
            return  # its meetings describe the end of its steps
        for id in self.find("outdates") - self._replaced:
            self._require(after[id].is_stale, "`outdates` comes true", id)
        for id in self.find("revives"):
            self._require(before[id].is_stale and id in after and not after[id].is_stale, "`revives` comes true", id)
        if before.keys() - after.keys():
            return  # the end of a change, such as an apply that the client has replaced, may be the cause
        for id, row in before.items():
            if after[id].is_stale and not row.is_stale:
                self._require(id in self.find("outdates", "may-outdate"), "a write names what it outdates", row)
            if row.is_stale and not after[id].is_stale:
                self._require(id in self.find("revives"), "a write names what it revives", row)

    def check_releases(self, items_before, items, scope):
        """Check the gray releases. The model has one name for all, so it tells them apart only by their number."""
        ended = [it for it in items_before.keys() - items.keys() if it.kind == "gray"]
        if self.find("hidden-by"):
            self._require(any(it.kind == "gray" for it in scope & items.keys()), "`hidden-by` names a release")
        if self._change.state == "done" and self._change.action == "unset":
            self._require(bool(ended) == bool(self.find("ends")), "a removal names the release that it ends", ended)

    def check_rollouts(self, rollouts, *, is_only_cause):
        """Check the rollouts that ran before the write, after their next step."""
        for rollout in rollouts:
            if rollout.id in self.find("aborts") | self._replaced:
                self._require(rollout.state == "aborted", "`aborts` comes true", rollout)
            elif rollout.id in self.find("finishes"):
                self._require(rollout.state == "done", "`finishes` comes true", rollout)
            elif is_only_cause:
                self._require(rollout.state != "aborted", "a write names the rollout that it aborts", rollout)
