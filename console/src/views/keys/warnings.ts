/** The warnings about a change of keys, worded by their codes. */

import type { Data } from "../../api/client";
import { t } from "./texts";
import { nameType } from "./types";

export type Warning = Data<"/nacos/v3/console/cs/config/key", "post">["codedWarnings"][number];
type Coded = Pick<Warning, "text" | "key" | "arguments"> & { code: string };

const TEXTS = {
  "type-changes": "typeChanges",
  "stays-text": "staysText",
  "loses-digits": "losesDigits",
  "unlike-before": "unlikeBefore",
  "line-break-kept": "lineBreakKept",
  "other-spelling": "otherSpelling",
  "two-spellings": "twoSpellings",
  "similar-key": "similarKey",
  "overridden": "overridden",
  "still-used": "stillUsed",
  "filled-in": "filledIn",
  "empties": "empties",
  "item-exists": "itemExists",
  // The dialog and the receipt word meetings themselves.
  "meeting": undefined,
  "other": undefined,
} as const satisfies Record<Warning["code"], string | undefined>;

/** The arguments that are types. */
const TYPES = ["before", "after", "resembles"];

/** Return a warning in the language of the user. One with an unknown code keeps the text of the node. */
export function describeWarning({ code, text, key, arguments: given }: Coded): string {
  const name = Object.entries(TEXTS).find(([each]) => each === code)?.[1];
  if (!name) return text;
  const values = Object.entries(given).map(([each, value]) => [each, TYPES.includes(each) ? nameType(value).toLowerCase() : value]);
  return t(name, { ...Object.fromEntries(values), key });
}
