/** The changes of the configurations that the instances of a service listen to. */

import { useRef } from "preact/hooks";
import { ALL_NAMESPACES } from "../../address";
import { api } from "../../api/client";
import type { ConfigKey } from "../../api/configs";
import { useData } from "../../components/data";
import { CHANGE, type Change, isApplied, loadChanges } from "../changes/changes";
import type { ServiceKey } from "../services/types";
import type { Period } from "./lanes";

const REFRESH_SECONDS = 10;

/** A change with the time in which it reached clients: a moment, or the duration of its rollout. */
export interface TimedChange extends Period {
  change: Change;
  /** Data ids of the configurations that it changed for this service. */
  names: string[];
}

export async function loadTimed(configs: readonly ConfigKey[], since: number, signal: AbortSignal) {
  const pages = await Promise.all(configs.map((key) => loadChanges({ ...key, since }, 1, signal)));
  const found = new Map<string, TimedChange>();
  configs.forEach(({ dataId }, index) => {
    for (const change of pages[index]?.changes.filter(isApplied) ?? []) {
      const names = [...(found.get(change.changeId)?.names ?? []), dataId];
      found.set(change.changeId, { change, names, fromMs: change.time, untilMs: change.isOpen ? Infinity : change.time });
    }
  });
  const changes = [...found.values()];
  // The time of a rollout is that of its end, but its first clients got the change at its start.
  if (changes.some(({ change }) => change.rolloutId)) {
    const rollouts = await api.get("/nacos/v3/console/cs/rollout/list", { namespaceId: ALL_NAMESPACES }, signal);
    for (const each of changes) each.fromMs = rollouts.find(({ id }) => id === each.change.rolloutId)?.startTime ?? each.fromMs;
  }
  return { changes: changes.sort((a, b) => b.fromMs - a.fromMs), hasMore: pages.some((each) => each.hasMore) };
}

/** Load them, the newest first. Each configuration costs a request, so they are asked again only after a change. */
export function useConfigChanges(key: ServiceKey, since: number) {
  const known = useRef<{ version: string; timed: Awaited<ReturnType<typeof loadTimed>> } | undefined>(undefined);
  const load = async (signal: AbortSignal) => {
    const [{ configs, totalCount, missingMembers }, latest] = await Promise.all([
      api.get("/nacos/v3/console/ns/service/configs", key, signal),
      api.get(`${CHANGE}/list`, { since, pageSize: 200 }, signal),
    ]);
    const version = JSON.stringify([configs, latest.next, latest.changes.map((each) => [each.changeId, each.state, each.percent])]);
    if (known.current?.version !== version) known.current = { version, timed: await loadTimed(configs, since, signal) };
    return { ...known.current.timed, configsCount: configs.length, totalCount, missingMembers };
  };
  return useData(load, [], { refreshSeconds: REFRESH_SECONDS });
}
