/** Members of the cluster, and charts of the node that serves this page. */

import { api, type Data } from "../../api/client";
import { write } from "../../api/writes";
import { ActionButton } from "../../components/buttons";
import { Show, useData } from "../../components/data";
import { toast } from "../../components/dialog";
import { formatBytes, formatNumber } from "../../components/numbers";
import { isAdministrator } from "../../session";
import { confirmWrite } from "../publish/dialog";
import { Charts } from "./charts";
import { Encryption, type EncryptionStatus } from "./encryption";
import { problemsOfSites, Site, type Sites, StandbyLag } from "./sites";
import { Storage } from "./storage";
import { t } from "./texts";

type Cluster = Data<"/nacos/v3/console/core/cluster/overview">;
type Member = Cluster["members"][number];

/** The members answer one after the other, so under load the numbers always differ a little. */
const LAG_SHOWN = 100;

export default function ClusterView() {
  const cluster = useData((signal) => api.get("/nacos/v3/console/core/cluster/overview", {}, signal), [], {
    refreshSeconds: 5,
  });
  const encryption = useData((signal) => api.get("/nacos/v3/admin/core/encryption", {}, signal), [], {
    refreshSeconds: 5,
  });
  const encrypted = (!encryption.error && encryption.data?.members) || [];
  const hasSites = Boolean(cluster.data?.members.some((each) => each.site));
  const loadedSites = useData(
    async (signal) => (hasSites ? api.get("/nacos/v3/console/core/cluster/sites", {}, signal) : undefined),
    [hasSites],
    { refreshSeconds: 5 },
  );
  const sites = loadedSites.error ? undefined : loadedSites.data;
  const cardsOf = (found: Cluster, site: string) => (
    <div class="members">
      {found.members
        .filter((each) => each.site === site)
        .map((member) => (
          <MemberCard
            key={member.nodeId}
            member={member}
            cluster={found}
            sites={sites}
            encryption={encrypted.find((each) => each.nodeId === member.nodeId)?.status}
            isAnyEncrypted={encrypted.some((each) => each.status.keys?.length)}
            reload={cluster.reload}
          />
        ))}
    </div>
  );
  return (
    <div class="view cluster" tabIndex={0}>
      <header>
        <h1>{t("title")}</h1>
      </header>
      <Show of={cluster}>
        {(found) => (
          <>
            {(!hasSites || sites || loadedSites.error) && <Summary cluster={found} sites={sites} />}
            {hasSites
              ? siteNamesOf(found, sites).map((name) => (
                  <Site key={name} name={name} sites={sites}>
                    {cardsOf(found, name)}
                  </Site>
                ))
              : cardsOf(found, "")}
            <Storage />
            <Charts address={found.members.find((each) => each.isThis)?.address ?? ""} />
          </>
        )}
      </Show>
    </div>
  );
}

/** Return the names of the sites, the primary first. */
function siteNamesOf({ members }: Cluster, sites: Sites | undefined): string[] {
  const names = [...new Set(members.map((each) => each.site))].sort();
  return names[0] === sites?.standby ? names.reverse() : names;
}

/** Return what an operator should look at, besides the troubles in the header. */
function problemsOf(cluster: Cluster, sites: Sites | undefined): string[] {
  const { members } = cluster;
  const versions = new Set(members.flatMap((each) => each.version ?? []));
  return [
    ...(cluster.isReady || cluster.hasTroubles ? [] : [t("notReady", { reason: cluster.state })]),
    ...(members.some((each) => each.site) ? problemsOfSites(sites, cluster.hasTroubles) : []),
    ...members.filter((each) => each.state === "UP").flatMap(delaysOf),
    ...(versions.size > 1 ? [t("versions")] : []),
  ];
}

function delaysOf({ address, appliedIndex, lag, isConsistent }: Member): string[] {
  if (lag === null) return [t(appliedIndex === null ? "unreported" : "awaitingData", { address })];
  return [
    ...(lag >= LAG_SHOWN ? [t("lagging", { address, count: lag })] : []),
    ...(isConsistent === false ? [t("repairing", { address })] : []),
  ];
}

function Summary({ cluster, sites }: { cluster: Cluster; sites: Sites | undefined }) {
  const problems = problemsOf(cluster, sites);
  if (problems.length) {
    return (
      <div role="status" class="problems">
        {problems.map((each) => (
          <p key={each} class="notice">
            {each}
          </p>
        ))}
      </div>
    );
  }
  if (cluster.hasTroubles) return null;
  const count = cluster.members.length;
  return (
    <p class="muted" role="status">
      {cluster.standsAlone ? t("single") : count === 1 ? t("only") : `${t("well", { count })} ${t("instancesHelp")}`}
    </p>
  );
}

interface CardProps {
  member: Member;
  cluster: Cluster;
  sites: Sites | undefined;
  encryption: EncryptionStatus | undefined;
  isAnyEncrypted: boolean;
  reload: () => void;
}

function MemberCard({ member, cluster, sites, encryption, isAnyEncrypted, reload }: CardProps) {
  const { address } = member;
  const number = (value: number | null) => (value === null ? t("unknown") : formatNumber(value));
  const isOnly = cluster.members.length === 1;
  const isStandby = Boolean(member.site) && member.site === sites?.standby;
  const needsVote = !member.site || member.site === sites?.primary;
  const Heading = member.site ? "h3" : "h2";

  const voters = cluster.members.filter((each) => each.part === "voter");
  const hasMajority = voters.some((each) => each.isLeader) && 2 * voters.filter((each) => each.state === "UP").length > voters.length;

  const lead = async () => {
    const question = { title: t("makeLeaderTitle", { address }), children: t("makeLeaderText"), action: t("makeLeader") };
    const transfer = write.post("/nacos/v3/admin/core/raft/transfer", { member: member.nodeId });
    if (await confirmWrite({ ...question, write: transfer })) toast(t("transferred", { address }));
    reload();
  };
  const remove = async () => {
    const question = { title: t("removeTitle", { address }), children: t("removeText"), action: t("remove"), isDangerous: true, typed: address };
    const removal = write.delete("/nacos/v3/admin/core/cluster/member", { member: member.nodeId });
    if (await confirmWrite({ ...question, write: removal })) toast(t("removed", { address }));
    reload();
  };

  return (
    <section class="member" aria-label={address}>
      <header>
        <Heading>{address}</Heading>
        <span class="space" />
        {member.isLeader && !isOnly && <span class="tag">{t("leader")}</span>}
        {member.part !== "voter" && needsVote && <span class="tag">{t("learner")}</span>}
        <State state={member.state} />
      </header>
      <dl class="details">
        <dt>{t("log")}</dt>
        <dd>
          {number(member.appliedIndex)}
          {(member.lag ?? 0) >= LAG_SHOWN && <span class="tag warn">{t("behind", { count: member.lag ?? 0 })}</span>}
        </dd>
        {isStandby && <StandbyLag lag={sites.lags.find((each) => each.nodeId === member.nodeId)} />}
        {!isOnly && (
          <>
            <dt>{t("term")}</dt>
            <dd>{number(member.term)}</dd>
          </>
        )}
        <dt>{t("instances")}</dt>
        <dd>
          {t("instanceCount", { count: member.instances })}
          {!isOnly && !member.isThis && <Consistency member={member} />}
        </dd>
        <dt>{t("clients")}</dt>
        <dd>{number(member.clients)}</dd>
        <dt>{t("memory")}</dt>
        <dd>{member.memoryBytes === null ? t("unknown") : formatBytes(member.memoryBytes)}</dd>
        <dt>{t("version")}</dt>
        <dd>{member.version ?? t("unknown")}</dd>
        <dt>{t("storedData")}</dt>
        <dd>
          <Encryption status={encryption} isPartial={isAnyEncrypted} />
        </dd>
      </dl>
      {encryption?.problem && <p class="notice">{encryption.problem}</p>}
      {Boolean(member.stalls) && <p class="muted">{t("busy", { count: member.stalls ?? 0 })}</p>}
      {!isOnly && (
        <footer>
          {isAdministrator() && !member.isLeader && member.part === "voter" && member.state === "UP" && (
            <ActionButton text={t("makeLeader")} isDisabled={!hasMajority} onClick={lead} />
          )}
          {isAdministrator() && <ActionButton text={t("remove")} kind="danger" isDisabled={!hasMajority} onClick={remove} />}
          {isAdministrator() && !hasMajority && <small>{t("needsMajority")}</small>}
          {member.isThis && <small>{t("thisNode")}</small>}
        </footer>
      )}
    </section>
  );
}

function State({ state }: { state: string }) {
  if (state === "UP") return <span class="tag good">{t("isUp")}</span>;
  return state === "DOWN" ? <span class="tag bad">{t("isDown")}</span> : <span class="tag warn">{t("isSilent")}</span>;
}

/** How far the instances of a member have arrived at this node. */
function Consistency({ member }: { member: Member }) {
  if (member.missingChanges) return <span class="tag warn">{t("changes", { count: member.missingChanges })}</span>;
  if (!member.instances && member.isConsistent !== false) return null;
  if (member.isConsistent === null) return <span class="muted">{t("unchecked")}</span>;
  return member.isConsistent ? <span class="muted">{t("verified")}</span> : <span class="tag warn">{t("differs")}</span>;
}
