/** The way back to an earlier version of a configuration. */

import { useState } from "preact/hooks";
import { open } from "../../address";
import {
  changedAttributes,
  type ConfigKey,
  type ConfigVersion,
  currentVersion,
  isChangedByOthers,
  isSameVersion,
  isTemplate,
  type Publishing,
  publishContent,
} from "../../api/configs";
import { foreseeContent } from "../../api/forecasts";
import { ActionButton } from "../../components/buttons";
import { toast } from "../../components/dialog";
import { Checkbox } from "../../components/fields";
import { fullTime } from "../../components/time";
import { Comparison } from "../configs/comparison";
import { PublishDialog } from "../publish/dialog";
import { versionOf } from "./differences";
import type { Change } from "./operation";
import { t } from "./texts";

interface Review {
  current: ConfigVersion | null;
  restored: ConfigVersion;
  hasConflict: boolean;
}

/** A version from before the first schema does not remove the current one. */
function keepingSchema(restored: ConfigVersion, current: ConfigVersion | null): ConfigVersion {
  const schema = restored.attributes.schema || current?.attributes.schema || "";
  return { ...restored, attributes: { ...restored.attributes, schema } };
}

/** Publish an old version again. The difference to the current one is shown first. */
export function Restore({ name, change, reload }: { name: ConfigKey; change: Change; reload: () => void }) {
  const [shown, setShown] = useState<Review>();
  const [isConfirmed, setIsConfirmed] = useState(false);
  const load = () => currentVersion(name, "hide");
  const loadPlain = async ({ current, restored }: Review) =>
    keepingSchema(restored.isHidden ? ((await versionOf(name, change.id, "plain")) ?? restored) : restored, current);
  const review = async () => {
    const restored = await versionOf(name, change.id, "hide");
    setIsConfirmed(false);
    if (restored) setShown({ current: await load(), restored, hasConflict: false });
  };
  const foresee = async (review: Review, how: Publishing) => {
    const version = await loadPlain(review);
    return foreseeContent(name, version, changedAttributes(review.current, version), how);
  };
  const restore = async (review: Review, how: Publishing) => {
    const { current, restored } = review;
    const now = await load(); // the md5 protects only the content
    if (!isSameVersion(now, current)) return setShown({ current: now, restored, hasConflict: true });
    try {
      const version = await loadPlain(review);
      const rollout = await publishContent(name, version, current, changedAttributes(current, version), how);
      if (rollout) return rollout;
    } catch (error) {
      if (!isChangedByOthers(error)) throw error;
      return setShown({ current: await load(), restored, hasConflict: true });
    }
    toast(t("restored", { name: name.dataId }));
    setShown(undefined);
    reload();
    open("versions", { group: name.groupName, name: name.dataId });
  };
  const endsTemplate = shown !== undefined && isTemplate(shown.current) && !isTemplate(shown.restored);
  return (
    <>
      <ActionButton text={t("restore")} icon="history" onClick={review} />
      {shown && (
        <PublishDialog
          title={`${name.dataId}: ${t("restoreTitle", { time: fullTime(change.time) })}`}
          places={[name]}
          isWide
          hasSteps
          isDisabled={endsTemplate && !isConfirmed}
          foresee={(how) => foresee(shown, how)}
          inputs={[shown]}
          onPublish={(how) => restore(shown, how)}
          onClose={() => setShown(undefined)}
        >
          {shown.hasConflict && (
            <p class="notice" role="alert">
              {t("conflict")}
            </p>
          )}
          <p>{t(change.operation === "D" ? "publishesRemoved" : "publishesAfter", { time: fullTime(change.time) })}</p>
          {isTemplate(shown.restored) && <p class="muted">{t("todaysValues")}</p>}
          {endsTemplate && (
            <div class="notice" role="alert">
              <p>{t("endsTemplate")}</p>
              <Checkbox label={t("confirmPlain")} isChecked={isConfirmed} onChange={setIsConfirmed} />
            </div>
          )}
          <Comparison
            labels={[t("publishedNow"), t("afterRestore")]}
            before={shown.current}
            after={keepingSchema(shown.restored, shown.current)}
          />
        </PublishDialog>
      )}
    </>
  );
}
