/** Checks of the syntax of configurations. The editor marks the problems; a review names the first one. */

import { xmlLanguage } from "@codemirror/lang-xml";
import { parse as parseToml, TomlError } from "smol-toml";
import { parseAllDocuments } from "yaml";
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
export function findProblems(type: string, text: string): Problem[] {
  if (text.length > CHECKED_LENGTH_MAX) return [];
  return (CHECKS[type]?.(text) ?? []).slice(0, PROBLEMS_MAX);
}

/** Return the number of the line, counted from 1, that contains a position. */
export function lineAt(text: string, position: number): number {
  return text.slice(0, position).split("\n").length;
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

function checkYaml(text: string): Problem[] {
  const documents = parseAllDocuments(text, { prettyErrors: false });
  if (!Array.isArray(documents)) return [];
  return documents.flatMap(({ errors }) =>
    errors.map(({ pos: [from, to], message }) => ({ from, to: Math.max(to, from), message })),
  );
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

const BAD_ESCAPE = /(?<!\\)(?:\\\\)*(\\u(?![0-9a-fA-F]{4}).{0,4})/g;

/** Java refuses the whole file because of one incomplete \uXXXX. */
function checkProperties(text: string): Problem[] {
  return [...text.matchAll(BAD_ESCAPE)].map((match) => {
    const bad = match[1] as string;
    const from = match.index + match[0].length - bad.length;
    return { from, to: from + bad.length, message: t("badEscape") };
  });
}
