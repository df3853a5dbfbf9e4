/** What the state of a rollout rests on, as rows of a description list. */

import { Fragment } from "preact";
import type { Data } from "../../api/client";
import { WithCode } from "../../components/with_code";
import { translateReason } from "./reasons";
import { t } from "./texts";

const TONES = { "good": "good", "bad": "bad", "unknown": "warn" };
const LABELS = { health: "health", prometheus: "prometheus", url: "url" } as const;

export function Evidence({ of }: { of: Data<"/nacos/v3/console/cs/rollout/list">[number]["evidence"] }) {
  return (
    <>
      {of.rejection && (
        <>
          <dt>{t("rejection")}</dt>
          <dd>{of.rejection}</dd>
        </>
      )}
      {of.checks.map(({ kind, target, state, reason }) => (
        <Fragment key={kind}>
          <dt>{t(LABELS[kind])}</dt>
          <dd class="rollout-line">
            <code>{target}</code>
            <span class={`tag ${TONES[state]}`}>{t(state)}</span>
            <span class="muted">
              <WithCode text={translateReason(reason)} />
            </span>
          </dd>
        </Fragment>
      ))}
      <dt>{t("evidence")}</dt>
      <dd>{translateReason(of.summary)}</dd>
    </>
  );
}
