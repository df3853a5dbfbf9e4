/** What takes the memory for stored data. */

import { api } from "../../api/client";
import { Show, useData } from "../../components/data";
import { formatBytes } from "../../components/numbers";
import { t } from "./texts";

export function Storage() {
  const stored = useData((signal) => api.get("/nacos/v3/console/core/storage", {}, signal), [], { refreshSeconds: 5 });
  return (
    <section class="storage" aria-label={t("room")}>
      <h2>{t("room")}</h2>
      <Show of={stored}>
        {({ limitBytes, configsBytes, historyBytes, otherBytes, retentionDays, writers }) => (
          <dl class="details">
            <dt>{t("roomUsed")}</dt>
            <dd>{t("roomOf", { used: formatBytes(configsBytes + historyBytes + otherBytes), limit: formatBytes(limitBytes) })}</dd>
            <dt>{t("roomConfigs")}</dt>
            <dd>{formatBytes(configsBytes)}</dd>
            <dt>{t("roomOther")}</dt>
            <dd>{formatBytes(otherBytes)}</dd>
            <dt>{t("roomHistory")}</dt>
            <dd>{t("roomKept", { size: formatBytes(historyBytes), days: retentionDays })}</dd>
            <dt>{t("roomWriters")}</dt>
            <dd>{writers.map(({ name, bytes }) => `${name || t("unknown")} ${formatBytes(bytes)}`).join(" · ") || "–"}</dd>
          </dl>
        )}
      </Show>
    </section>
  );
}
