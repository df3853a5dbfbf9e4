/** The field for the text of a value. It takes several lines, and shows a secret only on request. */

import { useState } from "preact/hooks";
import { Checkbox, TextArea } from "../../components/fields";
import { t } from "./texts";

const BYTES_MAX = 64 * 1024;

export function isTooLong(text: string): boolean {
  return new Blob([text]).size > BYTES_MAX;
}

interface ValueFieldProps {
  label: string;
  value: string;
  onInput: (value: string) => void;
  isSecret: boolean;
}

export function ValueField({ isSecret, ...field }: ValueFieldProps) {
  const [isShown, setIsShown] = useState(false);
  const { value } = field;
  // A pasted password often ends with a line break, which nobody sees.
  const size = t("size", { count: [...value].length, lines: value.split("\n").length });
  const help = value !== value.trim() ? <span class="value-warning">{t("hasSpaces")}</span> : size;
  return (
    <div class={isSecret && !isShown ? "value-field masked" : "value-field"}>
      <TextArea {...field} rows={3} isCode help={help} error={isTooLong(value) ? t("tooLong") : undefined} />
      {isSecret && <Checkbox label={t("showTyped")} isChecked={isShown} onChange={setIsShown} />}
    </div>
  );
}
