/** The parts of the overview. Each loads by itself, so that a silent member does not delay the others. */

import { useRef } from "preact/hooks";
import { ALL_NAMESPACES } from "../../address";
import { api } from "../../api/client";
import { useData } from "../../components/data";
import { may } from "../../session";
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
  const { items, totalCount, silentMemberCount } = await api.get(DELIVERIES, { namespaceId: ALL_NAMESPACES, behind: true }, signal);
  const rejected = items.filter((each) => each.rejectedCount > 0);
  // Rejected ones come first, so only a list that has nothing else may lack some.
  return { rejected, isCut: rejected.length === items.length && totalCount > items.length, silentMemberCount };
}

export function useRejections() {
  return useData(loadRejections, [], REFRESH);
}

export function useRequests() {
  return useData((signal) => api.get("/nacos/v3/console/review/request/list", { waiting: true, pageSize: 50 }, signal), [], REFRESH);
}

function waitsForUser({ state, namespaces }: Change): boolean {
  return (state === "paused" || state === "waiting") && namespaces.every((id) => may("w", "config", id) || may("w", "value", id));
}

async function loadLatest(signal: AbortSignal) {
  let found = await loadChanges({ keys: true }, 1, signal);
  if (found.hasMore && found.changes.at(-LATEST_COUNT)?.isOpen) found = await loadChanges({ keys: true }, PAGES_COUNT_MAX, signal);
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
