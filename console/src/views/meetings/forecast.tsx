/** The forecast in a dialog. It follows the choices of the user, and is asked again just before the write. */

import { useEffect, useRef, useState } from "preact/hooks";
import type { Publishing } from "../../api/configs";
import type { Foresee, Meeting } from "../../api/forecasts";
import { toApiError } from "../../components/data";
import { WithCode } from "../../components/with_code";
import { isHarmless, MeetingsNotice, nameOf, UnknownMeetings } from "./meetings";
import { t } from "./texts";

/** The user may still be typing. */
const PAUSE_MS = 300;
const REFUSALS = [400, 409];

interface Shown {
  meetings: readonly Meeting[];
  refusal?: string;
  /** Why there is no forecast. */
  failure?: string;
  /** The user has confirmed before these meetings were shown. */
  isNews?: boolean;
}

async function ask(foresee: Foresee | undefined, { terms: { review, reviewAt }, plan }: Publishing): Promise<Shown> {
  // An override is a write that is made now. The node wants a reason, which the user may not have typed yet.
  const later = review && review !== "override" && { review, ...(reviewAt && { reviewAt }) };
  try {
    const { meetings = [], refusal = "" } = (await foresee?.({ terms: { changeMessage: "forecast", ...later }, plan })) ?? {};
    return { meetings, refusal };
  } catch (error) {
    const { status, message } = toApiError(error);
    return { meetings: [], ...(REFUSALS.includes(status) ? { refusal: message } : { failure: message }) };
  }
}

/** Return the notice for a write, and a check that says whether the user has seen all that the write meets now. */
export function useForecast(foresee: Foresee | undefined, how: Publishing, inputs: readonly unknown[]) {
  const [shown, setShown] = useState<Shown>({ meetings: [] });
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

  const isSeen = async (chosen: Publishing) => {
    clearTimeout(timer.current);
    askedCount.current++;
    const seen = new Set(shown.meetings.map(nameOf));
    const found = await ask(foresee, chosen);
    const isNews = found.meetings.some((each) => !isHarmless(each) && !seen.has(nameOf(each)));
    setShown({ meetings: found.meetings, isNews }); // the write reports its own refusal or failure
    return !isNews;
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
      <MeetingsNotice of={shown.meetings} onAborted={update} />
    </>
  );
  return { notice, isSeen };
}
