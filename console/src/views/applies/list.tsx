/** The latest sets of changes that took effect together: folders from Git, replacements, changes of values. */

import { href, namespace } from "../../address";
import { api, type Data } from "../../api/client";
import { Empty, useData } from "../../components/data";
import { useLocalRows } from "../../components/rows";
import { type Column, Table } from "../../components/table";
import { Time } from "../../components/time";
import { t } from "./texts";

type Apply = Data<"/nacos/v3/console/cs/apply/list">[number];

export function countsOf(apply: Apply): string {
  const { createdCount: created, changedCount: changed, removedCount: removed, valuesCount: count } = apply;
  const ofConfigs = (!count || created + changed + removed > 0) && t("counts", { created, changed, removed });
  return [count && t("valuesCount", { count }), ofConfigs].filter(Boolean).join(" · ");
}

export function TakenBack({ apply }: { apply: Apply }) {
  return apply.undoneBy ? <span class="tag warn">{t("takenBackBy", { id: apply.undoneBy })}</span> : null;
}

export default function Applies() {
  const namespaceId = namespace();
  const found = useData((signal) => api.get("/nacos/v3/console/cs/apply/list", { namespaceId }, signal), [namespaceId], {
    refreshSeconds: 10,
  });
  const rows = useLocalRows(found.data, (row) => row.id, namespaceId);
  const columns: Column<Apply>[] = [
    { name: "id", title: t("number"), width: "84px", cell: (row) => t("apply", { id: row.id }), isSortable: true },
    {
      name: "message",
      title: t("message"),
      width: "minmax(100px, 3fr)",
      cell: (row) => (
        <span title={row.message}>
          <TakenBack apply={row} /> {row.message}
        </span>
      ),
    },
    { name: "changes", title: t("changes"), width: "minmax(250px, 2fr)", cell: countsOf, isOptional: true },
    {
      name: "namespace",
      title: t("namespace"),
      width: "minmax(84px, 1fr)",
      cell: (row) => row.namespaces.join(", "),
      isOptional: true,
    },
    { name: "time", title: t("time"), width: "104px", cell: (row) => <Time ms={row.time} /> },
    { name: "author", title: t("author"), width: "minmax(80px, 1fr)", cell: (row) => row.user, isOptional: true },
  ];
  return (
    <div class="view">
      <header>
        <h1>{t("title")}</h1>
      </header>
      <Table
        label={t("title")}
        columns={columns}
        rows={{ ...rows, error: found.error, reload: found.reload }}
        rowKey={(row) => String(row.id)}
        rowHref={(row) => href("apply", { id: row.id })}
        empty={
          <Empty title={t("none")}>
            <p>{t("noneText")}</p>
            <code>nacos-core config apply DIR</code>
          </Empty>
        }
      />
    </div>
  );
}
