/** Warnings about a content, for all views that edit or publish one. */

import { hasReferences } from "../../components/references";
import { t } from "./texts";

/** The masks of differences. Nobody types them as a value. */
const MARKED_MASKS = ["****** (changed)", "****** (new)"];

/** Return an error if a key has a mask instead of its value: the content was pasted from a hidden view. */
export function findPastedMask(before: string, after: string): string | undefined {
  if (MARKED_MASKS.some((mask) => after.includes(mask) && !before.includes(mask))) return t("writesMask");
  const keys = after.split(/(?<!\*)\*{6}(?!\*)/).slice(0, -1);
  const isPasted = keys.some((text) => {
    const key = text.slice(-40).split("\n").at(-1) ?? "";
    return before.includes(key.replace(/[\s"']+$/, "")) && !before.includes(`${key}******`);
  });
  return before && isPasted ? t("writesMask") : undefined;
}

/** Return a warning if a template becomes a plain content that still has references. */
export function findUnfilled(wasTemplate: boolean, isTemplate: boolean, content: string): string | undefined {
  return wasTemplate && !isTemplate && hasReferences(content) ? t("unfilled") : undefined;
}

export function ContentNotice({ error }: { error: string | undefined }) {
  if (!error) return null;
  return (
    <p class="notice" role="alert">
      {error}
    </p>
  );
}

/** Explain that only clients encrypt: the console can neither edit an encrypted content nor create one. */
export function Encryption({ dataId, encryptedDataKey }: { dataId: string; encryptedDataKey: string }) {
  if (!encryptedDataKey && !dataId.startsWith("cipher-")) return null;
  return <p class="notice">{encryptedDataKey ? t("isEncrypted") : t("isNotEncrypted")}</p>;
}
