/** The items of a list while the user edits them. The node gets only the changed ones, so the others keep their bytes. */

import type { Json } from "../../api/client";
import { hasMask } from "../values/values";

type ItemEdit = NonNullable<Json<"/nacos/v3/console/cs/config/key">["items"]>[number];
export type Spelling = NonNullable<ItemEdit["spelling"]>;

export interface Item {
  /** As JSON; null if the item is new. The stored items come first, in their order. */
  stored: string | null;
  text: string;
  spelling: Spelling;
  isRemoved: boolean;
}

const TOKENS = /"(?:[^"\\]|\\.)*"|[[\]{},]/g;

export function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Return the items of a list in JSON. `JSON.parse` would change the digits of numbers such as 1.10. */
export function readItems(json: string): Item[] {
  const parts: string[] = [];
  let [depth, start] = [0, json.indexOf("[") + 1];
  for (const { 0: token, index } of json.matchAll(TOKENS)) {
    if (token === "[" || token === "{") depth++;
    if (token === "]" || token === "}") depth--;
    if (depth === 0 || (depth === 1 && token === ",")) {
      parts.push(json.slice(start, index).trim());
      start = index + 1;
    }
  }
  return parts.filter(Boolean).map(toItem);
}

function toItem(stored: string): Item {
  const value: unknown = JSON.parse(stored);
  // A field of one line would drop line breaks.
  if (typeof value === "string" && !/[\r\n]/.test(value)) return { stored, text: value, spelling: "text", isRemoved: false };
  return { stored, text: stored, spelling: typeof value === "number" || typeof value === "boolean" ? "auto" : "json", isRemoved: false };
}

/** Return an empty item. In a list of objects it is JSON, as they are. */
export function newItem(others: readonly Item[]): Item {
  const hasObjects = others.length > 0 && others.every(({ text, spelling }) => spelling === "json" && /^[[{]/.test(text));
  return { stored: null, text: "", spelling: hasObjects ? "json" : "auto", isRemoved: false };
}

/** Return whether the user has typed the text of an item. */
export function isTyped({ stored, text, isRemoved }: Item): boolean {
  return !isRemoved && (stored === null || text !== toItem(stored).text);
}

export function isEdited(item: Item): boolean {
  return item.isRemoved || isTyped(item);
}

/** Return the list for the table. Only the node knows the types of new items. */
export function showItems(items: readonly Item[]): string {
  const show = (item: Item) => (isTyped(item) ? item.text : item.stored);
  return `[${items.filter((each) => !each.isRemoved).map(show).join(", ")}]`;
}

/**
 * Return the whole list as JSON if its items only change in their places, and keep their types. The node then keeps
 * the comments of the changed items too, which a removal and an addition would lose.
 */
export function toWholeList(items: readonly Item[]): string | undefined {
  const isNumber = (text: string) => /^(0|[1-9]\d{0,14})$/.test(text);
  const before = new Set(items.map((each) => each.stored));
  const after = items.map((item) => {
    const { stored, text, spelling, isRemoved } = item;
    if (stored === null || isRemoved || hasMask(stored)) return undefined;
    if (!isTyped(item)) return stored;
    const json = spelling === "text" ? JSON.stringify(text) : isNumber(stored) && isNumber(text) ? text : undefined;
    return json && before.has(json) ? undefined : json;
  });
  return after.includes(undefined) ? undefined : `[${after.join(", ")}]`;
}

/** Return the edits for the node. Removals come last and from the end, so the list is never empty in between. */
export function toItemEdits(key: string, items: readonly Item[]): ItemEdit[] {
  const added: ItemEdit[] = [];
  const removed: ItemEdit[] = [];
  let index = 0;
  for (const item of items) {
    if (isTyped(item)) added.push({ key, action: "add", value: item.text, spelling: item.spelling, index: index++ });
    if (item.stored === null) continue;
    if (isEdited(item)) removed.unshift({ key, action: "remove", index });
    index++;
  }
  return [...added, ...removed];
}

/** Return the same edits for a list that a colleague has changed. The change of an item that is gone becomes a new item. */
export function rebaseItems(items: readonly Item[], json: string): Item[] {
  const current = readItems(json);
  if (items.flatMap((each) => each.stored ?? []).join() === current.map((each) => each.stored).join()) return [...items];
  const count = (list: readonly Item[], { stored }: Item) => list.filter((each) => each.stored === stored).length;
  const edited = items.filter(isEdited);
  // Equal items, such as masks, cannot be told apart.
  const placed = edited.filter((each) => count(current, each) === 1 && count(items, each) === 1);
  const added = edited.filter((each) => !placed.includes(each) && !each.isRemoved).map((each) => ({ ...each, stored: null }));
  return [...current.map((item) => placed.find((each) => each.stored === item.stored) ?? item), ...added];
}
