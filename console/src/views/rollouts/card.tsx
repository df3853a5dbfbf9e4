/** The card that shows a rollout on the page of its change. */

import { useEffect } from "preact/hooks";
import { href } from "../../address";
import { api } from "../../api/client";
import { keyOf } from "../../api/configs";
import { write } from "../../api/writes";
import { ActionButton } from "../../components/buttons";
import { Show, useData } from "../../components/data";
import { formatDuration } from "../../components/time";
import { WithCode } from "../../components/with_code";
import { may } from "../../session";
import { type Details, namesOf } from "../changes/changes";
import { State } from "../changes/tags";
import { abortRollout, confirmWrite, writeAtOnce } from "../publish/dialog";
import { Evidence, type Rollout } from "./evidence";
import { translateReason } from "./reasons";
import { t } from "./texts";

const TONES = { "running": "", "finished": "good", "paused": "warn", "waiting": "warn", "aborted": "warn", "taken-back": "bad" };

interface Props extends Pick<Details, "change" | "returned"> {
  reload: () => void;
}

export function RolloutCard({ change, returned = null, reload }: Props) {
  const load = (signal: AbortSignal) => api.get("/nacos/v3/console/cs/rollout/list", { namespaceId: "*" }, signal);
  const found = useData(load, [change.state], change.isOpen ? { refreshSeconds: 1 } : {});
  const rollout = found.data?.find((each) => each.id === change.rolloutId);
  useEffect(() => void (change.isOpen && rollout && reload()), [rollout?.state, rollout?.step]);
  return <Show of={found}>{() => rollout && <Card rollout={rollout} change={change} returned={returned} reload={reload} />}</Show>;
}

/** The clients as they are now, after a rollout that has ended without effect. */
function Returned({ count, grayCount = 0, lackingCount, lacking, silentMemberCount }: NonNullable<Details["returned"]>) {
  const addresses = lacking.join(", ") + (lackingCount > lacking.length ? " …" : "");
  return (
    <p class="rollout-line">
      <strong>{count ? t("returned", { returned: count - lackingCount - grayCount, count }) : t("noListener")}</strong>
      {grayCount > 0 && <span class="tag warn">{t("grayCount", { count: grayCount })}</span>}
      {lackingCount > 0 && <span class="notice">{t("lacking", { addresses })}</span>}
      {silentMemberCount > 0 && <span class="tag warn">{t("silentCount", { count: silentMemberCount })}</span>}
    </p>
  );
}

function Card({ rollout, change, returned, reload }: Props & { rollout: Rollout }) {
  const name = namesOf(change);
  const { state, step, namespaceId, configsCount, valuesCount } = rollout;
  const reason = translateReason(rollout);
  const tone = TONES[state];
  const isActive = !rollout.endTime;
  const seconds = Math.ceil((rollout.dueTime - Date.now()) / 1000);
  const one = { group: rollout.groupName, name: rollout.dataId };
  const clients = href(configsCount > 1 ? "delivery" : "receivers", { namespace: namespaceId, ...(configsCount <= 1 && one) });
  const question = (action: "pause" | "continue") => ({
    title: t(state === "waiting" ? "allowTitle" : action, { name }),
    namespace: namespaceId,
    write: write.post(`/nacos/v3/console/cs/rollout/${action}`, { ...keyOf(rollout), id: rollout.id }),
  });
  const allow = () => confirmWrite({ ...question("continue"), children: reason, action: t("allow"), isDangerous: true });
  const send = (action: "pause" | "continue") => (state === "waiting" ? allow() : writeAtOnce(question(action))).then(reload);
  return (
    <article class="rollout" aria-label={name}>
      <div class="rollout-line">
        <h2>{t("title")}</h2>
        <span role="status">
          <State change={change} showsDone />
        </span>
        <span class="space" />
        <span class="muted">
          {t("configsCount", { count: configsCount })}
          {valuesCount > 0 && ` · ${t("valuesCount", { count: valuesCount })}`}
        </span>
      </div>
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
      {returned && <Returned {...returned} />}
      <Evidence rollout={rollout} />
      <div class="rollout-line">
        <a href={clients}>{t("receivers")}</a>
        {state === "running" && seconds > 0 && <span class="muted">{t("remaining", { time: formatDuration(seconds) })}</span>}
        <span class="space" />
        {isActive && may("w", "config", namespaceId) && (
          <>
            {state === "running" ? (
              <ActionButton text={t("pause")} onClick={() => send("pause")} />
            ) : (
              <ActionButton text={t("continue")} kind="primary" onClick={() => send("continue")} />
            )}
            <ActionButton text={t("abort")} onClick={() => abortRollout(change.changeId, namespaceId).then(reload)} />
          </>
        )}
      </div>
    </article>
  );
}
