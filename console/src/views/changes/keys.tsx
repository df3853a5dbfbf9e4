/** The keys that a change has set or removed, as far as the node could compare its versions. */

import type { Item } from "./changes";
import { t } from "./texts";

interface KeysProps {
  of: Item;
  countMax?: number;
  /** Name the configuration too, because the change has several. */
  hasName?: boolean;
}

export function ChangedKeys({ of: { name, keys = [], keysCount }, countMax, hasName }: KeysProps) {
  const named = keys.slice(0, countMax);
  const restCount = (keysCount ?? 0) - named.length;
  if (!named.length) return null;
  return (
    <span class="changed-keys">
      {hasName && `${name}: `}
      <code>{named.join(", ")}</code>
      {restCount > 0 && ` ${t("moreKeys", { count: restCount })}`}
    </span>
  );
}
