/** The dialog in which an administrator demands reviews for a namespace. */

import { useState } from "preact/hooks";
import { api, type Data } from "../../api/client";
import { ActionButton } from "../../components/buttons";
import { Dialog } from "../../components/dialog";
import { Checkbox, TextField } from "../../components/fields";
import { t } from "./texts";

export type Protection = Data<"/nacos/v3/console/review/protection/list">[number];

const PATH = "/nacos/v3/console/review/protection";

interface Props {
  namespaceId: string;
  /** Undefined: the namespace is not protected. */
  protection: Protection | undefined;
  onClose: () => void;
  onDone: (text: string) => void;
}

export function ProtectionDialog({ namespaceId, protection, onClose, onDone }: Props) {
  const [roles, setRoles] = useState<string>();
  const [groups, setGroups] = useState<string>();
  const [aiRegistry, setAiRegistry] = useState<boolean>();
  const protect = async () => {
    const changed = { ...(roles !== undefined && { exemptRoles: roles }), ...(groups !== undefined && { exemptGroups: groups }) };
    await api.put(PATH, { namespaceId, ...changed, ...(aiRegistry !== undefined && { aiRegistry }) });
    onDone(t("nowProtected", { name: namespaceId }));
  };
  const unprotect = async () => {
    await api.delete(PATH, { namespaceId });
    onDone(t("nowUnprotected", { name: namespaceId }));
  };
  return (
    <Dialog
      title={t("protection")}
      namespace={namespaceId}
      onClose={onClose}
      actions={
        <>
          {protection && <ActionButton text={t("unprotect")} kind="danger" onClick={unprotect} />}
          <ActionButton text={t(protection ? "save" : "protect")} kind="primary" onClick={protect} />
        </>
      }
    >
      <p>{t("protectionText")}</p>
      <Checkbox label={t("aiRegistry")} isChecked={aiRegistry ?? protection?.aiRegistry ?? false} onChange={setAiRegistry} />
      <p class="muted">{t("aiRegistryHelp")}</p>
      <TextField label={t("exemptRoles")} help={t("exemptRolesHelp")} value={roles ?? protection?.exemptRoles.join(", ") ?? ""} onInput={setRoles} isCode />
      <TextField label={t("exemptGroups")} help={t("exemptGroupsHelp")} value={groups ?? protection?.exemptGroups.join(", ") ?? ""} onInput={setGroups} isCode />
    </Dialog>
  );
}
