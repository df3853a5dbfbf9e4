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

/** Return the user's changes of pairs, applied to those of somebody else. */
export function mergeMetadata(...texts: [base: string, own: string, theirs: string]): string {
  const [base = {}, own, theirs = {}] = texts.map((each): Metadata | undefined => JSON.parse(metadataJson(each) || "null") ?? undefined);
  if (!own) return texts[1];
  const pairs = Object.keys({ ...theirs, ...own }).map((name) => [name, (own[name] === base[name] ? theirs : own)[name]]);
  return metadataText(Object.fromEntries(pairs.filter(([, value]) => value !== undefined).map((pair) => pair.map(String))));
}

/** Return why the metadata cannot be saved. The node would ignore a time that is no number. */
export function metadataError(text: string): string | undefined {
  if (!metadataJson(text)) return t("brokenJson");
  const pairs: Metadata = JSON.parse(metadataJson(text));
  const name = Object.keys(pairs).find((each) => /^preserved\.(heart\.beat\.(interval|timeout)|ip\.delete\.timeout)$/.test(each) && !/^[1-9]\d*$/.test(`${pairs[each]}`));
  return name && t("notMilliseconds", { name });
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
      <TextArea label={t("metadata")} help={t("metadataHelp")} error={metadataError(props.value)} rows={4} isCode {...props} />
    </div>
  );
}
