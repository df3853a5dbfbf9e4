/** The clusters of a service with their health checks. */

import { useMemo } from "preact/hooks";
import { address, href, queryValue, setQuery } from "../../address";
import { api } from "../../api/client";
import { checked, fields, isNumber, isText, oneOf, optional } from "../../api/shapes";
import { write } from "../../api/writes";
import { Empty } from "../../components/data";
import { toast } from "../../components/dialog";
import { Checkbox, SelectField, TextField } from "../../components/fields";
import { useLocalRows } from "../../components/rows";
import { type Column, Table } from "../../components/table";
import { may } from "../../session";
import { WriteDialog } from "../publish/dialog";
import { useDraft } from "../publish/draft";
import type { ServiceDetail } from "./form";
import { isServing, ServingTag } from "./health";
import { MetadataField, mergeMetadata, metadataError, metadataJson, metadataText } from "./metadata";
import { t } from "./texts";
import { type Instance, isWithin, PORT_MAX, type ServiceKey } from "./types";

const CHECK_TYPES = ["NONE", "TCP", "HTTP", "MYSQL"] as const;

interface HealthChecker {
  type: (typeof CHECK_TYPES)[number];
  path?: string | null;
  headers?: string | null;
  expectedResponseCode?: number | null;
  user?: string | null;
  pwd?: string | null;
  cmd?: string | null;
}

const isHealthChecker = fields<HealthChecker>({
  type: oneOf(CHECK_TYPES),
  path: optional(isText),
  headers: optional(isText),
  expectedResponseCode: optional(isNumber),
  user: optional(isText),
  pwd: optional(isText),
  cmd: optional(isText),
});

type ClusterDetail = ServiceDetail["clusterMap"][string];

interface Row {
  cluster: ClusterDetail;
  count: number;
  servingCount: number;
}

interface Props {
  service: ServiceDetail;
  serviceKey: ServiceKey;
  instances: readonly Instance[];
  reload: () => void;
}

export function ClusterTable({ service, serviceKey, instances, reload }: Props) {
  const all = useMemo(() => {
    const rows = Object.values(service.clusterMap).map((cluster): Row => {
      const own = instances.filter((each) => each.clusterName === cluster.clusterName);
      return { cluster, count: own.length, servingCount: own.filter(isServing).length };
    });
    return rows.sort((a, b) => (a.cluster.clusterName < b.cluster.clusterName ? -1 : 1));
  }, [service, instances]);
  const rows = useLocalRows(all, (row) => row.cluster.clusterName);
  const opened = service.clusterMap[queryValue("cluster")];
  const mayWrite = may("w", "naming");
  const clusterHref = (row: Row) =>
    href("service", { ...Object.fromEntries(address.value.query), cluster: row.cluster.clusterName });
  return (
    <>
      <Table
        label={t("clusters")}
        columns={columns()}
        rows={rows}
        rowKey={(row) => row.cluster.clusterName}
        {...(mayWrite && { rowHref: clusterHref })}
        empty={<Empty title={t("noInstances")} />}
      />
      {opened && mayWrite && (
        <ClusterForm
          key={opened.clusterName}
          cluster={opened}
          serviceKey={serviceKey}
          reload={reload}
          onClose={() => setQuery({ cluster: undefined })}
        />
      )}
    </>
  );
}

function checkText({ healthChecker, useInstancePortForCheck, healthyCheckPort }: ClusterDetail): string {
  const { type } = checked(isHealthChecker, healthChecker);
  if (type === "NONE") return t("noCheck");
  return `${type} · ${useInstancePortForCheck ? t("instancePort") : healthyCheckPort}`;
}

function columns(): Column<Row>[] {
  return [
    { name: "name", title: t("name"), width: "minmax(90px, 1fr)", cell: (row) => row.cluster.clusterName },
    {
      name: "health",
      title: t("state"),
      width: "minmax(140px, 1fr)",
      cell: (row) => <ServingTag count={row.count} servingCount={row.servingCount} />,
    },
    { name: "instances", title: t("instances"), width: "84px", cell: (row) => row.count.toLocaleString(), isRight: true },
    { name: "check", title: t("check"), width: "minmax(120px, 1.5fr)", cell: (row) => checkText(row.cluster), isOptional: true },
  ];
}

interface FormProps {
  cluster: ClusterDetail;
  serviceKey: ServiceKey;
  reload: () => void;
  onClose: () => void;
}

function fieldsOf(cluster: ClusterDetail) {
  const { type, path, expectedResponseCode, user, pwd, cmd } = checked(isHealthChecker, cluster.healthChecker);
  const check = { check: String(type), path: path ?? "", expectedStatus: String(expectedResponseCode ?? 200), user: user ?? "", password: pwd ?? "", command: cmd ?? "" };
  return { ...check, usesInstancePort: cluster.useInstancePortForCheck, port: String(cluster.healthyCheckPort), metadata: metadataText(cluster.metadata) };
}

function ClusterForm({ cluster, serviceKey, reload, onClose }: FormProps) {
  const load = async () => fieldsOf((await api.get("/nacos/v3/console/ns/service", serviceKey)).clusterMap[cluster.clusterName] ?? cluster);
  const draft = useDraft({ first: fieldsOf(cluster), label: t, load, merge: { metadata: mergeMetadata } });
  const { check: type, path, expectedStatus, user, password, command, usesInstancePort, port, metadata } = draft.now;
  // The node keeps the omitted fields of a check: its headers, and a password that it does not show.
  const ofMysql = { user, cmd: command, ...(draft.isChanged("password") && { pwd: password }) };
  const checker = { type, ...(type === "HTTP" && { path, expectedResponseCode: Number(expectedStatus) }), ...(type === "MYSQL" && ofMysql) };
  const form = { clusterName: cluster.clusterName, healthChecker: JSON.stringify(checker), useInstancePort4Check: usesInstancePort, checkPort: Number(port) };
  return (
    <WriteDialog
      title={cluster.clusterName}
      namespace={serviceKey.namespaceId}
      write={write.put("/nacos/v3/console/ns/service/cluster", { ...serviceKey, ...form, metadata: metadataJson(metadata) })}
      draft={draft}
      isDisabled={Boolean(metadataError(metadata)) || !isWithin(port, PORT_MAX)}
      onClose={onClose}
      onDone={() => (toast(t("saved", { name: cluster.clusterName })), reload(), onClose())}
    >
      <div class="form">
        <SelectField
          {...draft.field("check")}
          help={t("checksHelp")}
          options={[
            { value: "NONE", text: t("noCheck") },
            { value: "TCP", text: "TCP" },
            { value: "HTTP", text: "HTTP" },
            { value: "MYSQL", text: "MySQL" },
          ]}
        />
        {type === "HTTP" && (
          <>
            <TextField {...draft.field("path")} placeholder="/" />
            <TextField {...draft.field("expectedStatus")} type="number" />
          </>
        )}
        {type === "MYSQL" && (
          <>
            <TextField {...draft.field("user")} />
            <TextField {...draft.field("password")} type="password" autocomplete="new-password" />
            <TextField {...draft.field("command")} isCode />
          </>
        )}
        {type !== "NONE" && (
          <>
            <div class="whole">
              <Checkbox {...draft.box("usesInstancePort")} />
            </div>
            {!usesInstancePort && <TextField {...draft.field("port")} help={t("portHelp")} type="number" />}
          </>
        )}
        <MetadataField {...draft.field("metadata")} />
      </div>
    </WriteDialog>
  );
}
