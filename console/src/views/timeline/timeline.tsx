/** What happened to the instances of a service, beside the changes of the configurations that they listen to. */

import { useEffect, useMemo, useState } from "preact/hooks";
import { queryValue, setQuery } from "../../address";
import { api } from "../../api/client";
import { Empty, Show, useData } from "../../components/data";
import { Choice, SearchField } from "../../components/fields";
import { fullTime } from "../../components/time";
import { readsAll } from "../../session";
import type { Instance, ServiceKey } from "../services/types";
import { Chart } from "./chart";
import { useConfigChanges } from "./config_changes";
import { EventList } from "./events";
import { FindingNotice, findLossesAfter, SOON_MS } from "./findings";
import { buildLanes, EVENTS_COUNT_MAX, findStart, isWithin, nameOf, overlaps, selectLanes } from "./lanes";
import { findPeriod, listChoices } from "./period";
import { t } from "./texts";
import type { History } from "./words";

const REFRESH_SECONDS = 10;
const FINDINGS_COUNT_MAX = 3;

interface TimelineProps {
  serviceKey: ServiceKey;
  instances: readonly Instance[];
}

export function Timeline({ serviceKey, instances }: TimelineProps) {
  const load = (signal: AbortSignal) => api.get("/nacos/v3/console/ns/history", { ...serviceKey, limit: EVENTS_COUNT_MAX }, signal);
  const history = useData(load, [], { refreshSeconds: REFRESH_SECONDS });
  useEffect(() => {
    if (!history.isLoading) history.reload();
  }, [instances]);
  return <Show of={history}>{(found) => <Content serviceKey={serviceKey} instances={instances} history={found} />}</Show>;
}

function Content({ serviceKey, instances, history }: TimelineProps & { history: History }) {
  const startMs = findStart(history);
  const [oldestMs] = useState(Math.min(startMs, history.events.at(-1)?.time ?? startMs));
  const configs = useConfigChanges(serviceKey, Math.max(0, oldestMs - SOON_MS));
  const search = queryValue("address");
  const allLanes = useMemo(() => buildLanes(history, instances), [history, instances]);
  const lanes = allLanes.filter((each) => each.name.includes(search.trim()));
  const events = history.events.filter((each) => nameOf(each).includes(search.trim()));
  const changes = configs.data?.changes ?? [];
  const allFindings = findLossesAfter(changes, lanes);
  const period = findPeriod(events.map((each) => each.time), allFindings, startMs);
  const findings = allFindings.filter((each) => overlaps({ fromMs: each.firstMs, untilMs: each.lastMs }, period));
  const shownChanges = changes.filter((each) => overlaps(each, period));
  const shownEvents = events.filter((each) => isWithin(each.time, period));
  const missing = [...new Set([...history.missingMembers, ...(configs.data?.missingMembers ?? [])])];
  const gap = missing.length > 0 && (
    <p class="notice" role="status">
      {t("missingMembers", { members: missing.join(", ") })}
    </p>
  );
  const start = startMs > 0 && <p class="muted">{t("start", { time: fullTime(startMs) })}</p>;
  if (!allLanes.length) {
    return (
      <div class="timeline">
        {gap}
        <Empty title={t("noHistory")}>{start}</Empty>
      </div>
    );
  }
  return (
    <div class="timeline">
      {gap}
      {configs.error && <p class="notice">{t("changesUnknown", { reason: configs.error.message })}</p>}
      {findings.slice(0, FINDINGS_COUNT_MAX).map((each) => (
        <FindingNotice key={each.after.change.changeId} finding={each} />
      ))}
      <div class="filters" role="search">
        <SearchField label={t("address")} value={search} onSearch={(address) => setQuery({ address })} isMain />
        <Choice label={t("period")} value={queryValue("period")} options={listChoices()} onChange={(value) => setQuery({ period: value })} />
      </div>
      <Chart period={period} lanes={selectLanes(lanes, period)} changes={shownChanges} findings={findings} startMs={startMs} />
      {configs.data && <p class="muted">{describeConfigs(configs.data)}</p>}
      <EventList events={shownEvents} changes={shownChanges} />
      {shownEvents.length < events.length && (
        <button type="button" onClick={() => setQuery({ period: "all" })}>
          {t("otherEvents", { count: events.length - shownEvents.length })}
        </button>
      )}
      {start}
    </div>
  );
}

/** Say which changes the axis has, so that an empty lane does not rule out a change. */
function describeConfigs({ configsCount, totalCount, hasMore }: { configsCount: number; totalCount: number; hasMore: boolean }): string {
  return [
    configsCount ? t("listened", { count: configsCount }) : t("noConfigs"),
    totalCount > configsCount && t("moreConfigs", { count: totalCount - configsCount }),
    hasMore && t("olderChanges"),
    !readsAll() && t("onlyReadable"),
  ]
    .filter(Boolean)
    .join(" ");
}
