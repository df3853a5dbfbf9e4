/** Registers an instance by hand. It stays until someone removes it. */

import { useState } from "preact/hooks";
import { write } from "../../api/writes";
import { toast } from "../../components/dialog";
import { TextField } from "../../components/fields";
import { WriteDialog } from "../publish/dialog";
import { MetadataField, metadataError, metadataJson } from "./metadata";
import { t } from "./texts";
import { isWithin, PORT_MAX, type ServiceKey, STAYS, WEIGHT_MAX } from "./types";

interface Props {
  serviceKey: ServiceKey;
  /** Such a service accepts no persistent instances. */
  isEphemeral: boolean;
  onClose: () => void;
  onSaved: () => void;
}

export function RegisterForm({ serviceKey, isEphemeral, onClose, onSaved }: Props) {
  const [ip, setIp] = useState("");
  const [port, setPort] = useState("");
  const [clusterName, setClusterName] = useState("DEFAULT");
  const [weight, setWeight] = useState("1");
  const [metadata, setMetadata] = useState("");

  const form = { ip: ip.trim(), port: Number(port), clusterName, weight: Number(weight), ephemeral: isEphemeral };
  const json = metadataJson(metadata, isEphemeral ? STAYS : {});
  const isComplete = form.ip && !metadataError(metadata) && isWithin(port, PORT_MAX) && Number.isInteger(form.port) && isWithin(weight, WEIGHT_MAX);
  return (
    <WriteDialog
      title={t("register")}
      namespace={serviceKey.namespaceId}
      action={t("register")}
      write={isComplete ? write.post("/nacos/v3/admin/ns/instance", { ...serviceKey, ...form, metadata: json }) : undefined}
      onClose={onClose}
      onDone={() => (toast(t("saved", { name: `${form.ip}:${form.port}` })), onSaved(), onClose())}
    >
      <p class="muted">{t(isEphemeral ? "registerUnchecked" : "registerHelp")}</p>
      <div class="form">
        <TextField label={t("ip")} value={ip} onInput={setIp} placeholder="10.0.0.7" isRequired hasFocus />
        <TextField label={t("port")} help={t("portHelp")} type="number" value={port} onInput={setPort} placeholder="8080" isRequired />
        <TextField label={t("cluster")} value={clusterName} onInput={setClusterName} />
        <TextField label={t("weight")} help={t("weightHelp")} type="number" value={weight} onInput={setWeight} />
        <MetadataField value={metadata} onInput={setMetadata} />
      </div>
    </WriteDialog>
  );
}
