/** Versions of configurations: read them, and publish them only if nobody else has changed the configuration. */

import { ApiError, api, type Data, type Json } from "./client";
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

/** The parameters of a write that give its reason, and store it for a review or for later. */
export interface Terms {
  changeMessage: string;
  review?: "open" | "draft" | "scheduled" | "override";
  reviewAt?: number;
  /** The codes of the objections that the user has seen, with commas. */
  force?: string;
}

/** The plan of a rollout, as the user has typed it. */
export interface Plan {
  steps: string;
  pauseSeconds: string;
  tolerancePercent: string;
  checks: Record<string, string>;
}

/** The choices of the user in `PublishDialog`. */
export interface Publishing {
  terms: Terms;
  /** Undefined: all clients get the change at once. */
  plan: Plan | undefined;
}

export function parametersOf({ steps, pauseSeconds, tolerancePercent, checks }: Plan) {
  return { steps, pauseSeconds: Number(pauseSeconds), tolerancePercent: Number(tolerancePercent), ...checks };
}

/** Give changes to the clients in steps. */
export function startRollout(changes: Json<"/nacos/v3/console/cs/apply">, plan: Plan, terms: Terms) {
  return api.postJson("/nacos/v3/console/change/rollout", { ...changes, plan: parametersOf(plan) }, terms);
}

/**
 * Publish a content, and return its rollout if it has one. `current` is the version to replace, or null. Raises an
 * `ApiError` with `isConflict` or code 410 if someone else was faster.
 *
 * Pass only the attributes that the user wants to change. The others keep their values.
 */
export async function publishContent(
  key: ConfigKey,
  version: ConfigVersion,
  current: ConfigVersion | null,
  changed: Record<string, string>,
  { terms, plan }: Publishing,
): Promise<{ changeId: string | null } | undefined> {
  const { content, encryptedDataKey, isHidden } = version;
  if (isHidden) throw new Error(t("isHidden")); // it has masks instead of its secrets
  const attributes: Record<string, string> = { ...changed, ...markTemplate(isTemplate(version), [current]) };
  const wanted = { ...keyOf(key), content, encryptedDataKey };
  if (plan) {
    const { type = version.type, ...others } = attributes;
    return startRollout({ publish: [{ ...wanted, type, attributes: others, revision: current?.revision ?? "" }] }, plan, terms);
  }
  const condition = current ? { casMd5: current.md5, revision: current.revision } : { createOnly: true };
  await api.post("/nacos/v3/console/cs/config", { ...wanted, ...attributes, ...condition, ...terms });
  return undefined;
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
