/**
 * Where the node is mounted: `/nacos`, another context path, or the prefix of a proxy. Only the browser knows it: it has
 * loaded this script from `{mount}/ui/`.
 */

/** The node ignores repeated slashes. In a link, two at the start would name another host. */
function tidy(path: string): string {
  return path.replace(/\/+/g, "/");
}

/** Path of the console, with a slash at its end. The development server keeps scripts in folders below it. */
export const BASE = tidy(new URL(import.meta.url).pathname).replace(/\/ui\/(src\/)?[^/]*$/, "/ui/");
/** Path of the node, without a slash at its end; empty at the root. */
export const MOUNT = BASE.slice(0, -"/ui/".length);

// Browsers resolve the icon's relative address anew whenever the page's address changes.
const icon = document.querySelector<HTMLLinkElement>("link[rel=icon]");
icon?.setAttribute("href", icon.href);

// `ui` becomes `ui/`, and `ui/configs/` becomes `ui/configs`.
const path = BASE + tidy(location.pathname).slice(BASE.length).replace(/\/$/, "");
if (path !== location.pathname) history.replaceState(null, "", path + location.search + location.hash);

/** Return the address under which the browser reaches a path of the API document, such as `/nacos/v3/…`. */
export function mounted(documented: string): string {
  return MOUNT + documented.replace(/^\/nacos/, "");
}
