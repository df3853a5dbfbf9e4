/** Instances that were lost soon after a change. It shows the order in time, and claims no cause. */

import { href, setQuery } from "../../address";
import { formatDuration } from "../../components/time";
import { hrefOf } from "../changes/changes";
import { State } from "../changes/tags";
import type { ServiceKey } from "../services/types";
import type { TimedChange } from "./config_changes";
import type { Lane } from "./lanes";
import { t } from "./texts";
import { describeReason, formatMoment, type InstanceEvent, isFailure } from "./words";

export const SOON_MS = 300_000;
/** Spring Cloud deregisters and registers an instance whenever its configuration is refreshed. */
const RETURN_MS = 10_000;
/** An instance with so many losses just before a change was already flapping. */
const FLAPPING_COUNT = 2;
/** The cluster has lost these instances, whatever their configurations say. */
const REASONS_OF_CLUSTER = ["member-lost", "not-returned"];
const ZOOM_MARGIN_MS = 15_000;

export interface Finding {
  after: TimedChange;
  /** The first loss of each instance. */
  losses: InstanceEvent[];
  firstMs: number;
  lastMs: number;
}

function findLosses({ events }: Lane): InstanceEvent[] {
  return events.filter((event, index) => {
    const [before, next] = [events[index - 1], events[index + 1]];
    if (before?.kind === "disabled") return false; // it was taken offline in order to be stopped
    if (REASONS_OF_CLUSTER.includes(event.reason)) return false;
    if (event.reason === "deregistered") return !next || next.time - event.time > RETURN_MS;
    // An unhealthy instance that is then removed was lost only once.
    return isFailure(event) && !(event.kind === "left" && before?.kind === "unhealthy");
  });
}

/** Return whether instances have stopped in order, and as many others have arrived after them and stayed. */
function isDeployment(losses: readonly InstanceEvent[], lanes: readonly Lane[]): boolean {
  const stopped = lanes.filter(({ events }) => events.some((each) => losses.includes(each)));
  const arrivedMs = Math.max(...stopped.map(({ events: [first] }) => (first?.kind === "arrived" ? first.time : 0)));
  const isReplacement = (event: InstanceEvent | undefined) =>
    event?.kind === "arrived" && event.time > arrivedMs && losses.some(({ time }) => Math.abs(event.time - time) < SOON_MS);
  return !losses.some(isFailure) && lanes.filter(({ events }) => isReplacement(events.at(-1))).length >= losses.length;
}

/** Assign each loss to the last change before it. `changes` and the result have the newest first. */
export function findLossesAfter(changes: readonly TimedChange[], lanes: readonly Lane[]): Finding[] {
  const found = new Map(changes.map((each): [TimedChange, InstanceEvent[]] => [each, []]));
  for (const losses of lanes.map(findLosses)) {
    const seen = new Set<TimedChange>();
    for (const loss of losses) {
      const after = changes.find(({ fromMs, untilMs }) => fromMs <= loss.time && loss.time <= untilMs + SOON_MS);
      if (!after || seen.has(after)) continue;
      seen.add(after);
      const earlier = losses.filter(({ time }) => after.fromMs - SOON_MS <= time && time < after.fromMs);
      if (earlier.length < FLAPPING_COUNT) found.get(after)?.push(loss);
    }
  }
  return [...found]
    .filter(([, losses]) => losses.length && !isDeployment(losses, lanes))
    .map(([after, losses]) => {
      const times = losses.map((each) => each.time);
      return { after, losses, firstMs: Math.min(...times), lastMs: Math.max(...times) };
    });
}

export function formatDelay({ after }: Finding, timeMs: number): string {
  const seconds = Math.round((timeMs - after.fromMs) / 1000);
  if (seconds * 1000 > SOON_MS) return formatDuration(seconds);
  return seconds ? t("seconds", { count: seconds }) : t("underSecond");
}

export function describeFinding(finding: Finding): string {
  const { after, losses, firstMs, lastMs } = finding;
  const [first, last] = [formatDelay(finding, firstMs), formatDelay(finding, lastMs)];
  const values = {
    count: losses.length,
    delay: first === last ? first : t("between", { first, last }),
    event: t(after.untilMs > after.fromMs ? "rolloutBegan" : "changed", { name: nameConfigs(after) }),
  };
  return t(losses.every(isFailure) ? "failedAfter" : "leftAfter", values);
}

/** Outside the timeline, it names `service` and links to it. */
export function FindingNotice({ finding, service }: { finding: Finding; service?: ServiceKey }) {
  const { after, losses, lastMs } = finding;
  const { change } = after;
  const marginMs = Math.max(ZOOM_MARGIN_MS, Math.round((lastMs - after.fromMs) / 2));
  const period = `${after.fromMs - marginMs}-${lastMs + marginMs}`;
  return (
    <div class={losses.some(isFailure) ? "notice finding bad" : "notice finding"}>
      <div>
        <strong>{describeFinding(finding)}</strong>
        {!service && (
          <p>
            <a href={hrefOf(change)}>{change.changeId}</a>
            {[formatMoment(after.fromMs), change.user, change.message].map((each) => each && ` · ${each}`)} <State change={change} />
          </p>
        )}
        <p>{[...new Set(losses.map((each) => describeReason(each.reason)))].join(" · ")}</p>
      </div>
      {service ? (
        <a href={href("service", { namespace: service.namespaceId, group: service.groupName, name: service.serviceName, tab: "timeline", period })}>
          {t("timelineOf", { name: service.serviceName })}
        </a>
      ) : (
        <button type="button" onClick={() => setQuery({ period })}>
          {t("zoom")}
        </button>
      )}
    </div>
  );
}

export function nameConfigs({ names: [name = "", ...others] }: TimedChange): string {
  return others.length ? t("andMore", { name, count: others.length }) : name;
}
