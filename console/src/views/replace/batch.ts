/** The last batch of replacements, and its way back. The tab remembers it, but no contents: the history has those. */

import { signal } from "@preact/signals";
import { api } from "../../api/client";
import {
  ChangedByOthers,
  type ConfigKey,
  currentVersion,
  forEachConfig,
  keyText,
  type Publication,
  publishContent,
  type Refusal,
} from "../../api/configs";
import { t } from "./texts";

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
    if (!(await currentVersion(key, "plain"))) throw new ChangedByOthers(); // an md5 does not prevent a new creation
    await publishContent(key, version, md5);
    const current = await currentVersion(key, "plain");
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
    const old = own && (await api.get("/nacos/v3/console/cs/history/change", { ...key, nid: own.id })).old;
    if (!old) throw new Error(t("forgotten"));
    if (!(await currentVersion(key, "plain"))) throw new ChangedByOthers(); // an md5 does not prevent a new creation
    await publishContent(key, old, md5);
  });
  // After other failures than conflicts, the user can try again.
  const failed = new Set(refused.filter((each) => each.reason !== undefined).map((each) => keyText(each.key)));
  remember(failed.size ? { ...batch, published: batch.published.filter((each) => failed.has(keyText(each.key))) } : null);
  return refused;
}
