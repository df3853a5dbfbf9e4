/** What changed, who did it, why, and who has it: one row for each change. Open requests and rollouts come first. */

import { useState } from "preact/hooks";
import { ALL_NAMESPACES, address, href, namespace, queryValue } from "../../address";
import { api } from "../../api/client";
import { Empty, Show, useData } from "../../components/data";
import { fullTime } from "../../components/time";
import { CHANGE, type Change, loadChanges } from "./changes";
import { ChangeFilters, readFilters } from "./filters";
import { useLosses } from "./losses";
import { Removed } from "./removed";
import { ChangeRows } from "./rows";
import { t } from "./texts";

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
  const load = (signal: AbortSignal) => loadChanges({ ...readFilters(), namespaceId: namespace(), clients: true, keys: true }, pagesCount, signal);
  const found = useData(load, [pagesCount], { refreshSeconds: REFRESH_SECONDS });
  return (
    <Show of={found}>
      {({ changes, hasMore, shortenedAt }) => (
        <>
          {shortenedAt && <p class="muted">{t("completeSince", { time: fullTime(shortenedAt) })}</p>}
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
  const findLosses = useLosses(changes);
  if (!changes.length) return null;
  return (
    <section aria-label={title}>
      <h2>{title}</h2>
      <ChangeRows changes={changes} findLosses={findLosses} />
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
