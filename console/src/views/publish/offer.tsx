/** Turns a refused write into a request for review. It serves writes that have no `PublishDialog`, and new protections. */

import { ApiError } from "../../api/client";
import type { Terms } from "../../api/configs";
import { globalDialog } from "../../components/dialog";
import { follow, PublishDialog } from "./dialog";
import { t } from "./texts";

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
    if (error instanceof ApiError && error.isSubmitted) follow("review", error.requestId);
    throw error;
  }
}

function ask(message: string): Promise<Terms | undefined> {
  return new Promise((resolve) => {
    const answer = async (terms?: Terms) => {
      globalDialog.value = undefined;
      resolve(terms);
    };
    globalDialog.value = (
      <PublishDialog title={t("offerTitle")} places={[]} isRefused message={message} onPublish={(how) => answer(how.terms)} onClose={answer} />
    );
  });
}
