/** Creates a service or changes its settings. */

import { useState } from "preact/hooks";
import { namespace } from "../../address";
import type { Data } from "../../api/client";
import { write } from "../../api/writes";
import { toast } from "../../components/dialog";
import { Checkbox, TextField } from "../../components/fields";
import { WriteDialog } from "../publish/dialog";
import { MetadataField, metadataJson, metadataText } from "./metadata";
import { t } from "./texts";

const PATH = "/nacos/v3/console/ns/service";
export type ServiceDetail = Data<typeof PATH>;

interface Props {
  /** Undefined: a new one. */
  service?: ServiceDetail;
  onClose: () => void;
  onSaved: (service: { group: string; name: string }) => void;
}

export function ServiceForm({ service, onClose, onSaved }: Props) {
  const where = namespace();
  const [opened] = useState(service);
  const [name, setName] = useState(service?.serviceName ?? "");
  const [group, setGroup] = useState(service?.groupName ?? "DEFAULT_GROUP");
  const [threshold, setThreshold] = useState(String(service?.protectThreshold ?? 0));
  const [metadata, setMetadata] = useState(metadataText(service?.metadata ?? {}));
  const [isEphemeral, setIsEphemeral] = useState(true);

  const key = { namespaceId: where, groupName: group.trim(), serviceName: name.trim() };
  const settings = { protectThreshold: Number(threshold), metadata: metadataJson(metadata) };
  // Only the user's own changes are sent: a colleague may have changed the rest since the dialog was opened.
  const chosen = opened
    ? write.put(PATH, {
        ...key,
        ...(settings.protectThreshold !== opened.protectThreshold && { protectThreshold: settings.protectThreshold }),
        ...(metadata !== metadataText(opened.metadata) && { metadata: settings.metadata }),
      })
    : write.post(PATH, { ...key, ...settings, ephemeral: isEphemeral });
  const finish = () => {
    toast(t("saved", { name: key.serviceName }));
    onSaved({ group: key.groupName, name: key.serviceName });
    onClose();
  };
  const isValid = key.serviceName && settings.metadata && settings.protectThreshold >= 0 && settings.protectThreshold <= 1;
  return (
    <WriteDialog title={service ? service.serviceName : t("newService")} namespace={where} write={isValid ? chosen : undefined} onClose={onClose} onDone={finish}>
      <div class="form">
        {!service && (
          <>
            <TextField label={t("name")} value={name} onInput={setName} isRequired hasFocus />
            <TextField label={t("group")} value={group} onInput={setGroup} isRequired />
          </>
        )}
        <TextField
          label={t("threshold")}
          help={t("thresholdHelp")}
          type="number"
          value={threshold}
          onInput={setThreshold}
        />
        <MetadataField value={metadata} onInput={setMetadata} />
        {!service && (
          <div class="whole">
            <Checkbox label={t("forEphemeral")} isChecked={isEphemeral} onChange={setIsEphemeral} />
          </div>
        )}
      </div>
    </WriteDialog>
  );
}
