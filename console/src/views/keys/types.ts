/** The types of values: their names, and which keys are switches. */

import type { Edit, Row, Stored } from "./drafts";
import type { Spelling } from "./items";
import { t } from "./texts";

const NAMES = ["auto", "boolean", "json", "list", "null", "number", "section", "text"] as const;
const ON = /^(true|yes|on)$/i;
const OFF = /^(false|no|off)$/i;

/** Return the name of a type or a spelling. */
export function nameType(type: string): string {
  const name = NAMES.find((each) => each === type);
  return name ? t(name) : type;
}

/** Return the type of a key, or the one that its edit asks for. */
export function typeOf({ stored }: Row, edit: Edit | undefined): string {
  if (edit?.spelling === "json") return edit.value?.trimStart().startsWith("[") ? "list" : "json";
  return edit && edit.spelling !== "auto" ? edit.spelling : (stored?.type ?? "auto");
}

/** Properties and env files have only texts, and their readers convert those. */
function hasTypes(format: string): boolean {
  return format !== "properties" && format !== "env";
}

export function listSpellings(format: string): Spelling[] {
  if (!hasTypes(format)) return format === "env" ? ["auto"] : ["auto", "json"];
  return ["auto", "text", "boolean", "number", "json"];
}

/** Return whether a switch is on; undefined if the key, or its edit, is no switch. */
export function readSwitch(row: Row, edit: Edit | undefined, format: string): boolean | undefined {
  const { stored } = row;
  if (!stored || stored.isHidden || (edit && edit.spelling !== "auto" && edit.spelling !== "boolean")) return undefined;
  const isSwitch = hasTypes(format) ? typeOf(row, edit) === "boolean" : /^(true|false)$/i.test(stored.value);
  const word = edit ? (edit.value ?? "") : stored.value;
  return isSwitch && (ON.test(word) || OFF.test(word)) ? ON.test(word) : undefined;
}

/** Return the word that turns a switch on or off. */
export function spellSwitch({ value }: Stored, isOn: boolean, format: string): string {
  if ((isOn ? ON : OFF).test(value)) return value;
  if (hasTypes(format) || value === value.toLowerCase()) return String(isOn);
  return value === value.toUpperCase() ? String(isOn).toUpperCase() : isOn ? "True" : "False";
}

/** Return whether a text looks like a boolean, although its format has real ones. */
export function isFalseSwitch(row: Row, edit: Edit | undefined, format: string): boolean {
  const word = edit?.value ?? row.stored?.value ?? "";
  return hasTypes(format) && typeOf(row, edit) === "text" && (ON.test(word) || OFF.test(word));
}
