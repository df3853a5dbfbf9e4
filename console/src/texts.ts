/** Texts in English and Chinese. Each folder has a table of its own texts; both languages stand side by side. */

import { signal } from "@preact/signals";

export type Text = readonly [english: string, chinese: string];
export type Language = "en" | "zh";

const STORED = "language";

export const language = signal<Language>(
  (localStorage.getItem(STORED) as Language | null) ?? (navigator.language.startsWith("zh") ? "zh" : "en"),
);

language.subscribe((value) => {
  document.documentElement.lang = value === "zh" ? "zh-CN" : "en";
});

/** Change the language and remember it. */
export function setLanguage(value: Language): void {
  localStorage.setItem(STORED, value);
  language.value = value;
}

/**
 * Return a text in the language of the user. `{name}` is replaced by the value of that name. `{pause|pauses}` becomes
 * singular or plural by the value `count`, and `{total:pause|pauses}` by the value `total`.
 */
export function translate(text: Text, values: Record<string, string | number> = {}): string {
  const inflected = text[language.value === "zh" ? 1 : 0].replace(
    /\{(?:(\w+):)?([^{}|]*)\|([^{}|]*)\}/g,
    (_, name: string | undefined, one: string, many: string) => (values[name ?? "count"] === 1 ? one : many),
  );
  return inflected.replace(/\{(\w+)\}/g, (whole, name: string) => {
    const value = values[name];
    return value === undefined ? whole : typeof value === "number" ? value.toLocaleString(language.value) : value;
  });
}

/**
 * Return the function that gives the texts of a table by their names.
 *
 *     const t = textsOf({ found: ["{count} found", "找到 {count} 个"] });
 *     t("found", { count: 3 })
 */
export function textsOf<Name extends string>(table: Record<Name, Text>) {
  const t = (name: Name, values?: Record<string, string | number>): string => translate(table[name], values);
  // The texts for the codes of the node have those codes as their names, in quotes.
  return Object.assign(t, { has: (code: string): code is Name => Object.hasOwn(table, code) });
}
