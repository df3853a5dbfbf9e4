/** Who subscribes to a service, and to which services it subscribes. Long sides are shown in pages. */

import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { queryValue, setQuery } from "../../address";
import { api, type Data } from "../../api/client";
import { Show, useData } from "../../components/data";
import { Choice, SearchField } from "../../components/fields";
import { IconButton } from "../../components/icon_button";
import { fullTime } from "../../components/time";
import type { ServiceKey } from "../services/types";
import { type Neighbour, ServiceGraph } from "./graph";
import { t } from "./texts";

const CALLERS = "/nacos/v3/console/ns/callers";
const REFRESH_SECONDS = 10;
const PAGE_SIZE = 7;
/** Three columns need this width. Below it, callers and callees get a graph each. */
const WIDE_PX = 640;

export default function ServiceMap({ serviceKey }: { serviceKey: ServiceKey }) {
  const found = useData((signal) => api.get(CALLERS, serviceKey, signal), [], { refreshSeconds: REFRESH_SECONDS });
  const box = useRef<HTMLElement>(null);
  const [width, setWidth] = useState(0);
  useLayoutEffect(() => {
    // The link that has led here is gone, and the keyboard would start at the menu again.
    if (document.activeElement === document.body) box.current?.focus({ preventScroll: true });
    const observer = new ResizeObserver(() => setWidth(box.current?.clientWidth ?? 0));
    if (box.current) observer.observe(box.current);
    return () => observer.disconnect();
  }, []);
  return (
    <section class="service-map" ref={box} tabIndex={-1} aria-label={t("map")}>
      <Show of={found}>{(data) => width > 0 && <Content centre={serviceKey} found={data} width={width} />}</Show>
    </section>
  );
}

/** Return the rows of one side that pass the filters, and its current page. */
function selectSide(name: "callers" | "callees", all: readonly Neighbour[], totalCount: number) {
  const [search, show] = [queryValue("filter").trim().toLowerCase(), queryValue("show")];
  const rows = all.filter((each) => each.name.toLowerCase().includes(search) && show !== (each.subscribersCount ? "past" : "current"));
  const lastPage = Math.max(0, Math.ceil(rows.length / PAGE_SIZE) - 1);
  const page = Math.min(lastPage, Math.max(0, Number.parseInt(queryValue(name)) || 0));
  return { name, all, totalCount, matchCount: rows.length, page, lastPage, shown: rows.slice(page * PAGE_SIZE, (page + 1) * PAGE_SIZE) };
}

type Side = ReturnType<typeof selectSide>;

function Content({ centre, found, width }: { centre: ServiceKey; found: Data<typeof CALLERS>; width: number }) {
  const { missingMembers, hiddenCount, lastReadTime, completeSince } = found;
  const callers = selectSide("callers", found.callers, found.callersCount);
  const callees = selectSide("callees", found.callees, found.calleesCount);
  const narrowBy = (name: string) => (value: string) => setQuery({ [name]: value, callers: undefined, callees: undefined });
  const hasFilters = callers.lastPage > 0 || callees.lastPage > 0 || queryValue("filter") || queryValue("show");
  const choices = [
    { value: "", text: t("all") },
    { value: "current", text: t("onlyCurrent") },
    { value: "past", text: t("onlyPast") },
  ];
  const wide = { neighbourWidth: 0.27 * width, centreWidth: 0.2 * width, gap: 0.13 * width };
  const narrow = { neighbourWidth: 0.6 * width, centreWidth: 0.26 * width, gap: 0.14 * width };
  return (
    <>
      {missingMembers.length > 0 && (
        <p class="notice" role="status">
          {t("missingMembers", { members: missingMembers.join(", ") })}
        </p>
      )}
      {hiddenCount > 0 && <p class="notice">{t("hidden", { count: hiddenCount })}</p>}
      <p class="muted">{t("notACall")}</p>
      {lastReadTime ? <p>{t("lastRead", { time: fullTime(lastReadTime) })}</p> : null}
      {hasFilters && (
        <div class="filters" role="search">
          <SearchField label={t("name")} value={queryValue("filter")} onSearch={narrowBy("filter")} isMain />
          <Choice label={t("show")} value={queryValue("show")} options={choices} onChange={narrowBy("show")} />
        </div>
      )}
      {width >= WIDE_PX ? (
        <>
          <div class="side-heads">
            <SideHead side={callers} />
            <SideHead side={callees} />
          </div>
          <div style={{ marginLeft: callers.shown.length ? 0 : `${wide.neighbourWidth + wide.gap}px` }}>
            <ServiceGraph centre={centre} state={found.state} callers={callers.shown} callees={callees.shown} sizes={wide} />
          </div>
        </>
      ) : (
        <>
          <SideHead side={callers} />
          {callers.shown.length > 0 && <ServiceGraph centre={centre} state={found.state} callers={callers.shown} callees={[]} sizes={narrow} />}
          <SideHead side={callees} />
          {callees.shown.length > 0 && <ServiceGraph centre={centre} state={found.state} callers={[]} callees={callees.shown} sizes={narrow} />}
        </>
      )}
      <p class="muted">
        {t("legend")} {completeSince > 0 && t("start", { time: fullTime(completeSince) })} {!lastReadTime && t("neverRead")}
      </p>
    </>
  );
}

function SideHead({ side }: { side: Side }) {
  const { name, all, totalCount, matchCount, page, lastPage, shown } = side;
  const pastCount = all.filter((each) => !each.subscribersCount).length;
  const first = page * PAGE_SIZE + 1;
  const counts = [
    all.length ? t("currentCount", { count: all.length - pastCount }) : t("none"),
    pastCount > 0 && t("pastCount", { count: pastCount }),
    totalCount > all.length && t("restCount", { count: totalCount - all.length }),
    all.length > 0 && !matchCount && t("noMatch"),
  ];
  const turn = (step: number) => () => setQuery({ [name]: (page + step + lastPage + 1) % (lastPage + 1) || undefined });
  return (
    <header class="side-head">
      <div>
        <h2>{t(name)}</h2>
        <small>{counts.filter(Boolean).join(" · ")}</small>
      </div>
      {lastPage > 0 && (
        <span class="pager">
          <IconButton icon="back" label={t("previous", { side: t(name) })} onClick={turn(-1)} />
          <small aria-live="polite">{t("range", { first, last: first + shown.length - 1, count: matchCount })}</small>
          <IconButton icon="forward" label={t("next", { side: t(name) })} onClick={turn(1)} />
        </span>
      )}
    </header>
  );
}
