/** The applications that are refused or would be, and the roles that would admit them. */

import { useState } from "preact/hooks";
import { queryValue, setQuery } from "../../address";
import { api, type Data } from "../../api/client";
import { ActionButton } from "../../components/buttons";
import { Empty, useData } from "../../components/data";
import { Dialog } from "../../components/dialog";
import { Choice } from "../../components/fields";
import { Filters } from "../../components/filters";
import { useLocalRows } from "../../components/rows";
import { type Column, Table } from "../../components/table";
import { fullTime, Time } from "../../components/time";
import { t } from "./texts";

type Report = Data<"/nacos/v3/auth/access/report">;
type Row = Report["refused"][number];

const HOUR_MS = 3_600_000;

export default function ReportView() {
  const hours = queryValue("hours");
  const { data, error, reload } = useData(
    (signal) => api.get("/nacos/v3/auth/access/report", { since: Number(hours) ? Date.now() - Number(hours) * HOUR_MS : 0 }, signal),
    [hours],
  );
  const rows = useLocalRows(data?.refused, (each) => each.application, hours);
  const [showsRoles, setShowsRoles] = useState(false);
  const periods = [
    { value: "", text: t("always") },
    { value: "24", text: t("day") },
    { value: "1", text: t("hour") },
  ];
  return (
    <div class="view">
      <header>
        <h1>{t("title")}</h1>
        <span class="space" />
        {Boolean(data?.proposedRoles.length) && <ActionButton text={t("proposals")} onClick={() => setShowsRoles(true)} />}
      </header>
      <Filters count={rows.count}>
        <Choice label={t("period")} value={hours} options={periods} onChange={(value) => setQuery({ hours: value, at: undefined })} />
      </Filters>
      {data && <Coverage report={data} />}
      <Table
        label={t("title")}
        rows={{ ...rows, error, reload }}
        rowKey={(each) => JSON.stringify([each.application, each.user, each.action, each.resource, each.isOutsideNetworks])}
        columns={columns()}
        empty={<Empty title={t(data?.completeSince ? "nobody" : "unknown")} />}
      />
      {showsRoles && data && <Proposals roles={data.proposedRoles} onClose={() => setShowsRoles(false)} />}
    </div>
  );
}

function Coverage({ report: { completeSince, dnsClients = [], enforced, missingMembers, omittedCount, uncheckedMembers } }: { report: Report }) {
  const overDns = [...new Set(dnsClients.flatMap((each) => each.addresses ?? []))];
  return (
    <>
      {missingMembers.length > 0 && <p class="notice">{t("missing", { members: missingMembers.join(", ") })}</p>}
      {uncheckedMembers.length > 0 && <p class="notice">{t("unchecked", { members: uncheckedMembers.join(", ") })}</p>}
      {omittedCount > 0 && <p class="notice">{t("omitted", { number: omittedCount })}</p>}
      {overDns.length > 0 && <p class="notice">{t("dns", { addresses: overDns.slice(0, 5).join(", ") + (overDns.length > 5 ? ", …" : "") })}</p>}
      <p class="muted">
        {completeSince && t("completeSince", { time: fullTime(completeSince) })} {enforced.length > 0 && t("enforced", { names: enforced.join(", ") })}
      </p>
    </>
  );
}

function columns(): Column<Row>[] {
  return [
    {
      name: "application",
      title: t("application"),
      width: "minmax(90px, 1fr)",
      cell: (each) => each.application || <span class="muted">{each.addresses?.[0]}</span>,
      isSortable: true,
    },
    {
      name: "addresses",
      title: t("addresses"),
      width: "minmax(110px, 1fr)",
      cell: ({ addresses = [] }) => <span title={addresses.join(", ")}>{addresses.join(", ")}</span>,
      isOptional: true,
    },
    { name: "user", title: t("user"), width: "minmax(80px, 1fr)", cell: (each) => each.user || <span class="muted">{t("noLogin")}</span> },
    {
      name: "lacks",
      title: t("lacks"),
      width: "minmax(140px, 3fr)",
      cell: (each) => (
        <span title={each.resource}>
          {each.wasRefused && <span class="tag bad">{t("refused")}</span>} {each.isOutsideNetworks && <span class="tag warn">{t("outside")}</span>}{" "}
          {each.action ? <code>{`${each.action} ${each.resource}`}</code> : each.resource}
        </span>
      ),
    },
    { name: "lastSeen", title: t("lastSeen"), width: "120px", cell: (each) => <Time ms={each.lastSeen ?? 0} />, isOptional: true },
  ];
}

function Proposals({ roles, onClose }: { roles: Report["proposedRoles"]; onClose: () => void }) {
  return (
    <Dialog title={t("proposals")} onClose={onClose} actions={<ActionButton text={t("done")} kind="primary" onClick={onClose} />}>
      <p class="notice">{t("proposalsText")}</p>
      {roles.map(({ role, user, isNewUser, permissions, networks }) => (
        <section key={role}>
          <strong>{t(isNewUser ? "forNewUser" : "forUser", { role, user })}</strong>
          {networks.length > 0 && <p>{t("onlyFrom", { networks: networks.join(", ") })}</p>}
          {permissions.map(({ action, resource }) => (
            <div key={action + resource}>
              <code>{`${action} ${resource}`}</code>
            </div>
          ))}
        </section>
      ))}
    </Dialog>
  );
}
