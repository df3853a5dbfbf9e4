/** Taking a change back as a whole. A protected namespace turns that one write into one request. */

import { useState } from "preact/hooks";
import { href, open } from "../../address";
import { isDiagnostic, say } from "../../api/diagnostics";
import { parametersOf } from "../../api/configs";
import { type Picture, write } from "../../api/writes";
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
  const id = change.changeId;
  const hasSteps = configs.some((each) => !each.grayName && each.operation !== "I");
  const showUndo = ({ changeId }: { changeId: string | null }) => {
    toast(t("isTakenBack"));
    close();
    open("change", { id: changeId ?? id });
  };
  const describe = ({ items }: Picture) => {
    const names = items.filter((each) => each.effect === "removes").map((each) => each.dataId);
    return (
      <>
        {names.length > 0 && (
          <p class="notice" role="alert">
            {t("takeBackRemoves", { names: names.join(", "), count: names.length })}
          </p>
        )}
        <p>{t(keyed.length ? "takeBackKeys" : "takeBackText")}</p>
        {keyed.map((each, number) => (
          <ChangedKeys key={number} of={each} hasName />
        ))}
        {change.kind === "apply" && !change.undoesId && <p class="muted">{t("fromGit")}</p>}
      </>
    );
  };
  return (
    <>
      <ActionButton text={t("takeBack")} icon="history" kind="primary" onClick={() => setIsAsking(true)} />
      {isAsking && (
        <PublishDialog
          title={t("takeBackTitle", { name: namesOf(change) })}
          namespace={change.namespaces}
          write={write.post(`${CHANGE}/undo`, { id })}
          inSteps={hasSteps ? (plan) => write.post(`${CHANGE}/undo/rollout`, { id, ...parametersOf(plan) }) : undefined}
          action={t("takeBack")}
          isDangerous
          hasTime={change.kind !== "instance"}
          onDone={showUndo}
          onClose={close}
        >
          {describe}
        </PublishDialog>
      )}
    </>
  );
}

export function Obstacle({ obstacle: { code, names, text, diagnostic } }: { obstacle: NonNullable<Details["obstacle"]> }) {
  return (
    <p class={code === "changed" || code === "refused" ? "notice" : "muted"}>
      <span>
        {t(OBSTACLES[code], { names: names.join(", "), text: isDiagnostic(diagnostic) ? say(diagnostic) : text })} {code === "changed" && <a href={href("changes")}>{t("laterChanges")}</a>}
      </span>
    </p>
  );
}
