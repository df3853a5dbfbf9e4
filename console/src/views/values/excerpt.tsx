import { t } from "./texts";

/** The text of a value in one line of a list. */
export function Excerpt({ text }: { text: string }) {
  return text ? <code>{text}</code> : <span class="muted">{t("empty")}</span>;
}
