/** Types of configurations with their names. */
export const TYPES = {
  text: "Text",
  yaml: "YAML",
  properties: "Properties",
  json: "JSON",
  xml: "XML",
  toml: "TOML",
  env: ".env",
  html: "HTML",
} as const;

export function typeName(type: string): string {
  return TYPES[type as keyof typeof TYPES] ?? type;
}
