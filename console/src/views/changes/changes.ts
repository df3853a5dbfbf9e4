/** Changes as the node lists them, and their words and links. */

import { href } from "../../address";
import { api, type Data, type Query } from "../../api/client";
import type { ConfigKey } from "../../api/configs";
import { t } from "./texts";

export const CHANGE = "/nacos/v3/console/change";

export type Details = Data<typeof CHANGE>;
export type Change = Details["change"];
export type Item = Change["items"][number];

const KINDS = {
  config: "config",
  gray: "gray",
  apply: "apply",
  value: "value",
  request: "request",
  rollout: "rollout",
  import: "import",
  clone: "clone",
  removal: "removal",
  instance: "instance",
} as const;

const PAGE_SIZE = 50;
/** The node scans a part of its history for each request, so a page may need several. */
const REQUESTS_PER_PAGE_MAX = 5;
const UNAPPLIED: readonly Change["state"][] = ["draft", "open", "scheduled", "rejected", "withdrawn"];

/** Return the first pages of the changes that pass the filters. */
export async function loadChanges(filters: Query<`${typeof CHANGE}/list`>, pagesCount: number, signal: AbortSignal) {
  const changes: Change[] = [];
  let cursor: string | null = "";
  let shortenedAt: number | null = null;
  for (let left = pagesCount * REQUESTS_PER_PAGE_MAX; left && cursor !== null && changes.length < pagesCount * PAGE_SIZE; left--) {
    const page: Data<`${typeof CHANGE}/list`> = await api.get(`${CHANGE}/list`, { ...filters, pageSize: PAGE_SIZE, cursor }, signal);
    changes.push(...page.changes);
    cursor = page.next;
    shortenedAt = page.isShortened ? page.completeSince : null;
  }
  return { changes, hasMore: cursor !== null, shortenedAt };
}

export function isApplied({ state }: Change): boolean {
  return !UNAPPLIED.includes(state);
}

/** Return the request of a change that was not applied. Such a change has only the page on which it is decided. */
export function findUnapplied(change: Change): number | null {
  return isApplied(change) ? null : change.requestId;
}

export function hrefOf(change: Change): string {
  const id = findUnapplied(change);
  return id ? href("review", { id }) : href("change", { id: change.changeId });
}

export function keyOfItem({ namespaceId, groupName, name }: Item): ConfigKey {
  return { namespaceId, groupName, dataId: name };
}

export function kindOf({ kind, undoesId }: Change): string {
  return t(undoesId ? "undo" : KINDS[kind]);
}

export function namesOf({ items: [first], itemsCount, serverName }: Change): string {
  const name = first?.instance ? `${first.name} ${first.instance.ip}:${first.instance.port}` : first?.serverName || (first?.name ?? "");
  return itemsCount > 1 && !serverName ? t("andMore", { name, count: itemsCount - 1 }) : name;
}

export function countsOf({ createdCount, changedCount, removedCount, filledCount }: Change): string {
  const counts = [
    [createdCount, "createdCount"],
    [changedCount, "changedCount"],
    [removedCount, "removedCount"],
    [filledCount, "filledCount"],
  ] as const;
  return counts.flatMap(([count, name]) => (count ? [t(name, { count })] : [])).join(" · ");
}
