/** The published version of a configuration, with its author. */

import { ApiError, api } from "../../api/client";
import type { ConfigKey, ConfigVersion } from "../../api/configs";
import { checked, fields, isNumber, isText, optional } from "../../api/shapes";

export interface Published extends ConfigVersion {
  time: number;
  user: string | null;
}

/** The attributes that the editor shows. It never sends the others, so they stay. */
const SHOWN = ["desc", "configTags", "appName", "schema"] as const;

type Found = Record<(typeof SHOWN)[number] | "encryptedDataKey" | "createUser", string | null | undefined> &
  Record<"content" | "md5" | "type", string> & { modifyTime: number };

const isFound = fields<Found>({
  content: isText,
  md5: isText,
  type: isText,
  modifyTime: isNumber,
  encryptedDataKey: optional(isText),
  createUser: optional(isText),
  desc: optional(isText),
  configTags: optional(isText),
  appName: optional(isText),
  schema: optional(isText),
});

/** The start of a new configuration. Without an md5, it does not exist. */
export const UNPUBLISHED: Published = {
  content: "",
  md5: "",
  type: "yaml",
  encryptedDataKey: "",
  attributes: Object.fromEntries(SHOWN.map((name) => [name, ""])),
  time: 0,
  user: null,
};

export async function loadPublished(key: ConfigKey, signal?: AbortSignal): Promise<Published> {
  const found = checked(isFound, await api.get("/nacos/v3/admin/cs/config", key, signal));
  return {
    content: found.content,
    md5: found.md5,
    type: found.type,
    encryptedDataKey: found.encryptedDataKey ?? "",
    attributes: Object.fromEntries(SHOWN.map((name) => [name, found[name] ?? ""])),
    time: found.modifyTime,
    user: found.createUser ?? null,
  };
}

/** Return the published version; null if the configuration does not exist. */
export async function findPublished(key: ConfigKey): Promise<Published | null> {
  try {
    return await loadPublished(key);
  } catch (error) {
    if (error instanceof ApiError && error.isMissing) return null;
    throw error;
  }
}
