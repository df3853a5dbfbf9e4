/** Archives of configurations: upload and download. */

import { api, type Data, download } from "../../api/client";

export type Preview = Data<"/nacos/v3/console/cs/config/import/preview", "post">;
export type Policy = "SKIP" | "OVERWRITE";

/** Compare an archive with the configurations of a namespace. */
export function previewImport(file: File, namespaceId: string): Promise<Preview> {
  return api.upload("/nacos/v3/console/cs/config/import/preview", file, { namespaceId });
}

const PAGE_SIZE = 1000;
/** So many ids fit into the address of a request. */
export const EXPORTED_MAX = 5000;

export interface Filters {
  namespaceId: string;
  dataId: string;
  groupName: string;
  content: string;
  tag: string;
  appName: string;
  type: string;
}

/** Return the ids of all matches. */
export async function findIds(filters: Filters): Promise<string[]> {
  const ids: string[] = [];
  for (let pageNo = 1; ; pageNo++) {
    const page = await api.search("/nacos/v3/console/cs/config/search", { ...filters, pageNo, pageSize: PAGE_SIZE });
    ids.push(...page.pageItems.map((each) => each.id));
    if (!page.pageItems.length || ids.length >= Math.min(page.totalCount, EXPORTED_MAX)) return ids;
  }
}

/** Download an archive of configurations: those with these ids, or all of a namespace. `isFinished` fills in templates. */
export async function exportConfigs(selection: { ids: string } | { namespaceId: string }, isFinished = false): Promise<void> {
  await download("/nacos/v3/console/cs/config/export", { ...selection, ...(isFinished && { finished: "true" }) }, "nacos_config_export.zip");
}
