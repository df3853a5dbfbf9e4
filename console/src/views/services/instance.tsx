/** One instance: why it is listed, and its settings. */

import { api } from "../../api/client";
import { checked } from "../../api/shapes";
import { write } from "../../api/writes";
import { ActionButton } from "../../components/buttons";
import { Empty } from "../../components/data";
import { Dialog, toast } from "../../components/dialog";
import { Checkbox, TextField } from "../../components/fields";
import { may } from "../../session";
import { WriteDialog } from "../publish/dialog";
import { useDraft } from "../publish/draft";
import { removeInstances } from "./changes";
import { MetadataField, mergeMetadata, metadataError, metadataJson, metadataText } from "./metadata";
import { t } from "./texts";
import { addressOf, areInstances, type Instance, isRemovable, isWithin, keyOf, nameOf, type ServiceKey, WEIGHT_MAX } from "./types";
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

const fieldsOf = ({ weight, enabled, metadata }: Instance) => ({ weight: String(weight), receives: enabled, metadata: metadataText(metadata) });

function Settings({ serviceKey, instance, reload, onClose }: Omit<Props, "name" | "instance"> & { instance: Instance }) {
  const load = async () => {
    const { instances } = await api.get("/nacos/v3/console/ns/instance/all", serviceKey);
    return fieldsOf(checked(areInstances, instances ?? []).find((each) => keyOf(each) === keyOf(instance)) ?? instance);
  };
  const draft = useDraft({ first: fieldsOf(instance), label: t, load, merge: { metadata: mergeMetadata } });
  const { weight, receives, metadata } = draft.now;
  const mayWrite = may("w", "naming");

  const change = {
    ...(draft.isChanged("weight") && { weight: Number(weight) }),
    ...(draft.isChanged("receives") && { enabled: receives }),
    ...(draft.isChanged("metadata") && { metadata: metadataJson(metadata) }),
  };
  const isComplete = isWithin(weight, WEIGHT_MAX) && !(draft.isChanged("metadata") && metadataError(metadata)) && Object.keys(change).length > 0;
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
      draft={draft}
      isReadOnly={!mayWrite}
      otherAction={isRemovable(instance) && <ActionButton text={t("remove")} icon="trash" kind="danger" onClick={remove} />}
      onClose={onClose}
      onDone={() => (toast(t("saved", { name: addressOf(instance) })), finish())}
    >
      <Reasons serviceKey={serviceKey} instance={instance} />
      <div class="form">
        <TextField {...draft.field("weight")} help={t("weightHelp")} type="number" isDisabled={!mayWrite} />
        <MetadataField {...draft.field("metadata")} help={t("metadataOfClient")} isDisabled={!mayWrite} />
        <div class="whole">
          <Checkbox {...draft.box("receives")} isDisabled={!mayWrite} />
        </div>
      </div>
    </WriteDialog>
  );
}
