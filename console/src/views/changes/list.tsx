/** What changed, who did it, why, and who has it: one row for each change. Open requests and rollouts come first. */

import { useState } from "preact/hooks";
import { ALL_NAMESPACES, address, href, namespace, queryValue } from "../../address";
import { api } from "../../api/client";
import { Empty, Show, useData } from "../../components/data";
import { Time } from "../../components/time";
import { namespaceName } from "../../session";
import { CHANGE, type Change, countsOf, hrefOf, kindOf, loadChanges, namesOf } from "./changes";
import { ChangeFilters, readFilters } from "./filters";
import { Removed } from "./removed";
import { Clients, Override, State } from "./tags";
import { t } from "./texts";
import "./changes.css";

const LIST = `${CHANGE}/list`;
const REFRESH_SECONDS = 10;

export default function Changes() {
  const where = namespace();
  return (
    <div class="view changes">
      <header>
        <h1>{t("title")}</h1>
      </header>
      <ChangeFilters />
      {where !== ALL_NAMESPACES && <OpenElsewhere where={where} />}
      {queryValue("show") === "removed" ? <Removed /> : <List key={address.value.query.toString()} />}
    </div>
  );
}

function List() {
  const [pagesCount, setPagesCount] = useState(1);
  const load = (signal: AbortSignal) => loadChanges({ ...readFilters(), namespaceId: namespace(), clients: true }, pagesCount, signal);
  const found = useData(load, [pagesCount], { refreshSeconds: REFRESH_SECONDS });
  return (
    <Show of={found}>
      {({ changes, hasMore }) => (
        <>
          <Rows title={t("open")} changes={changes.filter((each) => each.isOpen)} />
          <Rows title={t("latest")} changes={changes.filter((each) => !each.isOpen)} />
          {!changes.length && (
            <Empty title={t(hasMore ? "noneRecent" : "none")}>
              {namespace() !== ALL_NAMESPACES && (
                <a href={href("changes", { ...Object.fromEntries(address.value.query), namespace: ALL_NAMESPACES })}>{t("everywhere")}</a>
              )}
            </Empty>
          )}
          {hasMore && (
            <button type="button" class="older" onClick={() => setPagesCount(pagesCount + 1)}>
              {t("older")}
            </button>
          )}
        </>
      )}
    </Show>
  );
}

function Rows({ title, changes }: { title: string; changes: readonly Change[] }) {
  if (!changes.length) return null;
  return (
    <section aria-label={title}>
      <h2>{title}</h2>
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
    </section>
  );
}

/** A reviewer who has chosen one namespace must not miss a request in another. */
function OpenElsewhere({ where }: { where: string }) {
  const found = useData((signal) => api.get(LIST, { open: true, pageSize: 200 }, signal), [], { refreshSeconds: REFRESH_SECONDS });
  const count = found.data?.changes.filter((each) => !each.namespaces.includes(where)).length;
  if (!count) return null;
  return (
    <a class="notice" href={href("changes", { namespace: ALL_NAMESPACES, show: "open" })}>
      {t("openElsewhere", { count })}
    </a>
  );
}
