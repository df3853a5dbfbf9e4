/** The formats of contents, as the node derives them from types and names. */

const ENDINGS = new Map([
  ["yml", "yaml"],
  ["txt", "text"],
  ...["yaml", "json", "xml", "properties", "toml", "env", "html"].map((each) => [each, each] as const),
]);
const KEYED = ["yaml", "properties", "json", "toml", "env"];

/** Return the type that a name stands for, such as `yaml` for `app.yml`. */
export function typeOfName(dataId: string): string | undefined {
  const name = dataId.toLowerCase();
  return ENDINGS.get(name.slice(name.lastIndexOf(".") + 1)) ?? (name.startsWith(".env.") ? "env" : undefined);
}

/** Return whether the node reads a configuration by key. The official clients publish all contents as text. */
export function hasKeys(dataId: string, type: string): boolean {
  return !dataId.startsWith("cipher-") && KEYED.includes(type === "text" ? (typeOfName(dataId) ?? type) : type);
}
