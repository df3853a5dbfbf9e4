/** Numbers in the format of the user's language. */

import { language } from "../texts";

/** Return a number with up to `digits` digits after the point. */
export function formatNumber(value: number, digits = 0): string {
  return value.toLocaleString(language.value, { maximumFractionDigits: digits });
}

const UNITS = ["B", "KB", "MB", "GB", "TB"];

/** Return a size such as "37 MB". */
export function formatBytes(bytes: number): string {
  const power = Math.min(UNITS.length - 1, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  const value = bytes / 1024 ** power;
  return `${formatNumber(value, value < 10 && power ? 1 : 0)} ${UNITS[power]}`;
}
