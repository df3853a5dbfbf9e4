/** The events of instances between the changes of their configurations, the newest first. */

import { useState } from "preact/hooks";
import { fullTime } from "../../components/time";
import { hrefOf } from "../changes/changes";
import { State } from "../changes/tags";
import type { TimedChange } from "./config_changes";
import { nameConfigs } from "./findings";
import { nameOf } from "./lanes";
import { t } from "./texts";
import { describeKind, describeReason, formatMoment, type InstanceEvent, isFailure } from "./words";

const PAGE_SIZE = 50;

export function EventList({ events, changes }: { events: readonly InstanceEvent[]; changes: readonly TimedChange[] }) {
  const [shownCount, setShownCount] = useState(PAGE_SIZE);
  const rows = [
    ...events.map((each) => ({ timeMs: each.time, draw: () => <EventRow event={each} /> })),
    ...changes.map((each) => ({ timeMs: each.fromMs, draw: () => <ChangeRow timed={each} /> })),
  ].sort((a, b) => b.timeMs - a.timeMs);
  return (
    <section aria-label={t("events")}>
      <h2>{t("events")}</h2>
      <ol class="event-rows">{rows.slice(0, shownCount).map((each) => each.draw())}</ol>
      {!rows.length && <p class="muted">{t("noEvents")}</p>}
      {rows.length > shownCount && (
        <button type="button" onClick={() => setShownCount(shownCount + 4 * PAGE_SIZE)}>
          {t("moreEvents", { count: rows.length - shownCount })}
        </button>
      )}
    </section>
  );
}

function Moment({ ms }: { ms: number }) {
  return (
    <time dateTime={new Date(ms).toISOString()} title={fullTime(ms)}>
      {formatMoment(ms)}
    </time>
  );
}

function EventRow({ event }: { event: InstanceEvent }) {
  const { client, member, earlierCount } = event;
  const origin = [client && t("client", { client }), member && t("member", { member }), earlierCount && t("leftOut", { count: earlierCount })];
  return (
    <li>
      <Moment ms={event.time} />
      <span class="subject">{nameOf(event)}</span>
      <span class="what">
        <span class={isFailure(event) ? "tag bad" : "tag"}>{describeKind(event.kind)}</span> {describeReason(event.reason, event.detail)}
      </span>
      <small>{origin.filter(Boolean).map((each) => <span>{each} </span>)}</small>
    </li>
  );
}

function ChangeRow({ timed }: { timed: TimedChange }) {
  const { change } = timed;
  return (
    <li class="of-change">
      <Moment ms={timed.fromMs} />
      <span class="subject">{nameConfigs(timed)}</span>
      <span class="what">
        <a href={hrefOf(change)}>{change.changeId}</a> <State change={change} /> {change.message}
      </span>
      <small>{change.user}</small>
    </li>
  );
}
