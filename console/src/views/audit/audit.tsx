/** Changes by users and access tokens, the latest first. */

import { useState } from "preact/hooks";
import { address, href, queryValue, setQuery } from "../../address";
import { api, type Data } from "../../api/client";
import { ActionButton } from "../../components/buttons";
import { Empty, useData } from "../../components/data";
import { Dialog } from "../../components/dialog";
import { type Fact, Facts } from "../../components/facts";
import { Choice, SearchField } from "../../components/fields";
import { Filters } from "../../components/filters";
import { useLocalRows } from "../../components/rows";
import { type Column, Table } from "../../components/table";
import { fullTime, Time } from "../../components/time";
import { ACTIONS, actionOf, type Entry, objectOf } from "./names";
import { t } from "./texts";

type Page = Data<"/nacos/v3/auth/audit/list">;

const PAGE_SIZE = 200;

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
  const entries = first.data && pages.flatMap((page) => page.entries);
  const missing = [...new Set(pages.flatMap((page) => page.missingMembers))];
  const completeSince = first.data?.completeSince ?? 0;
  const opened = entries?.find((each) => String(each.id) === queryValue("entry"));
  const rows = useLocalRows(entries, place, version);
  const filter = (name: string) => (value: string) => setQuery({ [name]: value, at: undefined });
  return (
    <div class="view audit">
      <header>
        <h1>{t("title")}</h1>
        <span class="space" />
        {next && <ActionButton text={t("older")} onClick={loadOlder} />}
      </header>
      <Filters count={rows.count}>
        <SearchField label={t("object")} value={filters.object} onSearch={filter("object")} isMain />
        <SearchField label={t("user")} value={filters.username} onSearch={filter("user")} />
        <Choice label={t("action")} value={filters.action} options={actionOptions(filters.action)} onChange={filter("action")} />
      </Filters>
      {missing.length > 0 && <p class="notice">{t("missingMembers", { members: missing.join(", ") })}</p>}
      {completeSince > 0 && <p class="muted">{t("completeSince", { time: fullTime(completeSince) })}</p>}
      <Table
        label={t("title")}
        rows={{ ...rows, error: first.error, reload: first.reload }}
        rowKey={(each) => `${each.id} ${each.object}`}
        rowHref={(each) => href("audit", { ...Object.fromEntries(address.value.query), entry: each.id })}
        columns={columns()}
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
      {opened && <EntryDialog entry={opened} />}
    </div>
  );
}

/** Return the actions to choose from. A link may also filter by a part of their names, such as `config.`. */
function actionOptions(chosen: string) {
  const codesOf = (name: string) => Object.keys(ACTIONS).filter((code) => ACTIONS[code] === name);
  const options = [...new Set(Object.values(ACTIONS))].map((name) => ({ value: codesOf(name).join(), text: t(name) }));
  const isOther = chosen && !options.some((each) => each.value === chosen);
  return [{ value: "", text: t("allActions") }, ...(isOther ? [{ value: chosen, text: chosen }] : []), ...options];
}

function columns(): Column<Entry>[] {
  return [
    {
      name: "object",
      title: t("object"),
      width: "minmax(150px, 3fr)",
      cell: (each) => (
        <>
          {objectOf(each).name || "–"} <span class="muted audit-place">{objectOf(each).place}</span>
          <small class="audit-summary">
            {each.unconfirmed && `${t("unconfirmed")} · `}
            {[actionOf(each).action, each.user].filter(Boolean).join(" · ")} · <Time ms={msOf(each)} />
          </small>
        </>
      ),
      isSortable: true,
    },
    {
      name: "action",
      title: t("action"),
      width: "minmax(160px, 1.3fr)",
      cell: (each) => (
        <>
          {each.unconfirmed && <span class="tag warn">{t("unconfirmed")}</span>} {actionOf(each).action}
        </>
      ),
      isSortable: true,
      isOptional: true,
    },
    { name: "detail", title: t("detail"), width: "minmax(60px, 2.8fr)", cell: (each) => [each.changeId, actionOf(each).detail].filter(Boolean).join(" · "), isOptional: true },
    { name: "user", title: t("user"), width: "minmax(60px, 0.8fr)", cell: (each) => each.user, isSortable: true, isOptional: true },
    { name: "time", title: t("time"), width: "104px", cell: (each) => <Time ms={msOf(each)} />, isSortable: true, isOptional: true },
  ];
}

/** Everything about an entry, uncut. */
function EntryDialog({ entry }: { entry: Entry }) {
  const { action, detail } = actionOf(entry);
  const { name, place } = objectOf(entry);
  const { before, after, forwardedFor } = entry;
  const lines: Fact[] = [
    [t("object"), place ? `${place} / ${name}` : name],
    [t("change"), entry.changeId && <a href={href("change", { id: entry.changeId })}>{entry.changeId}</a>],
    [t("detail"), detail],
    [t("forced"), entry.forced?.join(", ")],
    [t("user"), entry.user],
    [t("time"), fullTime(msOf(entry))],
    [t("address"), forwardedFor ? t("forwarded", { client: forwardedFor, proxy: entry.address }) : entry.address],
    [t("digests"), before || after ? `${before ?? "–"} → ${after ?? "–"}` : ""],
  ];
  return (
    <Dialog title={action} onClose={() => setQuery({ entry: undefined })}>
      {entry.unconfirmed && <p class="notice">{t("unconfirmedText")}</p>}
      <Facts lines={lines} />
    </Dialog>
  );
}

function msOf(entry: Entry): number {
  return Math.floor(entry.id / 1000);
}

function place(entry: Entry, column: string): string | number {
  if (column === "time") return entry.id;
  if (column === "action") return actionOf(entry).action;
  return column === "object" ? objectOf(entry).name : entry.user;
}
