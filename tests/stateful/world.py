"""Makes each change at the server and in the model, and checks the promises that connect the two."""

import re
from collections import Counter
from contextlib import nullcontext
from datetime import timedelta
from itertools import count
from typing import NamedTuple

import nacos_core
from nacos_core.errors import CommandRefused, InvalidParameter, SettingsError
from stateful.forecasts import Forecast
from stateful.model import (
    ADMIN,
    RETENTION,
    USERS,
    Change,
    Item,
    Model,
    fill,
    lacks_a_value,
    may_write,
    parse,
    render,
    require,
)
from stateful.refusals import list_reasons
from stateful.site import CONFIGS, Site

REFUSALS = (nacos_core.ServerRefused, nacos_core.PlanRefused, CommandRefused, InvalidParameter, SettingsError)
_CONFIRMED = ["ends-change", "replaces-content", "plain-secret"]
"""The model is about what follows such writes."""
_FAILURES = (*REFUSALS, nacos_core.Unreachable, nacos_core.OutcomeUnknown)
MOMENT = timedelta(seconds=6)
"""The tasks of the server look for due work within this time."""
_DOUBT = timedelta(minutes=2)
"""A write without an answer is not older than this."""
_REQUEST_LIFE = timedelta(days=90)
_CAUSES = {"done": 0, "running": 1, "waiting": 1, "aborted": 2, "withdrawn": 2}
"""The changes in these states come first, because they explain why others are outdated."""


class Way(NamedTuple):
    """Who makes a change, and on which terms."""

    user: str = ADMIN
    has_review: bool = False
    hours: int = 0
    """It is scheduled for so many hours from now."""
    has_steps: bool = False
    overrides: bool = False
    race_after: int = 0
    """A colleague writes after this number of the client's reads."""


class World:
    def __init__(self, counts: Counter, site: Site):
        self.site, self.model, self.counts = site, Model(), counts
        self._numbers = count(1)
        self._followed_index = 0
        self._rows, self._rows_version = {}, None
        self._is_quiet = True
        """No open change has begun or ended since the rollouts took their last step."""

    def write(self, change, way, send, *, race=None):
        """Make a change by `send(client, **terms)`, and judge the answer. Return whether it was accepted."""
        number = next(self._numbers)
        change.user, change.terms = way.user, self._build_terms(way, number)
        client = self.site.operator(way.user, next(iter(change.meant)).namespace)
        seen = self.model.items
        options = {"message": f"reason {number}", "force": _CONFIRMED}
        if way.overrides and way.user == ADMIN and self.model.is_protected:
            options["override"], change.is_approved = options["message"], True
        reasons = list_reasons(self.model, change, self.site.now)
        troubles_count, earlier = self.site.troubles_count, self._list_changes() if self.site.may_fail else {}
        self._list_open()
        forecast = None
        racing = self.site.transport.interrupting(way.race_after, race) if way.race_after and race else nullcontext()
        try:
            with racing, self.site.writing(), self.site.keeping_receipts() as receipts:
                result = send(client, **options, **change.terms)
        except _FAILURES as error:
            is_troubled, result = self.site.troubles_count > troubles_count, None
            require(is_troubled or isinstance(error, REFUSALS), "sound members answer", change, error)
            self.site.settle(is_in_doubt=not isinstance(error, REFUSALS))
            if self.model.items != seen:
                reasons.append("a colleague came first")
            if isinstance(error, nacos_core.OutcomeUnknown):
                result = self._find_outcome(change, earlier)
            else:
                self._judge_refusal(change, error, reasons + ["a member has a fault"] * is_troubled)
        else:
            self.site.settle()
            self.counts["answered despite a fault"] += self.site.troubles_count > troubles_count
            items = self.model.items
            self._judge_result(change, result)
            if receipts or result.meetings:  # the answer to a request has its meetings, but no receipt
                meetings = [each for receipt in receipts for each in receipt.meetings] or result.meetings
                forecast = self._check_forecast(change, meetings, result.warnings, items)
        self._await_effects(change, forecast)
        self._list_open()  # a colleague's write is the past of the write that it interrupts
        return result is not None

    def _list_open(self):
        """Return the rows of the open changes by their ids."""
        version = self.site.applied_index, self.site.now
        if self._rows_version != version:
            rows = self.site.client().changes.list(open_only=True) if self.model.open else ()
            self._rows, self._rows_version = {each.change_id: each for each in rows}, version
        return self._rows

    def _check_forecast(self, change, meetings, warnings, items_before):
        self.counts.update(f"forecast: {each.effect}" for each in meetings)
        self.counts["forecasts"] += 1
        forecast = Forecast(change, meetings, self._rows, warnings)
        if not forecast.find("aborts"):  # a schedule builds on a rollout until that has noticed the write
            forecast.check_requests(self._list_open())
        forecast.check_releases(items_before, self.model.items, self.model.find_scope(change))
        return forecast

    def _await_effects(self, change, forecast):
        """Let the rollouts notice a write."""
        model = self.model
        rollouts = [each for each in model.open if each.is_rolling and each is not change]
        is_met = change.state == "done" and any(each.is_rolling for each in model.list_overlapping(change))
        if is_met or (forecast and forecast.find("aborts", "finishes")):
            was_quiet, done_count = self._is_quiet, len(model.done)
            self.pass_time(MOMENT)
            is_only_cause = was_quiet and len(model.done) == done_count
            if forecast:
                forecast.check_rollouts(rollouts, is_only_cause=is_only_cause)
            if forecast and forecast.find("aborts") and is_only_cause:
                forecast.check_requests(self._list_open())
        elif change.action == "apply":
            self.follow()

    def _list_changes(self):
        changes = self.site.client().changes
        return {each.change_id: each for each in changes.list(since=self.site.now - _DOUBT)}

    def _find_outcome(self, change, earlier):
        """Look for a write without an answer among the changes, as an operator would. Return its row, or None."""
        known = {*earlier, *(each.id for each in self.model.open + self.model.done)}
        rows = [row for id, row in self._list_changes().items() if id not in known]
        require(len(rows) <= 1, "a write is applied at most once", change, *rows)
        self.counts[f"outcome unknown: {'applied' if rows else 'not applied'}"] += 1
        if not rows:
            return None  # the comparison after each step finds it if it takes effect later
        (row,) = rows
        if change.action in ("import", "clone") and row.state == "done":  # each item is a write of its own
            written = {Item(it.type, it.namespace, it.name) for it in row.items}
            change.meant = {item: keys for item, keys in change.meant.items() if item in written}
        state = "running" if row.state == "waiting" else row.state
        self._judge_result(change, nacos_core.Change(row.change_id, state))
        return row

    def _build_terms(self, way, number):
        terms = {}
        if way.has_review:
            terms["review"] = True
        if way.hours:
            terms["at"] = self.site.now + timedelta(hours=way.hours) + 2 * MOMENT * number
        if way.has_steps:
            terms["steps"] = nacos_core.Steps([100], pause_seconds=1)
        return terms

    def _judge_refusal(self, change, error, reasons):
        require(self.site.peek_items() == self.model.items, "a refused write changes nothing", change, error)
        named = set(re.findall(r"change-\d+", str(error)))
        if any(each.id in named for each in self.model.open) and self._may_conflict(change):
            reasons.append("a conflict with an open change")
        require(reasons, "a write is refused only for a reason", change, error, self.model.open)
        self.counts[f"refused: {reasons[:1] and reasons[0]}"] += 1

    def _may_conflict(self, change):
        if change.action == "set" and change.terms.keys() == {"at"}:  # on at eight, off at ten
            others = self.model.list_overlapping(change)
            return any(it.is_disturbed or it.terms.keys() != {"at"} or it.at > change.at - MOMENT for it in others)
        if change.action == "set_key" and change.terms.keys() == {"at"}:  # different keys do not meet
            others = self.model.list_overlapping(change)
            return any(it.is_disturbed or not it.follows(change) for it in others)
        if change.base and any(it.is_rolling for it in self.model.list_overlapping(change)):
            return True
        return bool(change.terms) or change.action == "apply"

    def _judge_result(self, change, result):
        model = self.model
        change.id, change.state, change.time, change.before = result.id, result.state, self.site.now, model.items
        self.counts[f"answered: {result.state}"] += 1
        if result.state == "unchanged":
            require(not result.id, "an unchanged write has no id", change)
            is_needless = any(not change.list_changed(items) for items in model.foresee(change))
            require(is_needless, "an unchanged write had nothing to do", change)
            return
        if change.action == "apply" and any(it.action == "apply" and it.id == result.id for it in model.open):
            return  # a pipeline has run twice
        require(all(it.id != result.id for it in model.open + model.done), "an id names the own change", change)
        if result.state == "done":
            require(not change.at, "a scheduled change waits for its time", change)
            self._check_start(change)
            self._commit(change)
            is_rolling = any(it.is_rolling for it in model.list_overlapping(change))
            change.ends_rollout = change.action == "unset" and is_rolling
            require(change.after or change.ends_rollout, "a write that changes nothing says so", change)
            require(change.id or not change.after, "a change has an id", change)
            return
        if change.action in ("apply", "import", "clone"):
            self._drop_needless_items(change)
        if change.is_rolling:
            self._check_start(change)
        self.counts["overlapping open changes"] += bool(model.list_overlapping(change))
        model.add(change)

    def _drop_needless_items(self, change):
        """An open change has only the items that differed when it was made."""
        needless = {
            it for items in self.model.foresee(change) for it in change.meant.keys() - change.list_changed(items)
        }
        if needless:
            kept = {
                Item(it.type, it.namespace, it.name) for it in self.site.client().changes.get(change.id).change.items
            }
            change.meant = {item: keys for item, keys in change.meant.items() if item not in needless - kept}

    def _check_start(self, change):
        """Check that a change may begin to reach clients."""
        model = self.model
        result, changed = change.apply_to(model.items), change.list_changed(model.items)
        require(all(may_write(change.user, item) for item in changed), "a write needs the right", change)
        require(not lacks_a_value(result), "each template has its values", change)
        require(not change.at or change.at <= self.site.now, "a scheduled change waits for its time", change)
        if "review" in change.terms or model.reaches_protection(change):
            require(change.is_approved, "a review needs a second person", change)

    def _commit(self, change):
        items = self.model.items
        if change.apply_to(items) != items:
            require(change.has_base(items), "a computed write keeps its base", change, items)
        self.model.commit(change, self.site.now)
        self.counts[f"done: {change.action}"] += 1
        self.counts[f"done with terms: {' '.join(change.terms) or 'none'}"] += 1

    def follow(self):
        """Take over the states of the open changes, and apply those that have taken effect."""
        is_due = any(it.state == "scheduled" and it.at < self.site.now for it in self.model.open)
        if not self.model.open or (self._followed_index == self.site.applied_index and not is_due):
            return
        self._followed_index = self.site.applied_index
        changes, listed = self.site.client().changes, self._list_open()
        rows = {}
        for change in list(self.model.open):
            try:
                rows[change] = listed.get(change.id) or changes.get(change.id).change
            except nacos_core.NotFound:
                require(self.site.now - change.time >= _REQUEST_LIFE, "an open change is kept", change)
                self.model.disturb_successors(change)
                self.model.open.remove(change)
        for change in sorted(rows, key=lambda it: (_CAUSES.get(rows[it].state, 3), rows[it].time, it.at or it.time)):
            self._take_over(change, rows[change])

    def _take_over(self, change, row):
        was_rolling, was_scheduled = change.is_rolling, change.state == "scheduled"
        change.state = row.state
        if not was_rolling and (change.is_rolling or row.state == "done"):
            self._check_start(change)
            self._is_quiet = False
        if change.is_rolling and not was_rolling:
            self.model.disturb_others(change)
        if not row.is_open:
            self.model.open.remove(change)
        if row.state == "done":
            self._commit(change)
        elif not row.is_open or row.is_stale or (was_scheduled and row.state == "open"):
            is_abandoned = self.site.now - change.time >= _REQUEST_LIFE
            require(change.is_disturbed or is_abandoned, "an accepted change stays valid", change, row.reason)
            self.model.disturb_successors(change)
        elif row.state == "scheduled":
            require(self.site.now < change.at + MOMENT, "a due change is applied", change)

    def pass_time(self, duration):
        """Stop at each due time, because the server does not apply a change that is a day late."""
        end = self.site.now + duration
        due = [it.at + MOMENT for it in self.model.open if it.state == "scheduled" and it.at < end]
        for time in sorted([*due, end]):
            self._is_quiet |= time - self.site.now >= MOMENT
            self.site.advance_to(time)
            self.follow()
            self.compare(self.site.peek_items())

    def approve(self, change):
        (reviewer,) = set(USERS) - {change.user}
        changes = self.site.client(reviewer).changes
        try:
            changes.approve(change.id, revision=changes.review(change.id).request.revision, force=_CONFIRMED)
        except REFUSALS as error:
            has_rights = all(may_write(reviewer, item) for item in self.model.find_scope(change))
            has_conflict = change.terms.keys() != {"review"} and self.model.list_overlapping(change)
            require(change.is_disturbed or has_conflict or not has_rights, "a request can be approved", change, error)
        else:
            change.is_approved = True
        self.follow()

    def compare(self, found):
        expected = self.model.items
        differing = {
            it: (expected.get(it), found.get(it)) for it in expected | found if expected.get(it) != found.get(it)
        }
        require(not differing, "a key changes only by a change that meant it", differing, *self.model.done[-2:])

    def check_served(self, item: Item):
        """An application gets the formal version, or that of a release or a rollout."""
        items = self.model.items
        rolling = [it.apply_to(base) for it in self.model.open if it.is_rolling for base in (items, it.before)]
        versions = [(each, item) for each in (items, *rolling) if not lacks_a_value(each)]
        if item.twin("gray") in items:
            versions.append((items, item.twin("gray")))
        expected = [fill(each, shown) if shown in each else None for each, shown in versions]
        found = self.site.client(ADMIN, item.namespace).config.get(item.name)
        keys = found and {name: text.strip('"') for name, text in parse(found.content).items()}
        require(keys in expected, "applications get the stored keys and values", item, keys, expected)

    def check_everything(self):
        self.compare(self.site.read_items())
        for item in CONFIGS:
            self.check_served(item)
        listed = {each.change_id: each for each in self.site.client().changes.list()}
        for change in filter(self.is_recent, self.model.done):
            row = listed.get(change.id)
            require(row and (row.user, row.state) == (change.user, "done"), "a recent change is listed", change, row)
        require("Traceback" not in self.site.server.errors, "no task fails", self.site.server.errors)

    def check_difference(self, change: Change, user):
        try:
            found = self.site.client(user).changes.diff(change.id)
        except nacos_core.NotFound, nacos_core.AccessDenied:  # a restricted user cannot tell these apart
            require(not self.is_recent(change), "a recent change is listed", change)
            return
        require(not (found.missing and self.is_recent(change)), "a recent change has its difference", change)
        for each in found.changes:
            shown = [text for text in self.model.list_masked_texts(each.namespace) if text in each.difference]
            require(not shown, "a secret stays masked", change, each)

    def check_event(self, change: Change, item: Item):
        try:
            event = self.site.client(ADMIN, item.namespace).config.event(item.name, change.id)
        except nacos_core.NotFound:
            require(not self.is_recent(change), "a recent change has its event", change)
            return
        require(event.content == render(change.find_shown(item)), "an old version reads back", change, event)

    def is_recent(self, change):
        return self.site.now - change.time < RETENTION
