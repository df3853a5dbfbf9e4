/** Changes by users and access tokens, the latest first. */

import { useState } from "preact/hooks";
import { queryValue, setQuery } from "../../address";
import { api, type Data } from "../../api/client";
import { ActionButton } from "../../components/buttons";
import { Empty, useData } from "../../components/data";
import { SearchField } from "../../components/fields";
import { Filters } from "../../components/filters";
import { useLocalRows } from "../../components/rows";
import { Table } from "../../components/table";
import { Time } from "../../components/time";
import { t } from "./texts";

type Page = Data<"/nacos/v3/auth/audit/list">;
type Entry = Page["entries"][number];

const PAGE_SIZE = 200;
const DIGEST_SHOWN = 8;

export default function AuditView() {
  const filters = { username: queryValue("user"), action: queryValue("action"), object: queryValue("object") };
  const version = JSON.stringify(filters);
  const search = (before: object, signal?: AbortSignal) =>
    api.get("/nacos/v3/auth/audit/list", { ...filters, pageSize: PAGE_SIZE, ...before }, signal);
  const first = useData((signal) => search({}, signal), [version]);
  const [older, setOlder] = useState<{ after: Page; pages: readonly Page[] }>();
  const pages = first.data ? [first.data, ...(older?.after === first.data ? older.pages : [])] : [];
  const next = pages.at(-1)?.next;
  const loadOlder = async () => {
    if (!first.data || !next) return;
    setOlder({ after: first.data, pages: [...pages.slice(1), await search({ before: next })] });
  };
  const rows = useLocalRows(first.data && pages.flatMap((page) => page.entries), place, version);
  const filter = (name: string) => (value: string) => setQuery({ [name]: value, at: undefined });
  return (
    <div class="view">
      <header>
        <h1>{t("title")}</h1>
        <span class="space" />
        {next && <ActionButton text={t("older")} onClick={loadOlder} />}
      </header>
      <Filters count={rows.count}>
        <SearchField label={t("object")} value={filters.object} onSearch={filter("object")} isMain />
        <SearchField label={t("user")} value={filters.username} onSearch={filter("user")} />
        <SearchField label={t("action")} value={filters.action} onSearch={filter("action")} />
      </Filters>
      <Table
        label={t("title")}
        rows={{ ...rows, error: first.error, reload: first.reload }}
        rowKey={(each) => `${each.id} ${each.object}`}
        columns={[
          { name: "time", title: t("time"), width: "104px", cell: (each) => <Time ms={msOf(each)} />, isSortable: true },
          { name: "user", title: t("user"), width: "minmax(80px, 1fr)", cell: (each) => each.user, isSortable: true },
          {
            name: "action",
            title: t("action"),
            width: "minmax(110px, 1fr)",
            cell: (each) => (
              <>
                {each.action} {each.unconfirmed && <span class="tag warn">{t("unconfirmed")}</span>}
              </>
            ),
            isSortable: true,
          },
          {
            name: "object",
            title: t("object"),
            width: "minmax(110px, 3fr)",
            cell: (each) => <span title={each.object}>{each.object}</span>,
            isSortable: true,
          },
          {
            name: "detail",
            title: t("detail"),
            width: "minmax(90px, 2fr)",
            cell: (each) => <span title={each.detail}>{each.detail}</span>,
            isOptional: true,
          },
          { name: "digests", title: t("digests"), width: "160px", cell: digests, isOptional: true },
          {
            name: "address",
            title: t("address"),
            width: "minmax(90px, 1fr)",
            cell: (each) => <span class="muted">{each.forwardedFor || each.address}</span>,
            isOptional: true,
          },
        ]}
        empty={
          Object.values(filters).some(Boolean) ? (
            <Empty title={t("noMatch")} />
          ) : (
            <Empty title={t("none")}>
              <p>{t("noneText")}</p>
            </Empty>
          )
        }
      />
    </div>
  );
}

function msOf(entry: Entry): number {
  return Math.floor(entry.id / 1000);
}

function place(entry: Entry, column: string): string | number {
  if (column === "time") return entry.id;
  return entry[column as "user" | "action" | "object"];
}

function digests({ before, after }: Entry) {
  if (!before && !after) return null;
  const short = (digest: string | null | undefined) => digest?.slice(0, DIGEST_SHOWN) ?? "–";
  return (
    <code title={`${before ?? "–"} → ${after ?? "–"}`}>
      {short(before)} → {short(after)}
    </code>
  );
}
