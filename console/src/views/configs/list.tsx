/** The list of configurations, over one namespace or all. It shows how a list with filters is built. */

import { useState } from "preact/hooks";
import { ALL_NAMESPACES, href, namespace, privateValue, queryValue, setQuery, ticketFor } from "../../address";
import { api, type Data } from "../../api/client";
import { DEFAULT_GROUP, keyOf, keyText } from "../../api/configs";
import { write } from "../../api/writes";
import { ActionButton } from "../../components/buttons";
import { Empty } from "../../components/data";
import { EmptyNamespace } from "../../components/elsewhere";
import { Choice, SearchField } from "../../components/fields";
import { Filters } from "../../components/filters";
import { Icon } from "../../components/icons";
import { currentOrder, useRemoteRows } from "../../components/rows";
import { type Column, type Selection, Table, useSelection } from "../../components/table";
import { Time } from "../../components/time";
import { may } from "../../session";
import { type Troubles, TroubleTags, Unknown, useTroubles } from "../changes/trouble";
import { exportConfigs } from "../transfer/archives";
import { Removal } from "./removal";
import { t } from "./texts";
import { TYPES, typeName } from "./types";

type Config = Data<"/nacos/v3/console/cs/config/search">["pageItems"][number];

const NO_FILTERS = {
  name: undefined,
  group: undefined,
  content: undefined,
  tag: undefined,
  application: undefined,
  type: undefined,
};

export default function ConfigList() {
  const where = namespace();
  const order = currentOrder();
  const filters = {
    dataId: queryValue("name"),
    groupName: queryValue("group"),
    content: privateValue("content"),
    tag: queryValue("tag"),
    appName: queryValue("application"),
    type: queryValue("type"),
  };
  const { dataId: name, groupName: group, appName: application, ...more } = filters;
  const isFiltered = Object.values(filters).some(Boolean);
  const rows = useRemoteRows(
    async (page, signal) => {
      const query = { namespaceId: where, ...filters, ...page, orderBy: order.name, descending: order.isDescending, withViewed: true };
      const found = await api.search("/nacos/v3/console/cs/config/search", query, signal);
      return { count: found.totalCount, rows: found.pageItems };
    },
    [where, filters, order],
  );
  const troubles = useTroubles(where);
  const selection = useSelection<Config>();
  const filter = (name: string) => (value: string) => setQuery({ [name]: value, at: undefined });

  return (
    <div class="view">
      <header>
        <h1>{t("title")}</h1>
        <span class="space" />
        {where !== ALL_NAMESPACES && may("r", "config") && (
          <a class="button" href={href("transfer", { ...more, name, group, application, content: queryValue("content") })}>
            <Icon name="download" />
            {t("export")}
          </a>
        )}
        {may("w", "config") && (
          <a class="button primary" href={href("config")}>
            <Icon name="add" />
            {t("newConfig")}
          </a>
        )}
      </header>
      <Filters count={rows.count}>
        <SearchField label={t("name")} value={filters.dataId} onSearch={filter("name")} isMain />
        <SearchField label={t("group")} value={filters.groupName} onSearch={filter("group")} />
        {may("r", "config") && (
          <SearchField label={t("contentSearch")} value={filters.content} onSearch={(text) => filter("content")(ticketFor(text))} />
        )}
        <SearchField label={t("tag")} value={filters.tag} onSearch={filter("tag")} />
        <SearchField label={t("application")} value={filters.appName} onSearch={filter("application")} />
        <Choice
          label={t("type")}
          value={filters.type}
          onChange={filter("type")}
          options={[
            { value: "", text: t("allTypes") },
            ...Object.entries(TYPES).map(([value, text]) => ({ value, text })),
          ]}
        />
      </Filters>
      {!rows.error && <Unknown error={troubles.error} isPartial={Boolean(troubles.data?.isPartial)} />}
      <SelectionBar selection={selection} onRemoved={() => rows.reload?.()} />
      <Table
        label={t("title")}
        columns={columnsOf(where === ALL_NAMESPACES, troubles.data)}
        rows={rows}
        rowKey={keyText}
        rowName={(row) => row.dataId}
        rowHref={configHref}
        selection={selection}
        empty={
          isFiltered ? (
            <Empty title={t("noMatch")}>
              <button type="button" onClick={() => setQuery(NO_FILTERS)}>
                {t("resetFilters")}
              </button>
            </Empty>
          ) : (
            <EmptyNamespace kind="config" title={t("none")} />
          )
        }
      />
    </div>
  );
}

function configHref(config: Config): string {
  return href("config", { namespace: config.namespaceId, group: config.groupName, name: config.dataId });
}

function columnsOf(hasNamespace: boolean, troubles: Troubles | undefined): Column<Config>[] {
  const hasTrouble = troubles !== undefined && troubles.counts.size + troubles.changes.size > 0;
  // The state shows the gray release of a rollout.
  const countRollouts = (row: Config) => troubles?.changes.get(keyText(row))?.filter((each) => each.rolloutId).length ?? 0;
  const hasDueTime = [...(troubles?.changes.values() ?? [])].flat().some((each) => each.dueTime);
  const stateWidth = hasDueTime ? "minmax(min(250px, 45vw), 3fr)" : "minmax(124px, 3fr)";
  const state = (row: Config) => troubles && <TroubleTags name={row} of={troubles} />;
  return [
    {
      name: "name",
      title: t("name"),
      width: "minmax(130px, 5fr)",
      cell: (row) => (
        <span class="config-name">
          <span>{row.dataId}</span>
          {row.groupName !== DEFAULT_GROUP && <span class="muted own-group">{row.groupName}</span>}
          {row.isTemplate && <span class="tag template">{t("template")}</span>}
          {row.grayCount > countRollouts(row) && (
            <span class="tag warn" title={t("grayTitle", { count: row.grayCount })}>
              {t("gray")}
            </span>
          )}
        </span>
      ),
      isSortable: true,
    },
    ...(hasTrouble ? [{ name: "state", title: t("state"), width: stateWidth, cell: state }] : []),
    {
      name: "description",
      title: t("description"),
      width: hasTrouble ? "minmax(96px, 1fr)" : "minmax(80px, 3fr)",
      cell: (row) => <span class="muted">{row.desc}</span>,
      isOptional: true,
    },
    { name: "group", title: t("group"), width: "minmax(128px, 2fr)", cell: (row) => row.groupName, isSortable: true, isOptional: true },
    ...(hasNamespace
      ? [{ name: "namespace", title: t("namespace"), width: "minmax(84px, 1fr)", cell: (row: Config) => row.namespaceId }]
      : []),
    {
      name: "type",
      title: t("type"),
      width: "96px",
      cell: (row) => <span class="tag">{typeName(row.type)}</span>,
      isSortable: true,
      isOptional: true,
    },
    {
      name: "time",
      title: t("changed"),
      width: "104px",
      cell: (row) => <Time ms={row.modifyTime} />,
      isSortable: true,
      isOptional: hasNamespace || hasTrouble,
    },
    {
      name: "user",
      title: t("author"),
      width: "minmax(70px, 130px)",
      cell: (row) => row.createUser,
      isSortable: true,
      isOptional: true,
    },
  ];
}

function SelectionBar({ selection, onRemoved }: { selection: Selection<Config>; onRemoved: () => void }) {
  const [isRemoving, setIsRemoving] = useState(false);
  const count = selection.value.size;
  if (!count) return null;
  const ids = [...selection.value.values()].map((each) => each.id);
  const clear = () => (selection.value = new Map());
  const keys = [...selection.value.values()].map((each) => ({ ...keyOf(each), time: each.modifyTime }));
  const close = () => {
    setIsRemoving(false);
    onRemoved(); // a failure may have come after the first removals
  };
  const removal = write.delete("/nacos/v3/console/cs/config/batchDelete", { ids: ids.join() });
  return (
    <div class="selection-bar" role="status">
      {t("selected", { count })}
      <span class="space" />
      {may("r", "config") && (
        <ActionButton text={t("export")} icon="download" onClick={() => exportConfigs({ ids: ids.join() })} />
      )}
      {may("w", "config") && <ActionButton text={t("remove")} icon="trash" kind="danger" onClick={() => setIsRemoving(true)} />}
      <button type="button" onClick={clear}>
        {t("clear")}
      </button>
      {isRemoving && <Removal keys={keys} write={removal} onDone={() => (close(), clear())} onClose={close} />}
    </div>
  );
}
