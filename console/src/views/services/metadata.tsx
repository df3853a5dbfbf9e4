/** Metadata as text: one `name=value` per line, or a JSON object if a line cannot hold it. */

import { TextArea } from "../../components/fields";
import { t } from "./texts";

export type Metadata = Record<string, string>;

/** Return the pairs by name. Those that client libraries add come last, so that they do not hide the user's. */
function pairsOf(metadata: Metadata): [name: string, value: string][] {
  const place = (name: string) => `${Number(name.startsWith("preserved."))}${name}`;
  return Object.entries(metadata).sort(([a], [b]) => (place(a) < place(b) ? -1 : 1));
}

/** Return the metadata for the cell of a table. */
export function metadataLine(metadata: Metadata): string {
  return pairsOf(metadata)
    .map(([name, value]) => `${name}=${value}`)
    .join(", ");
}

export function metadataText(metadata: Metadata): string {
  const pairs = pairsOf(metadata);
  const isPlain = pairs.every(([name, value]) => !/[=\n]|^\s*\{/.test(name) && !/^\s|\s$|\n/.test(value));
  return isPlain ? pairs.map(([name, value]) => `${name}=${value}`).join("\n") : JSON.stringify(metadata, null, 2);
}

/** Return the metadata as the node expects it: a JSON object. `more` has additional pairs. Empty: it is broken JSON. */
export function metadataJson(text: string, more: Metadata = {}): string {
  try {
    if (text.trim().startsWith("{")) return JSON.stringify({ ...JSON.parse(text), ...more });
  } catch {
    return "";
  }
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
      <TextArea label={t("metadata")} help={t("metadataHelp")} error={metadataJson(props.value) ? undefined : t("brokenJson")} rows={4} isCode {...props} />
    </div>
  );
}
