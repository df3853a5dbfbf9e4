/** A service between some of its callers and callees. The boxes are lists of links, so the keyboard reaches them. */

import { useId, useMemo } from "preact/hooks";
import { href } from "../../address";
import type { Data } from "../../api/client";
import { namespaceName, readsAll } from "../../session";
import { ConditionTag } from "../services/condition";
import type { ServiceKey } from "../services/types";
import { formatMoment } from "../timeline/words";
import { arrange, type Box, type Sizes } from "./layout";
import { t } from "./texts";

export type Neighbour = Data<"/nacos/v3/console/ns/callers">["callers"][number];

interface GraphProps {
  centre: ServiceKey;
  state: Neighbour["state"] | undefined;
  callers: readonly Neighbour[];
  callees: readonly Neighbour[];
  sizes: Sizes;
}

export function ServiceGraph({ centre, state, callers, callees, sizes }: GraphProps) {
  const id = useId();
  const places = useMemo(() => arrange(callers.length, callees.length, sizes), [callers.length, callees.length, ...Object.values(sizes)]);
  const sides = [
    { label: t("callers"), rows: callers, places: places.callers },
    { label: t("callees"), rows: callees, places: places.callees },
  ].filter((each) => each.rows.length);
  return (
    <div class="graph" style={{ width: `${places.width}px`, height: `${places.height}px` }}>
      <svg aria-hidden="true">
        <marker id={id} markerWidth="7" markerHeight="8" refY="4" markerUnits="userSpaceOnUse">
          <path d="M0 0 7 4 0 8Z" />
        </marker>
        {sides.map((side) =>
          side.rows.map((row, index) => (
            <path class={row.subscribersCount ? "edge" : "edge past"} d={side.places[index]?.path} marker-end={`url(#${id})`} />
          )),
        )}
      </svg>
      <div class="box centre" data-state={state} style={inPixels(places.centre)} title={centre.serviceName}>
        <b>
          {centre.serviceName} {state && <ConditionTag state={state} />}
        </b>
      </div>
      {sides.map((side) => (
        <ul key={side.label} aria-label={side.label}>
          {side.rows.map((row, index) => (
            <li key={JSON.stringify([row.kind, row.namespaceId, row.groupName, row.name])} style={inPixels(side.places[index]?.box)}>
              <NeighbourBox row={row} centre={centre} />
            </li>
          ))}
        </ul>
      ))}
    </div>
  );
}

function inPixels(box: Box | undefined) {
  return Object.fromEntries(Object.entries(box ?? {}).map(([name, value]) => [name, `${value}px`]));
}

function linkOf({ kind, name, namespaceId, groupName, serviceName }: Neighbour): string | undefined {
  if (kind === "service") return href("service", { namespace: namespaceId ?? "", group: groupName ?? "", name: serviceName ?? "", tab: "map" });
  return readsAll() ? href("clients", { search: name }) : undefined;
}

function NeighbourBox({ row, centre }: { row: Neighbour; centre: ServiceKey }) {
  const { kind, namespaceId, groupName, subscribersCount, lastSeenTime } = row;
  const name = row.serviceName || row.name;
  const link = linkOf(row);
  const origin =
    kind === "service"
      ? [namespaceId !== centre.namespaceId && namespaceName(namespaceId ?? ""), groupName !== centre.groupName && groupName]
      : [t(kind === "application" ? "application" : "address")];
  const facts = origin.filter(Boolean).map((each) => ` · ${each}`).join("");
  const props = { class: subscribersCount ? "box" : "box past", title: name + facts, "data-state": row.state };
  const content = (
    <>
      <b>{name}</b>{" "}
      <small>
        <ConditionTag state={row.state} />{" "}
        {subscribersCount ? t("subscribers", { count: subscribersCount }) : [t("lastSeen"), formatMoment(lastSeenTime)]}
        {facts}
      </small>
    </>
  );
  return link ? <a {...props} href={link}>{content}</a> : <div {...props}>{content}</div>;
}
