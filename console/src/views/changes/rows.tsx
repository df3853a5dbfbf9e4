/** One row for each change. A click on it opens the change. */

import { Time } from "../../components/time";
import { namespaceName } from "../../session";
import { describeFinding } from "../timeline/findings";
import { isFailure } from "../timeline/words";
import { type Change, countsOf, hrefOf, kindOf, namesOf } from "./changes";
import { ChangedKeys } from "./keys";
import type { Losses } from "./losses";
import { Clients, Override, State } from "./tags";

const KEYS_COUNT_MAX = 4;

export function ChangeRows({ changes, findLosses }: { changes: readonly Change[]; findLosses: (change: Change) => Losses }) {
  return (
    <ol class="change-rows">
      {changes.map((each) => (
        <li key={each.changeId}>
          <span class="change-tags what">
            <a href={hrefOf(each)}>{namesOf(each)}</a>
            <State change={each} />
            <Override change={each} />
            {each.items[0] && <ChangedKeys of={each.items[0]} countMax={KEYS_COUNT_MAX} hasName={each.itemsCount > 1} />}
          </span>
          <span class="why">{each.message}</span>
          <Time ms={each.time} />
          <span class="muted where">
            {[each.changeId, each.namespaces.map(namespaceName).join(", "), kindOf(each), countsOf(each)].filter(Boolean).join(" · ")}
          </span>
          <Reach change={each} losses={findLosses(each)} />
          <span class="muted who">{each.user}</span>
        </li>
      ))}
    </ol>
  );
}

function Reach({ change: { clients }, losses: { found, hasNoLoss } }: { change: Change; losses: Losses }) {
  return (
    <span class="change-tags reach">
      {found.map((each, index) => (
        <span key={index} class={each.losses.some(isFailure) ? "tag bad loss" : "tag warn loss"}>
          {each.service.serviceName}: {describeFinding(each)}
        </span>
      ))}
      {clients && <Clients clients={clients} hasNoLoss={hasNoLoss} />}
    </span>
  );
}
