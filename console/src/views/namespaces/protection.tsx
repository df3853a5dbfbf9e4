/** The dialog in which an administrator demands reviews for a namespace. */

import { useState } from "preact/hooks";
import type { Data } from "../../api/client";
import { write } from "../../api/writes";
import { ActionButton } from "../../components/buttons";
import { Checkbox, TextField } from "../../components/fields";
import { WriteDialog, writeAtOnce } from "../publish/dialog";
import { t } from "./texts";

export type Protection = Data<"/nacos/v3/console/review/protection/list">[number];

const PATH = "/nacos/v3/console/review/protection";

interface Props {
  namespaceId: string;
  /** Undefined: the namespace is not protected. */
  protection: Protection | undefined;
  reload: () => void;
  onClose: () => void;
  onDone: (text: string) => void;
}

export function ProtectionDialog({ namespaceId, protection, reload, onClose, onDone }: Props) {
  const [roles, setRoles] = useState<string>();
  const [groups, setGroups] = useState<string>();
  const [aiRegistry, setAiRegistry] = useState<boolean>();
  const changed = { ...(roles !== undefined && { exemptRoles: roles }), ...(groups !== undefined && { exemptGroups: groups }) };
  const unprotect = async () => {
    if (await writeAtOnce({ title: t("unprotect"), write: write.delete(PATH, { namespaceId }) })) onDone(t("nowUnprotected", { name: namespaceId }));
  };
  return (
    <WriteDialog
      title={t("protection")}
      namespace={namespaceId}
      action={t(protection ? "save" : "protect")}
      write={write.put(PATH, { namespaceId, ...changed, ...(aiRegistry !== undefined && { aiRegistry }) })}
      otherAction={protection && <ActionButton text={t("unprotect")} kind="danger" onClick={unprotect} />}
      onOutdated={reload}
      onClose={onClose}
      onDone={() => onDone(t("nowProtected", { name: namespaceId }))}
    >
      <p>{t("protectionText")}</p>
      <Checkbox label={t("aiRegistry")} isChecked={aiRegistry ?? protection?.aiRegistry ?? false} onChange={setAiRegistry} />
      <p class="muted">{t("aiRegistryHelp")}</p>
      <TextField label={t("exemptRoles")} help={t("exemptRolesHelp")} value={roles ?? protection?.exemptRoles.join(", ") ?? ""} onInput={setRoles} isCode />
      <TextField label={t("exemptGroups")} help={t("exemptGroupsHelp")} value={groups ?? protection?.exemptGroups.join(", ") ?? ""} onInput={setGroups} isCode />
    </WriteDialog>
  );
}
