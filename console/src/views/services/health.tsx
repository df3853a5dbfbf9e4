/** Whether instances get requests. A healthy instance gets none while it is offline, has the weight 0, or is withheld by a share. */

import { api } from "../../api/client";
import { useData } from "../../components/data";
import { t } from "./texts";
import type { Instance, ServiceKey } from "./types";

type State = Pick<Instance, "enabled" | "healthy" | "weight" | "isWithheld">;

export function isServing({ enabled, healthy, weight, isWithheld }: State): boolean {
  return enabled && healthy && weight > 0 && !isWithheld;
}

/** Return how many instances serve. Those of an unreachable site get requests only if no other one serves. */
export function countServing(instances: readonly Instance[]): number {
  const serving = instances.filter(isServing);
  return serving.filter((each) => !(each.site && each.unreachable)).length || serving.length;
}

/** Return a function that tells why the nodes do not check the health of an instance. */
export function useWhyUnchecked({ namespaceId, groupName, serviceName: name }: ServiceKey, instances: readonly Instance[]) {
  const count = instances.filter((each) => !each.ephemeral).length;
  const found = useData(
    async (signal) => {
      const unchecked = count ? await api.get("/nacos/v3/console/ns/unchecked", { namespaceId, name }, signal) : undefined;
      return [...(unchecked?.instances ?? []), ...(unchecked?.mcpEndpoints ?? [])];
    },
    [count],
    { refreshSeconds: 10 },
  );
  return ({ ip, port, clusterName }: Instance) =>
    found.data?.find((each) => each.groupName === groupName && each.ip === ip && each.port === port && each.clusterName === clusterName)?.reason;
}

/** The state of an instance: the first reason why it gets no requests, if there is one. `whyUnchecked` is the node's reason. */
export function StateTag({ instance, whyUnchecked }: { instance: State & Pick<Instance, "metadata" | "unreachable">; whyUnchecked?: string | undefined }) {
  if (instance.unreachable) return <span class="tag warn">{t("unreachable")}</span>;
  if (!instance.enabled) return <span class="tag bad">{t(instance.metadata["preserved.drained"] ? "drained" : "off")}</span>;
  if (!instance.healthy) return <span class="tag bad">{t("unhealthy")}</span>;
  if (instance.isWithheld && instance.weight) return <span class="tag" title={t("withheldHelp")}>{t("withheld")}</span>;
  if (!isServing(instance)) return <span class="tag bad">{t("weightless")}</span>;
  if (whyUnchecked) return <span class="tag warn" title={whyUnchecked}>{t("unchecked")}</span>;
  return <span class="tag good">{t("serving")}</span>;
}

/** How many instances of a service or cluster get requests. Lost ones count although they are no longer listed. */
export function ServingTag({ count: listedCount, servingCount, lostCount = 0 }: { count: number; servingCount: number; lostCount?: number }) {
  const count = Math.max(listedCount, servingCount + lostCount);
  if (!count) return <span class="tag">{t("unused")}</span>;
  const kind = servingCount === count ? "good" : servingCount ? "warn" : "bad";
  return (
    <span class={`tag ${kind}`} title={t("servingHelp")}>
      {t("servingOf", { serving: servingCount, count })}
    </span>
  );
}
