/** The state of a service, as the overview, the list, its own page and the map show it. */

import type { Data } from "../../api/client";
import { write } from "../../api/writes";
import { ActionButton } from "../../components/buttons";
import { may } from "../../session";
import { textsOf } from "../../texts";
import { confirmWrite } from "../publish/dialog";
import type { ServiceKey } from "./types";

export const ATTENTION = "/nacos/v3/console/ns/attention";
export type Troubled = Data<typeof ATTENTION>["services"][number];

const t = textsOf({
  degraded: ["Degraded", "容量下降"],
  dismiss: ["Dismiss", "忽略"],
  dismissText: [
    "The service counts as well for everybody, until another instance fails.",
    "在再有实例故障之前，该服务对所有人都将显示为正常。",
  ],
  dismissTitle: ["Dismiss {name}?", "忽略 {name}？"],
  down: ["Down", "不可用"],
  flapping: ["Flapping", "反复掉线"],
  lost: ["{lost} of {count} {instance|instances} lost", "{count} 个实例中已失去 {lost} 个"],
});

/** A service that is well has no tag. */
export function ConditionTag({ state }: { state: Troubled["state"] | undefined }) {
  return state && state !== "well" ? <span class={state === "down" ? "tag bad" : "tag warn"}>{t(state)}</span> : null;
}

export function describeLoss({ lostCount, expectedCount }: Troubled): string {
  return t("lost", { lost: lostCount, count: expectedCount });
}

export function DismissButton({ service: { namespaceId, groupName, serviceName }, onDone }: { service: ServiceKey; onDone: () => void }) {
  const dismiss = async () => {
    const question = { title: t("dismissTitle", { name: serviceName }), children: t("dismissText"), action: t("dismiss") };
    await confirmWrite({ ...question, namespace: namespaceId, write: write.delete(ATTENTION, { namespaceId, groupName, serviceName }) });
    onDone();
  };
  return may("w", "naming", namespaceId) ? <ActionButton text={t("dismiss")} onClick={dismiss} /> : null;
}
