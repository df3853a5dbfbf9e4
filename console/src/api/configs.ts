/** Versions of configurations: read them, and publish them only if nobody else has changed the configuration. */

import { ApiError, api, type Data, type Json } from "./client";
import { type Write, write } from "./writes";

export interface ConfigVersion extends Data<"/nacos/v3/console/cs/config/version"> {
  /** Where the node has it, so that it can be compared and revealed: `current`, `gray:NAME`, `before:ID` or `after:ID`. */
  source?: { key: ConfigKey; name: string };
}

/** What the node does with secrets. `plain` is only for contents that are published again, and never shown. */
export type Secrets = "hide" | "reveal" | "plain";

export function secretsQuery(secrets: Secrets): { secrets?: string } {
  return secrets === "plain" ? {} : { secrets };
}

export const DEFAULT_GROUP = "DEFAULT_GROUP";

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

/** Return the attribute `values` of a write. A content that never was a template has none, so that the node objects to new references. */
export function markTemplate(isOne: boolean, earlier: readonly (ConfigVersion | null)[]): { values?: string } {
  return isOne || earlier.some(isTemplate) ? { values: String(isOne) } : {};
}

/** Return the attributes of `after` that `before` does not have. */
export function changedAttributes(before: ConfigVersion | null, after: ConfigVersion): Record<string, string> {
  const old = before ? attributesOf(before) : {};
  return Object.fromEntries(Object.entries(attributesOf(after)).filter(([name, value]) => value !== (old[name] ?? "")));
}

/** The plan of a rollout, as the user has typed it. */
export interface Plan {
  steps: string;
  pauseSeconds: string;
  tolerancePercent: string;
  checks: Record<string, string>;
}

export function parametersOf({ steps, pauseSeconds, tolerancePercent, checks }: Plan) {
  return { steps, pauseSeconds: Number(pauseSeconds), tolerancePercent: Number(tolerancePercent), ...checks };
}

const APPLY = "/nacos/v3/console/cs/apply";

/** Return the writes of `PublishDialog` for changes that take effect all or nothing. */
export function applying(changes: Json<typeof APPLY> | undefined) {
  return {
    write: changes && write.json(APPLY, changes),
    inSteps: (plan: Plan) => write.json("/nacos/v3/console/change/rollout", { ...changes, plan: parametersOf(plan) }),
  };
}

/**
 * Return the same for one content. `current` is the version to replace, or null. `changed` has only the attributes that
 * the user wants to change. A version with masks instead of its secrets gets no write.
 */
export function publishing(key: ConfigKey, version: ConfigVersion | null | undefined, current: ConfigVersion | null, changed: Record<string, string>) {
  if (!version || version.isHidden) return { write: undefined, inSteps: undefined };
  const attributes: Record<string, string> = { ...changed, ...markTemplate(isTemplate(version), [current]) };
  const wanted = { ...keyOf(key), content: version.content, encryptedDataKey: version.encryptedDataKey };
  const { type = version.type, ...others } = attributes;
  const { inSteps } = applying({ publish: [{ ...wanted, type, attributes: others, revision: current?.revision ?? "" }] });
  const condition = current ? { casMd5: current.md5, revision: current.revision } : { createOnly: true };
  const direct: Write = write.post("/nacos/v3/console/cs/config", { ...wanted, ...attributes, ...condition });
  return { write: direct, inSteps };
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
