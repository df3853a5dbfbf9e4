/** Asks the node for the objections to a write, and what it would do to the open changes. Nothing is written. */

import { api, type Data, type Json, type Objection } from "./client";
import { type ConfigKey, type ConfigVersion, isTemplate, keyOf, type Publishing } from "./configs";

const FORECAST = "/nacos/v3/console/change/forecast";

export type Meeting = Pick<Data<typeof FORECAST, "post">["meetings"][number], "id" | "item" | "effect" | "isRollout">;

export interface Forecast {
  /** Dry runs omit an empty list. */
  meetings?: readonly Meeting[];
  objections?: readonly Objection[];
  refusal?: string;
}

/** Returns the forecast or the dry run of a write with these choices. */
export type Foresee = (how: Publishing) => Promise<Forecast>;

/**
 * `keepBase`: the node refuses the write if it would revert an open change. That holds for each write with a condition,
 * and for each content that the console applies or rolls out.
 */
export function foreseeApply(changes: Json<typeof FORECAST>, { terms, plan }: Publishing, keepBase = false): Promise<Forecast> {
  return api.postJson(FORECAST, changes, { ...terms, inSteps: Boolean(plan), ...(keepBase && { keepBase }) });
}

/** Return the forecast of `publishContent`. The version must have its secrets instead of masks. */
export function foreseeContent(key: ConfigKey, version: ConfigVersion, changed: Record<string, string>, how: Publishing): Promise<Forecast> {
  const { content, encryptedDataKey } = version;
  const { type = version.type, ...attributes } = changed;
  attributes.values = String(isTemplate(version));
  return foreseeApply({ publish: [{ ...keyOf(key), content, encryptedDataKey, type, attributes, revision: "" }] }, how, true);
}
