/** The last hour of the node that serves this page. */

import { api } from "../../api/client";
import { Show, useData } from "../../components/data";
import { formatBytes, formatNumber } from "../../components/numbers";
import { Chart } from "./chart";
import { t } from "./texts";

const perSecond = (value: number) => `${formatNumber(value, value < 10 ? 1 : 0)}/s`;
const milliseconds = (value: number) => `${formatNumber(value, value < 10 ? 1 : 0)} ms`;
const percent = (value: number) => `${formatNumber(value * 100, value < 0.1 ? 1 : 0)} %`;

export function Charts({ address }: { address: string }) {
  const samples = useData((signal) => api.get("/nacos/v3/console/core/cluster/samples", {}, signal), [], {
    refreshSeconds: 10,
  });
  return (
    <section class="charts" aria-label={t("charts", { address })}>
      <h2>{t("charts", { address })}</h2>
      <Show of={samples}>
        {(found) =>
          found.length ? (
            <div class="chart-grid">
              <Chart
                title={t("requests")}
                samples={found}
                format={perSecond}
                lines={[
                  { name: t("grpc"), value: (each) => each.grpcRequests },
                  { name: t("http"), value: (each) => each.httpRequests },
                ]}
              />
              <Chart
                title={t("latency")}
                samples={found}
                format={milliseconds}
                lines={[
                  { name: t("writes"), value: (each) => each.writeMs },
                  { name: t("pushes"), value: (each) => each.pushMs },
                  { name: t("delay"), value: (each) => each.delayMs },
                ]}
              />
              <Chart
                title={t("pushes")}
                samples={found}
                format={perSecond}
                lines={[
                  { name: t("pushed"), value: (each) => each.pushes },
                  { name: t("failedPushes"), value: (each) => each.failedPushes },
                ]}
              />
              <Chart
                title={t("clients")}
                samples={found}
                format={formatNumber}
                lines={[{ name: t("clients"), value: (each) => each.connections }]}
              />
              <Chart
                title={t("memory")}
                samples={found}
                format={formatBytes}
                unit={1024 ** 2}
                lines={[{ name: t("memory"), value: (each) => each.memoryBytes }]}
              />
              <Chart
                title={t("cpu")}
                samples={found}
                format={percent}
                lines={[{ name: t("cpu"), value: (each) => each.processors }]}
              />
            </div>
          ) : (
            <p class="muted">{t("collecting")}</p>
          )
        }
      </Show>
    </section>
  );
}
