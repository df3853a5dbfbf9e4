/** The distributed locks that are held now. */

import { queryValue, setQuery } from "../../address";
import { api, type Data } from "../../api/client";
import { Empty, Show, useData } from "../../components/data";
import { confirm, toast, toastError } from "../../components/dialog";
import { SearchField } from "../../components/fields";
import { Filters } from "../../components/filters";
import { IconButton } from "../../components/icon_button";
import { useLocalRows } from "../../components/rows";
import { type Column, Table } from "../../components/table";
import { Time } from "../../components/time";
import { isAdministrator } from "../../session";
import { t } from "./texts";

type Found = Data<"/nacos/v3/console/core/lock/list">;
type Lock = Found["locks"][number];

export default function LocksView() {
  const key = queryValue("key");
  const locks = useData((signal) => api.get("/nacos/v3/console/core/lock/list", { key }, signal), [key], {
    refreshSeconds: 5,
  });
  return (
    <div class="view">
      <header>
        <h1>{t("title")}</h1>
      </header>
      <Filters count={locks.data?.totalCount}>
        <SearchField label={t("key")} value={key} onSearch={(part) => setQuery({ key: part, at: undefined })} isMain />
      </Filters>
      <Show of={locks}>{(found) => <Locks found={found} isFiltered={Boolean(key)} reload={locks.reload} />}</Show>
    </div>
  );
}

function Locks({ found, isFiltered, reload }: { found: Found; isFiltered: boolean; reload: () => void }) {
  const rows = useLocalRows(found.locks, (each, column) => each[column as "key" | "owner" | "since" | "expires"]);
  const release = async ({ key, owner }: Lock) => {
    const text = t("releaseText", { owner: owner || t("theOwner") });
    if (!(await confirm({ title: t("releaseTitle", { key }), text, action: t("release"), isDangerous: true }))) return;
    try {
      await api.delete("/nacos/v3/console/core/lock", { key });
      toast(t("released", { key }));
    } catch (error) {
      toastError(error);
    }
    reload();
  };
  const releaseColumn: Column<Lock> = {
    name: "release",
    title: "",
    width: "46px",
    cell: (each) => (
      <IconButton icon="trash" label={t("releaseNamed", { key: each.key })} onClick={() => void release(each)} />
    ),
  };
  return (
    <Table
      label={t("title")}
      rows={rows}
      rowKey={(each) => each.key}
      columns={[
        { name: "key", title: t("key"), width: "minmax(100px, 3fr)", cell: (each) => each.key, isSortable: true },
        {
          name: "owner",
          title: t("owner"),
          width: "minmax(90px, 2fr)",
          cell: (each) => each.owner || <span class="muted">{t("unknown")}</span>,
          isSortable: true,
        },
        {
          name: "since",
          title: t("since"),
          width: "120px",
          cell: (each) => each.since > 0 && <Time ms={each.since} />,
          isSortable: true,
          isOptional: true,
        },
        {
          name: "expires",
          title: t("expires"),
          width: "104px",
          cell: (each) => <Time ms={each.expires} />,
          isSortable: true,
        },
        ...(isAdministrator() ? [releaseColumn] : []),
      ]}
      empty={<Empty title={t(isFiltered ? "noMatch" : "none")} />}
    />
  );
}
