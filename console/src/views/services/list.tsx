/** The list of the services of a namespace, over all groups. The node puts those in trouble first. */

import { useState } from "preact/hooks";
import { href, namespace, open, queryValue, setQuery } from "../../address";
import { api, type Data } from "../../api/client";
import { Empty, useData } from "../../components/data";
import { EmptyNamespace } from "../../components/elsewhere";
import { Choice, SearchField } from "../../components/fields";
import { Filters } from "../../components/filters";
import { Icon } from "../../components/icons";
import { useRemoteRows } from "../../components/rows";
import { type Column, Table } from "../../components/table";
import { may } from "../../session";
import { ConditionTag } from "./condition";
import { ServiceForm } from "./form";
import { ServingTag } from "./health";
import { NearestButton } from "./nearest";
import { describeShare, SHARES } from "./share";
import { t } from "./texts";

type Service = Data<"/nacos/v3/console/ns/service/overview">["serviceList"][number];

const REFRESH_SECONDS = 5;

export default function ServiceList() {
  const where = namespace();
  const [isCreating, setIsCreating] = useState(false);
  const [missing, setMissing] = useState("");
  const [name, group, state] = [queryValue("name"), queryValue("group"), queryValue("state")];
  const rows = useRemoteRows<Service>(
    async (page, signal) => {
      const query = {
        namespaceId: where,
        serviceNameParam: name,
        groupNameParam: group,
        onlyAttention: state === "trouble",
        onlyTrouble: state === "unhealthy",
        ignoreEmptyService: state === "used",
        ...page,
      };
      const found = await api.get("/nacos/v3/console/ns/service/overview", query, signal);
      setMissing(found.missingMembers?.join(", ") ?? "");
      return { count: found.count, rows: found.serviceList };
    },
    [where, name, group, state],
    { refreshSeconds: REFRESH_SECONDS },
  );
  const shares = useData((signal) => api.get(SHARES, { namespaceId: where }, signal), [where], { refreshSeconds: REFRESH_SECONDS }).data;
  const filter = (key: string) => (value: string) => setQuery({ [key]: value, at: undefined });
  const create = () => setIsCreating(true);

  return (
    <div class="view">
      <header>
        <h1>{t("services")}</h1>
        <span class="space" />
        <NearestButton scope={{ namespaceId: where, groupName: "", serviceName: "" }} />
        {may("w", "naming") && (
          <button type="button" class="primary" onClick={create}>
            <Icon name="add" />
            {t("newService")}
          </button>
        )}
      </header>
      {missing && <p class="notice">{t("missingMembers", { members: missing })}</p>}
      <Filters count={rows.count}>
        <SearchField label={t("name")} value={name} onSearch={filter("name")} isMain />
        <SearchField label={t("group")} value={group} onSearch={filter("group")} />
        <Choice
          label={t("state")}
          value={state}
          onChange={filter("state")}
          options={[
            { value: "", text: t("allServices") },
            { value: "trouble", text: t("inTrouble") },
            { value: "unhealthy", text: t("notAllServing") },
            { value: "used", text: t("withInstances") },
          ]}
        />
      </Filters>
      <Table
        label={t("services")}
        columns={columns(shares)}
        rows={rows}
        rowKey={(row) => `${row.groupName}\n${row.name}`}
        rowHref={(row) => href("service", { group: row.groupName, name: row.name })}
        empty={
          name || group || state ? (
            <Empty title={t("noMatch")}>
              <button type="button" onClick={() => setQuery({ name: undefined, group: undefined, state: undefined })}>
                {t("resetFilters")}
              </button>
            </Empty>
          ) : (
            <EmptyNamespace kind="naming" title={t("noServices")}>
              {t("noServicesHelp")}
            </EmptyNamespace>
          )
        }
      />
      {isCreating && (
        <ServiceForm
          onClose={() => setIsCreating(false)}
          onSaved={(saved) => open("service", { group: saved.group, name: saved.name })}
        />
      )}
    </div>
  );
}

function columns(shares: Data<typeof SHARES> = []): Column<Service>[] {
  const shareOf = (row: Service) => shares.find((each) => each.groupName === row.groupName && each.serviceName === row.name)?.share;
  const share: Column<Service> = { name: "share", title: t("share"), width: "minmax(120px, 1.5fr)", cell: (row) => shareOf(row) && describeShare(shareOf(row)), isOptional: true };
  return [
    { name: "name", title: t("name"), width: "minmax(130px, 3fr)", cell: (row) => row.name },
    { name: "group", title: t("group"), width: "minmax(90px, 1.5fr)", cell: (row) => row.groupName, isOptional: true },
    {
      name: "health",
      title: t("state"),
      width: "minmax(190px, 1.5fr)",
      cell: (row) => (
        <>
          <ConditionTag state={row.state} /> <ServingTag count={row.ipCount} servingCount={row.servingCount} lostCount={row.lostCount ?? 0} />{" "}
          {row.triggerFlag === "true" && row.healthyInstanceCount > 0 && row.healthyInstanceCount < row.ipCount && (
            <span class="tag warn" title={t("protectedHelp")}>
              {t("protected")}
            </span>
          )}
        </>
      ),
    },
    ...(shares.length ? [share] : []),
    { name: "instances", title: t("instances"), width: "84px", cell: (row) => row.ipCount.toLocaleString(), isRight: true, isOptional: true },
    { name: "clusters", title: t("clusters"), width: "84px", cell: (row) => row.clusterCount, isRight: true, isOptional: true },
  ];
}
