/** One instance: why it is listed, and its settings. */

import { useState } from "preact/hooks";
import { write } from "../../api/writes";
import { ActionButton } from "../../components/buttons";
import { Empty } from "../../components/data";
import { Dialog, toast } from "../../components/dialog";
import { Checkbox, TextField } from "../../components/fields";
import { may } from "../../session";
import { WriteDialog } from "../publish/dialog";
import { removeInstances } from "./changes";
import { MetadataField, metadataJson, metadataText } from "./metadata";
import { t } from "./texts";
import { addressOf, type Instance, isRemovable, isWithin, nameOf, type ServiceKey, WEIGHT_MAX } from "./types";
import { Reasons } from "./reasons";

interface Props {
  /** The instance in the address of the page. */
  name: string;
  serviceKey: ServiceKey;
  /** Undefined: it is not registered any more. */
  instance: Instance | undefined;
  reload: () => void;
  onClose: () => void;
}

export function InstancePanel({ name, serviceKey, instance, reload, onClose }: Props) {
  if (!instance) {
    return (
      <Dialog title={name} namespace={serviceKey.namespaceId} onClose={onClose}>
        <Empty title={t("gone")} />
      </Dialog>
    );
  }
  return <Settings serviceKey={serviceKey} instance={instance} reload={reload} onClose={onClose} />;
}

function Settings({ serviceKey, instance, reload, onClose }: Omit<Props, "name" | "instance"> & { instance: Instance }) {
  const [opened] = useState(instance);
  const [weight, setWeight] = useState(String(instance.weight));
  const [isEnabled, setIsEnabled] = useState(instance.enabled);
  const [metadata, setMetadata] = useState(metadataText(instance.metadata));
  const mayWrite = may("w", "naming");

  // Only the user's own changes are sent: a colleague may have changed the rest since the dialog was opened.
  const change = {
    ...(Number(weight) !== opened.weight && { weight: Number(weight) }),
    ...(isEnabled !== opened.enabled && { enabled: isEnabled }),
    ...(metadata !== metadataText(opened.metadata) && { metadata: metadataJson(metadata) }),
  };
  const isComplete = isWithin(weight, WEIGHT_MAX) && metadataJson(metadata) && Object.keys(change).length > 0;
  const finish = () => {
    reload();
    onClose();
  };
  const remove = async () => (await removeInstances(serviceKey, [instance])) && finish();
  return (
    <WriteDialog
      title={addressOf(instance)}
      namespace={serviceKey.namespaceId}
      write={isComplete ? write.put("/nacos/v3/console/ns/instance", { ...nameOf(serviceKey, instance), ...change }) : undefined}
      isReadOnly={!mayWrite}
      otherAction={isRemovable(instance) && <ActionButton text={t("remove")} icon="trash" kind="danger" onClick={remove} />}
      onClose={onClose}
      onDone={() => (toast(t("saved", { name: addressOf(instance) })), finish())}
    >
      <Reasons serviceKey={serviceKey} instance={instance} />
      <div class="form">
        <TextField
          label={t("weight")}
          help={t("weightHelp")}
          type="number"
          value={weight}
          onInput={setWeight}
          isDisabled={!mayWrite}
        />
        <MetadataField
          value={metadata}
          onInput={setMetadata}
          help={t("metadataOfClient")}
          isDisabled={!mayWrite}
        />
        <div class="whole">
          <Checkbox label={t("receives")} isChecked={isEnabled} onChange={setIsEnabled} isDisabled={!mayWrite} />
        </div>
      </div>
    </WriteDialog>
  );
}
