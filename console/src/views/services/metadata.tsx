/** Metadata as text: one `name=value` per line, or a JSON object if a line cannot hold it. */

import { TextArea } from "../../components/fields";
import { t } from "./texts";

export type Metadata = Record<string, string>;

export function metadataText(metadata: Metadata): string {
  const pairs = Object.entries(metadata).sort(([a], [b]) => (a < b ? -1 : 1));
  const isPlain = pairs.every(([name, value]) => !/[=\n]|^\s*\{/.test(name) && !/^\s|\s$|\n/.test(value));
  return isPlain ? pairs.map(([name, value]) => `${name}=${value}`).join("\n") : JSON.stringify(metadata, null, 2);
}

/** Return the metadata as the node expects it: a JSON object. `more` has additional pairs. */
export function metadataJson(text: string, more: Metadata = {}): string {
  if (text.trim().startsWith("{")) return JSON.stringify({ ...JSON.parse(text), ...more });
  const lines = text.split("\n").filter((line) => line.trim());
  const pairs = lines.map((line) => {
    const [name = "", ...rest] = line.split("=");
    return [name.trim(), rest.join("=").trim()];
  });
  return JSON.stringify({ ...Object.fromEntries(pairs), ...more });
}

interface Props {
  value: string;
  onInput: (value: string) => void;
  isDisabled?: boolean;
  help?: string;
}

export function MetadataField(props: Props) {
  return (
    <div class="whole">
      <TextArea label={t("metadata")} help={t("metadataHelp")} rows={4} isCode {...props} />
    </div>
  );
}
