/** Changes as the node lists them, and their words and links. */

import { href } from "../../address";
import type { Data } from "../../api/client";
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

/** A request that has changed nothing has only its own page, on which it is also decided. */
export function hrefOf({ id, kind, number, state }: Change): string {
  return kind === "request" && state !== "done" ? href("review", { id: number }) : href("change", { id });
}

export function keyOfItem({ namespaceId, groupName, name }: Item): ConfigKey {
  return { namespaceId, groupName, dataId: name };
}

/** Return the kind of a change, with the number by which commands and messages name it. */
export function kindOf({ kind, number, undoes }: Change): string {
  return undoes && kind !== "request" ? t("undo") : t(KINDS[kind], { id: String(number) });
}

export function namesOf({ items: [first], itemsCount }: Change): string {
  const name = first?.instance ? `${first.name} ${first.instance.ip}:${first.instance.port}` : (first?.name ?? "");
  return itemsCount > 1 ? t("andMore", { name, count: itemsCount - 1 }) : name;
}

export function countsOf({ createdCount, changedCount, removedCount }: Change): string {
  const counts = [
    [createdCount, "createdCount"],
    [changedCount, "changedCount"],
    [removedCount, "removedCount"],
  ] as const;
  return counts.flatMap(([count, name]) => (count ? [t(name, { count })] : [])).join(" · ");
}
