/** Words the objections of the node. */

import type { Objection } from "../../api/writes";
import { WithCode } from "../../components/with_code";
import { describeWarning } from "../keys/warnings";
import { t } from "./texts";

/** An objection that the console cannot word keeps the text of the node. */
function describe({ code, text, item, ...rest }: Objection): string {
  const given = rest.arguments ?? {};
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
        {[...new Set(of.map(describe))].map((text) => (
          <li key={text}>
            <WithCode text={text} />
          </li>
        ))}
      </ul>
    </div>
  );
}
