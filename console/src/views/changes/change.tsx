/** One change: its author and reason, its clients, its differences, and the way to take it back. */

import { useEffect } from "preact/hooks";
import { href, queryValue, redirect, setQuery } from "../../address";
import { api } from "../../api/client";
import { Show, useData } from "../../components/data";
import { type Fact, Facts } from "../../components/facts";
import { NamespaceTag } from "../../components/namespace";
import { fullTime, relativeTime } from "../../components/time";
import { WithCode } from "../../components/with_code";
import { session } from "../../session";
import { RequestDifferences } from "../review/request";
import { RolloutCard } from "../rollouts/card";
import { FindingNotice } from "../timeline/findings";
import { CHANGE, type Change, countsOf, type Details, findUnapplied, kindOf, namesOf } from "./changes";
import { Items } from "./items";
import { useLosses } from "./losses";
import { Releases } from "./releases";
import { Clients, Override, State } from "./tags";
import { t } from "./texts";
import { Obstacle, TakeBack } from "./undo";

const REFRESH_SECONDS = 5;

export default function ChangePage() {
  const id = queryValue("id");
  return <OneChange key={id} id={id} />;
}

function OneChange({ id }: { id: string }) {
  const found = useData((signal) => api.get(CHANGE, { id, keys: true }, signal), [], { refreshSeconds: REFRESH_SECONDS });
  const requestId = found.data && findUnapplied(found.data.change);
  useEffect(() => void (requestId && redirect("review", { id: requestId })), [requestId]);
  if (requestId) return null;
  return (
    <div class="view changes">
      <Show of={found}>{(details) => <Shown {...details} reload={found.reload} />}</Show>
    </div>
  );
}

function Shown({ change, obstacle, returned, reload }: Details & { reload: () => void }) {
  // The session has the rights in a namespace that nobody has created only while the address names it.
  const unknown = change.namespaces.find((id) => !session.value?.namespaces.some((each) => each.namespace === id));
  useEffect(() => void (unknown && setQuery({ namespace: unknown })), []);
  const losses = useLosses([change])(change);
  const isInEffect = change.state === "done" && !change.undoneById;
  // The history has the differences of configurations. Only a request has those of its values and resources.
  const requestId = change.items.some((each) => each.type !== "config") ? change.requestId : null;
  return (
    <>
      <header>
        <h1>
          <a href={href("changes")}>{t("title")}</a> / {namesOf(change)}
        </h1>
        <State change={change} />
        <Override change={change} />
        <span class="space" />
        {isInEffect && !obstacle && <TakeBack change={change} reload={reload} />}
      </header>
      {losses.found.map((each, index) => (
        <FindingNotice key={index} finding={each} service={each.service} />
      ))}
      {isInEffect && obstacle && <Obstacle obstacle={obstacle} />}
      {(isInEffect || change.isOpen) && <Releases key={change.state} change={change} />}
      <Summary change={change} hasNoLoss={losses.hasNoLoss} />
      {change.rolloutId && <RolloutCard change={change} returned={returned} reload={reload} />}
      {requestId ? <RequestDifferences id={requestId} /> : <Items change={change} />}
    </>
  );
}

function Summary({ change, hasNoLoss }: { change: Change; hasNoLoss: boolean }) {
  const { items, clients, requestId, rolloutId, undoesId, undoneById } = change;
  const [first] = items;
  const delivery =
    first?.type === "config" && items.length === 1
      ? href("receivers", { namespace: first.namespaceId, group: first.groupName, name: first.name })
      : href("delivery", { namespace: change.namespaces.length === 1 ? change.namespaces[0] : "*" });
  const facts: Fact[] = [
    [t("message"), change.message],
    [t("author"), change.user],
    [t("reviewer"), change.reviewer],
    [t("comment"), !rolloutId && change.reason && <WithCode text={change.reason} />],
    [t("time"), `${fullTime(change.time)} (${relativeTime(change.time)})`],
    [
      t("change"),
      <>
        <code>{change.changeId}</code> · {requestId ? <a href={href("review", { id: requestId })}>{kindOf(change)}</a> : kindOf(change)}
        {countsOf(change) && ` · ${countsOf(change)}`}
      </>,
    ],
    [
      t("clients"),
      clients && (
        <span class="change-tags">
          <Clients clients={clients} hasNoLoss={hasNoLoss} />
          <a href={delivery}>{t("showClients")}</a>
        </span>
      ),
    ],
    [t("undoes"), undoesId && <a href={href("change", { id: undoesId })}>{undoesId}</a>],
    [t("undoneBy"), undoneById && <a href={href("change", { id: undoneById })}>{undoneById}</a>],
  ];
  return (
    <>
      <div class="change-tags">
        {change.namespaces.map((each) => (
          <NamespaceTag key={each} id={each} />
        ))}
      </div>
      <Facts lines={facts} />
    </>
  );
}
