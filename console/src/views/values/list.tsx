/** The values of a namespace, and those that others share with it. */

import { href, namespace, open, queryValue, setQuery } from "../../address";
import { Empty, useData } from "../../components/data";
import { SearchField } from "../../components/fields";
import { Filters } from "../../components/filters";
import { Icon } from "../../components/icons";
import { formatNumber } from "../../components/numbers";
import { useLocalRows } from "../../components/rows";
import { type Column, Table } from "../../components/table";
import { Time } from "../../components/time";
import { WithCode } from "../../components/with_code";
import { may, namespaceName } from "../../session";
import { NewValue } from "./dialogs";
import { Excerpt } from "./excerpt";
import { t } from "./texts";
import { loadValues, pathOf, type Value } from "./values";

/** Value of `new` in the address for a value whose name is still open. */
const UNNAMED = "*";

export default function Values() {
  const here = namespace();
  const [part, created] = [queryValue("name"), queryValue("new")];
  const found = useData((signal) => loadValues(here, signal), [here], { refreshSeconds: 10 });
  const shown = found.data?.filter((each) => pathOf(each, here).includes(part));
  const place = (row: Value, column: string) => (column === "time" ? row.time : column === "users" ? row.configsCount : pathOf(row, here));
  const rows = useLocalRows(shown, place, `${here}\n${part}`);
  const mayWrite = may("w", "value");
  return (
    <div class="view">
      <header>
        <h1>{t("title")}</h1>
        <span class="space" />
        {mayWrite && (
          <button type="button" class="primary" onClick={() => setQuery({ new: UNNAMED })}>
            <Icon name="add" />
            {t("newValue")}
          </button>
        )}
      </header>
      <Filters count={shown?.length}>
        <SearchField label={t("name")} value={part} onSearch={(name) => setQuery({ name, at: undefined })} isMain />
      </Filters>
      <Table
        label={t("title")}
        columns={columnsOf(here)}
        rows={{ ...rows, error: found.error, reload: found.reload }}
        rowKey={(row) => pathOf(row, here)}
        rowHref={(row) => href("value", { name: pathOf(row, here) })}
        empty={
          <Empty title={part ? t("noMatch") : t("none")}>
            {!part && (
              <p>
                <WithCode text={t("noneText")} />
              </p>
            )}
          </Empty>
        }
      />
      {created && mayWrite && (
        <NewValue
          namespaceId={here}
          suggestedName={created === UNNAMED ? "" : created}
          names={(found.data ?? []).map((each) => pathOf(each, here))}
          onClose={() => setQuery({ new: undefined })}
          onDone={(name) => {
            setQuery({ new: undefined });
            open("value", { name });
          }}
        />
      )}
    </div>
  );
}

function columnsOf(here: string): Column<Value>[] {
  const sharing = ({ namespaceId, sharedWith }: Value) =>
    namespaceId === here ? sharedWith.map(namespaceName).join(", ") : t("sharedBy", { name: namespaceName(namespaceId) });
  return [
    { name: "name", title: t("name"), width: "minmax(118px, 3fr)", cell: (row) => pathOf(row, here), isSortable: true },
    {
      name: "text",
      title: t("text"),
      width: "minmax(70px, 2fr)",
      cell: (row) => (row.value === null ? <span class="tag">{t("secret")}</span> : <Excerpt text={row.value} />),
    },
    { name: "sharing", title: t("sharedWith"), width: "minmax(90px, 1.5fr)", cell: sharing, isOptional: true },
    { name: "users", title: t("usedBy"), width: "82px", cell: (row) => formatNumber(row.configsCount), isSortable: true, isRight: true },
    { name: "time", title: t("changed"), width: "96px", cell: (row) => <Time ms={row.time} />, isSortable: true },
    { name: "author", title: t("author"), width: "minmax(70px, 130px)", cell: (row) => row.user, isOptional: true },
  ];
}
