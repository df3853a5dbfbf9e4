/** The findings of the timelines, by change. The clients of a change are only its survivors, so they cannot show a loss. */

import { ALL_NAMESPACES } from "../../address";
import { api } from "../../api/client";
import { type ConfigKey, keyText } from "../../api/configs";
import { useData } from "../../components/data";
import type { ServiceKey } from "../services/types";
import { loadTimed } from "../timeline/config_changes";
import { type Finding, findLossesAfter, SOON_MS } from "../timeline/findings";
import { buildLanes, EVENTS_COUNT_MAX, findStart } from "../timeline/lanes";
import { type Change, isApplied, keyOfItem } from "./changes";

const REFRESH_SECONDS = 15;

export interface Loss extends Finding {
  service: ServiceKey;
}

export interface Losses {
  found: Loss[];
  /** Nothing was found, and nothing is unknown. */
  hasNoLoss: boolean;
  isPending: boolean;
}

/** Return a function that gives the losses after one of these changes. */
export function useLosses(changes: readonly Change[]): (change: Change) => Losses {
  const applied = changes.filter(isApplied);
  const ids = applied.map((each) => each.changeId).join();
  const { data, error } = useData(async (signal) => ({ ids, ...(await loadLosses(applied, signal)) }), [ids], { refreshSeconds: REFRESH_SECONDS });
  return ({ changeId }) => {
    const found = data?.losses.filter(({ after }) => after.change.changeId === changeId) ?? [];
    return { found, hasNoLoss: !found.length && !error && Boolean(data?.checked.includes(changeId)), isPending: data?.ids !== ids && !error };
  };
}

async function loadLosses(changes: readonly Change[], signal: AbortSignal) {
  if (!changes.length) return { losses: [], checked: [] };
  const hasRollout = changes.some((each) => each.rolloutId);
  const rollouts = hasRollout ? await api.get("/nacos/v3/console/cs/rollout/list", { namespaceId: ALL_NAMESPACES }, signal) : [];
  const startOf = (change: Change) => rollouts.find(({ id }) => id === change.rolloutId)?.startTime ?? change.time;
  const since = Math.min(...changes.map(startOf));
  const departures = await api.get("/nacos/v3/console/ns/departures", { since }, signal);
  const parts = await Promise.all(departures.services.map((each) => examine(each, changes, since, signal)));
  const completeSince = Math.max(departures.completeSince, ...parts.map((each) => each.completeSince));
  const checked = departures.missingMembers.length ? [] : changes.filter((each) => startOf(each) >= completeSince);
  return { losses: parts.flatMap((each) => each.losses), checked: checked.map((each) => each.changeId) };
}

async function examine(service: ServiceKey, changes: readonly Change[], since: number, signal: AbortSignal) {
  const { configs } = await api.get("/nacos/v3/console/ns/service/configs", service, signal);
  if (!changes.some((each) => mayConcern(each, configs))) return { losses: [], completeSince: 0 };
  const [history, timed] = await Promise.all([
    // The earlier events tell whether an instance was flapping already.
    api.get("/nacos/v3/console/ns/history", { ...service, since: Math.max(0, since - SOON_MS), limit: EVENTS_COUNT_MAX }, signal),
    loadTimed(configs, since, signal),
  ]);
  const losses = findLossesAfter(timed.changes, buildLanes(history, [])).map((each): Loss => ({ ...each, service }));
  return { losses, completeSince: findStart(history) };
}

/** A row has only the first items of a large change. */
function mayConcern({ items, itemsCount, filled, filledCount }: Change, configs: readonly ConfigKey[]): boolean {
  if (itemsCount > items.length || filledCount > filled.length) return configs.length > 0;
  const changed = new Set([...items, ...filled].map((each) => keyText(keyOfItem(each))));
  return configs.some((each) => changed.has(keyText(each)));
}
