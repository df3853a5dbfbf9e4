/** The parts of the overview. Each loads by itself, so that a silent member does not delay the others. */

import { useRef } from "preact/hooks";
import { ALL_NAMESPACES } from "../../address";
import { api } from "../../api/client";
import { useData } from "../../components/data";
import { may, readsAll } from "../../session";
import { type Change, isApplied, loadChanges } from "../changes/changes";

const DELIVERIES = "/nacos/v3/console/cs/config/delivery/list";
const REFRESH = { refreshSeconds: 10 };
const LATEST_COUNT = 8;
/** Open changes come first in the list, so the others may begin on a later page. */
const PAGES_COUNT_MAX = 5;

export function useServices() {
  return useData((signal) => api.get("/nacos/v3/console/ns/attention", {}, signal), [], REFRESH);
}

export function useUncheckedInstances() {
  return useData((signal) => api.get("/nacos/v3/console/ns/unchecked", {}, signal), [], REFRESH);
}

async function loadRejections(signal: AbortSignal) {
  const found = await api.get(DELIVERIES, { namespaceId: ALL_NAMESPACES, behind: true, staleClients: true }, signal);
  const rejected = found.items.filter((each) => each.rejectedCount > 0);
  // Rejected ones come first, so only a list that has nothing else may lack some.
  const isCut = rejected.length === found.items.length && found.totalCount > found.items.length;
  return { ...found, rejected, warned: found.items.filter((each) => each.warnedCount), isCut };
}

export function useRejections() {
  return useData(loadRejections, [], REFRESH);
}

export function useViolations() {
  return useData((signal) => api.get("/nacos/v3/console/cs/config/schema/violations", {}, signal), [], REFRESH);
}

/** Only those who may read everything learn whose login has ended. */
export function useEndedLogins() {
  return useData(async (signal) => (readsAll() ? api.get("/nacos/v3/auth/logins", { scope: "ended" }, signal) : null), [], REFRESH);
}

export function useRequests() {
  return useData((signal) => api.get("/nacos/v3/console/review/request/list", { waiting: true, pageSize: 50 }, signal), [], REFRESH);
}

function waitsForUser({ state, namespaces }: Change): boolean {
  return (state === "paused" || state === "waiting") && namespaces.every((id) => may("w", "config", id) || may("w", "value", id));
}

async function loadLatest(signal: AbortSignal) {
  let found = await loadChanges({}, 1, signal);
  if (found.hasMore && found.changes.at(-LATEST_COUNT)?.isOpen) found = await loadChanges({}, PAGES_COUNT_MAX, signal);
  const { changes, hasMore } = found;
  return {
    rollouts: changes.filter(waitsForUser),
    latest: changes.filter(isApplied).toSorted((a, b) => b.time - a.time).slice(0, LATEST_COUNT),
    lacksOpenOnes: hasMore && Boolean(changes.at(-1)?.isOpen),
  };
}

export function useChanges() {
  return useData(loadLatest, [], REFRESH);
}

/** Add the names of the changed keys when they arrive. The node compares versions for them, which can take seconds. */
export function useKeys(changes: readonly Change[]): Change[] {
  const since = changes.at(-1)?.time;
  const ids = changes.map((each) => `${each.changeId} ${each.state}`).join();
  const keyed = useData(async (signal) => (since ? (await loadChanges({ keys: true, since }, 1, signal)).changes : []), [ids]).data;
  return changes.map((each) => ({ ...each, items: keyed?.find((it) => it.changeId === each.changeId)?.items ?? each.items }));
}

async function findIsUnused(signal: AbortSignal): Promise<boolean> {
  const services = await api.get("/nacos/v3/console/session/contents", { kind: "naming" }, signal);
  if (!services.length || services.some((each) => each.count !== 0)) return false;
  const { totalCount, silentMemberCount } = await api.get(DELIVERIES, { namespaceId: ALL_NAMESPACES }, signal);
  return totalCount === 0 && silentMemberCount === 0;
}

/** Return whether the user's namespaces have neither services nor listeners. It asks only until they have some. */
export function useIsUnused(): boolean {
  const isUnused = useRef(true);
  return useData(async (signal) => (isUnused.current &&= await findIsUnused(signal)), [], REFRESH).data ?? false;
}
