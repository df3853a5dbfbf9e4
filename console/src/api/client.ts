/** Typed requests to the node. The types come from its API document (`npm run types`). */

import type { paths } from "../../build/api";
import { mounted } from "../mount";
import { t } from "./texts";

type Method = "get" | "post" | "put" | "delete";
type PathsWith<M extends Method> = {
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
export type Query<P extends keyof paths> = QueryOf<Operation<P, "get">>;
export type Json<P extends keyof paths> = JsonOf<Operation<P, "post">>;
export type Data<P extends keyof paths, M extends Method = "get"> = DataOf<Operation<P, M>>;

export type Objection = Data<"/nacos/v3/console/change/forecast", "post">["objections"][number];

/** Everything that can go wrong with a request. */
export class ApiError extends Error {
  /** HTTP status; 0: the node did not answer. */
  readonly status: number;
  /** Code of the result; 0: the response has none. */
  readonly code: number;
  /** The write was not made, but stored as this request for review; 0: it was not. */
  readonly requestId: number;

  constructor(status: number, code: number, message: string, requestId = 0) {
    super(message);
    this.name = "ApiError";
    this.status = status;
    this.code = code;
    this.requestId = requestId;
  }

  get isSubmitted(): boolean {
    return this.requestId > 0;
  }

  /** Someone else changed the resource (`casMd5`). */
  get isConflict(): boolean {
    return this.code === 20005;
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

/** A write has objections that the user has not confirmed. Nothing was written. */
export class Objected extends ApiError {
  readonly objections: readonly Objection[];

  constructor(message: string, objections: readonly Objection[]) {
    super(400, OBJECTED, message);
    this.objections = objections;
  }
}

/** Return the value of `force` that confirms these objections. */
export function confirming(objections: readonly { code: string }[]): string {
  return [...new Set(objections.map((each) => each.code))].join();
}

const SUBMITTED = 202;
const REVIEW_NEEDED = 20403;
const REVIEW_HEADER = "Nacos-Review";
const OBJECTED = 20422;
const FORCE_HEADER = "Nacos-Force";
const RECEIPT_HEADER = "Nacos-Receipt";
/** How long an answer may wait for a slow warning. */
const RECEIPT_WAIT_MS = 2500;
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

/** Handles a write that a protected namespace has refused. `repeat` sends it again, with the terms of a review. */
type OfferReview = (
  refusal: ApiError,
  message: string,
  repeat: (terms: object) => Promise<Response>,
) => Promise<Response>;
let offerReview: OfferReview = (refusal) => Promise.reject(refusal);

export function useReview(given: OfferReview): void {
  offerReview = given;
}

/** Returns whether the user wants a write in spite of its objections. */
type AskAbout = (objections: readonly Objection[]) => Promise<boolean>;
let askAbout: AskAbout = async () => false;

export function useObjections(given: AskAbout): void {
  askAbout = given;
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

function encode(values: object): URLSearchParams {
  const given = Object.entries(values as Values).filter((pair) => pair[1] !== undefined);
  return new URLSearchParams(given.map(([name, value]) => [name, String(value)]));
}

/** A read fails after this time. Otherwise the views of a frozen node would show its last state as the current one. */
const READ_TIMEOUT_MS = 30_000;

/**
 * Send a request and return its response. Every failure is an `ApiError`. If the login has expired, the request waits
 * for the next one, so that nothing is lost. If a protected namespace refuses it, the user can request a review.
 * The user is asked about the objections that the request has not confirmed.
 */
export async function send(method: string, path: string, init: RequestInit = {}, isRead = method === "GET"): Promise<Response> {
  const headers = new Headers(init.headers);
  const token = login.token();
  if (token) headers.set("accessToken", token);
  // Other sites cannot send this header, so the node knows its own pages even if a proxy changes `Host`.
  headers.set("X-Nacos-Console", "1");
  if (!isRead) headers.set(RECEIPT_HEADER, String(RECEIPT_WAIT_MS));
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
    throw new ApiError(response.status, code, message, data.id);
  }
  if (response.ok) return response;
  const { code, message, objections } = explain(await response.text());
  const error = new ApiError(response.status, code, message || t("status", { status: response.status }));
  const sent = init.body instanceof URLSearchParams ? init.body : new URL(path, location.href).searchParams;
  if (code === REVIEW_NEEDED && !headers.has(REVIEW_HEADER)) {
    return offerReview(error, sent.get("changeMessage") ?? "", (terms) => {
      const withTerms = new Headers(init.headers);
      withTerms.set(REVIEW_HEADER, encode(terms).toString());
      return send(method, path, { ...init, headers: withTerms });
    });
  }
  if (code === OBJECTED && objections) {
    if (sent.has("dryRun") || !(await askAbout(objections))) throw new Objected(message, objections);
    const forced = new Headers(init.headers);
    forced.append(FORCE_HEADER, confirming(objections));
    return send(method, path, { ...init, headers: forced });
  }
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
function explain(text: string): { code: number; message: string; objections?: Objection[] | undefined } {
  try {
    const { code = 0, message = "", data } = JSON.parse(text);
    // The data of a result says more than its message, which only names the code.
    const detail = data?.detail ?? data;
    return { code, message: (typeof detail === "string" && detail ? detail : message).replace(REFUSED, ""), objections: data?.objections };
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
  async search<P extends PathsWith<"post">>(
    path: P,
    filters: FormOf<Operation<P, "post">>,
    signal: AbortSignal | null = null,
  ): Promise<Data<P, "post">> {
    return (await read(await send("POST", path, { body: encode(filters as object), signal }, true))) as Data<P, "post">;
  },
  async post<P extends PathsWith<"post">>(
    path: P,
    form: FormOf<Operation<P, "post">>,
    init: RequestInit = {},
  ): Promise<Data<P, "post">> {
    return (await read(await send("POST", path, { ...init, body: encode(form as object) }))) as Data<P, "post">;
  },
  async postJson<P extends PathsWith<"post">>(
    path: P,
    json: JsonOf<Operation<P, "post">>,
    query: object = {},
  ): Promise<Data<P, "post">> {
    const init = { body: JSON.stringify(json), headers: { "Content-Type": "application/json" } };
    return (await read(await send("POST", `${path}?${encode(query)}`, init))) as Data<P, "post">;
  },
  /** Send a file as the part `file` of a form. */
  async upload<P extends PathsWith<"post">>(path: P, file: File, query: Values): Promise<Data<P, "post">> {
    const body = new FormData();
    body.append("file", file);
    return (await read(await send("POST", `${path}?${encode(query)}`, { body }))) as Data<P, "post">;
  },
  async put<P extends PathsWith<"put">>(path: P, form: FormOf<Operation<P, "put">>): Promise<Data<P, "put">> {
    return (await read(await send("PUT", path, { body: encode(form as object) }))) as Data<P, "put">;
  },
  async delete<P extends PathsWith<"delete">>(
    path: P,
    query: QueryOf<Operation<P, "delete">>,
  ): Promise<Data<P, "delete">> {
    return (await read(await send("DELETE", `${path}?${encode(query ?? {})}`))) as Data<P, "delete">;
  },
};
