/** The published version of a configuration, with the attributes that the editor shows. */

import { api } from "../../api/client";
import { type ConfigKey, type ConfigVersion, currentVersion, type Secrets } from "../../api/configs";

/** The editor never sends the other attributes, so they stay. */
const SHOWN = ["desc", "configTags", "appName", "schema", "values"] as const;

/** The start of a new configuration. Without an md5, it does not exist. */
export const UNPUBLISHED: ConfigVersion = {
  content: "",
  md5: "",
  type: "yaml",
  encryptedDataKey: "",
  attributes: Object.fromEntries(SHOWN.map((name) => [name, ""])),
  revision: "",
  isHidden: false,
  time: 0,
  user: null,
};

function forEditor(version: ConfigVersion): ConfigVersion {
  return { ...version, attributes: Object.fromEntries(SHOWN.map((name) => [name, version.attributes[name] ?? ""])) };
}

export async function loadPublished(key: ConfigKey, secrets: "hide" | "reveal", signal?: AbortSignal): Promise<ConfigVersion> {
  const found = await api.get("/nacos/v3/console/cs/config/version", { ...key, secrets }, signal);
  return forEditor({ ...found, source: { key, name: "current" } });
}

/** Return the published version; null if the configuration does not exist. */
export async function findPublished(key: ConfigKey, secrets: Secrets): Promise<ConfigVersion | null> {
  const found = await currentVersion(key, secrets);
  return found && forEditor(found);
}
