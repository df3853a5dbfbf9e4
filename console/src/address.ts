/** The address of the page: path of the view, and the query that holds everything a shared link needs. */

import { signal } from "@preact/signals";
import { BASE } from "./mount";

/** Name in the query; it stays when another view is opened. */
const NAMESPACE = "namespace";
export const DEFAULT_NAMESPACE = "public";
/** Value of the namespace in views that can show all of them. */
export const ALL_NAMESPACES = "*";

export type Query = Record<string, string | number | undefined>;

interface Address {
  /** Name of the view, such as `configs`; empty on the start page. */
  path: string;
  query: URLSearchParams;
}

export const address = signal<Address>(read());

function read(): Address {
  return { path: location.pathname.slice(BASE.length), query: new URLSearchParams(location.search) };
}

/** Return the namespace in the address. */
export function namespace(): string {
  return address.value.query.get(NAMESPACE) || DEFAULT_NAMESPACE;
}

/** Return a value of the query. Components that call it are rendered again when it changes. */
export function queryValue(name: string, missing = ""): string {
  return address.value.query.get(name) ?? missing;
}

/** Texts that may be secrets, by the tickets that stand for them in the address. They end with the page. */
const privateTexts = new Map<string, string>();

/** Return a ticket to put into the query instead of a text, which must stay out of links and the browser's history. */
export function ticketFor(text: string): string {
  if (!text) return "";
  const ticket = crypto.getRandomValues(new Uint32Array(1)).join();
  privateTexts.set(ticket, text);
  return ticket;
}

/** Return the text for the ticket in a value of the query; empty after a reload, and in other tabs. */
export function privateValue(name: string): string {
  return privateTexts.get(queryValue(name)) ?? "";
}

/** Return the address of a view for links. The namespace stays unless `query` has another one. */
export function href(path: string, query: Query = {}): string {
  const all = new URLSearchParams();
  for (const [name, value] of Object.entries({ [NAMESPACE]: queryValue(NAMESPACE), ...query })) {
    if (value !== undefined && value !== "") all.set(name, String(value));
  }
  const text = all.toString();
  return BASE + path + (text && `?${text}`);
}

/** Open a view. */
export function open(path: string, query: Query = {}): void {
  visit(href(path, query));
}

/** Open a view instead of the current one, which gets no entry in the history. */
export function redirect(path: string, query: Query = {}): void {
  shown = href(path, query);
  history.replaceState(null, "", shown);
  address.value = read();
}

/** Change values of the query and stay in the view. An empty value removes its name. The history gets no entry. */
export function setQuery(changes: Query): void {
  const query = new URLSearchParams(address.peek().query);
  for (const [name, value] of Object.entries(changes)) {
    if (value === undefined || value === "") query.delete(name);
    else query.set(name, String(value));
  }
  const text = query.toString();
  history.replaceState(null, "", location.pathname + (text && `?${text}`));
  address.value = read();
}

/** Show the current view for another namespace. */
export function changeNamespace(value: string): void {
  const query = Object.fromEntries(address.peek().query);
  open(address.peek().path, { ...query, [NAMESPACE]: value, at: undefined });
}

type Guard = () => Promise<boolean>;
let guard: Guard | undefined;

/** Ask before the user leaves the view, for example with unsaved changes. Return a function that ends this. */
export function guardLeaving(mayLeave: Guard): () => void {
  const warn = (event: BeforeUnloadEvent) => event.preventDefault();
  guard = mayLeave;
  addEventListener("beforeunload", warn);
  return () => {
    if (guard === mayLeave) guard = undefined;
    removeEventListener("beforeunload", warn);
  };
}

async function visit(target: string): Promise<void> {
  if (guard && !(await guard())) return;
  history.pushState(null, "", target);
  shown = target;
  address.value = read();
  scrollTo(0, 0);
}

let shown = location.pathname + location.search;

addEventListener("popstate", async () => {
  const target = location.pathname + location.search;
  if (guard) {
    history.pushState(null, "", shown); // stay until the user has answered
    if (!(await guard())) return;
    history.replaceState(null, "", target);
  }
  shown = target;
  address.value = read();
});

// Links work as links: they can be copied and opened in tabs. Plain clicks do not load the page again.
addEventListener("click", (event) => {
  const link = (event.target as Element).closest?.("a");
  const isPlain = event.button === 0 && !(event.ctrlKey || event.metaKey || event.shiftKey || event.altKey);
  if (!link || !isPlain || event.defaultPrevented || link.target || link.hasAttribute("download")) return;
  const url = new URL(link.href);
  if (url.origin !== location.origin || !url.pathname.startsWith(BASE)) return;
  event.preventDefault();
  void visit(url.pathname + url.search);
});
