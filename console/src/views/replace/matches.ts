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

export function findMatches(content: string, pattern: RegExp, replacement: string, mode: Mode): Match[] {
  const found: Match[] = [];
  let [line, counted] = [1, 0];
  for (const match of content.matchAll(pattern)) {
    if (!match[0]) continue;
    for (let at = content.indexOf("\n", counted); at >= 0 && at < match.index; at = content.indexOf("\n", at + 1)) {
      line++;
      counted = at + 1;
    }
    const end = match.index + match[0].length;
    const lineEnd = content.indexOf("\n", end);
    found.push({
      start: match.index,
      found: match[0],
      replacement: mode === "pattern" ? expand(replacement, match) : replacement,
      line,
      before: content.slice(counted, match.index).slice(-SHOWN_LENGTH).trimStart(),
      after: content.slice(end, lineEnd < 0 ? undefined : lineEnd).slice(0, SHOWN_LENGTH),
    });
  }
  return found;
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
