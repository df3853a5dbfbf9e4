/** Typed requests to the node. The types come from its API document (`npm run types`). */

import type { paths } from "../../build/api";
import { mounted } from "../mount";
import { type Diagnostic, isDiagnostic, say } from "./diagnostics";
import { type Reason, readReason, wordReason } from "./reasons";
import { t } from "./texts";

type Method = "get" | "post" | "put" | "delete";
export type PathsWith<M extends Method> = {
  [P in keyof paths]: paths[P] extends { [K in M]: { responses: unknown } } ? P : never;
}[keyof paths];
type Operation<P extends keyof paths, M extends Method> = paths[P] extends { [K in M]: infer O } ? O : never;
type QueryOf<O> = O extends { parameters: { query?: infer Q } }
  ? [Exclude<Q, undefined>] extends [never]
    ? Record<string, never>
    : Exclude<Q, undefined>
  : never;
type FormOf<O> = O extends { requestBody?: { content: { "application/x-www-form-urlencoded": infer F } } } ? F : object;
/** The generated types require the fields that have a default, which a request may omit. */
type JsonOf<O> = O extends { requestBody?: { content: { "application/json": infer B } } } ? Omittable<B> : never;
type Omittable<T> = { [Name in keyof T]?: T[Name] extends (infer Item)[] ? Partial<Item>[] : Partial<T[Name]> };
type Content<O> = O extends { responses: { 200: { content: { "application/json": infer C } } } } ? C : unknown;
/** Data of a response: results carry it in `data`. Some endpoints also report errors with status 200, without a type. */
type DataOf<O> = Content<O> extends { code: number } ? SuccessOf<Content<O>> : Content<O>;
type SuccessOf<Result> = [TypedData<Result>] extends [never] ? unknown : Exclude<TypedData<Result>, undefined>;
type TypedData<Result> = Result extends { data?: unknown } ? (unknown extends Result["data"] ? never : Result["data"]) : never;
export type Query<P extends keyof paths, M extends Method = "get"> = QueryOf<Operation<P, M>>;
export type Form<P extends keyof paths, M extends Method> = FormOf<Operation<P, M>>;
export type Json<P extends keyof paths> = JsonOf<Operation<P, "post">>;
export type Data<P extends keyof paths, M extends Method = "get"> = DataOf<Operation<P, M>>;

/** Everything that can go wrong with a request. */
export class ApiError extends Error {
  /** HTTP status; 0: the node did not answer. */
  readonly status: number;
  /** Code of the result; 0: the response has none. */
  readonly code: number;
  /** The write was not made, but stored as this request for review; 0: it was not. */
  readonly requestId: number;
  /** The code and the arguments of a refusal. */
  readonly reason: Reason;

  constructor(status: number, code: number, message: string, requestId = 0, reason: Reason = {}) {
    super(wordReason(reason) ?? message);
    this.reason = reason;
    this.name = "ApiError";
    this.status = status;
    this.code = code;
    this.requestId = requestId;
  }

  get isSubmitted(): boolean {
    return this.requestId > 0;
  }

  /** Its message is in the language of the user. */
  get isWorded(): boolean {
    return wordReason(this.reason) !== undefined;
  }

  /** The request was based on a state that has changed. */
  get isOutdated(): boolean {
    return this.code === 20005 || this.reason.code === "exists";
  }

  /** The node has said no, so the same request would fail again. */
  get isRefusal(): boolean {
    return this.isOutdated || (this.status > 0 && this.status < 500 && this.status !== 429);
  }

  get isObjected(): boolean {
    return this.code === 20422;
  }

  get needsReview(): boolean {
    return this.code === 20403;
  }

  get isMissing(): boolean {
    return this.status === 404 || this.code === 20004;
  }

  get isForbidden(): boolean {
    return this.status === 403;
  }

  /** The request had no valid token. */
  get isLoginNeeded(): boolean {
    return this.status === 403 && LOGIN_NEEDED.test(this.message);
  }
}

const SUBMITTED = 202;
const LOGIN_NEEDED = /^(user not found!|token expired!|token invalid!|unknown user!)$/i;

interface Login {
  /** Return the token of the user; null if there is none. */
  token(): string | null;
  /** Called when the node wants a new login. The promise ends after the next one; without it, the request fails. */
  expired(): Promise<void> | undefined;
}
let login: Login = { token: () => null, expired: () => undefined };

export function useLogin(given: Login): void {
  login = given;
}

/** Shows the meetings and the warnings of a write. */
type ShowReceipt = (receipt: unknown) => void;
let showReceipt: ShowReceipt = () => undefined;

export function useReceipts(given: ShowReceipt): void {
  showReceipt = given;
}

function noteReceipt(receipt?: { meetings?: unknown[]; warnings?: unknown[] }): void {
  if (receipt?.meetings?.length || receipt?.warnings?.length) showReceipt(receipt);
}

type Values = Record<string, string | number | boolean | undefined>;

export function encode(values: object): URLSearchParams {
  const given = Object.entries(values as Values).filter((pair) => pair[1] !== undefined);
  return new URLSearchParams(given.map(([name, value]) => [name, String(value)]));
}

/** A read fails after this time. Otherwise the views of a frozen node would show its last state as the current one. */
const READ_TIMEOUT_MS = 30_000;
/** How long a request is repeated while the node has not ended its checks. It has written nothing then. */
const BUSY_PATIENCE_MS = 60_000;
const BUSY_PAUSE_MS = 200;

/**
 * Send a request and return its response. Every failure is an `ApiError`. If the login has expired, the request waits
 * for the next one, so that nothing is lost.
 */
async function send(method: string, path: string, init: RequestInit = {}, isRead = method === "GET", since = Date.now()): Promise<Response> {
  const headers = new Headers(init.headers);
  const token = login.token();
  if (token) headers.set("accessToken", token);
  // Other sites cannot send this header, so the node knows its own pages even if a proxy changes `Host`.
  headers.set("X-Nacos-Console", "1");
  headers.set("Nacos-Error", "1"); // asks for the codes of refusals
  const controller = new AbortController();
  const { signal } = controller;
  const timer = isRead ? setTimeout(() => controller.abort(), READ_TIMEOUT_MS) : undefined;
  init.signal?.addEventListener("abort", () => controller.abort());
  let response: Response;
  try {
    init.signal?.throwIfAborted();
    response = await fetch(mounted(path), { credentials: "omit", ...init, method, headers, signal, cache: "no-store" });
  } catch (error) {
    if (init.signal?.aborted) throw error;
    throw new ApiError(0, 0, t("noAnswer"));
  } finally {
    clearTimeout(timer);
  }
  if (response.status === SUBMITTED) {
    const { code, message, data } = await response.json();
    noteReceipt(data);
    throw new ApiError(response.status, code, isDiagnostic(data.diagnostic) ? say(data.diagnostic) : message, data.id);
  }
  if (response.ok) return response;
  if (response.headers.get("Nacos-Error") === "busy" && Date.now() - since < BUSY_PATIENCE_MS) {
    await new Promise((resolve) => setTimeout(resolve, BUSY_PAUSE_MS));
    return send(method, path, init, isRead, since);
  }
  const { code, message, diagnostic } = explain(await response.text());
  const reason = readReason(response, code, message, diagnostic);
  const error = new ApiError(response.status, code, message || t("status", { status: response.status }), 0, reason);
  if (!error.isLoginNeeded) throw error;
  if (login.token() === token) {
    const nextLogin = login.expired();
    if (!nextLogin) throw error;
    await nextLogin;
  }
  return send(method, path, init, isRead);
}

/** The start of a refusal, for the clients of Nacos. The title of the error says the same. */
const REFUSED = /^Code: 403, Message: authorization failed! /;

/** Return code and message of an error: a result, an error page, or a text. */
function explain(text: string): { code: number; message: string; diagnostic?: Diagnostic } {
  try {
    const { code = 0, message = "", data, diagnostic } = JSON.parse(text);
    if (isDiagnostic(diagnostic)) return { code, message: say(diagnostic).replace(REFUSED, ""), diagnostic };
    // The data of a result says more than its message, which only names the code.
    const detail = data?.detail ?? data;
    return { code, message: (typeof detail === "string" && detail ? detail : message).replace(REFUSED, "") };
  } catch {
    const isPageOfProxy = text.trimStart().startsWith("<");
    return { code: 0, message: isPageOfProxy ? "" : text.trim().slice(0, 500) };
  }
}

async function read(response: Response): Promise<unknown> {
  const body = await response.json().catch((error: unknown) => {
    throw error instanceof SyntaxError ? new ApiError(response.status, 0, t("notNode")) : new ApiError(0, 0, t("noAnswer"));
  });
  if (typeof body !== "object" || body === null || !("code" in body)) return body;
  if (body.code !== 0) {
    const detail = body.data?.detail ?? body.data; // imports and clones have an object
    throw new ApiError(response.status, body.code, typeof detail === "string" && detail ? detail : body.message);
  }
  noteReceipt(body.change && { ...body.change, codedWarnings: body.data?.codedWarnings });
  return body.data;
}

/** Only for `writes.ts`. */
export async function transmit(method: string, path: string, init: RequestInit): Promise<unknown> {
  return read(await send(method, path, init));
}

/** Return whether the cluster applies a write with a request id only once. It does not until its upgrade is finished. */
export async function appliesOnce(): Promise<boolean> {
  const asked = send("GET", "/nacos/v3/console/health/liveness", { headers: { "Nacos-Request-Id": "true" } });
  return asked.then((response) => response.headers.has("Nacos-Request-Id")).catch(() => false);
}

/** Let the browser save the answer to a read as a file. */
export async function download(path: PathsWith<"get">, query: object, name: string): Promise<void> {
  const response = await send("GET", `${path}?${encode(query)}`);
  const link = document.createElement("a");
  link.href = URL.createObjectURL(await response.blob());
  link.download = /filename=([\w.-]+)/.exec(response.headers.get("content-disposition") ?? "")?.[1] ?? name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

/** The routes that take a body, but store nothing. */
type Reading =
  | `/nacos/v3/console/cs/config/${"search" | "contents" | "keys" | "import/preview"}`
  | `/nacos/v3/console/cs/value/${"preview" | "reveal"}`;
/** It is only ever a dry run here. */
const KEY = "/nacos/v3/console/cs/config/key";

/** `api.get(path, query)` and the like return the data of the response. */
export const api = {
  async get<P extends PathsWith<"get">>(
    path: P,
    query: QueryOf<Operation<P, "get">>,
    signal?: AbortSignal,
  ): Promise<Data<P>> {
    const text = encode(query ?? {}).toString();
    return (await read(await send("GET", path + (text && `?${text}`), signal ? { signal } : {}))) as Data<P>;
  },
  /** Read with the filters in the body. A text to find may be a secret, and proxies log addresses. */
  async search<P extends Reading>(
    path: P,
    filters: FormOf<Operation<P, "post">>,
    signal: AbortSignal | null = null,
  ): Promise<Data<P, "post">> {
    return (await read(await send("POST", path, { body: encode(filters as object), signal }, true))) as Data<P, "post">;
  },
  /** Only for logins. Writes go through `WriteDialog`. */
  async post<P extends `/nacos/v3/auth/${"user/login" | "user/logout" | "oidc/token"}`>(
    path: P,
    form: FormOf<Operation<P, "post">>,
    init: RequestInit = {},
  ): Promise<Data<P, "post">> {
    return (await read(await send("POST", path, { ...init, body: encode(form as object) }))) as Data<P, "post">;
  },
  async postJson<P extends Reading | typeof KEY>(
    path: P,
    json: JsonOf<Operation<P, "post">>,
    query: object = {},
  ): Promise<Data<P, "post">> {
    const init = { body: JSON.stringify(json), headers: { "Content-Type": "application/json" } };
    return (await read(await send("POST", `${path}?${encode({ ...query, ...(path === KEY && { dryRun: true }) })}`, init))) as Data<P, "post">;
  },
  /** Send a file as the part `file` of a form. */
  async upload<P extends Reading>(path: P, file: File, query: Values): Promise<Data<P, "post">> {
    const body = new FormData();
    body.append("file", file);
    return (await read(await send("POST", `${path}?${encode(query)}`, { body }))) as Data<P, "post">;
  },
};
