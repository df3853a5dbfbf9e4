import { t } from "./texts";

/** The health of the instances of a service. */
export function HealthTag({ count, healthyCount }: { count: number; healthyCount: number }) {
  if (!count) return <span class="tag">{t("unused")}</span>;
  if (healthyCount === count) return <span class="tag good">{t("healthy")}</span>;
  if (!healthyCount) return <span class="tag bad">{t("allUnhealthy")}</span>;
  return <span class="tag warn">{t("someUnhealthy", { count: count - healthyCount })}</span>;
}
