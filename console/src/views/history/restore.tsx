/** The way back to an earlier version of a configuration. */

import { useState } from "preact/hooks";
import { open } from "../../address";
import { changedAttributes, type ConfigKey, type ConfigVersion, currentVersion, isTemplate, publishing } from "../../api/configs";
import { ActionButton } from "../../components/buttons";
import { toast } from "../../components/dialog";
import { Checkbox } from "../../components/fields";
import { fullTime } from "../../components/time";
import { Comparison } from "../configs/comparison";
import { PublishDialog } from "../publish/dialog";
import { versionOf } from "./differences";
import type { Change } from "./operation";
import { t } from "./texts";

/** A version from before the first schema does not remove the current one. */
function keepingSchema(restored: ConfigVersion, current: ConfigVersion | null): ConfigVersion {
  const schema = restored.attributes.schema || current?.attributes.schema || "";
  return { ...restored, attributes: { ...restored.attributes, schema } };
}

interface RestoreProps {
  name: ConfigKey;
  change: Change;
  reload: () => void;
}

/** Publish an old version again. The difference to the current one is shown first. */
export function Restore({ name, change, reload }: RestoreProps) {
  const [shown, setShown] = useState<Record<"current" | "plain", ConfigVersion | null> & { restored: ConfigVersion }>();
  const [isConfirmed, setIsConfirmed] = useState(false);
  const load = async () => {
    const [restored, current] = await Promise.all([versionOf(name, change.id, "hide"), currentVersion(name, "hide")]);
    const plain = restored?.isHidden ? await versionOf(name, change.id, "plain") : restored;
    setIsConfirmed(false);
    if (restored) setShown({ current, restored: keepingSchema(restored, current), plain: plain && keepingSchema(plain, current) });
  };
  const showRestored = () => {
    toast(t("restored", { name: name.dataId }));
    setShown(undefined);
    reload();
    open("versions", { group: name.groupName, name: name.dataId });
  };
  const endsTemplate = shown !== undefined && isTemplate(shown.current) && !isTemplate(shown.restored);
  return (
    <>
      <ActionButton text={t("restore")} icon="history" onClick={load} />
      {shown && (
        <PublishDialog
          title={`${name.dataId}: ${t("restoreTitle", { time: fullTime(change.time) })}`}
          namespace={name.namespaceId}
          isWide
          {...publishing(name, shown.plain, shown.current, changedAttributes(shown.current, shown.plain ?? shown.restored))}
          isDisabled={endsTemplate && !isConfirmed}
          onOutdated={load}
          onDone={showRestored}
          onClose={() => setShown(undefined)}
        >
          <p>{t(change.operation === "D" ? "publishesRemoved" : "publishesAfter", { time: fullTime(change.time) })}</p>
          {isTemplate(shown.restored) && <p class="muted">{t("todaysValues")}</p>}
          {endsTemplate && (
            <div class="notice" role="alert">
              <p>{t("endsTemplate")}</p>
              <Checkbox label={t("confirmPlain")} isChecked={isConfirmed} onChange={setIsConfirmed} />
            </div>
          )}
          <Comparison labels={[t("publishedNow"), t("afterRestore")]} before={shown.current} after={shown.restored} />
        </PublishDialog>
      )}
    </>
  );
}
