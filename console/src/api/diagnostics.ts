/** The diagnostics of the node. Their sentences name parameters and actions as data, and this is their reader. */

import { type Text, translate } from "../texts";

interface Parameter {
  kind: "parameter";
  name: string;
  value?: unknown;
  option?: string;
}

export interface Action {
  kind: "action";
  command: string;
  arguments?: string[];
  parameters?: Parameter[];
  rest?: string;
}

export type Part = string | Parameter | Action;

export interface Diagnostic {
  code: string;
  text: string;
  remedy?: string | null;
  item?: string | null;
  arguments?: Record<string, string> | null;
  textParts?: Part[] | null;
  remedyParts?: Part[] | null;
}

const isText = (value: unknown) => typeof value === "string";

function isPart(value: unknown): value is Part {
  return isText(value) || (value instanceof Object && "kind" in value);
}

/** The client reads errors with this, so it cannot use `shapes.ts`, which raises them. */
export function isDiagnostic(value: unknown): value is Diagnostic {
  return value instanceof Object && "code" in value && isText(value.code) && "text" in value && isText(value.text);
}

/** The fields of the console, by the names of their parameters. A name with a value comes first. */
const FIELDS: Record<string, Text> = {
  "at": ["a time", "定时"],
  "review": ["“Request review”", "“提交审核”"],
  "secret": ["“Secret”", "“敏感值”"],
  "spelling": ["“Type”", "“类型”"],
  "type": ["“Type”", "“类型”"],
  "values": ["“Fill in values”", "“填入变量”"],
  "values=false": ["“Fill in values” switched off", "关闭“填入变量”"],
};

/** The buttons and pages of the console, by the commands that do the same. `{0}` is their first argument. */
const PLACES: Record<string, Text> = {
  "ai": ["the page “AI registry”", "“AI 注册中心”页面"],
  "changes": ["the page “Changes”", "“变更记录”页面"],
  "changes renew": ["“Renew” on the page of {0}", "{0} 页面上的“更新基准”"],
  "changes show": ["the page of {0}", "{0} 的页面"],
  "changes submit": ["“Request review” on the page of {0}", "{0} 页面上的“提交审核”"],
  "changes undo": ["“Take back” on the page of {0}", "{0} 页面上的“撤销”"],
  "changes withdraw": ["“Withdraw” on the page of {0}", "{0} 页面上的“撤回”"],
  "config get": ["the template", "模板"],
  "config gray": ["the page “Gray releases”", "“灰度发布”页面"],
  "config gray list": ["the page “Gray releases”", "“灰度发布”页面"],
  "config history": ["the page “Versions”", "“版本”页面"],
  "config key set": ["the table of keys", "配置项表格"],
  "namespace add": ["the page “Namespaces”", "“命名空间”页面"],
  "namespace protect": ["the page “Namespaces”", "“命名空间”页面"],
  "namespace unprotect": ["the page “Namespaces”", "“命名空间”页面"],
  "status": ["the overview", "概览"],
  "value set": ["the page “Values”", "“变量”页面"],
};
const THE_CHANGE: Text = ["the change", "该变更"];

/** Return the actions among the parts of a sentence. */
export function listActions(parts: readonly unknown[] | null | undefined): Action[] {
  return (parts ?? []).filter(isPart).filter((each): each is Action => !isText(each) && each.kind === "action");
}

/** Return the name of a parameter, with its value if that is a switch. */
export function nameParameter({ name, value }: Parameter): string {
  return value === false ? `${name}=false` : name;
}

/** Return an action as an operator types it. Only those without a place in the console are shown so. */
export function spellCommand({ command, arguments: given = [], rest = "", parameters = [] }: Action): string {
  const options = parameters.map(({ name, value, option }) => option ?? `--${name.replaceAll("_", "-")}${value === true ? "" : ` ${value}`}`);
  return `\`${["nacos-core", command, ...given, rest, ...options].filter(Boolean).join(" ")}\``;
}

function spell(part: Part): string {
  if (isText(part)) return part;
  if (part.kind === "parameter") {
    const field = FIELDS[nameParameter(part)];
    return field ? translate(field) : `“${part.name.replaceAll("_", " ")}”`;
  }
  const place = PLACES[part.command];
  return place ? translate(place, { 0: part.arguments?.[0] ?? translate(THE_CHANGE) }) : spellCommand(part);
}

/** Return the text of the node with the names that the console has. It is for codes without a sentence of their own. */
export function sayText({ text, textParts }: Diagnostic): string {
  return textParts?.length ? textParts.map(spell).join("") : text;
}

export function sayRemedy({ remedy, remedyParts }: Diagnostic): string {
  return remedyParts?.length ? remedyParts.map(spell).join("") : (remedy ?? "");
}

export function say(diagnostic: Diagnostic): string {
  return [sayText(diagnostic), sayRemedy(diagnostic)].filter(Boolean).join(": ");
}
