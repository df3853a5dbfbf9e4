/** Words the objections of the node. */

import { sayText } from "../../api/diagnostics";
import type { Objection } from "../../api/writes";
import { WithCode } from "../../components/with_code";
import { describeWarning } from "../keys/warnings";
import { Remedy } from "./remedies/remedy";
import { t } from "./texts";

/** An objection that the console cannot word keeps the text of the node. */
function describe(objection: Objection): string {
  const { code, item } = objection;
  const given = objection.arguments ?? {};
  const text = sayText(objection);
  if (given.key !== undefined) return describeWarning({ code: given.kind ?? code, text, key: given.key, arguments: given });
  const name = given.kind ? `${code}-${given.kind}` : code;
  const values = { ...(item && { name: item.slice(item.lastIndexOf("/") + 1) }), ...given };
  return t.has(name) && [...t(name).matchAll(/\{(\w+)\}/g)].every(([, each = ""]) => each in values) ? t(name, values) : text;
}

export function Objections({ of }: { of: readonly Objection[] }) {
  if (!of.length) return null;
  return (
    <div class="notice" role="alert">
      <ul class="meetings" tabIndex={0}>
        {[...new Map(of.map((each) => [describe(each), each]))].map(([text, objection]) => (
          <li key={text}>
            <WithCode text={text} />
            <Remedy of={objection} />
          </li>
        ))}
      </ul>
    </div>
  );
}
