/** The kinds of resources, and the requests that all of them share. */

import { namespace } from "../../address";
import { api, type Data, download } from "../../api/client";
import { t } from "./texts";

export const RESOURCE = "/nacos/v3/console/ai/resources";
export const VERSION = "/nacos/v3/console/ai/resources/version";

export type Resource = Data<typeof RESOURCE>;
export type Content = Data<typeof VERSION>;
export type StoredFile = Content["files"][number];

export const MAIN_FILES = {
  mcp: "server.json",
  agent: "card.json",
  prompt: "template.txt",
  skill: "SKILL.md",
  agentspec: "manifest.json",
} as const;
export type Kind = keyof typeof MAIN_FILES;
export const KINDS = Object.keys(MAIN_FILES) as Kind[];

export function kindName(kind: string): string {
  const known = KINDS.find((each) => each === kind);
  return known ? t(known) : kind;
}

export function mainFile(kind: string): string {
  return MAIN_FILES[KINDS.find((each) => each === kind) ?? "skill"];
}

export interface Key {
  namespaceId: string;
  resourceType: string;
  name: string;
}

export function keyOf({ namespaceId, resourceType, name }: Key): Key {
  return { namespaceId, resourceType, name };
}

/** Return the key for a write, which is refused if the resource has changed since it was loaded. */
export function asRead(resource: Resource) {
  return { ...keyOf(resource), updateTime: resource.updateTime, seenLatest: resource.latest ?? "" };
}

/** Load a version. The node stores the documents of MCP servers and agents in one line, so they are indented here. */
export async function loadContent(key: Key, version: string, signal?: AbortSignal): Promise<Content> {
  const found = await api.get(VERSION, { ...keyOf(key), version }, signal);
  if (key.resourceType !== "mcp" && key.resourceType !== "agent") return found;
  return { ...found, files: found.files.map((each) => ({ ...each, content: indent(each.content) })) };
}

/** Indent JSON without parsing it, which would round large numbers. */
function indent(json: string): string {
  let depth = 0;
  const lineBreak = (step: number) => `\n${"  ".repeat(Math.max(0, (depth += step)))}`;
  return json.replace(/"(?:[^"\\]|\\.)*"|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g, (token) => {
    if (token === "{" || token === "[") return token + lineBreak(1);
    if (token === "}" || token === "]") return lineBreak(-1) + token;
    return token === "," ? token + lineBreak(0) : token === ":" ? ": " : token.trim();
  });
}

/** Return the language in which a file is highlighted. Nothing is ever rendered. */
export function languageOf(path: string): string {
  return path.endsWith(".json") ? "json" : /\.ya?ml$/.test(path) ? "yaml" : "text";
}

export async function downloadSkill(skillName: string, version: string): Promise<void> {
  await download("/nacos/v3/console/ai/skills/version/download", { namespaceId: namespace(), skillName, version }, `${skillName}-${version}.zip`);
}
