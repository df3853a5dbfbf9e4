/** The configurations that the instances of a service listen to. */

import { href } from "../../address";
import { api } from "../../api/client";
import { type ConfigKey, keyText } from "../../api/configs";
import { Empty, useData } from "../../components/data";
import { useLocalRows } from "../../components/rows";
import { type Column, Table } from "../../components/table";
import { namespaceName, readsAll } from "../../session";
import { t } from "./texts";
import type { ServiceKey } from "./types";

const REFRESH_SECONDS = 10;

export function ConfigTable({ serviceKey }: { serviceKey: ServiceKey }) {
  const load = (signal: AbortSignal) => api.get("/nacos/v3/console/ns/service/configs", serviceKey, signal);
  const found = useData(load, [], { refreshSeconds: REFRESH_SECONDS });
  const { configs, totalCount = 0, missingMembers = [] } = found.data ?? {};
  const rows = useLocalRows(configs, (row) => row.dataId);
  return (
    <>
      {missingMembers.length > 0 && (
        <p class="notice" role="status">
          {t("configsMissing", { members: missingMembers.join(", ") })}
        </p>
      )}
      {configs && totalCount > configs.length && <p class="notice">{t("configsOmitted", { count: totalCount - configs.length })}</p>}
      <p class="muted">
        {t("configsHelp")} {!readsAll() && t("configsReadable")}
      </p>
      <Table
        label={t("configs")}
        columns={columns()}
        rows={{ ...rows, error: found.error, reload: found.reload }}
        rowKey={keyText}
        rowHref={(row) => href("config", { namespace: row.namespaceId, group: row.groupName, name: row.dataId })}
        empty={<Empty title={t("noConfigs")} />}
      />
    </>
  );
}

function columns(): Column<ConfigKey>[] {
  return [
    { name: "name", title: t("config"), width: "minmax(130px, 2fr)", cell: (row) => row.dataId },
    { name: "group", title: t("group"), width: "minmax(90px, 1fr)", cell: (row) => row.groupName },
    { name: "namespace", title: t("namespace"), width: "minmax(90px, 1fr)", cell: (row) => namespaceName(row.namespaceId) },
  ];
}
