/** The node's forecast of a write. It ends as soon as the write is another one. */

import { useEffect, useRef, useState } from "preact/hooks";
import { href } from "../../address";
import type { ApiError } from "../../api/client";
import { foresee, identify, type Picture, type Terms, type Write } from "../../api/writes";
import { ActionButton } from "../../components/buttons";
import { toApiError } from "../../components/data";
import { WithCode } from "../../components/with_code";
import { may } from "../../session";
import { Objections } from "../objections/objections";
import { type Abort, isHarmless, MeetingsNotice, nameOf } from "./meetings";
import { t } from "./texts";

/** The user may still be typing. */
const PAUSE_MS = 300;
/** The code of the objections that the meetings word. */
const OF_MEETINGS = "ends-change";

export interface Forecast {
  picture?: Picture;
  /** The node would refuse the write, or has not answered. */
  error?: ApiError;
}

export async function loadForecast(write: Write, terms: Terms): Promise<Forecast> {
  try {
    // The node wants a reason, which the user may not have typed yet.
    return { picture: await foresee(write, { ...terms, ...(terms.review && { changeMessage: "forecast" }) }) };
  } catch (error) {
    return { error: toApiError(error) };
  }
}

/** Return the forecast of this write; none while it loads. `load` asks at once, also for other terms. */
export function useForecast(write: Write | undefined, terms: Terms = {}) {
  const keyFor = (given: Terms) => identify(write) + JSON.stringify(given);
  const key = keyFor(terms);
  const [loaded, setLoaded] = useState<Forecast & { key: string }>();
  const asked = useRef<{ key: string }>(undefined);
  const load = async (given = terms): Promise<Forecast> => {
    const own = (asked.current = { key: keyFor(given) });
    const found = write ? await loadForecast(write, given) : {};
    if (asked.current === own) setLoaded({ ...found, ...own });
    return found;
  };
  useEffect(() => {
    const timer = setTimeout(() => asked.current?.key !== key && load(), asked.current?.key.startsWith(identify(write)) === false ? PAUSE_MS : 0);
    return () => clearTimeout(timer);
  }, [key]);
  const shown: Forecast = loaded?.key === key ? loaded : {};
  useReturn(() => shown.error && load());
  return { ...shown, load };
}

/** Call a function when the user returns from another tab, in which a remedy may have opened. */
export function useReturn(call: () => unknown): void {
  useEffect(() => {
    addEventListener("focus", call);
    return () => removeEventListener("focus", call);
  });
}

/** Return all that a user must have read before the write. */
export function listDoubts(picture: Picture | undefined): string[] {
  const { meetings = [], objections = [] } = picture ?? {};
  return [...meetings.filter((each) => !isHarmless(each)).map(nameOf), ...objections.map((each) => each.text)];
}

interface NoticeProps extends Forecast {
  /** The codes of the objections that the view words by itself. */
  worded?: readonly string[] | undefined;
  onAbort?: Abort;
}

export function ForecastNotice({ picture, error, worded = [], onAbort }: NoticeProps) {
  if (error) {
    return (
      <p class="notice" role="alert">
        <span>
          {!error.isWorded && `${t(error.isRefusal ? "refused" : "unknown")} `}
          <WithCode text={error.message} />
        </span>
        <Remedy error={error} onAbort={onAbort} />
      </p>
    );
  }
  return (
    <>
      <Objections of={picture?.objections.filter((each) => each.code !== OF_MEETINGS && !worded.includes(each.arguments?.kind ?? each.code)) ?? []} />
      <MeetingsNotice of={picture?.meetings ?? []} onAbort={onAbort} />
      {picture?.warnings.map((each) => (
        <p key={each} class="muted">
          {each}
        </p>
      ))}
    </>
  );
}

/** Links open a new tab, so that the draft of the user stays. */
function Remedy({ error: { reason }, onAbort }: { error: ApiError; onAbort: Abort | undefined }) {
  const { code, id, namespace = "", value = "" } = reason;
  const link = (text: string, to: string) => (
    <a href={to} target="_blank" rel="noopener">
      {text}
    </a>
  );
  return (
    <>
      {id && link(t("show", { id }), href("change", { namespace, id }))}
      {id && code === "rolling-out" && onAbort && <ActionButton text={t("abort")} onClick={() => onAbort(id, namespace)} />}
      {code === "missing-value" && may("w", "value", namespace) && link(t("create", { value }), href("values", { namespace, new: value }))}
    </>
  );
}
