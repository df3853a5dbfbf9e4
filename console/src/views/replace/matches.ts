/** Find and replace in one text. Single matches can be left out. */

export type Mode = "text" | "words" | "pattern";

export interface Match {
  start: number;
  found: string;
  replacement: string;
  line: number;
  /** The rest of the line around the match. */
  before: string;
  after: string;
}

const SHOWN_LENGTH = 60;

/** Return the pattern that finds a text. Raises a `SyntaxError` if a regular expression is wrong. */
export function patternOf(text: string, mode: Mode): RegExp {
  if (mode === "pattern") return new RegExp(text, "gmu");
  const escaped = text.replace(/[\\^$.*+?()[\]{}|/]/g, "\\$&");
  return new RegExp(mode === "words" ? `(?<![\\p{L}\\p{N}_])${escaped}(?![\\p{L}\\p{N}_])` : escaped, "gu");
}

/** Fill in `$1`, `$<name>`, `$&` and `$$`, like `String.replace`. */
function expand(template: string, match: RegExpExecArray): string {
  return template.replace(/\$(?:(\$)|(&)|(\d{1,2})|<([^>]+)>)/g, (whole, dollar, all, number, name) => {
    if (dollar) return "$";
    if (all) return match[0];
    return (number ? match[Number(number)] : match.groups?.[name]) ?? (number && Number(number) >= match.length ? whole : "");
  });
}

/** Start and end of the secrets of a content, in order. */
type Secrets = readonly (readonly number[])[];

/** Return a part of a content, with masks instead of its secrets. */
function hide(content: string, from: number, to: number, secrets: Secrets): string {
  let shown = "";
  for (const [start = 0, end = 0] of secrets) {
    if (end <= from || start >= to) continue;
    shown += `${content.slice(from, Math.max(start, from))}******`;
    from = end;
  }
  return shown + content.slice(from, to);
}

/**
 * Return the matches outside of secrets, and the number of the others. A group of a pattern could copy a secret, so
 * such a match counts as hidden, too.
 */
export function findMatches(
  content: string,
  pattern: RegExp,
  replacement: string,
  mode: Mode,
  secrets: Secrets,
): { matches: Match[]; hiddenCount: number } {
  const matches: Match[] = [];
  let [line, counted, hiddenCount] = [1, 0, 0];
  for (const match of content.matchAll(pattern)) {
    if (!match[0]) continue;
    const end = match.index + match[0].length;
    const mayCopySecret = secrets.length > 0 && match.slice(1).some((group) => group && !match[0].includes(group));
    if (mayCopySecret || secrets.some(([from = 0, to = 0]) => from < end && match.index < to)) {
      hiddenCount++;
      continue;
    }
    for (let at = content.indexOf("\n", counted); at >= 0 && at < match.index; at = content.indexOf("\n", at + 1)) {
      line++;
      counted = at + 1;
    }
    const lineEnd = content.indexOf("\n", end);
    matches.push({
      start: match.index,
      found: match[0],
      replacement: mode === "pattern" ? expand(replacement, match) : replacement,
      line,
      before: hide(content, counted, match.index, secrets).slice(-SHOWN_LENGTH).trimStart(),
      after: hide(content, end, lineEnd < 0 ? content.length : lineEnd, secrets).slice(0, SHOWN_LENGTH),
    });
  }
  return { matches, hiddenCount };
}

/** Return the text with these matches replaced. */
export function replaceMatches(content: string, matches: readonly Match[]): string {
  let [result, rest] = ["", 0];
  for (const { start, found, replacement } of matches) {
    result += content.slice(rest, start) + replacement;
    rest = start + found.length;
  }
  return result + content.slice(rest);
}
