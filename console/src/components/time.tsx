import { signal } from "@preact/signals";
import { language } from "../texts";
import { t } from "./texts";

const now = signal(Date.now());
setInterval(() => document.hidden || (now.value = Date.now()), 30_000);
const second = signal(0);
setInterval(() => document.hidden || second.value++, 1000);
/** The clock of the node may be ahead by this much. */
const SKEW_SECONDS = 3;

const UNITS = [
  ["year", 31_536_000],
  ["month", 2_592_000],
  ["day", 86_400],
  ["hour", 3600],
  ["minute", 60],
] as const;

/** Return a time such as "3 hours ago". */
export function relativeTime(ms: number): string {
  const seconds = (ms - Math.max(now.value, Date.now())) / 1000;
  if (seconds > 0 && seconds < 90) void second.value; // it counts down
  const unit = UNITS.find(([, length]) => Math.abs(seconds) >= length) ?? (seconds > SKEW_SECONDS && (["second", 1] as const));
  if (!unit) return t("now");
  const format = new Intl.RelativeTimeFormat(language.value, { numeric: "auto", style: "short" });
  return format.format(Math.trunc(seconds / unit[1]), unit[0]);
}

/** Return a duration in its two largest units, such as "46 min 52 sec". */
export function formatDuration(seconds: number): string {
  const parts = [
    ["hour", Math.floor(seconds / 3600)],
    ["minute", Math.floor(seconds / 60) % 60],
    ["second", seconds < 3600 ? seconds % 60 : 0],
  ] as const;
  const shown = seconds ? parts.filter(([, count]) => count) : parts.slice(-1);
  return shown.map(([unit, count]) => count.toLocaleString(language.value, { style: "unit", unit })).join(" ");
}

/** Return date and time in the zone of the browser. */
export function fullTime(ms: number): string {
  return new Date(ms).toLocaleString(language.value, { dateStyle: "medium", timeStyle: "medium" });
}

/** Return date and time for narrow places: without seconds, and without the year if it is this one. */
export function shortTime(ms: number): string {
  const date = new Date(ms);
  const year = date.getFullYear() === new Date().getFullYear() ? undefined : "numeric";
  return date.toLocaleString(language.value, { year, month: "short", day: "numeric", hour: "2-digit", minute: "2-digit", hourCycle: "h23" });
}

/** A relative time that stays current; the full one is its tooltip. */
export function Time({ ms }: { ms: number }) {
  return (
    <time dateTime={new Date(ms).toISOString()} title={fullTime(ms)}>
      {relativeTime(ms)}
    </time>
  );
}
