/** What changed, who did it, why, and who has it: one row for each change. Open requests and rollouts come first. */

import { useState } from "preact/hooks";
import { ALL_NAMESPACES, address, href, namespace, queryValue } from "../../address";
import { api } from "../../api/client";
import { Empty, Show, useData } from "../../components/data";
import { Icon } from "../../components/icons";
import { Time } from "../../components/time";
import { may, namespaceName, session } from "../../session";
import { CHANGE, type Change, countsOf, hrefOf, kindOf, namesOf } from "./changes";
import { ChangeFilters, readFilters } from "./filters";
import { Removed } from "./removed";
import { Clients, State } from "./tags";
import { t } from "./texts";
import "./changes.css";

const LIST = `${CHANGE}/list`;
const REFRESH_SECONDS = 10;
const PAGE_SIZE = 50;
/** The node scans a part of its history for each request, so a page may need several. */
const REQUESTS_PER_PAGE_MAX = 5;

export default function Changes() {
  const where = namespace();
  const offered = where === ALL_NAMESPACES ? (session.value?.namespaces ?? []).map((each) => each.namespace) : [where];
  const writable = offered.find((each) => may("w", "config", each));
  return (
    <div class="view changes">
      <header>
        <h1>{t("title")}</h1>
        <span class="space" />
        {writable && (
          <a class="button" href={href("rollouts", { new: 1, namespace: writable })}>
            <Icon name="add" />
            {t("newRollout")}
          </a>
        )}
      </header>
      <ChangeFilters />
      {where !== ALL_NAMESPACES && <OpenElsewhere where={where} />}
      {queryValue("show") === "removed" ? <Removed /> : <List key={address.value.query.toString()} />}
    </div>
  );
}

async function load(pagesCount: number, signal: AbortSignal): Promise<{ changes: Change[]; hasMore: boolean }> {
  const query = { ...readFilters(), namespaceId: namespace(), clients: true, pageSize: PAGE_SIZE };
  const changes: Change[] = [];
  let cursor: string | null = "";
  for (let left = pagesCount * REQUESTS_PER_PAGE_MAX; left && cursor !== null && changes.length < pagesCount * PAGE_SIZE; left--) {
    const page: { changes: Change[]; next: string | null } = await api.get(LIST, { ...query, cursor }, signal);
    changes.push(...page.changes);
    cursor = page.next;
  }
  return { changes, hasMore: cursor !== null };
}

function List() {
  const [pagesCount, setPagesCount] = useState(1);
  const found = useData((signal) => load(pagesCount, signal), [pagesCount], { refreshSeconds: REFRESH_SECONDS });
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
            </span>
            <span class="why">{each.message}</span>
            <Time ms={each.time} />
            <span class="muted where">
              {[each.namespaces.map(namespaceName).join(", "), kindOf(each), countsOf(each)].filter(Boolean).join(" · ")}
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
