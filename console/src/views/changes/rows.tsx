/** One row for each change. A click on it opens the change. */

import { Time } from "../../components/time";
import { namespaceName } from "../../session";
import { type Change, countsOf, hrefOf, kindOf, namesOf } from "./changes";
import { Clients, Override, State } from "./tags";
import "./changes.css";

export function ChangeRows({ changes }: { changes: readonly Change[] }) {
  return (
    <ol class="change-rows">
      {changes.map((each) => (
        <li key={each.id}>
          <span class="change-tags what">
            <a href={hrefOf(each)}>{namesOf(each)}</a>
            <State change={each} />
            <Override change={each} />
          </span>
          <span class="why">{each.message}</span>
          <Time ms={each.time} />
          <span class="muted where">
            {[each.changeId, each.namespaces.map(namespaceName).join(", "), kindOf(each), countsOf(each)].filter(Boolean).join(" · ")}
          </span>
          <span class="reach">{each.clients && <Clients clients={each.clients} />}</span>
          <span class="muted who">{each.user}</span>
        </li>
      ))}
    </ol>
  );
}
