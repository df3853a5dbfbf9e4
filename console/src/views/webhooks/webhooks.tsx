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
import { useDraft } from "../publish/draft";
import { t } from "./texts";

const PATH = "/nacos/v3/admin/core/webhook";
const listFormats = () => [
  { value: "standard", text: "Standard Webhooks" },
  { value: "slack", text: "Slack" },
  { value: "dingtalk", text: t("dingtalk") },
  { value: "feishu", text: t("feishu") },
  { value: "wecom", text: t("wecom") },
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
        <span class="tag">{listFormats().find((each) => each.value === webhook.format)?.text}</span>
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

const fieldsOf = (of?: Webhook) => ({
  format: String(of?.format ?? "standard"),
  events: of?.events.join(",") ?? "",
  namespaces: of?.namespaces.join(",") ?? "",
  groups: of?.groups.join(",") ?? "",
  sendsDifferences: of?.differences ?? false,
});

function Editor({ old, onClose }: { old: Webhook | undefined; onClose: () => void }) {
  const [name, setName] = useState(old?.name ?? "");
  const [url, setUrl] = useState("");
  const load = old && (async () => fieldsOf((await api.get(`${PATH}/list`, {})).find((each) => each.name === name) ?? old));
  const draft = useDraft({ first: fieldsOf(old), label: t, load });
  const { format, events, namespaces, groups, sendsDifferences: differences } = draft.now;
  const [robotSecret, setRobotSecret] = useState("");
  const hasRobot = format === "dingtalk" || format === "feishu";
  const form = {
    name,
    ...(url && { url }),
    ...(draft.isChanged("format") && { format }),
    ...(draft.isChanged("events") && { events }),
    ...(draft.isChanged("namespaces") && { namespaces }),
    ...(draft.isChanged("groups") && { groups }),
    ...(draft.isChanged("sendsDifferences") && { differences }),
    ...(hasRobot && robotSecret && { robotSecret }),
  };
  // Chats need no signing secret, so nobody has seen that of a webhook which was one.
  const newSecret = format === "standard" && (!old || draft.isChanged("format"));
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
      draft={draft}
      onClose={onClose}
      onDone={finish}
    >
      {!old && <TextField label={t("name")} value={name} onInput={setName} hasFocus isCode />}
      <TextField label={t("url")} {...unchanged} value={url} onInput={setUrl} isCode />
      <SelectField {...draft.field("format")} options={listFormats()} />
      {hasRobot && <TextField label={t("robotSecret")} {...unchanged} type="password" value={robotSecret} onInput={setRobotSecret} />}
      <TextField {...draft.field("events")} help={t("eventsHelp")} isCode />
      <TextField {...draft.field("namespaces")} help={t("namespacesHelp")} isCode />
      <TextField {...draft.field("groups")} help={t("groupsHelp")} isCode />
      <Checkbox {...draft.box("sendsDifferences")} />
      {differences && <p class="notice">{t("maskingGuesses")}</p>}
    </WriteDialog>
  );
}
