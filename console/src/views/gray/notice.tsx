/** The gray releases that hide a change for which the node has no forecast: one that is stored already. */

import { api } from "../../api/client";
import { type ConfigKey, keyText, namespacesOf } from "../../api/configs";
import { MeetingsNotice, meetRelease } from "../meetings/meetings";

/** A change with its running gray releases. */
export interface Hidden extends ConfigKey {
  releases: readonly string[];
  /** The releases end with it. */
  isRemoval?: boolean;
}

export async function findHidden(keys: readonly ConfigKey[]): Promise<Hidden[]> {
  const wanted = new Set(keys.map(keyText));
  const found = namespacesOf(keys).map((namespaceId) => api.get("/nacos/v3/console/cs/config/gray/all", { namespaceId }));
  return (await Promise.all(found)).flat().flatMap((each) => (wanted.has(keyText(each)) ? [{ ...each, releases: [each.grayName] }] : []));
}

export function HiddenNotice({ changes }: { changes: readonly Hidden[] }) {
  return <MeetingsNotice of={changes.flatMap((each) => each.releases.map((name) => meetRelease(each, name, each.isRemoval)))} />;
}
