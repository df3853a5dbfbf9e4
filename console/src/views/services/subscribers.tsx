/** The clients that subscribe to a service. */

import { href } from "../../address";
import { api } from "../../api/client";
import { checked, fields, isNumber, isText, listOf } from "../../api/shapes";
import { Empty } from "../../components/data";
import { useRemoteRows } from "../../components/rows";
import { type Column, Table } from "../../components/table";
import { readsAll } from "../../session";
import { t } from "./texts";
import type { ServiceKey } from "./types";

interface Subscriber {
  ip: string;
  /** 0: the connections of one client are one subscriber. */
  port: number;
  agent: string;
  appName: string;
}

const areSubscribers = listOf(fields<Subscriber>({ ip: isText, port: isNumber, agent: isText, appName: isText }));

const REFRESH_SECONDS = 5;

export function SubscriberTable({ serviceKey }: { serviceKey: ServiceKey }) {
  const rows = useRemoteRows<Subscriber>(
    async (page, signal) => {
      const found = await api.get("/nacos/v3/console/ns/service/subscribers", { ...serviceKey, ...page }, signal);
      return { count: found.totalCount, rows: checked(areSubscribers, found.pageItems) };
    },
    [serviceKey],
    { refreshSeconds: REFRESH_SECONDS },
  );
  return (
    <Table
      label={t("subscribers")}
      columns={columns()}
      rows={rows}
      rowKey={(row) => `${row.ip}:${row.port} ${row.agent} ${row.appName}`}
      {...(readsAll() && { rowHref: (row: Subscriber) => href("clients", { search: row.ip }) })}
      empty={<Empty title={t("noSubscribers")} />}
    />
  );
}

function columns(): Column<Subscriber>[] {
  return [
    { name: "address", title: t("address"), width: "minmax(130px, 1fr)", cell: (row) => (row.port ? `${row.ip}:${row.port}` : row.ip) },
    { name: "application", title: t("application"), width: "minmax(90px, 1fr)", cell: (row) => row.appName },
    { name: "version", title: t("version"), width: "minmax(100px, 1fr)", cell: (row) => row.agent },
  ];
}
