/** Publish all replacements as one apply: all or nothing, one request for review, and one step to take them back. */

import { ApiError, api, type Data } from "../../api/client";
import { type ConfigKey, type ConfigVersion, isTemplate, type Publishing, startRollout } from "../../api/configs";
import { foreseeApply } from "../../api/forecasts";
import { PublishDialog } from "../publish/dialog";
import { t } from "./texts";

const APPLY = "/nacos/v3/console/cs/apply";

export type Applied = Data<typeof APPLY, "post">;

export interface Batch {
  changes: readonly { key: ConfigKey; before: ConfigVersion; content: string }[];
}

interface PublishProps extends Batch {
  onClose: () => void;
  onApplied: (applied: Applied) => void;
}

export function PublishBatch({ changes, onClose, onApplied }: PublishProps) {
  const publish = changes.map(({ key, before, content }) => ({
    ...key,
    content,
    type: before.type,
    attributes: { values: String(isTemplate(before)) },
    revision: before.revision,
  }));
  const apply = async ({ terms, plan }: Publishing) => {
    try {
      return plan ? await startRollout({ publish }, plan, terms) : onApplied(await api.postJson(APPLY, { publish }, terms));
    } catch (error) {
      if (error instanceof ApiError && error.isConflict) throw new Error(t("conflict", { reason: error.message }));
      throw error;
    }
  };
  return (
    <PublishDialog
      title={t("publishTitle", { count: changes.length })}
      places={changes.map((each) => each.key)}
      action={t("publish")}
      hasSteps
      foresee={(how) => foreseeApply({ publish }, how, true)}
      onPublish={apply}
      onClose={onClose}
    >
      <p>{t("publishText")}</p>
    </PublishDialog>
  );
}
