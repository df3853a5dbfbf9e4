/** All gray releases of a namespace. */

import { ALL_NAMESPACES, href, namespace } from "../../address";
import { api } from "../../api/client";
import { keyText } from "../../api/configs";
import { Empty, useData } from "../../components/data";
import { useLocalRows } from "../../components/rows";
import { type Column, Table } from "../../components/table";
import { Time } from "../../components/time";
import { describeRelease, type Release } from "./rules";
import { t } from "./texts";

const REFRESH = { refreshSeconds: 5 };

export default function GrayReleases() {
  const where = namespace();
  const found = useData((signal) => api.get("/nacos/v3/console/cs/config/gray/all", { namespaceId: where }, signal), [where], REFRESH);
  const rows = useLocalRows(found.data, place, where);
  return (
    <div class="view">
      <header>
        <h1>{t("title")}</h1>
      </header>
      <p class="muted">{t("explanation")}</p>
      <Table
        label={t("title")}
        columns={columnsOf(where === ALL_NAMESPACES)}
        rows={{ ...rows, error: found.error, reload: found.reload }}
        rowKey={(row) => `${keyText(row)}\n${row.grayName}`}
        rowHref={(row) => href("releases", { namespace: row.namespaceId, group: row.groupName, name: row.dataId })}
        empty={
          <Empty title={t("none")}>
            <p>{t("noneText")}</p>
            <a class="button" href={href("configs")}>
              {t("toConfigs")}
            </a>
          </Empty>
        }
      />
    </div>
  );
}

function place(row: Release, column: string): string | number {
  if (column === "time") return row.time;
  return column === "release" ? row.grayName : row.dataId;
}

function columnsOf(hasNamespace: boolean): Column<Release>[] {
  return [
    { name: "name", title: t("name"), width: "minmax(120px, 2fr)", cell: (row) => row.dataId, isSortable: true },
    { name: "group", title: t("group"), width: "minmax(90px, 1fr)", cell: (row) => row.groupName, isOptional: true },
    ...(hasNamespace
      ? [
          { name: "namespace", title: t("namespace"), width: "minmax(80px, 1fr)", cell: (row: Release) => row.namespaceId, isOptional: true },
        ]
      : []),
    { name: "release", title: t("release"), width: "minmax(80px, 1fr)", cell: (row) => row.grayName, isSortable: true, isOptional: true },
    { name: "clients", title: t("clients"), width: "minmax(110px, 2fr)", cell: (row) => <span class="two-lines">{describeRelease(row)}</span> },
    { name: "time", title: t("published"), width: "110px", cell: (row) => <Time ms={row.time} />, isSortable: true, isOptional: true },
  ];
}
