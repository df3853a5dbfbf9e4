/** Configurations that clients listen to, those with rejections and outdated clients first. */

import { ALL_NAMESPACES, href, namespace, queryValue, setQuery } from "../../address";
import { api, type Data } from "../../api/client";
import { keyText } from "../../api/configs";
import { Empty, useData } from "../../components/data";
import { Choice, SearchField } from "../../components/fields";
import { Filters } from "../../components/filters";
import { useLocalRows } from "../../components/rows";
import { type Column, Table } from "../../components/table";
import { Time } from "../../components/time";
import { SilentMembers } from "./silent";
import { t } from "./texts";

type Summary = Data<"/nacos/v3/console/cs/config/delivery/list">["items"][number];

const REFRESH_SECONDS = 5;

export default function DeliveryList() {
  const where = namespace();
  const filters = { dataId: queryValue("name"), groupName: queryValue("group"), behind: queryValue("show") === "behind" };
  const found = useData(
    (signal) => api.get("/nacos/v3/console/cs/config/delivery/list", { namespaceId: where, ...filters }, signal),
    [where, ...Object.values(filters)],
    { refreshSeconds: REFRESH_SECONDS },
  );
  const rows = useLocalRows(found.data?.items, place, JSON.stringify([where, filters]));
  const silentCount = found.data?.silentMemberCount ?? 0;
  const filter = (name: string) => (value: string) => setQuery({ [name]: value, at: undefined });
  return (
    <div class="view">
      <header>
        <h1>{t("title")}</h1>
      </header>
      <Filters count={found.data?.totalCount}>
        <SearchField label={t("name")} value={filters.dataId} onSearch={filter("name")} isMain />
        <SearchField label={t("group")} value={filters.groupName} onSearch={filter("group")} />
        <Choice
          label={t("show")}
          value={queryValue("show")}
          onChange={filter("show")}
          options={[
            { value: "", text: t("allConfigs") },
            { value: "behind", text: t("onlyBehind") },
          ]}
        />
      </Filters>
      <SilentMembers count={silentCount} />
      <Table
        label={t("title")}
        columns={columnsOf(where === ALL_NAMESPACES, !silentCount && !found.error)}
        rows={{ ...rows, error: found.error, reload: found.reload }}
        rowKey={keyText}
        rowHref={(row) => href("receivers", { namespace: row.namespaceId, group: row.groupName, name: row.dataId })}
        empty={
          filters.behind ? (
            <Empty title={t("noneBehind")} />
          ) : (
            <Empty title={t("noneListening")}>
              <p>{t("noneListeningText")}</p>
            </Empty>
          )
        }
      />
    </div>
  );
}

function place(row: Summary, column: string): string | number {
  const places: Record<string, string | number> = {
    name: row.dataId,
    group: row.groupName,
    clients: row.clientCount,
    state: row.exists && !row.rejectedCount ? row.behindCount : Infinity,
    time: row.modifyTime,
  };
  return places[column] ?? "";
}

/** Only a configuration whose clients are all known, and have all applied the formal version, is green. */
function State({ row, isComplete }: { row: Summary; isComplete: boolean }) {
  const problems = [
    row.rejectedCount > 0 && <span class="tag bad">{t("rejectedCount", { count: row.rejectedCount })}</span>,
    !row.exists && <span class="tag bad">{t("missing")}</span>,
    row.exists && row.behindCount > 0 && <span class="tag warn">{t("behindCount", { count: row.behindCount })}</span>,
    row.warnedCount > 0 && (
      <span class="tag warn" title={row.warning}>
        {t("warnedCount", { count: row.warnedCount })}
      </span>
    ),
    row.grayCount > 0 && <span class="tag warn">{t("withGray")}</span>,
  ].filter(Boolean);
  if (problems.length) return <>{problems.flatMap((each) => [each, " "])}</>;
  if (!isComplete) return <span class="tag">{t("knownCurrent")}</span>;
  const receivedCount = row.clientCount - row.appliedCount;
  if (receivedCount <= 0) return <span class="tag good">{t("allApplied")}</span>;
  return (
    <span class="tag" title={t("receivedText")}>
      {row.appliedCount > 0 && `${t("appliedCount", { count: row.appliedCount })} · `}
      {t("receivedCount", { count: receivedCount })}
    </span>
  );
}

function columnsOf(hasNamespace: boolean, isComplete: boolean): Column<Summary>[] {
  return [
    { name: "name", title: t("name"), width: "minmax(110px, 3fr)", cell: (row) => row.dataId, isSortable: true },
    {
      name: "group",
      title: t("group"),
      width: "minmax(90px, 1.2fr)",
      cell: (row) => row.groupName,
      isSortable: true,
      isOptional: true,
    },
    ...(hasNamespace
      ? [
          {
            name: "namespace",
            title: t("namespace"),
            width: "minmax(80px, 1fr)",
            cell: (row: Summary) => row.namespaceId,
            isOptional: true,
          },
        ]
      : []),
    {
      name: "clients",
      title: t("clients"),
      width: "70px",
      cell: (row) => row.clientCount.toLocaleString(),
      isSortable: true,
      isRight: true,
    },
    {
      name: "state",
      title: t("state"),
      width: "minmax(150px, 1.6fr)",
      cell: (row) => <State row={row} isComplete={isComplete} />,
      isSortable: true,
    },
    {
      name: "time",
      title: t("published"),
      width: "110px",
      cell: (row) => row.exists && <Time ms={row.modifyTime} />,
      isSortable: true,
      isOptional: true,
    },
  ];
}
