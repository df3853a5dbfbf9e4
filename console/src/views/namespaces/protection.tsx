/** The dialog in which an administrator demands reviews for a namespace. */

import { api, type Data } from "../../api/client";
import { write } from "../../api/writes";
import { ActionButton } from "../../components/buttons";
import { Checkbox, TextField } from "../../components/fields";
import { WriteDialog, writeAtOnce } from "../publish/dialog";
import { useDraft } from "../publish/draft";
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

const fieldsOf = (of?: Protection) => ({ aiRegistry: of?.aiRegistry ?? false, exemptRoles: of?.exemptRoles.join(", ") ?? "", exemptGroups: of?.exemptGroups.join(", ") ?? "" });

export function ProtectionDialog({ namespaceId, protection, onClose, onDone }: Props) {
  const load = async () => fieldsOf((await api.get(`${PATH}/list`, {})).find((each) => each.namespaceId === namespaceId));
  const draft = useDraft({ first: fieldsOf(protection), label: t, load });
  const { aiRegistry, exemptRoles, exemptGroups } = draft.now;
  const changed = { ...(draft.isChanged("exemptRoles") && { exemptRoles }), ...(draft.isChanged("exemptGroups") && { exemptGroups }) };
  const unprotect = async () => {
    if (await writeAtOnce({ title: t("unprotect"), write: write.delete(PATH, { namespaceId }) })) onDone(t("nowUnprotected", { name: namespaceId }));
  };
  return (
    <WriteDialog
      title={t("protection")}
      namespace={namespaceId}
      action={t(protection ? "save" : "protect")}
      write={write.put(PATH, { namespaceId, ...changed, ...(draft.isChanged("aiRegistry") && { aiRegistry }) })}
      otherAction={protection && <ActionButton text={t("unprotect")} kind="danger" onClick={unprotect} />}
      draft={draft}
      onClose={onClose}
      onDone={() => onDone(t("nowProtected", { name: namespaceId }))}
    >
      <p>{t("protectionText")}</p>
      <Checkbox {...draft.box("aiRegistry")} />
      <p class="muted">{t("aiRegistryHelp")}</p>
      <TextField {...draft.field("exemptRoles")} help={t("exemptRolesHelp")} isCode />
      <TextField {...draft.field("exemptGroups")} help={t("exemptGroupsHelp")} isCode />
    </WriteDialog>
  );
}
