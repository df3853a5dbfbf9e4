/** The page that starts a rollout, and the card that shows one on the page of its change. */

import { ALL_NAMESPACES, href, namespace, queryValue, redirect } from "../../address";
import { api, type Data } from "../../api/client";
import { keyOf } from "../../api/configs";
import { ActionButton } from "../../components/buttons";
import { confirm } from "../../components/dialog";
import { Time } from "../../components/time";
import { WithCode } from "../../components/with_code";
import { may } from "../../session";
import Moved from "../changes/moved";
import { Evidence } from "./evidence";
import { translateReason } from "./reasons";
import { NewRollout } from "./start";
import { t } from "./texts";
import "./rollouts.css";

type Rollout = Data<"/nacos/v3/console/cs/rollout/list">[number];

const TONES = { "running": "", "finished": "good", "paused": "warn", "waiting": "warn", "aborted": "warn", "taken-back": "bad" };
const TROUBLES = ["goneCount", "interruptedCount", "unhealthyCount", "rejectedCount", "failingCount", "behindCount"] as const;

export default function Rollouts() {
  const namespaceId = namespace();
  if (!queryValue("new") || namespaceId === ALL_NAMESPACES) return <Moved />;
  return (
    <div class="view">
      <header>
        <h1>{t("new")}</h1>
      </header>
      <p class="muted">{t("explanation")}</p>
      <NewRollout key={namespaceId} onEnd={() => redirect("changes", { show: "rollouts" })} />
    </div>
  );
}

export function Card({ rollout, reload }: { rollout: Rollout; reload: () => void }) {
  const { state, step, evidence, dataId: name, namespaceId } = rollout;
  const reason = translateReason(rollout.reason);
  const tone = state === "finished" && evidence.allowedCount ? "warn" : TONES[state];
  const isActive = !rollout.endTime;
  const seconds = Math.ceil((rollout.dueTime - Date.now()) / 1000);
  const send = async (action: "pause" | "continue" | "abort") => {
    const question = { namespace: namespaceId, isDangerous: true };
    if (action === "abort") {
      if (!(await confirm({ ...question, title: t("abortTitle", { name }), text: t("abortText"), action: t("abort") }))) return;
    } else if (action === "continue" && state === "waiting") {
      if (!(await confirm({ ...question, title: t("allowTitle", { name }), text: reason, action: t("allow") }))) return;
    }
    await api.post(`/nacos/v3/console/cs/rollout/${action}`, { ...keyOf(rollout), id: rollout.id });
    reload();
  };
  return (
    <article class="rollout" aria-label={`${name} ${rollout.id}`}>
      <div class="rollout-line">
        <h2>{name}</h2>
        <span class="muted">{rollout.groupName}</span>
        <span class={`tag ${tone}`} role="status">
          {t(state)}
        </span>
        <span class="space" />
        <span class="muted">
          #{rollout.id} {rollout.user} <Time ms={rollout.startTime} />
        </span>
      </div>
      {rollout.message && <p>{rollout.message}</p>}
      <ol class="rollout-steps" aria-label={t("steps")}>
        {rollout.steps.map((percent, index) => {
          const isCurrent = index + 1 === step && state !== "finished";
          return (
            <li key={percent} class={isCurrent ? tone : index < step ? "passed" : ""} aria-current={isCurrent ? "step" : undefined}>
              {percent} %
            </li>
          );
        })}
      </ol>
      {reason && (
        <p class={state === "finished" ? "muted" : `notice ${tone}`}>
          <span>
            <WithCode text={reason} />
          </span>
        </p>
      )}
      <dl class="details">
        <Addresses label={t("selected")} group={rollout.selected} />
        <Addresses label={t("others")} group={rollout.others} />
        <Evidence of={evidence} />
      </dl>
      <div class="rollout-line">
        <a href={href("receivers", { namespace: namespaceId, group: rollout.groupName, name })}>{t("receivers")}</a>
        {state === "running" && seconds > 0 && <span class="muted">{t("remaining", { seconds })}</span>}
        <span class="space" />
        {isActive && may("w", "config", namespaceId) && (
          <>
            {state === "running" ? (
              <ActionButton text={t("pause")} onClick={() => send("pause")} />
            ) : (
              <ActionButton text={t("continue")} kind="primary" onClick={() => send("continue")} />
            )}
            <ActionButton text={t("abort")} onClick={() => send("abort")} />
          </>
        )}
      </div>
    </article>
  );
}

function Addresses({ label, group }: { label: string; group: Rollout["selected"] }) {
  if (!group.count) return null;
  const troubles = TROUBLES.filter((each) => group[each]);
  const count = troubles.reduce((rest, each) => rest - group[each], group.count);
  return (
    <>
      <dt>{label}</dt>
      <dd class="rollout-line">
        {t("well", { count, all: group.count })}
        {troubles.map((each) => (
          <span key={each} class={each === "behindCount" ? "tag warn" : "tag bad"}>
            {t(each, { count: group[each] })}
          </span>
        ))}
      </dd>
    </>
  );
}
