/** The warnings about a change of keys, worded by their codes. */

import type { Data } from "../../api/client";
import { t } from "./texts";
import { nameType } from "./types";

export type Warning = Data<"/nacos/v3/console/cs/config/key", "post">["codedWarnings"][number];
type Coded = Pick<Warning, "text" | "key" | "arguments"> & { code: string };

/** The arguments that are types. */
const TYPES = ["before", "after", "resembles"];

/** Return a warning in the language of the user. One with an unknown code keeps the text of the node. */
export function describeWarning({ code, text, key, arguments: given }: Coded): string {
  if (!t.has(code)) return text;
  const values = Object.entries(given).map(([each, value]) => [each, TYPES.includes(each) ? nameType(value).toLowerCase() : value]);
  return t(code, { ...Object.fromEntries(values), key });
}
