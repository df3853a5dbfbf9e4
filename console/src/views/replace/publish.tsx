/** Publish all replacements as one apply: all or nothing, one request for review, and one step to take them back. */

import { useMemo, useState } from "preact/hooks";
import { ApiError, api, type Data } from "../../api/client";
import { type ConfigKey, type ConfigVersion, isTemplate, namespacesOf } from "../../api/configs";
import { Dialog } from "../../components/dialog";
import { MessageField } from "../configs/message";
import { findSyntaxError, PublishButton, SyntaxNotice } from "../configs/notices";
import { GrayNotice, type GrayReleases } from "../gray/notice";
import { t } from "./texts";

const APPLY = "/nacos/v3/console/cs/apply";

export type Applied = Data<typeof APPLY, "post">;

export interface Batch {
  changes: readonly { key: ConfigKey; before: ConfigVersion; content: string }[];
  releases: GrayReleases;
}

interface PublishProps extends Batch {
  onClose: () => void;
  onApplied: (applied: Applied) => void;
}

/** Return the syntax errors that the changes would cause. */
function findNewErrors(changes: Batch["changes"]): string[] {
  return changes.flatMap(({ key, before, content }) => {
    const check = (text: string) => findSyntaxError(before.type, text, isTemplate(before));
    const error = check(content);
    return error && !check(before.content) ? [`${key.dataId}: ${error}`] : [];
  });
}

export function PublishDialog({ changes, releases, onClose, onApplied }: PublishProps) {
  const [changeMessage, setMessage] = useState("");
  const errors = useMemo(() => findNewErrors(changes), [changes]);
  const apply = async () => {
    const publish = changes.map(({ key, before, content }) => ({
      ...key,
      content,
      type: before.type,
      attributes: { values: String(isTemplate(before)) },
      revision: before.revision,
    }));
    try {
      onApplied(await api.postJson(APPLY, { publish }, { changeMessage }));
    } catch (error) {
      if (error instanceof ApiError && error.isConflict) throw new Error(t("conflict", { reason: error.message }));
      throw error;
    }
  };
  return (
    <Dialog
      title={t("publishTitle", { count: changes.length })}
      namespace={namespacesOf(changes.map((each) => each.key))}
      onClose={onClose}
      actions={
        <PublishButton texts={[t("publish"), t("publishAnyway")]} isRisky={errors.length > 0} onClick={apply} onCancel={onClose} />
      }
    >
      <p>{t("publishText")}</p>
      <GrayNotice of={releases} />
      <SyntaxNotice error={errors[0] && t("becomeInvalid", { count: errors.length, first: errors[0] })} />
      <MessageField value={changeMessage} onInput={setMessage} />
    </Dialog>
  );
}
