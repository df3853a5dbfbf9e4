/** The states of instances over time, from their events and the current list. */

import { addressOf, type Instance } from "../services/types";
import { type History, type InstanceEvent, isFailure } from "./words";

export const EVENTS_COUNT_MAX = 5000;

export type State = "healthy" | "unhealthy" | "offline" | "unknown" | "absent";

export interface Period {
  fromMs: number;
  untilMs: number;
}

export interface Lane {
  /** The address, with the cluster unless it is the default one. */
  name: string;
  /** The oldest first. */
  events: InstanceEvent[];
  phases: (Period & { state: State })[];
}

export function nameOf(instance: Pick<Instance, "ip" | "port" | "clusterName">): string {
  return instance.clusterName === "DEFAULT" ? addressOf(instance) : `${addressOf(instance)}/${instance.clusterName}`;
}

/** Return the time before which events may be missing: the members have dropped them, or the answer is full. */
export function findStart({ events, totalCount, completeSince }: History): number {
  return Math.max(completeSince, totalCount > events.length ? (events.at(-1)?.time ?? 0) : 0);
}

export function buildLanes(history: History, instances: readonly Instance[]): Lane[] {
  const current = new Map(instances.map((each) => [nameOf(each), each]));
  const events = new Map([...current.keys()].map((name): [string, InstanceEvent[]] => [name, []]));
  for (const event of history.events.toReversed()) {
    const name = nameOf(event);
    if (!events.get(name)?.push(event)) events.set(name, [event]);
  }
  const startMs = findStart(history);
  const isComplete = !history.missingMembers.length;
  return [...events].map(([name, own]) => ({
    name,
    events: own,
    phases: own.length || isComplete ? findPhases(own, current.get(name), startMs) : [{ state: "unknown", fromMs: 0, untilMs: Infinity }],
  }));
}

function stateOf({ enabled, healthy }: Pick<Instance, "enabled" | "healthy">): State {
  return !enabled ? "offline" : healthy ? "healthy" : "unhealthy";
}

/** An arrival does not say how healthy an instance is. Its next change of health does, or else the current list. */
function inferFlags(later: readonly InstanceEvent[], current: Instance | undefined) {
  const end = later.findIndex((each) => each.kind === "left" || each.kind === "arrived");
  const kinds = (end < 0 ? later : later.slice(0, end)).map((each) => each.kind);
  const final = end < 0 ? current : undefined;
  const health = kinds.find((kind) => kind === "healthy" || kind === "unhealthy");
  const switched = kinds.find((kind) => kind === "enabled" || kind === "disabled");
  return {
    healthy: health ? health === "unhealthy" : (final?.healthy ?? true),
    enabled: switched ? switched === "disabled" : (final?.enabled ?? true),
  };
}

function findPhases(events: readonly InstanceEvent[], current: Instance | undefined, startMs: number): Lane["phases"] {
  const phases: Lane["phases"] = [];
  const begin = (state: State, fromMs: number) => {
    const before = phases.at(-1);
    if (before) before.untilMs = fromMs;
    phases.push({ state, fromMs, untilMs: Infinity });
  };
  const [first] = events;
  const isCut = events.some((each) => each.earlierCount > 0);
  let flags = inferFlags(events, current);
  let isPresent = first?.kind !== "arrived";
  if (isPresent || isCut) begin("unknown", 0);
  if (isPresent && !isCut && startMs < (first?.time ?? Infinity)) begin(stateOf(flags), startMs);
  events.forEach(({ kind, time }, index) => {
    if (kind === "arrived") flags = inferFlags(events.slice(index + 1), current);
    if (kind === "healthy" || kind === "unhealthy") flags.healthy = kind === "healthy";
    if (kind === "enabled" || kind === "disabled") flags.enabled = kind === "enabled";
    if (kind === "arrived" || kind === "left") isPresent = kind === "arrived";
    begin(isPresent ? stateOf(flags) : "absent", time);
  });
  // If the events do not lead to the current state, some are missing.
  const last = phases.at(-1);
  if (last && last.state !== (current ? stateOf(current) : "absent")) last.state = "unknown";
  return phases.filter((each) => each.state !== "absent");
}

export function isWithin(timeMs: number, { fromMs, untilMs }: Period): boolean {
  return fromMs <= timeMs && timeMs <= untilMs;
}

export function overlaps(one: Period, other: Period): boolean {
  return one.fromMs <= other.untilMs && other.fromMs <= one.untilMs;
}

/** Return the lanes of a period: those with failures first, then those with other events, each by address. */
export function selectLanes(lanes: readonly Lane[], period: Period): Lane[] {
  const compare = new Intl.Collator(undefined, { numeric: true }).compare;
  return lanes
    .map((lane) => ({ ...lane, events: lane.events.filter((each) => isWithin(each.time, period)) }))
    .filter((lane) => lane.events.length || lane.phases.some((each) => overlaps(each, period)))
    .map((lane) => ({ lane, rank: lane.events.some(isFailure) ? 0 : lane.events.length ? 1 : 2 }))
    .sort((a, b) => a.rank - b.rank || compare(a.lane.name, b.lane.name))
    .map(({ lane }) => lane);
}

/** Return the number of instances that are known to be healthy at the start of a period, and after each change in it. */
export function countHealthy(lanes: readonly Lane[], period: Period): [timeMs: number, count: number][] {
  const differences = new Map([[period.fromMs, 0]]);
  const add = (timeMs: number, difference: number) => differences.set(timeMs, (differences.get(timeMs) ?? 0) + difference);
  for (const phase of lanes.flatMap((lane) => lane.phases)) {
    if (phase.state !== "healthy" || !overlaps(phase, period)) continue;
    add(Math.max(phase.fromMs, period.fromMs), 1);
    if (phase.untilMs <= period.untilMs) add(phase.untilMs, -1);
  }
  let count = 0;
  return [...differences].sort(([a], [b]) => a - b).map(([timeMs, difference]) => [timeMs, (count += difference)]);
}
