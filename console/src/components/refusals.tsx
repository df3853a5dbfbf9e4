import type { ConfigKey } from "../api/configs";
import { t } from "./texts";

export interface Refusal {
  key: ConfigKey;
  reason: string;
}

/** The configurations that an action with many could not change, with the reasons. */
export function Refusals({ refused }: { refused: readonly Refusal[] }) {
  if (!refused.length) return null;
  return (
    <div class="notice" role="alert">
      <strong>{t("refused", { count: refused.length })}</strong>
      <ul class="refusals" tabIndex={0}>
        {refused.map(({ key, reason }) => (
          <li key={Object.values(key).join("\n")}>
            {key.namespaceId} / {key.groupName} / {key.dataId}: {reason}
          </li>
        ))}
      </ul>
    </div>
  );
}
