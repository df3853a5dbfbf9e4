/** The first page: what needs attention in all namespaces that the user may read, and the latest changes. */

import type { ComponentChildren } from "preact";
import { ALL_NAMESPACES, href } from "../../address";
import { keyText } from "../../api/configs";
import { type Loaded, Loading, titleOf } from "../../components/data";
import { Icon } from "../../components/icons";
import { may, readsAll, session } from "../../session";
import { useClusterTroubles } from "../../shell/troubles";
import { useLosses } from "../changes/losses";
import { ChangeRows } from "../changes/rows";
import { isFailure } from "../timeline/words";
import { Connect } from "./connect";
import { Lines, LoginLine, RejectionLine, RequestLine, RolloutLine, ServiceLine, ShareLine, StaleLine, TroubleLine, UncheckedLine, ViolationLine, WarningLine } from "./lines";
import { useChanges, useEndedLogins, useIsUnused, useKeys, useRejections, useRequests, useServices, useUncheckedInstances, useViolations } from "./parts";
import { t } from "./texts";

interface Part {
  name: "cluster" | "shares" | "services" | "instances" | "losses" | "rejections" | "violations" | "endpoints" | "clients" | "warnings" | "waiting";
  sources: readonly Loaded<unknown>[];
  lines: readonly ComponentChildren[];
  /** Why lines may be missing, apart from failed requests. */
  gap?: string | false | undefined;
}

export default function Overview() {
  const troubles = useClusterTroubles();
  const services = useServices();
  const unchecked = useUncheckedInstances();
  const rejections = useRejections();
  const violations = useViolations();
  const requests = useRequests();
  const changes = useChanges();
  const logins = useEndedLogins();
  const latest = useKeys(changes.data?.latest ?? []);
  const findLosses = useLosses(latest);
  const isUnused = useIsUnused();
  const parts: Part[] = [
    {
      name: "cluster",
      sources: [troubles],
      lines: troubles.data?.map((each) => <TroubleLine key={each.text} trouble={each} />) ?? [],
    },
    {
      name: "services",
      sources: [services],
      lines: services.data?.services.map((each) => <ServiceLine service={each} reload={services.reload} />) ?? [],
      gap: services.data && (describeSilent(services.data.missingMembers) || describeRest(services.data.totalCount, services.data.services)),
    },
    { name: "shares", sources: [], lines: services.data?.unmetShares?.map((each) => <ShareLine unmet={each} />) ?? [] },
    {
      name: "losses",
      sources: [],
      lines: services.data?.smallLosses?.map((each) => <ServiceLine service={each} reload={services.reload} />) ?? [],
    },
    {
      name: "instances",
      sources: [unchecked],
      lines: unchecked.data?.instances.map((each) => <UncheckedLine instance={each} />) ?? [],
      gap: unchecked.data && unchecked.data.instances.length > 0 && t("uncheckedRemedy"),
    },
    {
      name: "rejections",
      sources: [rejections],
      lines: rejections.data?.rejected.map((each) => <RejectionLine key={keyText(each)} config={each} />) ?? [],
      gap: describeRejectionsGap(rejections.data),
    },
    {
      name: "violations",
      sources: [violations],
      lines: violations.data?.items.map((each) => <ViolationLine key={`${each.item} ${each.text}`} violation={each} />) ?? [],
      gap: violations.data?.isComplete === false && t("stillChecking"),
    },
    {
      name: "clients",
      sources: [logins],
      lines: [
        ...(logins.data?.clients?.filter((each) => each.isActive).map((each) => <LoginLine login={each} />) ?? []),
        ...(rejections.data?.staleClients?.map((each) => <StaleLine client={each} />) ?? []),
      ],
      gap: describeSilent(rejections.data?.uncheckedMembers ?? []) || logins.data?.unknown?.join("; "),
    },
    {
      name: "endpoints",
      sources: [],
      lines: unchecked.data?.mcpEndpoints?.map((each) => <UncheckedLine instance={each} />) ?? [],
      gap: Boolean(unchecked.data?.mcpEndpoints?.length) && t("endpointsRemedy"),
    },
    { name: "warnings", sources: [], lines: rejections.data?.warned.map((each) => <WarningLine config={each} />) ?? [] },
    {
      name: "waiting",
      sources: [requests, changes],
      lines: [
        ...(changes.data?.rollouts.map((each) => <RolloutLine key={each.changeId} change={each} />) ?? []),
        ...(requests.data?.pageItems.map((each) => <RequestLine key={each.changeId} request={each} />) ?? []),
      ],
      gap: changes.data?.lacksOpenOnes ? t("tooMany") : requests.data && describeRest(requests.data.totalCount, requests.data.pageItems),
    },
  ];
  const shown = parts.filter((each) => each.lines.length || each.gap);
  const failed = parts.filter((part) => part.sources.some((each) => each.error));
  const hasFailure = latest.some((each) => findLosses(each).found.some(({ losses }) => losses.some(isFailure)));
  const isChecking = latest.some((each) => findLosses(each).isPending) || parts.some((part) => part.sources.some((each) => each.data === undefined && !each.error));
  return (
    <div class="view overview">
      <header>
        <h1>{t("title")}</h1>
        <span class="muted">{t(readsAll() ? "everywhere" : "whereReadable")}</span>
      </header>
      <Unchecked parts={failed} />
      {shown.map((each) => (
        <Section key={each.name} part={each} />
      ))}
      {isChecking && <Loading />}
      {!isChecking && !shown.length && !failed.length && (hasFailure ? <p class="notice">{t("failedLately")}</p> : <AllWell />)}
      {isUnused && !services.data?.totalCount && <Connect />}
      {changes.data && may("v", "config", ALL_NAMESPACES) && (
        <section aria-label={t("latest")}>
          <header>
            <h2>{t("latest")}</h2>
            <a href={href("changes", { namespace: ALL_NAMESPACES })}>{t("allChanges")}</a>
          </header>
          {latest.length ? <ChangeRows changes={latest} findLosses={findLosses} /> : <p class="muted">{t("noChanges")}</p>}
        </section>
      )}
    </div>
  );
}

function describeSilent(members: readonly string[]): string | false {
  return members.length > 0 && t("missingMembers", { members: members.join(", ") });
}

function describeRest(totalCount: number, listed: readonly unknown[]): string | false {
  return totalCount > listed.length && t("rest", { count: totalCount - listed.length });
}

function describeRejectionsGap(found: ReturnType<typeof useRejections>["data"]): string | false | undefined {
  return found?.silentMemberCount ? t("silentMembers", { count: found.silentMemberCount }) : found?.isCut && t("tooMany");
}

/** One notice for all failed requests: they usually have one reason. */
function Unchecked({ parts }: { parts: readonly Part[] }) {
  const error = parts.flatMap((each) => each.sources).find((each) => each.error)?.error;
  if (!error) return null;
  return (
    <div class="notice bad" role="alert">
      <strong>{t("unchecked", { parts: parts.map((each) => t(each.name)).join(" · ") })}</strong>
      <span>{`${titleOf(error)}: ${error.message}`}</span>
    </div>
  );
}

function Section({ part }: { part: Part }) {
  const { gap } = part;
  return (
    <section aria-label={t(part.name)}>
      <header>
        <h2>{t(part.name)}</h2>
        {part.lines.length > 0 && <span class="tag">{part.lines.length}</span>}
      </header>
      {gap && (
        <p class="notice" role="status">
          {gap}
        </p>
      )}
      <Lines>{part.lines}</Lines>
    </section>
  );
}

/** It claims only what the rights of the user could show. */
function AllWell() {
  const namespaces = session.value?.namespaces ?? [];
  if (!readsAll() && !namespaces.length) return <p class="notice">{t("noRights")}</p>;
  const isViewer = namespaces.some((each) => each.config.includes("v"));
  return (
    <p class={isViewer ? "all-well" : "all-well good"} role="status">
      <Icon name="check" />
      {t(readsAll() ? "allWell" : isViewer ? "wellForViewer" : "wellForUser")}
    </p>
  );
}
