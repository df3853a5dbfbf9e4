/** Light or dark colours: those of the system until the user chooses. */

import { computed, signal } from "@preact/signals";

type Theme = "light" | "dark";

const STORED = "theme";
const systemIsDark = matchMedia("(prefers-color-scheme: dark)");
const system = signal(systemIsDark.matches);
const chosen = signal(localStorage.getItem(STORED) as Theme | null);

systemIsDark.addEventListener("change", () => (system.value = systemIsDark.matches));

export const isDark = computed(() => (chosen.value ? chosen.value === "dark" : system.value));

isDark.subscribe((value) => {
  document.documentElement.dataset["theme"] = value ? "dark" : "light";
});

export function switchTheme(): void {
  const theme = isDark.peek() ? "light" : "dark";
  localStorage.setItem(STORED, theme);
  chosen.value = theme;
}
