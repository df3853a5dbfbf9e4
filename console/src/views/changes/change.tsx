/** One change: its author and reason, its clients, its differences, and the way to take it back. */

import type { ComponentChildren } from "preact";
import { useEffect } from "preact/hooks";
import { href, queryValue, setQuery } from "../../address";
import { api } from "../../api/client";
import { Show, useData } from "../../components/data";
import { NamespaceTag } from "../../components/namespace";
import { fullTime, relativeTime } from "../../components/time";
import { WithCode } from "../../components/with_code";
import { session } from "../../session";
import { RequestDifferences } from "../review/request";
import { Card } from "../rollouts/rollouts";
import { CHANGE, type Change, countsOf, type Details, kindOf, namesOf } from "./changes";
import { Items } from "./items";
import { Releases } from "./releases";
import { Clients, State } from "./tags";
import { t } from "./texts";
import { Obstacle, TakeBack } from "./undo";
import "./changes.css";

const REFRESH_SECONDS = 5;

export default function ChangePage() {
  const id = queryValue("id");
  return <OneChange key={id} id={id} />;
}

function OneChange({ id }: { id: string }) {
  const found = useData((signal) => api.get(CHANGE, { id }, signal), [], { refreshSeconds: REFRESH_SECONDS });
  return (
    <div class="view changes">
      <Show of={found}>{(details) => <Shown {...details} reload={found.reload} />}</Show>
    </div>
  );
}

function Shown({ change, obstacle, reload }: Details & { reload: () => void }) {
  // The session has the rights in a namespace that nobody has created only while the address names it.
  const unknown = change.namespaces.find((id) => !session.value?.namespaces.some((each) => each.namespace === id));
  useEffect(() => void (unknown && setQuery({ namespace: unknown })), []);
  const isInEffect = change.state === "done" && !change.undoneBy;
  // The history has the differences of configurations. Only a request has those of its values and resources.
  const needsRequest = change.kind === "request" && change.items.some((each) => each.type !== "config");
  return (
    <>
      <header>
        <h1>
          <a href={href("changes")}>{t("title")}</a> / {namesOf(change)}
        </h1>
        <State change={change} />
        <span class="space" />
        {isInEffect && !obstacle && <TakeBack change={change} reload={reload} />}
      </header>
      {isInEffect && obstacle && <Obstacle obstacle={obstacle} />}
      {(isInEffect || (change.isOpen && change.kind === "rollout")) && <Releases key={change.state} change={change} />}
      <Facts change={change} />
      {change.kind === "rollout" && <Rollout change={change} />}
      {needsRequest ? <RequestDifferences id={change.number} /> : <Items change={change} />}
    </>
  );
}

function Facts({ change }: { change: Change }) {
  const { kind, items, clients, undoes, undoneBy } = change;
  const [first] = items;
  const delivery =
    first?.type === "config" && items.length === 1
      ? href("receivers", { namespace: first.namespaceId, group: first.groupName, name: first.name })
      : href("delivery", { namespace: change.namespaces.length === 1 ? change.namespaces[0] : "*" });
  const facts: [name: string, value: ComponentChildren][] = [
    [t("message"), kind !== "rollout" && change.message],
    [t("author"), change.user],
    [t("reviewer"), change.reviewer],
    [t("comment"), kind === "request" && change.reason && <WithCode text={change.reason} />],
    [t("time"), `${fullTime(change.time)} (${relativeTime(change.time)})`],
    [
      t("change"),
      <>
        {kind === "request" ? <a href={href("review", { id: change.number })}>{kindOf(change)}</a> : kindOf(change)}
        {countsOf(change) && ` · ${countsOf(change)}`}
      </>,
    ],
    [
      t("clients"),
      clients && (
        <span class="change-tags">
          <Clients clients={clients} />
          <a href={delivery}>{t("showClients")}</a>
        </span>
      ),
    ],
    [t("undoes"), undoes && <a href={href("change", { id: undoes })}>{t("earlierChange")}</a>],
    [t("undoneBy"), undoneBy && <a href={href("change", { id: undoneBy })}>{t("laterChange")}</a>],
  ];
  return (
    <>
      <div class="change-tags">
        {change.namespaces.map((each) => (
          <NamespaceTag key={each} id={each} />
        ))}
      </div>
      <dl class="details">{facts.filter(([, value]) => value).map(([name, value]) => [<dt>{name}</dt>, <dd>{value}</dd>])}</dl>
    </>
  );
}

function Rollout({ change: { namespaces, number, isOpen } }: { change: Change }) {
  const found = useData(
    (signal) => api.get("/nacos/v3/console/cs/rollout/list", { namespaceId: namespaces.join() }, signal),
    [isOpen],
    isOpen ? { refreshSeconds: 1 } : {},
  );
  return (
    <Show of={found}>
      {(all) => all.filter((each) => each.id === number).map((each) => <Card key={each.id} rollout={each} reload={found.reload} />)}
    </Show>
  );
}
