/** Named values, which the node fills into templates. */

import { api, type Data } from "../../api/client";

export const VALUE = "/nacos/v3/console/cs/value";

export type Details = Data<typeof VALUE>;
export type Value = Details["value"];
export type ValueKey = Pick<Value, "namespaceId" | "name">;

/** Return the values of a namespace, and those that others share with it. */
export function loadValues(namespaceId: string, signal?: AbortSignal): Promise<Value[]> {
  return api.get(`${VALUE}/list`, { namespaceId }, signal);
}

/** Return the name by which the templates of a namespace refer to a value. */
export function pathOf({ namespaceId, name }: ValueKey, from: string): string {
  return namespaceId === from ? name : `${namespaceId}/${name}`;
}
