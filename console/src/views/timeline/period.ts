/** The period on the axis, and its marks. The address keeps the choice: seconds until now, or two times. */

import { queryValue } from "../../address";
import { language } from "../../texts";
import type { Finding } from "./findings";
import type { Period } from "./lanes";
import { t } from "./texts";

const [MINUTE_MS, HOUR_MS, DAY_MS] = [60_000, 3_600_000, 86_400_000];
const MARKS_COUNT_MAX = 8;
const STEPS_MS = [
  ...[1, 2, 5, 10, 15, 30].map((count) => count * 1000),
  ...[1, 2, 5, 10, 15, 30].map((count) => count * MINUTE_MS),
  ...[1, 2, 3, 6, 12].map((count) => count * HOUR_MS),
];
const FIXED = /^(\d{1,14})-(\d{1,14})$/;

export function listChoices() {
  const chosen = queryValue("period");
  return [
    { value: "", text: t("latestEvents") },
    { value: "900", text: t("lastQuarter") },
    { value: "3600", text: t("lastHour") },
    { value: "86400", text: t("lastDay") },
    { value: "all", text: t("everything") },
    ...(FIXED.test(chosen) ? [{ value: chosen, text: t("zoomed") }] : []),
  ];
}

/**
 * Return the chosen period. By default it begins shortly before the latest finding, so that seconds are visible, or else
 * with the last hour in which something happened. `times`: of the events, the newest first.
 */
export function findPeriod(times: readonly number[], findings: readonly Finding[], startMs: number): Period {
  const chosen = queryValue("period");
  const nowMs = Math.max(Date.now(), times[0] ?? 0);
  const since = (firstMs: number, marginShare: number) => {
    const spanMs = Math.max(nowMs - firstMs, MINUTE_MS / 2);
    return { fromMs: nowMs - spanMs * (1 + marginShare), untilMs: nowMs };
  };
  const [, from, until] = FIXED.exec(chosen) ?? [];
  if (Number(from) < Number(until)) return { fromMs: Number(from), untilMs: Number(until) };
  if (/^[1-9]\d{0,7}$/.test(chosen)) return since(nowMs - Number(chosen) * 1000, 0);
  if (chosen === "all") return since(times.at(-1) ?? (startMs || nowMs - HOUR_MS), 0.05);
  const recentMs = (times[0] ?? nowMs) - HOUR_MS;
  const [finding] = findings;
  if (finding && finding.lastMs >= recentMs) return since(finding.after.fromMs, 0.3);
  return since(times.findLast((each) => each >= recentMs) ?? Math.max(startMs, recentMs), 0.1);
}

/** Return round times of the browser's zone in a period, with their labels. */
export function findMarks({ fromMs, untilMs }: Period): { timeMs: number; text: string }[] {
  const leastMs = (untilMs - fromMs) / MARKS_COUNT_MAX;
  const stepMs = STEPS_MS.find((each) => each >= leastMs) ?? Math.ceil(leastMs / DAY_MS) * DAY_MS;
  const zoneMs = new Date(untilMs).getTimezoneOffset() * MINUTE_MS;
  const marks = [];
  for (let timeMs = Math.ceil((fromMs - zoneMs) / stepMs) * stepMs + zoneMs; timeMs <= untilMs; timeMs += stepMs) {
    const format: Intl.DateTimeFormatOptions =
      (timeMs - zoneMs) % DAY_MS === 0 && stepMs >= MINUTE_MS
        ? { month: "short", day: "numeric" }
        : { timeStyle: stepMs < MINUTE_MS ? "medium" : "short", hourCycle: "h23" };
    marks.push({ timeMs, text: new Date(timeMs).toLocaleString(language.value, format) });
  }
  return marks;
}
