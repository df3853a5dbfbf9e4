/** The warning of all dialogs that change formal versions: the clients of gray releases do not get the change. */

import { api, type Data } from "../../api/client";
import { type ConfigKey, keyOf, keyText, namespacesOf } from "../../api/configs";
import { toApiError } from "../../components/data";
import { describeRelease, loadReleases, type Release } from "./rules";
import { t } from "./texts";
import "./releases.css";

interface Running {
  release: Release;
  /** Undefined: not all clients are known. */
  clients: { count: number; all: number } | undefined;
}

export interface GrayReleases {
  running: readonly Running[];
  /** Whether the change concerns several configurations. */
  isBatch: boolean;
  /** Why the releases are not known. */
  failure?: string;
}

/** Clients are counted for this number of configurations: each count is a question to all members. */
const COUNTED_MAX = 20;

async function listReleases(keys: readonly ConfigKey[]): Promise<Release[]> {
  const [first] = keys;
  if (first && keys.length === 1) {
    return (await loadReleases(first, "hide")).map((each) => each.release);
  }
  const wanted = new Set(keys.map(keyText));
  const found = namespacesOf(keys).map((namespaceId) => api.get("/nacos/v3/console/cs/config/gray/all", { namespaceId }));
  return (await Promise.all(found)).flat().filter((each) => wanted.has(keyText(each)));
}

/** Return the gray releases of configurations with their clients. A failure is part of the result. */
export async function findGrayReleases(keys: readonly ConfigKey[]): Promise<GrayReleases> {
  const isBatch = keys.length > 1;
  let releases: Release[];
  try {
    releases = await listReleases(keys);
  } catch (error) {
    return { running: [], isBatch, failure: toApiError(error).message };
  }
  const deliveries = new Map<string, Promise<Data<"/nacos/v3/console/cs/config/delivery"> | undefined>>();
  const running = releases.map(async (release) => {
    if (!deliveries.has(keyText(release)) && deliveries.size < COUNTED_MAX) {
      const asked = api.get("/nacos/v3/console/cs/config/delivery", keyOf(release));
      deliveries.set(keyText(release), asked.catch(() => undefined)); // the warning then has no numbers
    }
    const delivery = await deliveries.get(keyText(release));
    if (!delivery?.clients.length || delivery.silentMemberCount) return { release, clients: undefined };
    const count = delivery.clients.filter((each) => each.grayName === release.grayName).length;
    return { release, clients: { count, all: delivery.clients.length } };
  });
  return { running: await Promise.all(running), isBatch };
}

/** Return whether a release has started since the user saw `shown`. */
export function hasNewRelease(shown: GrayReleases, found: GrayReleases): boolean {
  const names = new Set(shown.running.map(({ release }) => release.grayName));
  return found.running.some(({ release }) => !names.has(release.grayName));
}

/** A change whose running gray releases the node has named. */
export interface Hidden extends ConfigKey {
  releases: readonly string[];
  /** The releases end with it. */
  isRemoval?: boolean;
}

/** Say the same as `GrayNotice`, for releases that the node has named. */
export function HiddenNotice({ changes }: { changes: readonly Hidden[] }) {
  const lines = new Map(changes.flatMap((each) => each.releases.map((name) => [`${keyText(each)}\n${name}`, { ...each, name }] as const)));
  if (!lines.size) return null;
  return (
    <div class="notice" role="alert">
      <ul class="gray-notice" tabIndex={0}>
        {[...lines].map(([key, { namespaceId: namespace, groupName: group, dataId, name, isRemoval }]) => (
          <li key={key}>
            {namespace} / {group} / {dataId}: <strong>{t(isRemoval ? "someLoseIt" : "someMissIt", { name })}</strong>
          </li>
        ))}
      </ul>
    </div>
  );
}

/** Say which clients will not get a change. With `isRemoval`, say that their release ends. */
export function GrayNotice({ of, isRemoval = false }: { of: GrayReleases; isRemoval?: boolean }) {
  if (of.failure !== undefined) {
    return (
      <p class="notice" role="alert">
        {t("unknownReleases", { reason: of.failure })}
      </p>
    );
  }
  if (!of.running.length) return null;
  return (
    <div class="notice" role="alert">
      <ul class="gray-notice" tabIndex={0}>
        {of.running.map(({ release, clients }) => {
          const values = { name: release.grayName, ...clients };
          const [counted, uncounted] = isRemoval ? (["loseIt", "someLoseIt"] as const) : (["missIt", "someMissIt"] as const);
          return (
            <li key={`${keyText(release)}\n${release.grayName}`}>
              {of.isBatch && `${release.namespaceId} / ${release.groupName} / ${release.dataId}: `}
              <strong>{t(clients?.count ? counted : uncounted, values)}</strong> ({describeRelease(release)})
            </li>
          );
        })}
      </ul>
    </div>
  );
}
