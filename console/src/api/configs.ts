/** Versions of configurations: read them, and publish them only if nobody else has changed the configuration. */

import { ApiError, api, type Data } from "./client";

export type ConfigVersion = Data<"/nacos/v3/console/cs/config/version">;

export interface ConfigKey {
  namespaceId: string;
  groupName: string;
  dataId: string;
}

/** Return the key without further attributes. */
export function keyOf({ namespaceId, groupName, dataId }: ConfigKey): ConfigKey {
  return { namespaceId, groupName, dataId };
}

export function keyText({ namespaceId, groupName, dataId }: ConfigKey): string {
  return `${namespaceId}\n${groupName}\n${dataId}`;
}

/** Return the current version; null if the configuration does not exist. */
export async function currentVersion(key: ConfigKey, signal?: AbortSignal): Promise<ConfigVersion | null> {
  try {
    return await api.get("/nacos/v3/console/cs/config/version", keyOf(key), signal);
  } catch (error) {
    if (error instanceof ApiError && error.isMissing) return null;
    throw error;
  }
}

/**
 * Publish a version with all its attributes. `md5` is that of the version to replace; without one the configuration must
 * not exist. Raises an `ApiError` with `isConflict` or code 410 if someone else was faster.
 */
export async function publishVersion(key: ConfigKey, version: ConfigVersion, md5: string): Promise<void> {
  const { content, type, encryptedDataKey, attributes } = version;
  const condition = md5 ? { casMd5: md5 } : { createOnly: true };
  const form = { ...keyOf(key), content, type, encryptedDataKey, ...attributes, ...condition };
  await api.post("/nacos/v3/console/cs/config", form);
}

const EXISTS = 410;

/** Return whether a publication failed because someone else has changed or created the configuration. */
export function isChangedByOthers(error: unknown): boolean {
  return error instanceof ApiError && (error.isConflict || error.code === EXISTS);
}

export interface Publication {
  key: ConfigKey;
  version: ConfigVersion;
  /** MD5 of the version to replace; empty if the configuration must not exist. */
  md5: string;
}

export interface Refusal {
  key: ConfigKey;
  /** Undefined: someone else has changed the configuration. */
  reason: string | undefined;
}

const AT_ONCE_COUNT = 4;

/** Do something with many configurations. Return those that were refused, with the reasons. */
export async function forEachConfig<Item extends { key: ConfigKey }>(
  items: readonly Item[],
  act: (item: Item) => Promise<void>,
): Promise<Refusal[]> {
  const refused: Refusal[] = [];
  const rest = items.values();
  const work = async () => {
    for (const item of rest) {
      try {
        await act(item);
      } catch (error) {
        const reason = isChangedByOthers(error) ? undefined : error instanceof Error ? error.message : String(error);
        refused.push({ key: item.key, reason });
      }
    }
  };
  await Promise.all(Array.from({ length: AT_ONCE_COUNT }, work));
  return refused;
}
