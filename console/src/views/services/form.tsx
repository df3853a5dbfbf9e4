/** Creates a service or changes its settings. */

import { useState } from "preact/hooks";
import { namespace } from "../../address";
import { api, type Data } from "../../api/client";
import { write } from "../../api/writes";
import { toast } from "../../components/dialog";
import { Checkbox, TextField } from "../../components/fields";
import { WriteDialog } from "../publish/dialog";
import { useDraft } from "../publish/draft";
import { MetadataField, mergeMetadata, metadataError, metadataJson, metadataText } from "./metadata";
import { t } from "./texts";

const PATH = "/nacos/v3/console/ns/service";
export type ServiceDetail = Data<typeof PATH>;

interface Props {
  /** Undefined: a new one. */
  service?: ServiceDetail;
  onClose: () => void;
  onSaved: (service: { group: string; name: string }) => void;
}

const fieldsOf = (service?: ServiceDetail) => ({ threshold: String(service?.protectThreshold ?? 0), metadata: metadataText(service?.metadata ?? {}) });

export function ServiceForm({ service, onClose, onSaved }: Props) {
  const where = namespace();
  const [name, setName] = useState(service?.serviceName ?? "");
  const [group, setGroup] = useState(service?.groupName ?? "DEFAULT_GROUP");
  const [isEphemeral, setIsEphemeral] = useState(true);

  const key = { namespaceId: where, groupName: group.trim(), serviceName: name.trim() };
  const load = service && (() => api.get(PATH, key).then(fieldsOf));
  const draft = useDraft({ first: fieldsOf(service), label: t, load, merge: { metadata: mergeMetadata } });
  const settings = { protectThreshold: Number(draft.now.threshold), metadata: metadataJson(draft.now.metadata) };
  const chosen = service
    ? write.put(PATH, {
        ...key,
        ...(draft.isChanged("threshold") && { protectThreshold: settings.protectThreshold }),
        ...(draft.isChanged("metadata") && { metadata: settings.metadata }),
      })
    : write.post(PATH, { ...key, ...settings, ephemeral: isEphemeral });
  const finish = () => {
    toast(t("saved", { name: key.serviceName }));
    onSaved({ group: key.groupName, name: key.serviceName });
    onClose();
  };
  const isValid = key.serviceName && !metadataError(draft.now.metadata) && settings.protectThreshold >= 0 && settings.protectThreshold <= 1;
  return (
    <WriteDialog title={service ? service.serviceName : t("newService")} namespace={where} write={isValid ? chosen : undefined} draft={draft} onClose={onClose} onDone={finish}>
      <div class="form">
        {!service && (
          <>
            <TextField label={t("name")} value={name} onInput={setName} isRequired hasFocus />
            <TextField label={t("group")} value={group} onInput={setGroup} isRequired />
          </>
        )}
        <TextField {...draft.field("threshold")} help={t("thresholdHelp")} type="number" />
        <MetadataField {...draft.field("metadata")} />
        {!service && (
          <div class="whole">
            <Checkbox label={t("forEphemeral")} isChecked={isEphemeral} onChange={setIsEphemeral} />
          </div>
        )}
      </div>
    </WriteDialog>
  );
}
