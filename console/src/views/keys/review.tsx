/** The last look before keys are published: the masked difference of the content, and the warnings of the node. */

import { api } from "../../api/client";
import { type ConfigKey, parametersOf, type Publishing } from "../../api/configs";
import { WithCode } from "../../components/with_code";
import { findGrayReleases, GrayNotice } from "../gray/notice";
import { PublishDialog } from "../publish/dialog";
import { PatchLines } from "../review/request";
import { type Drafts, KEY, toRequest } from "./drafts";
import { t } from "./texts";
import "../review/review.css";

export type Preview = Awaited<ReturnType<typeof loadPreview>>;

export async function loadPreview(name: ConfigKey, drafts: Drafts) {
  const [checked, releases] = await Promise.all([api.postJson(KEY, toRequest(drafts), { ...name, dryRun: true }), findGrayReleases([name])]);
  return { ...checked, releases, drafts };
}

export function publishKeys(name: ConfigKey, drafts: Drafts, { terms, plan }: Publishing) {
  return api.postJson(KEY, { ...toRequest(drafts), ...(plan && { plan: parametersOf(plan) }) }, { ...name, ...terms });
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
  const { state, changes, difference, warnings, releases } = preview;
  const isUnchanged = state === "unchanged";
  return (
    <PublishDialog
      {...dialog}
      title={t("reviewTitle", { count: changes.length, name: name.dataId })}
      places={[name]}
      isWide
      hasSteps
      isDisabled={isUnchanged}
    >
      <GrayNotice of={releases} />
      {warnings.map((each) => (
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
