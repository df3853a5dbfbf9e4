/** The trouble of configurations: clients that reject one or are behind, and changes that are not finished. */

import { href } from "../../address";
import { api, type Data } from "../../api/client";
import { type ConfigKey, keyOf, keyText } from "../../api/configs";
import { type Loaded, useData } from "../../components/data";
import { may } from "../../session";
import { Rejections } from "../delivery/rejections";
import { ROLLOUT } from "../gray/rules";
import { CHANGE, type Change, hrefOf, keyOfItem, loadChanges } from "./changes";
import { State } from "./tags";
import { t } from "./texts";

const DELIVERY = "/nacos/v3/console/cs/config/delivery";
const REFRESH_SECONDS = 10;
/** The list of changes has only the first items of each. This number of open changes is loaded with all items. */
const COMPLETED_COUNT_MAX = 20;

type Delivery = Data<typeof DELIVERY>;

/** Return the change that made the version which clients reject or lack. */
export async function findCause(key: ConfigKey, delivery: Delivery, signal: AbortSignal): Promise<Change | undefined> {
  const rejecting = [...delivery.clients.filter((each) => each.state === "rejected"), ...delivery.otherRejections];
  const [troubled] = [...rejecting, ...delivery.clients.filter((each) => each.state === "behind")];
  if (!troubled) return undefined;
  const { changes } = await loadChanges({ ...keyOf(key), clients: true }, 1, signal);
  const { grayName } = troubled;
  if (!grayName) return changes.find(({ clients }) => clients?.rejectedCount || clients?.behindCount);
  const release = (each: Change) => each.state === "done" && each.items.some((it) => it.grayName === grayName);
  return changes.find((each) => (grayName === ROLLOUT ? each.isOpen && each.rolloutId : release(each)));
}

async function loadTrouble(key: ConfigKey, signal: AbortSignal) {
  const [{ changes }, delivery] = await Promise.all([
    loadChanges({ ...key, open: true }, 1, signal),
    may("r", "config") ? api.get(DELIVERY, key, signal) : undefined,
  ]);
  return { changes, delivery, cause: delivery && (await findCause(key, delivery, signal)) };
}

/** The notices on the pages of one configuration. */
export function Trouble({ name }: { name: ConfigKey }) {
  const found = useData((signal) => loadTrouble(name, signal), [keyText(name)], { refreshSeconds: REFRESH_SECONDS });
  const { changes = [], delivery, cause } = found.data ?? {};
  const behindCount = delivery?.clients.filter((each) => each.state === "behind").length;
  const isRejected = delivery?.otherRejections.length || delivery?.clients.some((each) => each.state === "rejected");
  const origin = cause && <ChangeLine change={cause} label={t("cause")} />;
  return (
    <>
      <Unknown error={found.error} isPartial={Boolean(delivery?.silentMemberCount)} />
      {delivery && <Rejections delivery={delivery}>{origin}</Rejections>}
      {Boolean(behindCount) && (
        <div class="notice trouble">
          <a href={href("receivers", { group: name.groupName, name: name.dataId })}>{t("areBehind", { count: behindCount ?? 0 })}</a>
          {!isRejected && origin}
        </div>
      )}
      {changes.length > 0 && (
        <div class="notice trouble">
          {changes.map((each) => (
            <ChangeLine key={each.changeId} change={each} label={t("unfinished")} />
          ))}
        </div>
      )}
    </>
  );
}

function ChangeLine({ change, label }: { change: Change; label: string }) {
  return (
    <p class="change-line">
      {label} <a href={hrefOf(change)}>{change.changeId}</a> {[change.user, change.message].map((each) => each && `· ${each} `)}
      <State change={change} />
    </p>
  );
}

/** Say that trouble may be missing, so that its absence does not pass for health. */
export function Unknown({ error, isPartial }: { error: Error | undefined; isPartial: boolean }) {
  if (error || isPartial) return <p class="notice">{error ? t("troubleUnknown", { reason: error.message }) : t("troublePartial")}</p>;
  return may("r", "config") ? null : <p class="muted">{t("troubleHidden")}</p>;
}

export interface Troubles {
  /** By `keyText`. */
  counts: ReadonlyMap<string, { rejectedCount: number; behindCount: number }>;
  changes: ReadonlyMap<string, readonly Change[]>;
  isPartial: boolean;
}

async function loadTroubles(namespaceId: string, signal: AbortSignal): Promise<Troubles> {
  const [open, { items, totalCount, silentMemberCount }] = await Promise.all([
    loadChanges({ namespaceId, open: true }, 4, signal),
    api.get(`${DELIVERY}/list`, { namespaceId, behind: true }, signal),
  ]);
  const isCut = (each: Change) => each.items.length < each.itemsCount || each.filled.length < each.filledCount;
  const completed = open.changes.filter(isCut).slice(0, COMPLETED_COUNT_MAX);
  const complete = async (each: Change) => (completed.includes(each) ? (await api.get(CHANGE, { id: each.changeId }, signal)).change : each);
  const all = await Promise.all(open.changes.map(complete));
  const changes = new Map<string, Change[]>();
  for (const change of all) {
    const configs = [...change.items, ...change.filled].filter((each) => each.type === "config");
    for (const key of new Set(configs.map(keyOfItem).map(keyText))) changes.set(key, [...(changes.get(key) ?? []), change]);
  }
  const isPartial = open.hasMore || all.some(isCut) || silentMemberCount > 0 || totalCount > items.length;
  return { counts: new Map(items.map((each) => [keyText(each), each])), changes, isPartial };
}

/** Load the trouble of all configurations of a namespace, or of all. */
export function useTroubles(namespaceId: string): Loaded<Troubles> {
  return useData((signal) => loadTroubles(namespaceId, signal), [namespaceId], { refreshSeconds: REFRESH_SECONDS });
}

/** The trouble of one row of the list, the worst first. Each tag opens its change. */
export function TroubleTags({ name, of }: { name: ConfigKey; of: Troubles }) {
  const { rejectedCount = 0, behindCount = 0 } = of.counts.get(keyText(name)) ?? {};
  const cause = href("cause", { namespace: name.namespaceId, group: name.groupName, name: name.dataId });
  return (
    <span class="trouble-tags">
      {rejectedCount > 0 && (
        <a class="tag bad" href={cause}>
          {t("rejectedCount", { count: rejectedCount })}
        </a>
      )}
      {behindCount > 0 && (
        <a class="tag warn" href={cause}>
          {t("behindCount", { count: behindCount })}
        </a>
      )}
      {of.changes.get(keyText(name))?.map((each) => (
        <a key={each.changeId} href={hrefOf(each)} title={each.changeId}>
          <State change={each} />
        </a>
      ))}
    </span>
  );
}
