/** The JSON Schema of a configuration, and whether the node enforces it. */

import { api } from "../../api/client";
import type { ConfigKey, ConfigVersion } from "../../api/configs";
import { useData } from "../../components/data";
import { t } from "./texts";
import { typeName } from "./types";

/** `version` is the published one. */
export function Schema({ name, version }: { name: ConfigKey; version: ConfigVersion }) {
  const found = useData((signal) => api.get("/nacos/v3/console/cs/config/schema", name, signal), [version]);
  const describe = (): [state: string, kind: string, reason: string] => {
    if (found.error) return [t("schemaUnknown"), "warn", found.error.message];
    if (!found.data?.schema) return ["", "", ""];
    if (!found.data.whyNotEnforced) return [t("enforced"), "good", t("schemaError")];
    return [t("notEnforced"), "warn", t("schemaType", { type: typeName(version.type) })];
  };
  const [state, kind, reason] = describe();
  return (
    <details class="schema">
      <summary>
        {t("schema")} {state && <span class={`tag ${kind}`}>{state}</span>} <span class="muted">{reason}</span>
      </summary>
      <pre tabIndex={0}>{version.attributes.schema}</pre>
    </details>
  );
}
