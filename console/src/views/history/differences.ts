/** The versions of a configuration before and after an event of its history. */

import { api } from "../../api/client";
import { type ConfigKey, type ConfigVersion, currentVersion, type Secrets, secretsQuery } from "../../api/configs";
import { withFormalAttributes } from "../gray/rules";

export interface Sides {
  before: ConfigVersion | null;
  after: ConfigVersion | null;
}

async function loadChange(key: ConfigKey, id: number, secrets: Secrets, signal?: AbortSignal): Promise<Sides> {
  const found = await api.get("/nacos/v3/console/cs/history/change", { ...key, nid: id, ...secretsQuery(secrets) }, signal);
  return {
    before: found.old && { ...found.old, source: { key, name: `before:${id}` } },
    after: found.new && { ...found.new, source: { key, name: `after:${id}` } },
  };
}

/** Return the version after a change; after a removal the one before it. */
export async function versionOf(name: ConfigKey, id: number, secrets: Secrets, signal?: AbortSignal): Promise<ConfigVersion | null> {
  const { before, after } = await loadChange(name, id, secrets, signal);
  return after ?? before;
}

/** Return what an event has changed for its clients, with hidden secrets. */
export async function loadDifference(key: ConfigKey, event: { id: number; grayName: string | null }, signal: AbortSignal): Promise<Sides> {
  const { before, after } = await loadChange(key, event.id, "hide", signal);
  if (before || !event.grayName) return { before, after };
  // A new gray release replaces the version for all clients, at least for some of them.
  const formal = await currentVersion(key, "hide", signal);
  return { before: formal, after: after && withFormalAttributes(after, formal) };
}
