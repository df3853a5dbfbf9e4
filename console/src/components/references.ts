/** References to values in the text of a template: `${{ name }}`, `${{ NAMESPACE/name }}` and `${{ name | modifier }}`. */

/** A reference with its path as the first group, or `${{ '${{' }}`, which stands for those three characters. */
export const MARKER = /\$\{\{ *(?:((?:[\w.-]+\/)?\w[\w.-]*)(?: *\| *\w+)?|'\$\{\{') *\}\}/g;

export interface Reference {
  from: number;
  to: number;
  /** The name of the value, after its namespace if the text gives one. */
  path: string;
}

export function findReferences(text: string): Reference[] {
  return [...text.matchAll(MARKER)].flatMap(({ 0: whole, 1: path, index: from }) => (path ? [{ from, to: from + whole.length, path }] : []));
}

export function hasReferences(text: string): boolean {
  return findReferences(text).length > 0;
}

/** Return whether an edit adds a reference. */
export function addsReferences(before: string, after: string): boolean {
  const known = new Set(findReferences(before).map(({ path }) => path));
  return findReferences(after).some(({ path }) => !known.has(path));
}

/** Return the text with a number of the same length for each reference. Each type allows a number, also within a text. */
export function withStandIns(text: string): string {
  return text.replace(MARKER, (whole) => "0.".padEnd(whole.length, "0"));
}

export function referenceTo(path: string): string {
  return `\${{ ${path} }}`;
}
