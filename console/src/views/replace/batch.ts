/** The last batch of replacements, and its way back. The tab remembers it, but no contents: the history has those. */

import { signal } from "@preact/signals";
import { api } from "../../api/client";
import {
  type ConfigKey,
  currentVersion,
  forEachConfig,
  type Publication,
  publishVersion,
  type Refusal,
} from "../../api/configs";

interface Published {
  key: ConfigKey;
  md5: string;
}

export interface Batch {
  find: string;
  replacement: string;
  time: number;
  published: readonly Published[];
}

const STORED = "last-replacement";

export const lastBatch = signal<Batch | null>(JSON.parse(sessionStorage.getItem(STORED) ?? "null"));

function remember(batch: Batch | null): void {
  lastBatch.value = batch;
  if (batch) sessionStorage.setItem(STORED, JSON.stringify(batch));
  else sessionStorage.removeItem(STORED);
}

/** Publish the new contents where nobody has changed the old ones. */
export async function publishBatch(find: string, replacement: string, changes: readonly Publication[]): Promise<Refusal[]> {
  const published: Published[] = [];
  const refused = await forEachConfig(changes, async ({ key, version, md5 }) => {
    await publishVersion(key, version, md5);
    const current = await currentVersion(key);
    if (current?.content === version.content) published.push({ key, md5: current.md5 });
  });
  if (published.length) remember({ find, replacement, time: Date.now(), published });
  return refused;
}

/** Publish the previous contents again where nobody has changed the new ones. */
export async function takeBack(batch: Batch): Promise<Refusal[]> {
  const refused = await forEachConfig(batch.published, async ({ key, md5 }) => {
    const changes = await api.get("/nacos/v3/console/cs/history/versions", key);
    const own = changes.find((each) => !each.grayName && each.newMd5 === md5 && each.oldMd5 !== md5);
    if (!own) throw new Error("The history does not have the previous content any more.");
    const { old } = await api.get("/nacos/v3/console/cs/history/change", { ...key, nid: own.id });
    if (old) await publishVersion(key, old, md5);
  });
  remember(null);
  return refused;
}
