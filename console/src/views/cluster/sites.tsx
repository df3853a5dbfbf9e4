/** The primary and the standby site, and how far the standby is behind. */

import type { ComponentChildren } from "preact";
import type { Data } from "../../api/client";
import { formatNumber } from "../../components/numbers";
import { t } from "./texts";

export type Sites = Data<"/nacos/v3/console/core/cluster/sites">;
type Lag = Sites["lags"][number];

/** A standby is always behind by the delay of the link. */
const LAG_SHOWN_SECONDS = 2;

/** Return what an operator should look at. Without `sites`, the request for them has failed. */
export function problemsOfSites(sites: Sites | undefined, hasTroubles: boolean): string[] {
  if (!sites) return [t("sitesUnknown")];
  if (sites.isPromoting) return [t("promoting")];
  const addresses = sites.lags.filter(isDoubtful).map((each) => each.address);
  return addresses.length && !hasTroubles ? [t("standbyDoubtful", { addresses: addresses.join(", ") })] : [];
}

function isDoubtful({ entries, seconds }: Lag): boolean {
  return entries === null || seconds === null || seconds >= LAG_SHOWN_SECONDS;
}

interface SiteProps {
  name: string;
  sites: Sites | undefined;
  children: ComponentChildren;
}

export function Site({ name, sites, children }: SiteProps) {
  return (
    <section class="site" aria-label={t("site", { name })}>
      <header>
        <h2>{t("site", { name })}</h2>
        {name === sites?.primary && <span class="tag">{t("primary")}</span>}
        {name === sites?.standby && <span class="tag">{t("standby")}</span>}
      </header>
      {children}
    </section>
  );
}

export function StandbyLag({ lag }: { lag: Lag | undefined }) {
  return (
    <>
      <dt>{t("standbyLag")}</dt>
      <dd>
        <span class={!lag || isDoubtful(lag) ? "tag warn" : undefined}>{describeLag(lag)}</span>
      </dd>
    </>
  );
}

function describeLag(lag: Lag | undefined): string {
  if (!lag || lag.seconds === null) return t("unknown");
  const seconds = formatNumber(lag.seconds, 1);
  return lag.entries === null ? t("cutOff", { seconds }) : t("entriesAndSeconds", { count: lag.entries, seconds });
}
