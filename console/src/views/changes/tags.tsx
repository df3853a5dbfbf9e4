/** The state of a change, and the clients that have it. */

import { fullTime, shortTime } from "../../components/time";
import type { Change } from "./changes";
import { t } from "./texts";

const STATES = {
  done: ["done", "good"],
  draft: ["draft", ""],
  open: ["waitsForReview", "warn"],
  scheduled: ["scheduled", ""],
  rejected: ["rejected", "bad"],
  withdrawn: ["withdrawn", ""],
  running: ["running", ""],
  paused: ["paused", "warn"],
  waiting: ["waiting", "warn"],
  "taken-back": ["takenBack", "bad"],
  aborted: ["aborted", "warn"],
} as const;

/** The state of a change on every page. In lists, a change that is simply in effect has no tag. */
export function State({ change: { state, percent, undoneById, dueTime, isStale }, showsDone }: { change: Change; showsDone?: boolean }) {
  if (undoneById) return <span class="tag warn">{t("takenBack")}</span>;
  if (state === "done" && !showsDone) return null;
  const [text, tone] = STATES[state];
  return (
    <span class={`tag ${isStale ? "bad" : tone}`} title={dueTime ? fullTime(dueTime) : undefined}>
      {t(text)}
      {Boolean(percent) && ` · ${percent} %`}
      {dueTime ? ` · ${shortTime(dueTime)}` : null}
      {isStale && ` · ${t("outdated")}`}
    </span>
  );
}

/** Mark a change that has skipped the review of a protected namespace, or has overridden objections. */
export function Override({ change }: { change: Change }) {
  return (
    <>
      {change.isOverride && <span class="tag bad">{t("override")}</span>}
      {change.forced?.length ? <span class="tag warn">{t("forced", { codes: change.forced.join(", ") })}</span> : null}
    </>
  );
}

/** It is green only if every client has reported that it uses the change, and no instance was lost after it. */
export function Clients({ clients, hasNoLoss }: { clients: NonNullable<Change["clients"]>; hasNoLoss: boolean }) {
  const { count, behindCount, appliedCount, rejectedCount, grayCount, silentMemberCount } = clients;
  const isVerified = hasNoLoss && appliedCount >= count && !behindCount && !rejectedCount && !grayCount && !silentMemberCount;
  return (
    <span class="change-tags">
      <span class="muted">{count ? t("clientsCount", { count }) : t("noListeners")}</span>
      {appliedCount > 0 && <span class={isVerified ? "tag good" : "tag"}>{t("appliedCount", { count: appliedCount })}</span>}
      {rejectedCount > 0 && <span class="tag bad">{t("rejectedCount", { count: rejectedCount })}</span>}
      {behindCount > 0 && <span class="tag warn">{t("behindCount", { count: behindCount })}</span>}
      {grayCount > 0 && <span class="tag warn">{t("grayCount", { count: grayCount })}</span>}
      {silentMemberCount > 0 && <span class="tag warn">{t("silentCount", { count: silentMemberCount })}</span>}
    </span>
  );
}
