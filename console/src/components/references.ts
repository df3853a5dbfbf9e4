/** References to values in the text of a template: `${{ name }}` and `${{ NAMESPACE/name }}`. */

export const REFERENCE = /\$\{\{ *((?:[\w-]+\/)?\w[\w.-]*) *\}\}/g;

export interface Reference {
  from: number;
  to: number;
  /** The name of the value, after its namespace if the text gives one. */
  path: string;
}

export function findReferences(text: string): Reference[] {
  return [...text.matchAll(REFERENCE)].map(({ 0: whole, 1: path = "", index }) => ({ from: index, to: index + whole.length, path }));
}

export function hasReferences(text: string): boolean {
  return text.search(REFERENCE) >= 0;
}

/** Return the text with a number of the same length for each reference. Each type allows a number, also within a text. */
export function withStandIns(text: string): string {
  return text.replace(REFERENCE, (whole) => "0.".padEnd(whole.length, "0"));
}

export function referenceTo(path: string): string {
  return `\${{ ${path} }}`;
}
