/** What to do about an objection. The parameters and actions of its remedy become fields and links of the console. */

import { href } from "../../../address";
import { type Action, type Diagnostic, nameParameter, type Part } from "../../../api/diagnostics";
import { isAdministrator } from "../../../session";
import { t } from "./texts";

function findLink({ command }: Action, item: string): string | undefined {
  const [namespace = "", group = "", name = ""] = item.split("/");
  if (command === "ai") return href("ai", { namespace });
  if (command === "config history") return href("versions", { namespace, group, name });
  return command === "namespace add" && isAdministrator() ? href("namespaces") : undefined;
}

/** Links open a new tab, so that the draft of the user stays. */
function show(part: Part, item: string) {
  if (typeof part === "string") return null;
  const name = part.kind === "parameter" ? nameParameter(part) : part.command;
  if (!t.has(name)) return null; // the console has no such field, so its user cannot give it
  if (part.kind === "parameter") return ` ${t(name)}`;
  const link = findLink(part, item);
  return (
    link && (
      <>
        {" "}
        <a href={link} target="_blank" rel="noopener">
          {t(name)}
        </a>
      </>
    )
  );
}

export function Remedy({ of: { code, item, remedyParts, arguments: given } }: { of: Diagnostic }) {
  if (remedyParts?.length) return <>{remedyParts.map((each) => show(each, item ?? ""))}</>;
  return t.has(code) && !given?.kind ? <> {t(code)}</> : null;
}
