/** Turns a write that a protected namespace has refused into a request for review. No view needs to know of it. */

import { useState } from "preact/hooks";
import { guardLeaving, open } from "../../address";
import { ApiError } from "../../api/client";
import { Dialog, globalDialog } from "../../components/dialog";
import { TextField } from "../../components/fields";
import { mayOverride } from "../../session";
import { t } from "./texts";
import { TimeField } from "./time_field";

type Terms = Record<string, string>;

/**
 * Ask the user, and repeat the write with the answer. A stored request raises an error with `isSubmitted`, and opens.
 * Each action of the user must be one write, so that a closed tab cannot leave a request with a part of it.
 */
export async function offerReview(refusal: ApiError, message: string, repeat: (terms: Terms) => Promise<Response>): Promise<Response> {
  const terms = await ask(message);
  if (!terms) throw refusal;
  try {
    return await repeat(terms);
  } catch (error) {
    if (error instanceof ApiError && error.isSubmitted) {
      guardLeaving(async () => true)(); // the changes of the editor are saved in the request
      open("review", { id: error.requestId });
    }
    throw error;
  }
}

function ask(message: string): Promise<Terms | undefined> {
  return new Promise((resolve) => {
    const answer = (terms?: Terms) => {
      globalDialog.value = undefined;
      resolve(terms);
    };
    globalDialog.value = <Offer suggested={message} answer={answer} />;
  });
}

function Offer({ suggested, answer }: { suggested: string; answer: (terms?: Terms) => void }) {
  const [message, setMessage] = useState(suggested);
  const [atMs, setAtMs] = useState(0);
  const button = (review: string, text: string, kind?: string, isDisabled = Number.isNaN(atMs)) => (
    <button
      type="button"
      class={kind}
      disabled={isDisabled || !message.trim()}
      onClick={() => answer({ review, changeMessage: message, ...(atMs ? { reviewAt: String(atMs) } : {}) })}
    >
      {text}
    </button>
  );
  return (
    <Dialog
      title={t("offerTitle")}
      onClose={() => answer()}
      actions={
        <>
          {mayOverride() && button("override", t("override"), "danger", atMs !== 0)}
          {button("draft", t("saveDraft"))}
          {button("open", t("submit"), "primary")}
        </>
      }
    >
      <p>{t("offerText")}</p>
      <TextField label={t("why")} value={message} onInput={setMessage} isRequired />
      <TimeField onInput={setAtMs} />
      {mayOverride() && <p class="muted">{t("overrideHelp")}</p>}
    </Dialog>
  );
}
