/** Finds the views, and puts them in the order of the menu. */

import { SECTIONS, type View } from "./views";

/** Views that are not in the menu come last. */
function placeOf(view: View): number {
  const section = view.section ? Object.keys(SECTIONS).indexOf(view.section) : Infinity;
  return section * 1000 + (view.place ?? 0);
}

const modules = import.meta.glob<{ default: View | View[] }>("./views/*/view.ts", { eager: true });

export const VIEWS: readonly View[] = Object.values(modules)
  .flatMap((module) => module.default)
  .sort((a, b) => placeOf(a) - placeOf(b));
