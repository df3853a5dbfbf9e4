/** The distributed locks that are held now, and the clients that wait for them. */

import { useState } from "preact/hooks";
import { queryValue, setQuery } from "../../address";
import { api, type Data } from "../../api/client";
import { write } from "../../api/writes";
import { Empty, Show, useData } from "../../components/data";
import { Dialog, toast } from "../../components/dialog";
import { Facts } from "../../components/facts";
import { SearchField } from "../../components/fields";
import { Filters } from "../../components/filters";
import { IconButton } from "../../components/icon_button";
import { useLocalRows } from "../../components/rows";
import { type Column, Table } from "../../components/table";
import { fullTime, Time } from "../../components/time";
import { isAdministrator } from "../../session";
import { confirmWrite } from "../publish/dialog";
import { t } from "./texts";

type Found = Data<"/nacos/v3/console/core/lock/list">;
type Lock = Found["locks"][number];
type Sortable = "key" | "type" | "owner" | "waiterCount" | "since" | "expires";

const idOf = (lock: Lock) => `${lock.type} ${lock.key}`;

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
  const rows = useLocalRows(found.locks, (each, column) => each[column as Sortable]);
  const [openId, setOpenId] = useState<string>();
  const open = found.locks.find((each) => idOf(each) === openId);
  const release = async ({ key, type, owner, ownerId, application, token, since }: Lock) => {
    const facts = <Facts lines={[[t("application"), application], [t("ownerId"), ownerId], [t("token"), token], [t("since"), since > 0 && fullTime(since)]]} />;
    const texts = { title: t("releaseTitle", { key }), children: [<p>{t("releaseText", { owner: owner || t("theOwner") })}</p>, facts], action: t("release") };
    const releasing = write.delete("/nacos/v3/console/core/lock", { key, type, token });
    if (await confirmWrite({ ...texts, write: releasing, isDangerous: true })) toast(t("released", { key }));
    reload();
  };
  const releaseColumn: Column<Lock> = {
    name: "release",
    title: t("release"),
    isTitleHidden: true,
    width: "46px",
    cell: (each) => (
      <IconButton icon="trash" label={t("releaseNamed", { key: each.key })} onClick={() => void release(each)} />
    ),
  };
  const columns: Column<Lock>[] = [
    { name: "key", title: t("key"), width: "minmax(90px, 3fr)", cell: (each) => each.key, isSortable: true },
    { name: "type", title: t("type"), width: "140px", cell: (each) => each.type, isSortable: true, isOptional: true },
    {
      name: "owner",
      title: t("owner"),
      width: "minmax(80px, 4fr)",
      cell: (each) => <span class="two-lines"><Client of={each} count={each.count} /></span>,
      isSortable: true,
    },
    {
      name: "waiterCount",
      title: t("waiters"),
      width: "84px",
      cell: (each) =>
        each.waiterCount > 0 && (
          <button
            type="button"
            aria-label={t("waitersNamed", { count: each.waiterCount, key: each.key })}
            onClick={() => setOpenId(idOf(each))}
          >
            {each.waiterCount}
          </button>
        ),
      isSortable: true,
      isRight: true,
    },
    { name: "token", title: t("token"), width: "150px", cell: (each) => each.token, isOptional: true },
    {
      name: "since",
      title: t("since"),
      width: "120px",
      cell: (each) => each.since > 0 && <Time ms={each.since} />,
      isSortable: true,
      isOptional: true,
    },
    { name: "expires", title: t("expires"), width: "104px", cell: (each) => <Time ms={each.expires} />, isSortable: true, isOptional: true },
    ...(isAdministrator() ? [releaseColumn] : []),
  ];
  return (
    <>
      <Table
        label={t("title")}
        rows={rows}
        rowKey={idOf}
        columns={columns}
        empty={<Empty title={t(isFiltered ? "noMatch" : "none")} />}
      />
      {open && <Queue lock={open} onClose={() => setOpenId(undefined)} />}
    </>
  );
}

function Client({ of, count = 1 }: { of: { owner: string; ownerId: string }; count?: number }) {
  return (
    <span title={of.ownerId}>
      {of.owner || <span class="muted">{t("unknown")}</span>}
      {count > 1 && ` ${t("times", { count })}`} <span class="muted">{of.ownerId}</span>
    </span>
  );
}

function Queue({ lock, onClose }: { lock: Lock; onClose: () => void }) {
  const hidden = lock.waiterCount - lock.waiters.length;
  return (
    <Dialog title={t("queueTitle", { key: lock.key })} onClose={onClose}>
      {lock.waiterCount === 0 && <p class="muted">{t("noWaiters")}</p>}
      <ol>
        {lock.waiters.map((each) => (
          <li>
            <Client of={each} /> · <Time ms={each.since} />
          </li>
        ))}
      </ol>
      {hidden > 0 && <p class="muted">{t("moreWaiters", { count: hidden })}</p>}
    </Dialog>
  );
}
