/** What the state of a rollout rests on: one row for each signal. */

import type { ComponentChildren } from "preact";
import type { Data } from "../../api/client";
import { formatDuration, fullTime } from "../../components/time";
import { WithCode } from "../../components/with_code";
import { translateReason } from "./reasons";
import { t } from "./texts";

export type Rollout = Data<"/nacos/v3/console/cs/rollout/list">[number];

const TONES = { "good": "good", "bad": "bad", "unknown": "warn" };
const LABELS = { health: "health", prometheus: "prometheus", url: "url" } as const;
const TROUBLES = ["goneCount", "interruptedCount", "unhealthyCount", "rejectedCount", "failingCount", "behindCount"] as const;

type Row = [name: string, result: ComponentChildren];

export function Evidence({ rollout: { selected, others, evidence, endTime, state } }: { rollout: Rollout }) {
  const { clientsCount, instancesCount, appliedCount, rejectedCount, unheardCount, allowedCount, checks } = evidence;
  // A step begins with all its addresses behind. That is a trouble only if the rollout stops because of it.
  const isDelivering = !endTime && state !== "waiting";
  const warning = (text: string) => <span class="tag warn">{text}</span>;
  const watched = [
    clientsCount && t("clientsCount", { count: clientsCount }),
    instancesCount && t("instancesCount", { count: instancesCount }),
    formatDuration(evidence.seconds),
  ];
  const rows: Row[] = [
    [t("selected"), selected.count > 0 && <Addresses group={selected} isPast={endTime > 0} isDelivering={isDelivering} />],
    [t("others"), others.count > 0 && <Addresses group={others} isPast={endTime > 0} />],
    [t("withoutCanary"), evidence.withoutCanary],
    [t("watched"), selected.count ? watched.filter(Boolean).join(" · ") : warning(t("noClient"))],
    [t("reports"), appliedCount || rejectedCount ? t("reported", { appliedCount, rejectedCount }) : t("none")],
    [t("rejection"), evidence.rejection],
    ...checks.map(({ kind, target, state, ...why }): Row => [
      t(LABELS[kind]),
      <>
        <code>{target}</code>
        <span class={`tag ${TONES[state]}`}>{t(state)}</span>
        <span class="muted">
          <WithCode text={translateReason(why)} />
        </span>
      </>,
    ]),
    [t("checks"), !checks.length && t("none")],
    [t("unheard"), unheardCount > 0 && warning(t("addressesCount", { count: unheardCount }))],
    [t("allowed"), allowedCount > 0 && warning(t("stepsCount", { count: allowedCount }))],
  ];
  return (
    <table class={endTime ? "evidence muted" : "evidence"}>
      <caption>{endTime ? t("pastEvidence", { time: fullTime(endTime) }) : t("evidence")}</caption>
      <tbody>
        {rows.filter(([, result]) => result).map(([name, result]) => (
          <tr key={name}>
            <th scope="row">{name}</th>
            <td>
              <div class="rollout-line">{result}</div>
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function Addresses({ group, isPast, isDelivering = false }: { group: Rollout["selected"]; isPast: boolean; isDelivering?: boolean }) {
  const troubles = TROUBLES.filter((each) => group[each] && !(isDelivering && each === "behindCount"));
  const count = troubles.reduce((rest, each) => rest - group[each], group.count);
  return (
    <>
      {t(isPast ? "wereWell" : "well", { count, all: group.count })}
      {troubles.map((each) => (
        <span key={each} class={each === "behindCount" ? "tag warn" : "tag bad"}>
          {t(each, { count: group[each] })}
        </span>
      ))}
      {isDelivering && group.behindCount > 0 && <span class="muted">{t("delivering")}</span>}
    </>
  );
}
