/** Webhooks: their deliveries, and dialogs to add, change, test and remove them. */

import { useState } from "preact/hooks";
import { api, type Data } from "../../api/client";
import { write } from "../../api/writes";
import { ActionButton } from "../../components/buttons";
import { Empty, Show, useData } from "../../components/data";
import { toast, toastError } from "../../components/dialog";
import { Facts } from "../../components/facts";
import { Checkbox, SelectField, TextField } from "../../components/fields";
import { IconButton } from "../../components/icon_button";
import { showSecret } from "../../components/new_secret";
import { isAdministrator } from "../../session";
import { confirmWrite, WriteDialog, writeAtOnce } from "../publish/dialog";
import { t } from "./texts";

const PATH = "/nacos/v3/admin/core/webhook";
const FORMATS = [
  { value: "standard", text: "Standard Webhooks" },
  { value: "slack", text: "Slack" },
  { value: "dingtalk", text: "DingTalk" },
  { value: "feishu", text: "Feishu" },
  { value: "wecom", text: "WeCom" },
];

type Webhook = Data<"/nacos/v3/admin/core/webhook/list", "get">[number];

export default function WebhooksView() {
  const found = useData((signal) => api.get(`${PATH}/list`, {}, signal), [], { refreshSeconds: 2 });
  const [edited, setEdited] = useState<Webhook | "new">();
  const close = () => {
    setEdited(undefined);
    found.reload();
  };
  return (
    <div class="view">
      <header>
        <h1>{t("title")}</h1>
        <span class="space" />
        {isAdministrator() && (
          <ActionButton text={t("newWebhook")} icon="add" kind="primary" onClick={() => setEdited("new")} />
        )}
      </header>
      <Show of={found}>
        {(webhooks) =>
          webhooks.length === 0 ? (
            <Empty title={t("none")}>
              <p>{t("noneText")}</p>
            </Empty>
          ) : (
            <ul class="webhooks" aria-label={t("title")}>
              {webhooks.map((each) => (
                <Card key={each.name} webhook={each} onEdit={() => setEdited(each)} onRemoved={close} />
              ))}
            </ul>
          )
        }
      </Show>
      {edited && <Editor old={edited === "new" ? undefined : edited} onClose={close} />}
    </div>
  );
}

function Card({ webhook, onEdit, onRemoved }: { webhook: Webhook; onEdit: () => void; onRemoved: () => void }) {
  const { name } = webhook;
  const [isTesting, setIsTesting] = useState(false);
  const test = async () => {
    setIsTesting(true);
    const made = await writeAtOnce({ title: t("testNamed", { name }), write: write.post(`${PATH}/test`, { name }) }).finally(() => setIsTesting(false));
    if (made?.result.error) throw new Error(`${name}: ${made.result.error}`);
    if (made) toast(t("delivered", { name }));
  };
  const remove = async () => {
    const question = { title: t("removeTitle", { name }), children: t("removeText"), action: t("remove"), isDangerous: true };
    if (await confirmWrite({ ...question, write: write.delete(PATH, { name }) })) toast(t("removed", { name }));
    onRemoved();
  };
  const counts = { delivered: webhook.deliveredCount, waiting: webhook.waitingCount, dropped: webhook.droppedCount };
  return (
    <li>
      <header>
        <h2>{name}</h2>
        <span class="tag">{FORMATS.find((each) => each.value === webhook.format)?.text}</span>
        {webhook.error && <span class="tag bad">{t("failing")}</span>}
        <span class="space muted" role="status">
          {isTesting && t("testing")}
        </span>
        {isAdministrator() && (
          <>
            <IconButton icon="check" label={t("testNamed", { name })} onClick={() => isTesting || void test().catch(toastError)} />
            <IconButton icon="edit" label={t("changeNamed", { name })} onClick={onEdit} />
            <IconButton icon="trash" label={t("removeNamed", { name })} onClick={() => void remove().catch(toastError)} />
          </>
        )}
      </header>
      <Facts
        lines={[
          [t("address"), webhook.address],
          [t("events"), webhook.events.join(", ") || t("all")],
          [t("namespaces"), webhook.namespaces.join(", ") || t("all")],
          [t("groups"), webhook.groups.join(", ") || t("all")],
          [t("contents"), t(webhook.differences ? "changedLines" : "keyNames")],
          [t("state"), [t("counts", counts), webhook.error && <strong>{webhook.error}</strong>]],
        ]}
      />
    </li>
  );
}

function Editor({ old, onClose }: { old: Webhook | undefined; onClose: () => void }) {
  const first = {
    format: old?.format ?? "standard",
    events: old?.events.join(",") ?? "",
    namespaces: old?.namespaces.join(",") ?? "",
    groups: old?.groups.join(",") ?? "",
    differences: old?.differences ?? false,
  };
  const [name, setName] = useState(old?.name ?? "");
  const [url, setUrl] = useState("");
  const [format, setFormat] = useState(first.format);
  const [events, setEvents] = useState(first.events);
  const [namespaces, setNamespaces] = useState(first.namespaces);
  const [groups, setGroups] = useState(first.groups);
  const [differences, setDifferences] = useState(first.differences);
  const [robotSecret, setRobotSecret] = useState("");
  const hasRobot = format === "dingtalk" || format === "feishu";
  const form = {
    name,
    ...(url && { url }),
    ...(format !== first.format && { format }),
    ...(events !== first.events && { events }),
    ...(namespaces !== first.namespaces && { namespaces }),
    ...(groups !== first.groups && { groups }),
    ...(differences !== first.differences && { differences }),
    ...(hasRobot && robotSecret && { robotSecret }),
  };
  // Chats need no signing secret, so nobody has seen that of a webhook which was one.
  const newSecret = format === "standard" && old?.format !== format;
  const finish = (made: boolean | { secret: string }) => {
    onClose();
    if (newSecret && typeof made === "object") void showSecret(t("secretOf", { name }), t("secret"), made.secret);
  };
  const unchanged = old ? { help: t("unchanged") } : {};
  return (
    <WriteDialog
      title={old ? t("changeNamed", { name }) : t("newWebhook")}
      action={t(old ? "save" : "add")}
      write={old ? write.put(PATH, { ...form, newSecret }) : name && url ? write.post(PATH, form) : undefined}
      onClose={onClose}
      onDone={finish}
    >
      {!old && <TextField label={t("name")} value={name} onInput={setName} hasFocus isCode />}
      <TextField label={t("url")} {...unchanged} value={url} onInput={setUrl} isCode />
      <SelectField label={t("format")} options={FORMATS} value={format} onInput={setFormat} />
      {hasRobot && <TextField label={t("robotSecret")} {...unchanged} type="password" value={robotSecret} onInput={setRobotSecret} />}
      <TextField label={t("events")} help={t("eventsHelp")} value={events} onInput={setEvents} isCode />
      <TextField label={t("namespaces")} help={t("namespacesHelp")} value={namespaces} onInput={setNamespaces} isCode />
      <TextField label={t("groups")} help={t("groupsHelp")} value={groups} onInput={setGroups} isCode />
      <Checkbox label={t("sendsDifferences")} isChecked={differences} onChange={setDifferences} />
      {differences && <p class="notice">{t("maskingGuesses")}</p>}
    </WriteDialog>
  );
}
