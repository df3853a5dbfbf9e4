/** Words the objections of the node. */

import type { Objection } from "../../api/writes";
import { WithCode } from "../../components/with_code";
import { describeWarning } from "../keys/warnings";
import { t } from "./texts";

/** By the code, and by the argument `kind` if there is one. */
const TEXTS = {
  "conflict-marks": "conflictMarks",
  "doubtful-secret-braces": "doubtfulSecretBraces",
  "doubtful-secret-space": "doubtfulSecretSpace",
  "empties": "empties",
  "ends-change": "endsChange",
  "file-name": "fileName",
  "has-listeners": "hasListeners",
  "invalid-syntax": "invalidSyntax",
  "last-serving": "lastServing",
  "loses-keys": "losesKeys",
  "not-atomic": "notAtomic",
  "omits-files": "omitsFiles",
  "overtaken": "overtaken",
  "plain-secret": "plainSecret",
  "replaces-content": "replacesContent",
  "revives-change": "revivesChange",
  "schema-unenforced": "schemaUnenforced",
  "text-unfit": "textUnfit",
  "unchecked": "unchecked",
  "undoes-change": "undoesChange",
  "unencrypted": "unencrypted",
  "unfilled-reference": "unfilledReference",
  "unknown-namespace": "unknownNamespace",
} as const;

/** An objection that the console cannot word keeps the text of the node. */
function describe({ code, text, item, ...rest }: Objection): string {
  const given = rest.arguments ?? {};
  if (given.key !== undefined) return describeWarning({ code, text, key: given.key, arguments: given });
  const name = Object.entries(TEXTS).find(([each]) => each === (given.kind ? `${code}-${given.kind}` : code))?.[1];
  const values = { ...(item && { name: item.slice(item.lastIndexOf("/") + 1) }), ...given };
  return name && [...t(name).matchAll(/\{(\w+)\}/g)].every(([, each = ""]) => each in values) ? t(name, values) : text;
}

export function Objections({ of }: { of: readonly Objection[] }) {
  if (!of.length) return null;
  return (
    <div class="notice" role="alert">
      <ul class="meetings" tabIndex={0}>
        {[...new Set(of.map(describe))].map((text) => (
          <li key={text}>
            <WithCode text={text} />
          </li>
        ))}
      </ul>
    </div>
  );
}
