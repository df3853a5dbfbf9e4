/**
 * The user of the console.
 *
 * The token is in the memory of the page and in its sessionStorage, which other sites cannot read and which ends with
 * the tab. It is sent in a header that only our scripts can add, so no other site can write in the name of the user; a
 * cookie would be sent with every request, also with those of other servers' pages on the same host. Tabs of this
 * console give each other the token, so that a link in a new tab needs no second login.
 */

import { computed, signal } from "@preact/signals";
import { namespace } from "./address";
import { ApiError, api, type Data, useLogin } from "./api/client";
import { MOUNT, mounted } from "./mount";

export type Session = Data<"/nacos/v3/console/session">;
export type Kind = "config" | "naming" | "value";

/** One proxy may serve several clusters under different prefixes. None of them may get the token of another. */
const STORED = `token ${MOUNT}`;
const WAIT_FOR_TABS_MS = 150;

let token = sessionStorage.getItem(STORED);
const tabs = new BroadcastChannel(`nacos-core-session ${MOUNT}`);

/** Undefined: not known yet; null: the user has to log in. */
export const session = signal<Session | null | undefined>(undefined);

/** The user has to log in again. The view stays as it is until then. */
export const isExpired = signal(false);

/** Whether the user could log out: without authentication there is no login. */
export const isLoggedIn = computed(() => Boolean(session.value?.username));

/** Why a sign-in with the provider has failed, until the next one. */
export const signInProblem = signal<"failed" | "noAccess" | undefined>(undefined);

/**
 * Whether the user has a password at this server. Names with a space belong to access tokens and to users of a provider
 * or a directory.
 */
export const hasPassword = computed(() => /^\S+$/.test(session.value?.username ?? ""));

/** Requests that wait for the next login of the same user. */
let waiting: (() => void)[] = [];

useLogin({
  token: () => token,
  expired: () => {
    keep(null);
    if (!session.peek()) return undefined;
    isExpired.value = true;
    return new Promise((resolve) => waiting.push(resolve));
  },
});

tabs.onmessage = ({ data }: MessageEvent<{ type: "ask" | "token" | "end"; token?: string }>) => {
  if (data.type === "ask" && token) tabs.postMessage({ type: "token", token });
  if (data.type === "token" && data.token && !token) {
    keep(data.token);
    if (session.peek() === null || isExpired.peek()) void loadSession();
  }
  if (data.type === "end") end();
};

function keep(value: string | null): void {
  token = value;
  if (value) sessionStorage.setItem(STORED, value);
  else sessionStorage.removeItem(STORED);
}

function end(): void {
  keep(null);
  waiting = [];
  isExpired.value = false;
  session.value = null;
}

function askForSession(): Promise<Session> {
  return api.get("/nacos/v3/console/session", { namespaceId: namespace() });
}

/** Load the rights of the user again, also those in the namespace of the address. */
export async function refreshSession(): Promise<Session> {
  const found = await askForSession();
  if (session.peek()?.username === found.username) session.value = found;
  return found;
}

async function getSession(): Promise<Session | null> {
  try {
    return await askForSession();
  } catch (error) {
    if (error instanceof ApiError && error.isLoginNeeded) return null;
    throw error;
  }
}

/**
 * Take the token after a sign-in with the provider. The node has put it into a cookie that scripts cannot read, because
 * an address would stay in the history of the browser.
 */
async function finishSignIn(): Promise<void> {
  const { hash, pathname, search } = location;
  if (!["#signed-in", "#no-access", "#sign-in-failed"].includes(hash)) return;
  history.replaceState(null, "", pathname + search);
  signInProblem.value = hash === "#no-access" ? "noAccess" : hash === "#sign-in-failed" ? "failed" : undefined;
  if (hash !== "#signed-in") return;
  try {
    keep((await api.post("/nacos/v3/auth/oidc/token", {}, { credentials: "same-origin" })).accessToken);
    tabs.postMessage({ type: "token", token });
  } catch {
    signInProblem.value = "failed";
  }
}

/** Return the address that starts a sign-in with the provider; undefined if there is none. */
export async function findSignIn(): Promise<string | undefined> {
  const { oidc } = await api.get("/nacos/v3/auth/oidc/config", {});
  if (!oidc) return undefined;
  return mounted(`/nacos/v3/auth/oidc/login?${new URLSearchParams({ page: location.pathname + location.search })}`);
}

/** Find out who the user is: with the token of this tab, with that of another one, or without any. */
export async function loadSession(): Promise<void> {
  await finishSignIn();
  if (!token) tabs.postMessage({ type: "ask" });
  let found = await getSession();
  if (!found) {
    await new Promise((resolve) => setTimeout(resolve, WAIT_FOR_TABS_MS));
    if (token) found = await getSession();
  }
  if (!found) return end();
  // Requests of another user must not be sent in the name of this one.
  const resumed = session.peek()?.username === found.username ? waiting : [];
  waiting = [];
  session.value = found;
  isExpired.value = false;
  for (const resume of resumed) resume();
}

/** Log in. Raises an `ApiError` if the password is wrong. */
export async function logIn(username: string, password: string): Promise<void> {
  keep((await api.post("/nacos/v3/auth/user/login", { username, password })).accessToken);
  tabs.postMessage({ type: "token", token });
  await loadSession();
}

/** End the session here and on all members. Raises an `ApiError` if copies of its token still work. */
export async function logOut(): Promise<void> {
  const isAccessToken = session.peek()?.username.startsWith("token ");
  const ending = token && !isAccessToken ? api.post("/nacos/v3/auth/user/logout", {}, { keepalive: true }) : undefined;
  tabs.postMessage({ type: "end" });
  end();
  try {
    await ending;
  } catch (error) {
    if (!(error instanceof ApiError && error.isLoginNeeded)) throw error;
  }
}

/** Return the name of a namespace; its id if it has none. */
export function namespaceName(id: string): string {
  return session.value?.namespaces.find((each) => each.namespace === id)?.name || id;
}

export function isAdministrator(): boolean {
  return session.value?.globalAdmin ?? false;
}

/** Return whether the user may change a protected namespace without a review; by default any of them. */
export function mayOverride(where = "*"): boolean {
  return isAdministrator() || (session.value?.namespaces ?? []).some((each) => ["*", each.namespace].includes(where) && each.mayOverride);
}

/** Return whether the user may see everything that an administrator sees. */
export function readsAll(): boolean {
  return session.value?.readsAll ?? false;
}

/**
 * Return whether the user may do something in the namespace of the address, or in any with `in: "*"`. Use it to hide
 * buttons that would fail; the node checks each request itself. `v`: view with hidden secrets, as all readers may.
 */
export function may(action: "r" | "w" | "v", kind: Kind, where = namespace()): boolean {
  if (action === "v" && may("r", kind, where)) return true;
  // Resources may exist in namespaces that are not in the list, because clients can write to any.
  if (isAdministrator() || (action === "r" && readsAll())) return true;
  return (session.value?.namespaces ?? []).some(
    (each) => (where === "*" || each.namespace === where) && each[kind].includes(action),
  );
}
