/** How many configurations the namespaces and groups have and may have. A click on one changes its quota. */

import { useState } from "preact/hooks";
import { href, queryValue, setQuery } from "../../address";
import { api, type Data } from "../../api/client";
import { ActionButton } from "../../components/buttons";
import { Empty, Show, useData } from "../../components/data";
import { Dialog, toast } from "../../components/dialog";
import { TextField } from "../../components/fields";
import { formatBytes, formatNumber } from "../../components/numbers";
import { useLocalRows } from "../../components/rows";
import { Table } from "../../components/table";
import { isAdministrator, session } from "../../session";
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
      {(isNew || chosen) && <Editor quota={isNew ? undefined : chosen} onClose={close} onDone={finish} />}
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
          {
            name: "namespace",
            title: t("namespace"),
            width: "minmax(90px, 2fr)",
            cell: (each) => nameOf(each.namespace),
            isSortable: true,
          },
          {
            name: "group",
            title: t("group"),
            width: "minmax(80px, 2fr)",
            cell: (each) => each.group || <span class="muted">{t("allGroups")}</span>,
          },
          {
            name: "usage",
            title: t("configs"),
            width: "minmax(110px, 2fr)",
            cell: (each) => <Usage quota={each} />,
            isSortable: true,
          },
          {
            name: "bytes",
            title: t("bytes"),
            width: "136px",
            cell: (each) => formatBytes(each.bytesMax),
            isOptional: true,
            isRight: true,
          },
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

function nameOf(namespace: string): string {
  return session.value?.namespaces.find((each) => each.namespace === namespace)?.name ?? namespace;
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
  onClose: () => void;
  onDone: () => void;
}

function Editor({ quota, onClose, onDone }: EditorProps) {
  const [namespace, setNamespace] = useState(quota?.namespace ?? "");
  const [group, setGroup] = useState(quota?.group ?? "");
  const [count, setCount] = useState(quota?.ownCountMax ? String(quota.ownCountMax) : "");
  const [size, setSize] = useState(quota?.ownBytesMax ? String(quota.ownBytesMax / KB) : "");
  const isFixed = !isAdministrator();
  const save = async () => {
    await api.post("/nacos/v3/admin/cs/capacity", {
      namespaceId: namespace,
      groupName: group,
      quota: Number(count), // 0 restores the default
      maxSize: Math.round(Number(size) * KB),
    });
    onDone();
  };
  return (
    <Dialog
      title={quota ? [nameOf(quota.namespace), quota.group].filter(Boolean).join(" / ") : t("newQuota")}
      namespace={quota?.namespace || undefined}
      onClose={onClose}
      actions={
        !isFixed && <ActionButton text={t("save")} kind="primary" isDisabled={!namespace} onClick={save} />
      }
    >
      {!quota && (
        <>
          <TextField
            label={t("namespace")}
            value={namespace}
            onInput={setNamespace}
            suggestions={(session.value?.namespaces ?? []).map((each) => each.namespace)}
            isCode
          />
          <TextField label={t("group")} help={t("groupHelp")} value={group} onInput={setGroup} isCode />
        </>
      )}
      <TextField
        label={t("count")}
        help={t("countHelp")}
        type="number"
        value={count}
        onInput={setCount}
        isDisabled={isFixed}
      />
      <TextField
        label={t("bytes")}
        help={t("bytesHelp")}
        type="number"
        value={size}
        onInput={setSize}
        isDisabled={isFixed}
      />
    </Dialog>
  );
}
