/** The instances of a service: search, switch on and off, remove. It stays smooth with 10,000 of them. */

import { useMemo } from "preact/hooks";
import { address, href, queryValue, setQuery } from "../../address";
import { ActionButton } from "../../components/buttons";
import { Empty } from "../../components/data";
import { toast, toastError } from "../../components/dialog";
import { Choice, SearchField } from "../../components/fields";
import { Filters } from "../../components/filters";
import { useLocalRows } from "../../components/rows";
import { Switch } from "../../components/switch";
import { type Column, type Selection, Table, useSelection } from "../../components/table";
import { may } from "../../session";
import { removeInstances, switchInstances } from "./changes";
import { isServing, StateTag, useWhyUnchecked } from "./health";
import { InstancePanel } from "./instance";
import { metadataLine } from "./metadata";
import type { Weights } from "./share";
import { t } from "./texts";
import { addressOf, type Instance, isRemovable, keyOf, type ServiceKey } from "./types";

/** Return a text by which addresses are in the order of their numbers. */
function placeOf(instance: Instance): string {
  return `${instance.ip.replace(/\d+/g, (number) => number.padStart(3, "0"))} ${String(instance.port).padStart(5, "0")}`;
}

function textOf(instance: Instance): string {
  const pairs = Object.entries(instance.metadata).map(([name, value]) => `${name}=${value}`);
  return [addressOf(instance), instance.clusterName, instance.site ?? "", ...pairs].join("\n").toLowerCase();
}

const STATES: Record<string, (instance: Instance) => boolean> = {
  serving: isServing,
  trouble: (instance) => !isServing(instance) || Boolean(instance.unreachable),
  healthy: (instance) => instance.healthy,
  unhealthy: (instance) => !instance.healthy,
  off: (instance) => !instance.enabled,
};

interface Props {
  serviceKey: ServiceKey;
  instances: readonly Instance[];
  weights: Weights | undefined;
  reload: () => void;
}

export function InstanceTable({ serviceKey, instances, weights, reload }: Props) {
  const [part, state, opened] = [queryValue("search"), queryValue("state"), queryValue("instance")];
  const known = useMemo(
    () =>
      instances
        .map((instance) => ({ instance, place: placeOf(instance), text: textOf(instance) }))
        .sort((a, b) => (a.place < b.place ? -1 : 1)),
    [instances],
  );
  const found = useMemo(() => {
    const wanted = part.trim().toLowerCase();
    const isInState = STATES[state] ?? (() => true);
    return known.filter((each) => each.text.includes(wanted) && isInState(each.instance)).map((each) => each.instance);
  }, [known, part, state]);
  const rows = useLocalRows(found, valueOf, `${part}\n${state}\n`);
  const selection = useSelection<Instance>();
  const whyUnchecked = useWhyUnchecked(serviceKey, instances);
  const registered = new Map(weights?.instances.filter((each) => each.isSet).map((each) => [`${addressOf(each)}/${each.cluster}`, each.registeredWeight]));
  const filter = (name: string) => (value: string) => setQuery({ [name]: value, at: undefined });
  const openedInstance = opened ? instances.find((each) => keyOf(each) === opened) : undefined;
  const mayWrite = may("w", "naming");
  const hasSites = useMemo(() => instances.some((each) => each.site), [instances]);

  const change = async (changed: readonly Instance[], enabled: boolean) => {
    const isDone = await switchInstances(serviceKey, changed, enabled).finally(reload);
    const name = changed.length === 1 ? changed.map(addressOf).join() : t("instanceCount", { count: changed.length });
    if (isDone) toast(t(enabled ? "turnedOn" : "turnedOff", { name, count: changed.length }));
    return isDone;
  };

  return (
    <>
      <Filters count={rows.count}>
        <SearchField label={t("searchInstances")} value={part} onSearch={filter("search")} isMain />
        <Choice
          label={t("state")}
          value={state}
          onChange={filter("state")}
          options={[
            { value: "", text: t("allStates") },
            { value: "serving", text: t("serving") },
            { value: "trouble", text: t("notServing") },
            { value: "healthy", text: t("healthy") },
            { value: "unhealthy", text: t("unhealthy") },
            { value: "off", text: t("off") },
          ]}
        />
      </Filters>
      {mayWrite && <SelectionBar serviceKey={serviceKey} selection={selection} change={change} reload={reload} />}
      <Table
        label={t("instances")}
        columns={columnsOf(
          hasSites,
          whyUnchecked,
          registered,
          mayWrite ? (instance, enabled) => change([instance], enabled).catch(toastError) : undefined,
        )}
        rows={rows}
        rowKey={keyOf}
        rowName={addressOf}
        rowHref={(row) => href("service", { ...Object.fromEntries(address.value.query), instance: keyOf(row) })}
        {...(mayWrite && { selection })}
        empty={
          <Empty title={t(instances.length ? "noMatch" : "noInstances")}>
            {!instances.length && (
              <button type="button" onClick={() => setQuery({ tab: "timeline" })}>
                {t("toTimeline")}
              </button>
            )}
          </Empty>
        }
      />
      {opened && (
        <InstancePanel
          key={opened}
          name={opened}
          serviceKey={serviceKey}
          instance={openedInstance}
          reload={reload}
          onClose={() => setQuery({ instance: undefined })}
        />
      )}
    </>
  );
}

function Weight({ weight, registered }: { weight: number; registered: number | undefined }) {
  if (registered === undefined) return <>{weight}</>;
  return (
    <>
      <span class="tag" title={t("weightSetHelp", { weight: registered })}>
        {t("weightSet")}
      </span>{" "}
      {weight}
    </>
  );
}

function valueOf(instance: Instance, column: string): string | number {
  if (column === "weight") return instance.weight;
  if (column === "site") return instance.site ?? "";
  if (column === "health") return Number(isServing(instance));
  if (column === "enabled") return Number(instance.enabled);
  return column === "cluster" ? instance.clusterName : placeOf(instance);
}

function columnsOf(
  hasSites: boolean,
  whyUnchecked: (instance: Instance) => string | undefined,
  registered: ReadonlyMap<string, number>,
  change?: (instance: Instance, enabled: boolean) => void,
): Column<Instance>[] {
  const site: Column<Instance> = { name: "site", title: t("site"), width: "minmax(60px, 0.7fr)", cell: (row) => row.site, isSortable: true };
  return [
    { name: "address", title: t("address"), width: "minmax(130px, 1.3fr)", cell: addressOf, isSortable: true },
    ...(hasSites ? [site] : []),
    { name: "cluster", title: t("cluster"), width: "minmax(70px, 1fr)", cell: (row) => row.clusterName, isSortable: true, isOptional: true },
    {
      name: "health",
      title: t("state"),
      width: "104px",
      cell: (row) => <StateTag instance={row} whyUnchecked={whyUnchecked(row)} />,
      isSortable: true,
    },
    {
      name: "weight",
      title: t("weight"),
      width: registered.size ? "136px" : "84px",
      cell: (row) => <Weight weight={row.weight} registered={registered.get(keyOf(row))} />,
      isRight: true,
      isSortable: true,
      isOptional: true,
    },
    {
      name: "kind",
      title: t("kind"),
      width: "92px",
      cell: (row) => <span class="muted">{t(!row.ephemeral ? "persistent" : row.metadata["enableClientBeat"] === "true" ? "staying" : "ephemeral")}</span>,
      isOptional: true,
    },
    {
      name: "metadata",
      title: t("metadata"),
      width: "minmax(80px, 2.5fr)",
      cell: (row) => <span class="muted">{metadataLine(row.metadata)}</span>,
      isOptional: true,
    },
    {
      name: "enabled",
      title: t("on"),
      width: "76px",
      cell: (row) => (
        <Switch label={t("switchOn", { name: addressOf(row) })} isOn={row.enabled} onChange={change ? (isOn) => change(row, isOn) : undefined} />
      ),
      isSortable: true,
    },
  ];
}

interface SelectionBarProps {
  serviceKey: ServiceKey;
  selection: Selection<Instance>;
  change: (changed: readonly Instance[], enabled: boolean) => Promise<boolean>;
  reload: () => void;
}

function SelectionBar({ serviceKey, selection, change, reload }: SelectionBarProps) {
  const selected = [...selection.value.values()];
  if (!selected.length) return null;
  const clear = () => (selection.value = new Map());
  const set = (enabled: boolean) => async () => {
    if (await change(selected, enabled)) clear();
  };
  const remove = async () => {
    if (await removeInstances(serviceKey, selected).finally(reload)) clear();
  };
  return (
    <div class="selection-bar" role="status">
      {t("selected", { count: selected.length })}
      <span class="space" />
      <ActionButton text={t("turnOn")} onClick={set(true)} />
      <ActionButton text={t("turnOff")} onClick={set(false)} />
      {selected.every((each) => (selected.length === 1 ? isRemovable(each) : !each.ephemeral)) && (
        <ActionButton text={t("remove")} icon="trash" kind="danger" onClick={remove} />
      )}
      <button type="button" onClick={clear}>
        {t("clear")}
      </button>
    </div>
  );
}
