/** The forecast in a dialog. It follows the choices of the user, and is asked again just before the write. */

import { useEffect, useRef, useState } from "preact/hooks";
import { confirming, Objected, type Objection } from "../../api/client";
import type { Publishing } from "../../api/configs";
import type { Foresee, Meeting } from "../../api/forecasts";
import { toApiError } from "../../components/data";
import { WithCode } from "../../components/with_code";
import { Objections } from "../objections/objections";
import { isHarmless, MeetingsNotice, nameOf, UnknownMeetings } from "./meetings";
import { t } from "./texts";

/** The user may still be typing. */
const PAUSE_MS = 300;
const REFUSALS = [400, 409];
/** The codes of the objections that the meetings word. */
const OF_MEETINGS = ["ends-change", "revives-change", "overtaken"];

interface Shown {
  meetings: readonly Meeting[];
  objections: readonly Objection[];
  refusal?: string;
  /** Why there is no forecast. */
  failure?: string;
  /** The user has confirmed before all this was shown. */
  isNews?: boolean;
}

async function ask(foresee: Foresee | undefined, how: Publishing, known: readonly Objection[] = []): Promise<Shown> {
  const { review, reviewAt } = how.terms;
  // An override is a write that is made now. The node wants a reason, which the user may not have typed yet.
  const later = review && review !== "override" && { review, ...(reviewAt && { reviewAt }) };
  const terms = { changeMessage: "forecast", ...later, ...(known.length > 0 && { force: confirming(known) }) };
  try {
    const { meetings = [], objections = known, refusal = "" } = (await foresee?.({ terms, plan: how.plan })) ?? {};
    return { meetings, objections, refusal };
  } catch (error) {
    // The dry run of an undo names its meetings only after a confirmation.
    if (error instanceof Objected) return ask(foresee, how, [...known, ...error.objections]);
    const { status, message } = toApiError(error);
    return { meetings: [], objections: [], ...(REFUSALS.includes(status) ? { refusal: message } : { failure: message }) };
  }
}

export function isOfMeeting({ code }: Objection): boolean {
  return OF_MEETINGS.includes(code);
}

/**
 * Return the notice for a write, and `confirm`. That returns the choices with the confirmation of all that the user has
 * seen, or nothing if there is news. `worded` has the codes of the objections that the dialog shows by itself.
 */
export function useForecast(foresee: Foresee | undefined, how: Publishing, inputs: readonly unknown[], worded: readonly string[] = []) {
  const [shown, setShown] = useState<Shown>({ meetings: [], objections: [] });
  const listOwn = ({ objections }: Shown) => objections.filter((each) => !isOfMeeting(each) && !worded.includes(each.code));
  const askedCount = useRef(0);
  const update = async () => {
    const number = ++askedCount.current;
    const found = await ask(foresee, how);
    if (number === askedCount.current) setShown(found);
  };
  const timer = useRef<ReturnType<typeof setTimeout>>(undefined);
  useEffect(() => {
    timer.current = setTimeout(update, askedCount.current ? PAUSE_MS : 0);
    return () => clearTimeout(timer.current);
  }, [how.terms.review, how.terms.reviewAt, Boolean(how.plan), ...inputs]);

  const confirm = async (chosen: Publishing): Promise<Publishing | undefined> => {
    clearTimeout(timer.current);
    askedCount.current++;
    const listNames = (of: Shown) => [...of.meetings.filter((each) => !isHarmless(each)).map(nameOf), ...listOwn(of).map((each) => each.text)];
    const seen = new Set(listNames(shown));
    const { meetings, objections } = await ask(foresee, chosen);
    const isNews = listNames({ meetings, objections }).some((each) => !seen.has(each));
    setShown({ meetings, objections, isNews }); // the write reports its own refusal or failure
    const force = confirming([...objections, ...worded.map((code) => ({ code }))]);
    return isNews ? undefined : { ...chosen, terms: { ...chosen.terms, ...(force && { force }) } };
  };
  const notice = (
    <>
      {shown.isNews && <strong role="alert">{t("notMade")}</strong>}
      {shown.failure !== undefined && <UnknownMeetings reason={shown.failure} />}
      {shown.refusal && (
        <p class="notice" role="alert">
          <span>
            {t("refused")} <WithCode text={shown.refusal} />
          </span>
        </p>
      )}
      <Objections of={listOwn(shown)} />
      <MeetingsNotice of={shown.meetings} onAborted={update} />
    </>
  );
  return { notice, confirm, hasObjections: shown.objections.length > 0 || worded.length > 0 };
}
