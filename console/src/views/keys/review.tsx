/** The last look before keys are published: the masked difference of the content, and the warnings of the node. */

import { api } from "../../api/client";
import { type ConfigKey, parametersOf, type Publishing } from "../../api/configs";
import { WithCode } from "../../components/with_code";
import { otherWarnings } from "../meetings/receipt";
import { PublishDialog } from "../publish/dialog";
import { PatchLines } from "../review/request";
import { type Drafts, KEY, toRequest } from "./drafts";
import { t } from "./texts";

export type Preview = Awaited<ReturnType<typeof loadPreview>>;

export async function loadPreview(name: ConfigKey, drafts: Drafts) {
  return { ...(await api.postJson(KEY, toRequest(drafts), { ...name, dryRun: true })), drafts };
}

export function publishKeys(name: ConfigKey, drafts: Drafts, { terms, plan }: Publishing, dryRun?: true) {
  return api.postJson(KEY, { ...toRequest(drafts), ...(plan && { plan: parametersOf(plan) }) }, { ...name, ...terms, dryRun });
}

interface ReviewProps {
  name: ConfigKey;
  preview: Preview;
  message: string;
  onMessage: (message: string) => void;
  onPublish: (how: Publishing) => Promise<{ changeId: string } | void>;
  onClose: () => void;
}

export function Review({ name, preview, ...dialog }: ReviewProps) {
  const { state, changes, difference, warnings, meetings = [], drafts } = preview;
  const isUnchanged = state === "unchanged";
  return (
    <PublishDialog
      {...dialog}
      title={t("reviewTitle", { count: changes.length, name: name.dataId })}
      places={[name]}
      isWide
      hasSteps
      isDisabled={isUnchanged}
      foresee={(how) => publishKeys(name, drafts, how, true)}
    >
      {otherWarnings(warnings, meetings).map((each) => (
        <p key={each} class="notice" role="alert">
          <span>
            <WithCode text={each} />
          </span>
        </p>
      ))}
      {isUnchanged ? (
        <p>{t("unchanged")}</p>
      ) : (
        <section class="review-change" tabIndex={0} aria-label={t("difference")}>
          <header>
            <code>{changes.map((each) => each.key).join(", ")}</code>
          </header>
          <PatchLines lines={difference.split("\n").slice(2).filter(Boolean)} />
        </section>
      )}
    </PublishDialog>
  );
}
