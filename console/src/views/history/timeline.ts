/** The timeline of a configuration: its versions, and the changes that made none, such as those of its values. */

import { api } from "../../api/client";
import type { ConfigKey } from "../../api/configs";
import { type Change, findUnapplied, loadChanges } from "../changes/changes";
import { ROLLOUT } from "../gray/rules";
import type { Change as Event } from "./operation";

const PAGES_COUNT = 4;

export interface Entry {
  /** In the address. */
  id: string;
  time: number;
  user: string | null;
  message: string;
  event: Event | undefined;
  /** Undefined if the node no longer has the change of an event. */
  change: Change | undefined;
  /** The event is a step of a rollout, which has an entry of its own. */
  isStep: boolean;
}

/** Return the entries, the newest first. Requests that were never applied have none. */
export async function loadTimeline(key: ConfigKey, signal: AbortSignal): Promise<{ entries: Entry[]; hasMore: boolean }> {
  const [events, { changes, hasMore }] = await Promise.all([
    api.get("/nacos/v3/console/cs/history/versions", key, signal),
    loadChanges(key, PAGES_COUNT, signal),
  ]);
  const byEvent = new Map(changes.flatMap((change) => change.items.map((item) => [item.eventId, change] as const)));
  const entries = events.map((event): Entry => {
    return { ...event, id: String(event.id), event, change: byEvent.get(event.id), isStep: event.grayName === ROLLOUT };
  });
  const shown = new Set(entries.filter((each) => !each.isStep).map((each) => each.change));
  for (const change of changes.filter((each) => !shown.has(each) && !findUnapplied(each))) {
    entries.push({ ...change, id: change.changeId, event: undefined, change, isStep: false });
  }
  // The events keep their order even if a clock was corrected.
  const compare = (a: Entry, b: Entry) => (a.event && b.event ? b.event.id - a.event.id : b.time - a.time);
  return { entries: entries.sort(compare), hasMore };
}
