/** Says who registered an instance, and why and until when it is listed. */

import { href } from "../../address";
import { api, type Data } from "../../api/client";
import { Show, useData } from "../../components/data";
import { Time } from "../../components/time";
import { readsAll } from "../../session";
import { language } from "../../texts";
import { t } from "./texts";
import { type Instance, nameOf, type ServiceKey } from "./types";

type Registration = Data<"/nacos/v3/console/ns/instance/registrations">[number];

const REFRESH_SECONDS = 2;

export function Reasons({ serviceKey, instance }: { serviceKey: ServiceKey; instance: Instance }) {
  const name = nameOf(serviceKey, instance);
  const registrations = useData(
    (signal) => api.get("/nacos/v3/console/ns/instance/registrations", name, signal),
    Object.values(name),
    { refreshSeconds: REFRESH_SECONDS },
  );
  return (
    <section class="reasons" aria-label={t("why")}>
      <h3>{t("why")}</h3>
      <Show of={registrations}>
        {(found) => (
          <>
            {!found.length && <p>{t("gone")}</p>}
            {found.map((each) => (
              <Reason key={`${each.nodeId}\n${each.clientId}`} of={each} />
            ))}
          </>
        )}
      </Show>
    </section>
  );
}

function Reason({ of }: { of: Registration }) {
  const about = [of.appName === "unknown" ? "" : of.appName, of.version].filter(Boolean).join(" · ");
  const isClientKnown = of.kind === "connection" && of.heardMsAgo !== null;
  return (
    <>
      <p class={of.state === "present" ? undefined : "notice"}>{explain(of)}</p>
      <dl class="details">
        {of.clientAddress && (
          <>
            <dt>{t("client")}</dt>
            <dd>
              {isClientKnown && readsAll() ? (
                <a href={href("client", { id: of.clientId })}>{of.clientAddress}</a>
              ) : (
                of.clientAddress
              )}
              {about && <span class="muted"> {about}</span>}
            </dd>
          </>
        )}
        {of.registeredTime !== null && (
          <>
            <dt>{t("registered")}</dt>
            <dd>
              <Time ms={of.registeredTime} />
            </dd>
          </>
        )}
        {of.kind === "connection" && of.heardMsAgo !== null && (
          <>
            <dt>{t("heard")}</dt>
            <dd>{distance(-of.heardMsAgo)}</dd>
          </>
        )}
        {of.nodeId && (
          <>
            <dt>{t("member")}</dt>
            <dd>{of.nodeAddress || of.nodeId}</dd>
          </>
        )}
      </dl>
    </>
  );
}

function explain(of: Registration): string {
  const removed = of.removedInMs === null ? "" : distance(Math.max(0, of.removedInMs));
  const heard = of.heardMsAgo === null ? "" : distance(-of.heardMsAgo);
  if (of.state === "replaced") return t("whyReplaced");
  if (of.state === "stale") return t("whyStale");
  if (of.departure === "site unreachable") return t("whySite", { removed });
  if (of.state === "departed") {
    const reason = of.departure === "superseded" ? t("restarted") : of.departure === "down" ? t("failed") : t("left");
    return removed ? t("whyDeparted", { reason, removed }) : t("whyDepartedBeats", { reason });
  }
  if (of.state === "adopted") return removed ? t("whyAdopted", { removed }) : t("whyAdoptedForever");
  if (of.kind === "persistent") return t("whyPersistent");
  if (of.kind === "process") return t("whyProcess");
  if (of.kind === "connection") return t("whyConnection");
  if (!heard) return t("whyElsewhere");
  if (!removed) return t("whyForever", { heard });
  if (of.unhealthyInMs !== null && of.unhealthyInMs <= 0) return t("whyLate", { heard, removed });
  return t("whyBeats", { heard, unhealthy: distance(of.unhealthyInMs ?? 0), removed });
}

/** Return a time relative to now, such as "in 12 seconds". */
function distance(ms: number): string {
  const seconds = Math.round(ms / 1000);
  const format = new Intl.RelativeTimeFormat(language.value, { numeric: "always" });
  if (Math.abs(seconds) < 120) return format.format(seconds, "second");
  return Math.abs(seconds) < 7200
    ? format.format(Math.round(seconds / 60), "minute")
    : format.format(Math.round(seconds / 3600), "hour");
}
