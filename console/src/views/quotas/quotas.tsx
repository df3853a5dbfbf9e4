/** How many configurations the namespaces and groups have and may have. A click on one changes its quota. */

import { useState } from "preact/hooks";
import { href, queryValue, setQuery } from "../../address";
import { api, type Data } from "../../api/client";
import { write } from "../../api/writes";
import { ActionButton } from "../../components/buttons";
import { Empty, Show, useData } from "../../components/data";
import { toast } from "../../components/dialog";
import { SelectField, TextField } from "../../components/fields";
import { formatBytes, formatNumber } from "../../components/numbers";
import { useLocalRows } from "../../components/rows";
import { Table } from "../../components/table";
import { isAdministrator, namespaceName, session } from "../../session";
import { WriteDialog } from "../publish/dialog";
import { useDraft } from "../publish/draft";
import { t } from "./texts";

type Overview = Data<"/nacos/v3/console/cs/quotas">;
type Quota = Overview["quotas"][number];

const KB = 1024;

export default function QuotasView() {
  const overview = useData((signal) => api.get("/nacos/v3/console/cs/quotas", {}, signal), []);
  const [isNew, setIsNew] = useState(false);
  const close = () => {
    setIsNew(false);
    setQuery({ of: undefined, group: undefined });
  };
  const finish = () => {
    toast(t("saved"));
    close();
    overview.reload();
  };
  const chosen = overview.data?.quotas.find(
    (each) => each.namespace === queryValue("of") && each.group === queryValue("group"),
  );
  return (
    <div class="view">
      <header>
        <h1>{t("title")}</h1>
        <span class="space" />
        {isAdministrator() && (
          <ActionButton text={t("newQuota")} icon="add" kind="primary" onClick={() => setIsNew(true)} />
        )}
      </header>
      <Show of={overview}>{(found) => <Quotas overview={found} />}</Show>
      {(isNew || chosen) && <Editor known={overview.data?.quotas ?? []} quota={isNew ? undefined : chosen} onClose={close} onDone={finish} />}
    </div>
  );
}

function Quotas({ overview }: { overview: Overview }) {
  const place = (each: Quota, column: string) => (column === "usage" ? each.usage / each.countMax : each.namespace);
  const rows = useLocalRows(overview.quotas, place);
  return (
    <>
      {!overview.isEnforced && <p class="notice">{t("notEnforced")}</p>}
      <p>{t("cluster", { usage: overview.usage, max: overview.countMax })}</p>
      <Table
        label={t("title")}
        rows={rows}
        rowKey={(each) => `${each.namespace}\n${each.group}`}
        rowHref={(each) => href("quotas", { of: each.namespace, group: each.group })}
        columns={[
          { name: "namespace", title: t("namespace"), width: "minmax(90px, 2fr)", cell: (each) => namespaceName(each.namespace), isSortable: true },
          { name: "group", title: t("group"), width: "minmax(80px, 2fr)", cell: (each) => each.group || <span class="muted">{t("allGroups")}</span> },
          { name: "usage", title: t("configs"), width: "minmax(110px, 2fr)", cell: (each) => <Usage quota={each} />, isSortable: true },
          { name: "bytes", title: t("bytes"), width: "136px", cell: (each) => formatBytes(each.bytesMax), isOptional: true, isRight: true },
          {
            name: "own",
            title: t("source"),
            width: "130px",
            cell: (each) => (each.ownCountMax > 0 || each.ownBytesMax > 0) && <span class="tag">{t("own")}</span>,
            isOptional: true,
          },
        ]}
        empty={<Empty title={t("none")} />}
      />
    </>
  );
}

function Usage({ quota: { usage, countMax } }: { quota: Quota }) {
  const text = t("usage", { usage, max: countMax });
  return (
    <span class="usage">
      <meter min={0} max={countMax} low={countMax * 0.8} high={countMax * 0.95} optimum={0} value={usage} aria-label={text} />
      <span class={usage >= countMax ? "error" : undefined}>
        {formatNumber(usage)} / {formatNumber(countMax)}
      </span>
    </span>
  );
}

interface EditorProps {
  /** Undefined: for a namespace or group without one. */
  quota: Quota | undefined;
  known: readonly Quota[];
  onClose: () => void;
  onDone: () => void;
}

function Editor({ quota, known, onClose, onDone }: EditorProps) {
  const [namespace, setNamespace] = useState(quota?.namespace ?? "");
  const [group, setGroup] = useState(quota?.group ?? "");
  const fieldsOf = (of?: Quota) => ({ count: String(of?.ownCountMax || ""), bytes: String((of?.ownBytesMax ?? 0) / KB || "") });
  // A new quota, too, would replace one that exists.
  const load = async () => fieldsOf((await api.get("/nacos/v3/console/cs/quotas", {})).quotas.find((each) => each.namespace === namespace && each.group === group));
  const draft = useDraft({ first: fieldsOf(quota), label: t, load });
  const { count, bytes: size } = draft.now;
  const isFixed = !isAdministrator();
  const limits = { quota: Number(count), maxSize: Math.round(Number(size) * KB) }; // 0 restores the default
  const isValid = Object.values(limits).every((each) => Number.isInteger(each) && each >= 0);
  // Clients may use a namespace that nobody has created. The overview has those.
  const ids = new Set(["", ...(session.value?.namespaces ?? []).map((each) => each.namespace), ...known.map((each) => each.namespace)]);
  return (
    <WriteDialog
      title={quota ? [namespaceName(quota.namespace), quota.group].filter(Boolean).join(" / ") : t("newQuota")}
      namespace={quota?.namespace || []}
      write={namespace && isValid && !isFixed ? write.post("/nacos/v3/admin/cs/capacity", { namespaceId: namespace, groupName: group, ...limits }) : undefined}
      draft={draft}
      isReadOnly={isFixed}
      onClose={onClose}
      onDone={onDone}
    >
      {!quota && (
        <>
          <SelectField label={t("namespace")} value={namespace} onInput={setNamespace} options={[...ids].map((value) => ({ value, text: namespaceName(value) || "–" }))} />
          <TextField label={t("group")} help={t("groupHelp")} value={group} onInput={setGroup} isCode />
        </>
      )}
      <TextField {...draft.field("count")} help={t("countHelp")} type="number" isDisabled={isFixed} />
      <TextField {...draft.field("bytes")} help={t("bytesHelp")} type="number" isDisabled={isFixed} />
    </WriteDialog>
  );
}
