/** Versions of configurations: read them, and publish them only if nobody else has changed the configuration. */

import { ApiError, api, type Data } from "./client";
import { t } from "./texts";

export interface ConfigVersion extends Data<"/nacos/v3/console/cs/config/version"> {
  /** Where the node has it, so that it can be compared and revealed: `current`, `gray:NAME`, `before:ID` or `after:ID`. */
  source?: { key: ConfigKey; name: string };
}

/** What the node does with secrets. `plain` is only for contents that are published again, and never shown. */
export type Secrets = "hide" | "reveal" | "plain";

export function secretsQuery(secrets: Secrets): { secrets?: string } {
  return secrets === "plain" ? {} : { secrets };
}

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
export async function currentVersion(key: ConfigKey, secrets: Secrets, signal?: AbortSignal): Promise<ConfigVersion | null> {
  try {
    const found = await api.get("/nacos/v3/console/cs/config/version", { ...keyOf(key), ...secretsQuery(secrets) }, signal);
    return { ...found, source: { key: keyOf(key), name: "current" } };
  } catch (error) {
    if (error instanceof ApiError && error.isMissing) return null;
    throw error;
  }
}

/** Return the type and the attributes of a version by the names of their parameters. */
export function attributesOf(version: ConfigVersion): Record<string, string> {
  return { type: version.type, ...version.attributes };
}

/** Return whether the node fills in values before clients get this version. */
export function isTemplate(version: ConfigVersion | null | undefined): boolean {
  return Boolean(version?.attributes.values);
}

/** Return the attributes of `after` that `before` does not have. */
export function changedAttributes(before: ConfigVersion | null, after: ConfigVersion): Record<string, string> {
  const old = before ? attributesOf(before) : {};
  return Object.fromEntries(Object.entries(attributesOf(after)).filter(([name, value]) => value !== (old[name] ?? "")));
}

/**
 * Publish a content. `md5` is that of the version to replace; without one the configuration must not exist. Raises an
 * `ApiError` with `isConflict` or code 410 if someone else was faster.
 *
 * The md5 does not cover attributes, so pass only those that the user wants to change. The others keep their values.
 * Whether the content is a template is always sent, because it decides what the content means.
 */
export async function publishContent(
  key: ConfigKey,
  version: ConfigVersion,
  md5: string,
  attributes: Record<string, string> = {},
): Promise<void> {
  const { content, encryptedDataKey, isHidden } = version;
  if (isHidden) throw new Error(t("isHidden")); // it has masks instead of its secrets
  const condition = md5 ? { casMd5: md5 } : { createOnly: true };
  const values = String(isTemplate(version));
  await api.post("/nacos/v3/console/cs/config", { ...keyOf(key), content, encryptedDataKey, values, ...attributes, ...condition });
}

/** Return whether two versions have the same content and attributes. */
export function isSameVersion(a: ConfigVersion | null, b: ConfigVersion | null): boolean {
  if (!a || !b) return a === b;
  const hasSameSecrets = !(a.isHidden || b.isHidden) || a.revision === b.revision;
  const hasSameContent = a.content === b.content && a.encryptedDataKey === b.encryptedDataKey && hasSameSecrets;
  return hasSameContent && !Object.keys(changedAttributes(a, b)).length;
}

/** Return the namespaces of some configurations. */
export function namespacesOf(keys: readonly ConfigKey[]): string[] {
  return [...new Set(keys.map((each) => each.namespaceId))];
}

const EXISTS = 410;

/** Return whether a publication failed because someone else has changed or created the configuration. */
export function isChangedByOthers(error: unknown): boolean {
  return error instanceof ApiError && (error.isConflict || error.code === EXISTS);
}
