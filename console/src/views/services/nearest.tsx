/** "Nearest first" of a service or a namespace. Only a cluster with two sites shows it. */

import { useState } from "preact/hooks";
import { api } from "../../api/client";
import { write } from "../../api/writes";
import { useData } from "../../components/data";
import { toast } from "../../components/dialog";
import { TextField } from "../../components/fields";
import { may } from "../../session";
import { WriteDialog } from "../publish/dialog";
import { useDraft } from "../publish/draft";
import { t } from "./texts";
import type { ServiceKey } from "./types";

const PATH = "/nacos/v3/console/ns/nearest";
const REFRESH_SECONDS = 30;

/** A service, or a namespace if the names are empty. */
type Scope = ServiceKey;

export function NearestButton({ scope }: { scope: Scope }) {
  const found = useData((signal) => api.get(PATH, scope, signal), Object.values(scope), { refreshSeconds: REFRESH_SECONDS });
  const [isOpen, setIsOpen] = useState(false);
  if (!found.data || found.data.sites.length < 2) return null;
  const { rules } = found.data;
  const minimumOf = (name: string) => rules.find((each) => each.serviceName === name)?.minimum;
  const own = minimumOf(scope.serviceName);
  const minimum = own ?? minimumOf("");
  const text = minimum ? t("nearestOn", { minimum }) : t("nearestOff");
  if (!may("w", "naming")) return <span class="muted">{text}</span>;
  return (
    <>
      <button type="button" onClick={() => setIsOpen(true)}>
        {text}
      </button>
      {isOpen && <NearestForm scope={scope} own={own} onClose={() => setIsOpen(false)} onSaved={found.reload} />}
    </>
  );
}

interface FormProps {
  scope: Scope;
  own: number | undefined;
  onClose: () => void;
  onSaved: () => void;
}

function NearestForm({ scope, own, onClose, onSaved }: FormProps) {
  const load = async () => ({ nearestMinimum: String((await api.get(PATH, scope)).rules.find((each) => each.serviceName === scope.serviceName)?.minimum ?? "") });
  const draft = useDraft({ first: { nearestMinimum: String(own ?? "") }, label: t, load });
  const minimum = draft.now.nearestMinimum;
  return (
    <WriteDialog
      title={t("nearest")}
      namespace={scope.namespaceId}
      write={minimum.trim() ? write.put(PATH, { ...scope, minimum: Number(minimum) }) : write.delete(PATH, scope)}
      draft={draft}
      onClose={onClose}
      onDone={() => (toast(t("saved", { name: scope.serviceName || scope.namespaceId })), onSaved(), onClose())}
    >
      <p>{t("nearestText")}</p>
      <div class="form">
        <TextField {...draft.field("nearestMinimum")} help={t(scope.serviceName ? "nearestOfService" : "nearestOfNamespace")} type="number" hasFocus />
      </div>
    </WriteDialog>
  );
}
