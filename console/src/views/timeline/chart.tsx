/** Instances and changes on one axis. The list of events below it has the same facts for screen readers. */

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { formatNumber } from "../../components/numbers";
import type { TimedChange } from "./config_changes";
import { type Finding, formatDelay, nameConfigs } from "./findings";
import { countHealthy, isWithin, type Lane, overlaps, type Period } from "./lanes";
import { findMarks } from "./period";
import { t } from "./texts";
import { describeKind, describeReason, formatMoment, isFailure } from "./words";

const FIRST_LANES_COUNT = 10;
const MORE_LANES_COUNT = 100;
/** More configurations share one lane. */
const CONFIG_LANES_COUNT_MAX = 4;
const LEGEND = ["healthy", "unhealthy", "offline", "unknown", "failure", "change"] as const;

interface ChartProps {
  period: Period;
  lanes: readonly Lane[];
  changes: readonly TimedChange[];
  findings: readonly Finding[];
  /** Events before this time may be missing. */
  startMs: number;
}

/** Return the place of a time on the axis, in percent. */
function locate(timeMs: number, { fromMs, untilMs }: Period): number {
  return 100 * Math.min(1, Math.max(0, (timeMs - fromMs) / (untilMs - fromMs)));
}

function place(period: Period, fromMs: number, untilMs?: number) {
  const left = locate(fromMs, period);
  return { left: `${left}%`, ...(untilMs !== undefined && { width: `${locate(untilMs, period) - left}%` }) };
}

export function Chart({ period, lanes, changes, findings, startMs }: ChartProps) {
  const [shownCount, setShownCount] = useState(FIRST_LANES_COUNT);
  const restCount = lanes.length - shownCount;
  const names = [...new Set(changes.map(nameConfigs))].sort();
  const [latest] = findings;
  return (
    <figure class="timeline-chart">
      <div class="rows" role="img" aria-label={t("chart", { from: formatMoment(period.fromMs), until: formatMoment(period.untilMs) })}>
        <Row name="" kind="axis">
          {findMarks(period).map(({ timeMs, text }) => (
            <small key={timeMs} style={place(period, timeMs, Infinity)}>
              <span>{text}</span>
            </small>
          ))}
        </Row>
        {names.length > CONFIG_LANES_COUNT_MAX ? (
          <ChangesRow name={t("configs")} changes={changes} period={period} />
        ) : (
          names.map((name) => <ChangesRow key={name} name={name} changes={changes.filter((each) => nameConfigs(each) === name)} period={period} />)
        )}
        <CountRow lanes={lanes} period={period} startMs={startMs} />
        {lanes.slice(0, shownCount).map((lane) => (
          <InstanceRow key={lane.name} lane={lane} period={period} />
        ))}
        <div class="across">
          {findings.map((each) => (
            <i key={each.after.change.changeId} class="delay" style={place(period, each.after.fromMs, each.firstMs)} />
          ))}
          {changes
            .filter((each) => isWithin(each.fromMs, period))
            .map((each) => (
              <i key={each.change.changeId} class={findings.some(({ after }) => after === each) ? "rule strong" : "rule"} style={place(period, each.fromMs)} />
            ))}
          {latest && <DelayLabel finding={latest} period={period} />}
        </div>
      </div>
      <figcaption>
        {restCount > 0 && (
          <button type="button" onClick={() => setShownCount(shownCount + MORE_LANES_COUNT)}>
            {t("moreInstances", { count: restCount })}
          </button>
        )}
        <span class="keys" aria-hidden="true">
          {LEGEND.map((each) => (
            <small key={each}>
              <i class={`is-${each}`} />
              {t(each)}
            </small>
          ))}
        </span>
      </figcaption>
    </figure>
  );
}

/** It stands after the delay, or before it near the end of the axis. */
function DelayLabel({ finding, period }: { finding: Finding; period: Period }) {
  const isAtEnd = locate(finding.firstMs, period) > 70 && locate(finding.after.fromMs, period) > 30;
  return (
    <b class={isAtEnd ? "at-end" : undefined} style={place(period, isAtEnd ? finding.after.fromMs : finding.firstMs)}>
      {t("later", { delay: formatDelay(finding, finding.firstMs) })}
    </b>
  );
}

function Row({ name, kind, children }: { name: string; kind: string; children: ComponentChildren }) {
  return (
    <div class={`lane ${kind}`}>
      <span title={name}>{name}</span>
      <div>{children}</div>
    </div>
  );
}

function ChangesRow({ name, changes, period }: { name: string; changes: readonly TimedChange[]; period: Period }) {
  return (
    <Row name={name} kind="of-config">
      {changes.map(({ change, fromMs, untilMs }) => {
        const title = [formatMoment(fromMs), change.changeId, change.user, change.message].filter(Boolean).join(" · ");
        return [
          untilMs > fromMs && <i class="rollout-span" style={place(period, fromMs, untilMs)} title={title} />,
          isWithin(fromMs, period) && <i class="is-change" style={place(period, fromMs)} title={title} />,
        ];
      })}
    </Row>
  );
}

/** The number of healthy instances shows the whole service, however many lanes are hidden. */
function CountRow({ lanes, period, startMs }: Pick<ChartProps, "lanes" | "period" | "startMs">) {
  const counts = countHealthy(lanes, period);
  const highest = Math.max(...counts.map(([, count]) => count));
  const steps = counts.map(([timeMs, count]) => `H${locate(timeMs, period)}V${100 - (100 * count) / (highest || 1)}`).join("");
  return (
    <Row name={t("healthyCount", { count: formatNumber(highest) })} kind="of-count">
      {startMs > period.fromMs && <i class="is-unknown" style={place(period, 0, startMs)} />}
      <svg viewBox="0 0 100 100" preserveAspectRatio="none">
        <path d={`M0 100${steps}H100V100Z`} />
      </svg>
    </Row>
  );
}

function InstanceRow({ lane, period }: { lane: Lane; period: Period }) {
  return (
    <Row name={lane.name} kind="of-instance">
      {lane.phases
        .filter((each) => overlaps(each, period))
        .map(({ state, fromMs, untilMs }) => (
          <i class={`phase is-${state}`} style={place(period, fromMs, untilMs)} />
        ))}
      {lane.events.map((event) => (
        <i
          class={isFailure(event) ? "is-failure" : "is-event"}
          style={place(period, event.time)}
          title={[formatMoment(event.time), describeKind(event.kind), describeReason(event.reason, event.detail)].join(" · ")}
        />
      ))}
    </Row>
  );
}
