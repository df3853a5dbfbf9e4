/** Taking a change back as a whole. A protected namespace turns that one write into one request. */

import { useState } from "preact/hooks";
import { href, open } from "../../address";
import { api } from "../../api/client";
import { ActionButton } from "../../components/buttons";
import { Dialog, toast } from "../../components/dialog";
import { MessageField } from "../configs/message";
import { CHANGE, type Change, type Details, namesOf } from "./changes";
import { Releases } from "./releases";
import { t } from "./texts";

const OBSTACLES = {
  changed: "changedSince",
  expired: "expired",
  undone: "takenBack",
  "no-effect": "noEffect",
  "too-large": "tooLarge",
  unsupported: "unsupported",
  denied: "denied",
} as const;

export function TakeBack({ change, reload }: { change: Change; reload: () => void }) {
  const [isAsking, setIsAsking] = useState(false);
  const [changeMessage, setMessage] = useState("");
  const close = () => {
    setIsAsking(false);
    reload();
  };
  const takeBack = async () => {
    const { id } = await api.post(`${CHANGE}/undo`, { id: change.id, changeMessage });
    toast(t("isTakenBack"));
    close();
    open("change", { id });
  };
  return (
    <>
      <ActionButton text={t("takeBack")} icon="history" kind="primary" onClick={() => setIsAsking(true)} />
      {isAsking && (
        <Dialog
          title={t("takeBackTitle", { name: namesOf(change) })}
          namespace={change.namespaces}
          onClose={close}
          actions={<ActionButton text={t("takeBack")} kind="danger" onClick={takeBack} />}
        >
          <p>{t("takeBackText")}</p>
          {change.kind === "apply" && !change.undoes && <p class="muted">{t("fromGit")}</p>}
          <Releases change={change} isUndo />
          <MessageField value={changeMessage} onInput={setMessage} />
        </Dialog>
      )}
    </>
  );
}

export function Obstacle({ obstacle: { code, names } }: { obstacle: NonNullable<Details["obstacle"]> }) {
  return (
    <p class={code === "changed" ? "notice" : "muted"}>
      <span>
        {t(OBSTACLES[code], { names: names.join(", ") })} {code === "changed" && <a href={href("changes")}>{t("laterChanges")}</a>}
      </span>
    </p>
  );
}
