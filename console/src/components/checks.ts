/** Checks of the syntax of configurations. The editor marks the problems; a review names the first one. */

import { xmlLanguage } from "@codemirror/lang-xml";
import { parse as parseToml, TomlError } from "smol-toml";
import { type Document, isAlias, isScalar, isSeq, Lexer, type Node, parseAllDocuments, visit } from "yaml";
import { withStandIns } from "./references";
import { t } from "./texts";

export interface Problem {
  from: number;
  to: number;
  message: string;
}

const PROBLEMS_MAX = 20;
const CHECKED_LENGTH_MAX = 300_000;

const CHECKS: Record<string, (text: string) => Problem[]> = {
  json: checkJson,
  properties: checkProperties,
  toml: checkToml,
  xml: checkXml,
  yaml: checkYaml,
};

/** Return the syntax errors of a text; none if its type has no check or if it is too long to check at each change. */
export function findProblems(type: string, text: string, isTemplate: boolean): Problem[] {
  if (text.length > CHECKED_LENGTH_MAX) return [];
  return (CHECKS[type]?.(isTemplate ? withStandIns(text) : text) ?? []).slice(0, PROBLEMS_MAX);
}

function positionOf(text: string, line: number, column: number): number {
  const before = text.split("\n").slice(0, line - 1);
  return before.reduce((total, each) => total + each.length + 1, column - 1);
}

function at(text: string, position: number, message: string): Problem {
  const from = Math.min(position, text.length);
  return { from, to: Math.min(from + 1, text.length), message };
}

/** Browsers name the place as "position 7" or "line 1 column 8", or not at all if the text ends too early. */
function checkJson(text: string): Problem[] {
  try {
    JSON.parse(text);
    return [];
  } catch (error) {
    const { message } = error as SyntaxError;
    const position = /position (\d+)/.exec(message)?.[1];
    const [, line, column] = /line (\d+) column (\d+)/.exec(message) ?? [];
    if (position) return [at(text, Number(position), message)];
    return [at(text, line ? positionOf(text, Number(line), Number(column)) : text.length, message)];
  }
}

function checkToml(text: string): Problem[] {
  try {
    parseToml(text);
    return [];
  } catch (error) {
    if (!(error instanceof TomlError)) throw error;
    const message = error.message.split("\n")[0]?.replace("Invalid TOML document: ", "") ?? "";
    return [at(text, positionOf(text, error.line, error.column), message)];
  }
}

const CONTROL_CHARACTER = /[^\t\n\r -~\x85\xa0-\ufffd]/;
/** The values without quotes that Spring Boot reads as booleans. YAML 1.2 has only the first two. */
const BOOLEAN = /^(?:true|false|yes|no|on|off)$/i;

/** Mark errors of YAML, and the frequent ones that only Spring Boot has. The server's check knows all of those. */
function checkYaml(text: string): Problem[] {
  const control = text.search(CONTROL_CHARACTER);
  if (control >= 0) return [at(text, control, t("controlCharacter"))];
  const found = parseAllDocuments(text, { prettyErrors: false, merge: true }).flatMap((document) => {
    const errors = [...document.errors, ...document.warnings.filter(({ code }) => code === "TAG_RESOLVE_FAILED")];
    const syntax = errors.map(({ pos: [from, to], message }) => ({ from, to: Math.max(to, from), message }));
    return syntax.length > 0 ? syntax : checkYamlNodes(document);
  });
  return found.length > 0 ? found : checkYamlTabs(text);
}

function checkYamlNodes(document: Document): Problem[] {
  const found: Problem[] = [];
  const anchors = new Set<string>();
  const mark = ({ range }: Node, message: string) =>
    found.push({ from: range?.[0] ?? 0, to: range?.[1] ?? 0, message });
  visit(document, {
    Node: (role, node, path) => {
      if (node.anchor) anchors.add(node.anchor);
      if (isAlias(node)) {
        if (!anchors.has(node.source)) mark(node, t("noAnchor"));
      } else if (role === "key" && !isYamlKey(node, path.some(isSeq))) {
        mark(node, t("badKey"));
      }
    },
  });
  return found;
}

/** Spring Boot takes no null as a key, and within a list only texts. */
function isYamlKey(key: Node, isInList: boolean): boolean {
  if (!isScalar(key)) return !isInList;
  if (key.type !== "PLAIN" || key.tag || key.source === "<<") return true;
  return isInList ? typeof key.value === "string" && !BOOLEAN.test(key.value) : key.value !== null;
}

/** Between two tokens, Spring Boot allows a tab only after a value without quotes. */
function checkYamlTabs(text: string): Problem[] {
  const scalarMark = "\x1f";
  const found: Problem[] = [];
  let position = 0;
  let recent: string[] = [];
  for (const token of new Lexer().lex(text)) {
    if (/^[ \t]*\t[ \t]*$/.test(token) && !recent.includes(scalarMark)) {
      found.push(at(text, position + token.indexOf("\t"), t("badTab")));
    }
    if (!CONTROL_CHARACTER.test(token)) position += token.length; // the lexer adds such marks
    recent = [...recent.slice(-1), token];
  }
  return found;
}

function checkXml(text: string): Problem[] {
  const found: Problem[] = [];
  xmlLanguage.parser.parse(text).iterate({
    enter: ({ type, from, to }) => {
      if (type.isError) found.push({ from, to, message: t("syntaxError") });
    },
  });
  return found;
}

const COMMENT_OR_ESCAPE = /(?<!\\\r?\n)^[ \t\f]*[#!].*|(\\u(?![0-9a-fA-F]{4}).{0,4})|\\./gm;

/** Java refuses the whole file because of one incomplete \uXXXX outside of comments. */
function checkProperties(text: string): Problem[] {
  return [...text.matchAll(COMMENT_OR_ESCAPE)].flatMap(({ 1: bad, index: from }) =>
    bad ? [{ from, to: from + bad.length, message: t("badEscape") }] : [],
  );
}
