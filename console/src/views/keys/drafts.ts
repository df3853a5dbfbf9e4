/** The keys of a configuration, and the edits that the user has not published yet. */

import { api, type Data } from "../../api/client";
import type { ConfigKey } from "../../api/configs";
import { useData } from "../../components/data";
import { hasMask, MASK } from "../values/values";
import { isEdited, isJson, isTyped, type Item, readItems, rebaseItems, showItems, type Spelling, toItemEdits, toWholeList } from "./items";
import { t } from "./texts";

export const KEY = "/nacos/v3/console/cs/config/key";
/** The limit of the node for one change. */
export const EDITS_COUNT_MAX = 100;

export type KeyList = Data<`${typeof KEY}/list`>;
export type Stored = KeyList["keys"][number];
export type KeyEvent = Data<`${typeof KEY}/history`>["events"][number];

export interface Row {
  key: string;
  /** Null if the key is new. */
  stored: Stored | null;
  lastChange: KeyEvent | undefined;
}

export interface Edit {
  /** Null removes the key. */
  value: string | null;
  spelling: Spelling;
  /** The edit of a list by item. `value` then only shows its result. */
  items?: readonly Item[];
  /** Add the key although Spring takes its name for that of another one. */
  isExact?: boolean;
}

/** An edit, with the row as the user saw it. */
export type Draft = Edit & { seen: Row };
export type Drafts = ReadonlyMap<string, Draft>;

/** Return the keys with masks. With `hasChanges`, also their last changes, and how far back those are known. */
export async function loadKeys(name: ConfigKey, hasChanges: boolean, signal?: AbortSignal) {
  const { format, keys, lastChanges = {}, reach } = await api.get(`${KEY}/list`, { ...name, changes: hasChanges }, signal);
  const changes = new Map(Object.entries(lastChanges)); // a key may be called `constructor`
  const rows = keys.map((stored): Row => ({ key: stored.key, stored, lastChange: changes.get(stored.key) }));
  return { format, rows, reach };
}

/** Load the keys, and then their last changes: for those, the node must read many versions. */
export function useKeys(name: ConfigKey) {
  const list = useData((signal) => loadKeys(name, false, signal), []);
  const traced = useData(async (signal) => list.data && { of: list.data, ...(await loadKeys(name, true, signal)) }, [list.data]);
  const current = traced.data?.of === list.data ? traced.data : undefined;
  return { ...list, data: current ?? list.data, error: list.error ?? traced.error };
}

export function newRow(key: string): Row {
  return { key, stored: null, lastChange: undefined };
}

/** Return the drafts with this edit of a row. Undefined takes its edit back. */
export function withEdit(drafts: Drafts, row: Row, edit: Edit | undefined): Drafts {
  const changed = new Map(drafts);
  if (edit && !changesNothing(row, edit)) changed.set(row.key, { ...edit, seen: drafts.get(row.key)?.seen ?? row });
  else changed.delete(row.key);
  return changed;
}

function changesNothing({ stored }: Row, { value, spelling, items }: Edit): boolean {
  if (items) return !items.some(isEdited);
  if (!stored) return value === null;
  return !stored.isHidden && spelling === "auto" && value === stored.value;
}

/**
 * Return the edited keys that somebody else has changed. Only its last change tells that of a masked value.
 * `shown` has the last changes that arrived after an edit; it is undefined while they are unknown.
 */
export function findOutdated(drafts: Drafts, rows: readonly Row[], shown: ReadonlyMap<string, Row> | undefined): string[] {
  const current = new Map(rows.map((row) => [row.key, row]));
  const isOutdated = ({ key, stored, lastChange }: Row) => {
    const now = current.get(key) ?? newRow(key);
    if (now.stored?.value !== stored?.value || now.stored?.type !== stored?.type) return true;
    if (!stored?.isHidden || !now.lastChange || !(lastChange ?? shown)) return false;
    return now.lastChange.changeId !== (lastChange ?? shown?.get(key)?.lastChange)?.changeId;
  };
  return [...drafts.values()].filter(({ seen }) => isOutdated(seen)).map(({ seen }) => seen.key);
}

/** Return the same edits for rows that were loaded again. */
export function rebase(drafts: Drafts, rows: readonly Row[]): Drafts {
  const current = new Map(rows.map((row) => [row.key, row]));
  let rebased: Drafts = new Map();
  for (const [key, draft] of drafts) {
    const row = current.get(key) ?? newRow(key);
    const items = draft.items && rebaseItems(draft.items, row.stored && hasItems(row.stored) ? row.stored.value : "[]");
    rebased = withEdit(rebased, row, items ? { ...draft, items, value: showItems(items) } : draft);
  }
  return rebased;
}

/** Return the drafts with another spelling for the value of a key, or for its new items. */
export function respell(drafts: Drafts, key: string, spelling: Spelling): Drafts {
  const draft = drafts.get(key);
  if (!draft) return drafts;
  const items = draft.items?.map((each) => (isTyped(each) && each.spelling !== "json" ? { ...each, spelling } : each));
  return new Map(drafts).set(key, items ? { ...draft, items } : { ...draft, spelling });
}

export function withExactName(drafts: Drafts, key: string): Drafts {
  const draft = drafts.get(key);
  return draft ? new Map(drafts).set(key, { ...draft, isExact: true }) : drafts;
}

/** Return the edits as the node takes them. It refuses them if a key is no longer as the user saw it. */
export function toRequest(drafts: Drafts) {
  const all = [...drafts].map(([key, draft]): [string, Draft] => {
    const value = draft.items && draft.seen.stored?.type === "list" && toWholeList(draft.items);
    return [key, value ? { value, spelling: "json", seen: draft.seen } : draft];
  });
  const items = all.flatMap(([key, draft]) => toItemEdits(key, draft.items ?? []));
  return {
    edits: all.flatMap(([key, { value, spelling, items }]) => (items ? [] : { key, value, spelling })),
    expected: Object.fromEntries(all.map(([key, { seen }]) => [key, seen.stored])),
    items,
    exact: all.some(([, draft]) => draft.isExact),
  };
}

/** Return why the edits cannot be sent. */
export function findProblem(drafts: Drafts): string | undefined {
  const masked = [...drafts].filter(([, { value, items }]) => !items && hasMask(value ?? "")).map(([key]) => key);
  if (masked.length) return `${masked.join(", ")}: ${t("isMask")}`;
  return drafts.size > EDITS_COUNT_MAX ? t("tooMany", { count: EDITS_COUNT_MAX }) : undefined;
}

/** Return why a key can only be changed in the text. */
export function findObstacle({ key, stored }: Row): string {
  return stored?.obstacle || (hasMask(key) ? t("maskedName") : "");
}

/** Return whether a field of one line can edit a value without a loss. Of a partly masked text, it would replace more than the mask. */
export function fitsLine({ stored }: Row, edit: Edit | undefined): boolean {
  if (edit) return edit.spelling !== "json" && !/[\r\n]/.test(edit.value ?? "");
  if (!stored || stored.type === "list" || stored.type === "section") return false;
  return stored.isHidden ? stored.value === MASK : !/[\r\n]/.test(stored.value);
}

function hasItems(stored: Stored): boolean {
  return stored.value.startsWith("[") && isJson(stored.value);
}

/** Return the items with which the dialog for a list starts; undefined if the value is edited as a whole. */
export function startItems({ stored }: Row, edit: Edit | undefined, format: string): readonly Item[] | undefined {
  if (edit && edit.value !== null) return edit.items;
  // An env file has only texts, and keeps a list as JSON.
  return stored && (stored.type === "list" || format === "env") && hasItems(stored) ? readItems(stored.value) : undefined;
}

/** Return the text with which the dialog for a value starts. It never has a mask. */
export function startEdit({ stored }: Row): Edit {
  if (stored?.type === "list") return { value: !stored.isHidden && isJson(stored.value) ? stored.value : "", spelling: "json" };
  if (!stored || stored.isHidden || stored.type === "section") return { value: "", spelling: "auto" };
  // Browsers turn the carriage returns of a field into line feeds.
  return stored.value.includes("\r") ? { value: JSON.stringify(stored.value), spelling: "json" } : { value: stored.value, spelling: "auto" };
}
