/** Taking a change back as a whole. A protected namespace turns that one write into one request. */

import { useState } from "preact/hooks";
import { href, open } from "../../address";
import { api } from "../../api/client";
import { type Publishing, parametersOf } from "../../api/configs";
import { ActionButton } from "../../components/buttons";
import { toast } from "../../components/dialog";
import { PublishDialog } from "../publish/dialog";
import { CHANGE, type Change, type Details, namesOf } from "./changes";
import { ChangedKeys } from "./keys";
import { t } from "./texts";

const OBSTACLES = {
  changed: "changedSince",
  expired: "expired",
  undone: "takenBack",
  "no-effect": "noEffect",
  "too-large": "tooLarge",
  unsupported: "unsupported",
  denied: "denied",
  refused: "refused",
} as const;

export function TakeBack({ change, reload }: { change: Change; reload: () => void }) {
  const [isAsking, setIsAsking] = useState(false);
  const configs = [...change.items.filter((each) => each.type === "config"), ...change.filled];
  const keyed = change.items.filter((each) => each.keysCount);
  const close = () => {
    setIsAsking(false);
    reload();
  };
  const takeBack = async ({ terms, plan }: Publishing) => {
    if (plan) return api.post(`${CHANGE}/undo/rollout`, { id: change.changeId, ...parametersOf(plan), ...terms });
    const { changeId } = await api.post(`${CHANGE}/undo`, { id: change.changeId, ...terms });
    toast(t("isTakenBack"));
    close();
    return open("change", { id: changeId ?? change.changeId });
  };
  return (
    <>
      <ActionButton text={t("takeBack")} icon="history" kind="primary" onClick={() => setIsAsking(true)} />
      {isAsking && (
        <PublishDialog
          title={t("takeBackTitle", { name: namesOf(change) })}
          namespaces={change.namespaces}
          places={configs}
          action={t("takeBack")}
          isDangerous
          hasSteps={configs.some((each) => !each.grayName && each.operation !== "I")}
          hasTime={change.kind !== "instance"}
          foresee={({ terms }) => api.post(`${CHANGE}/undo`, { id: change.changeId, dryRun: true, ...terms })}
          onPublish={takeBack}
          onClose={close}
        >
          <p>{t(keyed.length ? "takeBackKeys" : "takeBackText")}</p>
          {keyed.map((each, number) => (
            <ChangedKeys key={number} of={each} hasName />
          ))}
          {change.kind === "apply" && !change.undoesId && <p class="muted">{t("fromGit")}</p>}
        </PublishDialog>
      )}
    </>
  );
}

export function Obstacle({ obstacle: { code, names, text } }: { obstacle: NonNullable<Details["obstacle"]> }) {
  return (
    <p class={code === "changed" || code === "refused" ? "notice" : "muted"}>
      <span>
        {t(OBSTACLES[code], { names: names.join(", "), text })} {code === "changed" && <a href={href("changes")}>{t("laterChanges")}</a>}
      </span>
    </p>
  );
}
