/** A write is a value. `WriteDialog` shows the node's forecast of it, and then sends that same value. */

import { ApiError, appliesOnce, type Data, encode, type Form, type Json, type PathsWith, type Query, transmit } from "./client";
import { isDiagnostic } from "./diagnostics";
import { checked, fields, isFlag, isText, listOf, oneOf } from "./shapes";
import { t } from "./texts";

export interface Write<Result = unknown> {
  method: "POST" | "PUT" | "DELETE";
  path: string;
  query?: object;
  form?: object;
  json?: object;
  file?: File;
  /** Only for the compiler. */
  result?: Result;
}

/** `write.post(path, form)` and the like send nothing. */
export const write = {
  post: <P extends PathsWith<"post">>(path: P, form: Form<P, "post">): Write<Data<P, "post">> => ({ method: "POST", path, form: form as object }),
  put: <P extends PathsWith<"put">>(path: P, form: Form<P, "put">): Write<Data<P, "put">> => ({ method: "PUT", path, form: form as object }),
  delete: <P extends PathsWith<"delete">>(path: P, query: Query<P, "delete">): Write<Data<P, "delete">> => ({ method: "DELETE", path, query: query as object }),
  json: <P extends PathsWith<"post">>(path: P, json: Json<P>, query = {}): Write<Data<P, "post">> => ({ method: "POST", path, json: json as object, query }),
  upload: <P extends PathsWith<"post">>(path: P, file: File, query: object): Write<Data<P, "post">> => ({ method: "POST", path, file, query }),
};

/** Return a text that differs for different writes. */
export function identify(of: Write | undefined): string {
  return JSON.stringify([of, of?.file?.name, of?.file?.size, of?.file?.lastModified]);
}

/** The parameters of a write that give its reason, and store it for a review or for later. */
export interface Terms {
  changeMessage?: string;
  review?: "open" | "draft" | "scheduled" | "override";
  reviewAt?: number;
}

type OfApply = Data<"/nacos/v3/console/change/forecast", "post">;
export type Meeting = Pick<OfApply["meetings"][number], "id" | "item" | "effect" | "isRollout">;

const isEffect = (value: unknown): value is Meeting["effect"] => isText(value);
export const isMeeting = fields({ id: isText, item: isText, effect: isEffect, isRollout: isFlag, text: isText });
const isItem = fields({ namespaceId: isText, groupName: isText, dataId: isText, grayName: isText, effect: oneOf(["creates", "changes", "removes"] as const) });
const isPicture = fields({
  seen: isText,
  items: listOf(isItem),
  meetings: listOf(isMeeting),
  objections: listOf(isDiagnostic),
  warnings: listOf(isText),
});

/** What the node says of a write before it is made. */
export type Picture = Awaited<ReturnType<typeof foresee>>;
export type Objection = Picture["objections"][number];

export async function foresee(of: Write, terms: Terms) {
  const path = of.path.replace("/nacos/v3/", "/nacos/v3/console/forecast/");
  return checked(isPicture, await request({ ...of, path }, terms, {}));
}

/** Make a write, unless anything differs from this forecast of it. It confirms exactly the objections of that. */
export async function perform<Result>(of: Write<Result>, terms: Terms, { seen, objections }: Picture): Promise<Result> {
  const codes = [...new Set(objections.map((each) => each.code))].join();
  const headers = { ...(seen && { "Nacos-Seen": seen }), ...(codes && { "Nacos-Force": codes }), "Nacos-Request-Id": makeId() };
  for (let count = 0; ; count++) {
    try {
      return (await request(of, terms, headers)) as Result;
    } catch (error) {
      // After a lost answer, a refusal that only says "not now" says nothing of the first attempt.
      if (!(error instanceof ApiError && [0, 502, 504, ...(count ? [503] : [])].includes(error.status))) throw error;
      if (count === RETRIES_COUNT || !(await appliesOnce())) throw new ApiError(0, 0, t("outcomeUnknown"));
    }
  }
}

/** Of a write whose answer was lost. The node applies it once, and answers with its first result. */
const RETRIES_COUNT = 3;

/** `crypto.randomUUID` exists only on pages with HTTPS. */
function makeId(): string {
  return crypto.getRandomValues(new Uint32Array(4)).join("-");
}

/** How long an answer may wait for a slow warning. */
const RECEIPT_WAIT_MS = "2500";

function request({ method, path, query, form, json, file }: Write, terms: Terms, headers: Record<string, string>): Promise<unknown> {
  const parts = new FormData();
  if (file) parts.append("file", file);
  const body = form ? encode({ ...form, ...terms }) : json ? JSON.stringify(json) : file ? parts : null;
  const text = encode({ ...query, ...(!form && terms) }).toString();
  const type = json && { "Content-Type": "application/json" };
  return transmit(method, path + (text && `?${text}`), { body, headers: { ...headers, ...type, "Nacos-Receipt": RECEIPT_WAIT_MS } });
}
