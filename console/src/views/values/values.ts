/** Named values, which the node fills into templates. */

import { api, type Data } from "../../api/client";

export const VALUE = "/nacos/v3/console/cs/value";
export const MASK = "******";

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

/** Return the path of a reference with the namespace of its value. */
export function fullPath(path: string, from: string): string {
  return path.includes("/") ? path : `${from}/${path}`;
}

/** Return whether the node has hidden a part of a plain value, as it does for viewers. */
export function hasMask(text: string): boolean {
  return text.includes(MASK);
}
