/** The lines of the overview. Each leads to its cause. */

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { href } from "../../address";
import type { Data } from "../../api/client";
import { Time } from "../../components/time";
import { namespaceName, readsAll } from "../../session";
import { isOutage, Severity, type Trouble, TroubleText } from "../../shell/troubles";
import { type Change, hrefOf, namesOf } from "../changes/changes";
import { State } from "../changes/tags";
import { translateReason } from "../rollouts/reasons";
import { ConditionTag, describeLoss, DismissButton, type Troubled } from "../services/condition";
import { describeShare, describeUnmet, type Weights } from "../services/share";
import { describeReason } from "../timeline/words";
import { t } from "./texts";

type Config = Data<"/nacos/v3/console/cs/config/delivery/list">["items"][number];
type Stale = NonNullable<Data<"/nacos/v3/console/cs/config/delivery/list">["staleClients"]>[number];
type Login = NonNullable<Data<"/nacos/v3/auth/logins">["clients"]>[number];
type Unchecked = Data<"/nacos/v3/console/ns/unchecked">["instances"][number];
type Violation = Data<"/nacos/v3/console/cs/config/schema/violations">["items"][number];
type Request = Data<"/nacos/v3/console/review/request/list">["pageItems"][number];

/** A long part must not push the others off the screen. */
const FIRST_COUNT = 5;

export function Lines({ children }: { children: readonly ComponentChildren[] }) {
  const [isOpen, setIsOpen] = useState(false);
  if (!children.length) return null;
  return (
    <>
      <ul class="overview-lines">{isOpen ? children : children.slice(0, FIRST_COUNT)}</ul>
      {children.length > FIRST_COUNT && (
        <button type="button" aria-expanded={isOpen} onClick={() => setIsOpen(!isOpen)}>
          {isOpen ? t("showFewer") : t("showAll", { count: children.length })}
        </button>
      )}
    </>
  );
}

interface LineProps {
  name: string;
  link: string;
  tag?: ComponentChildren;
  namespaces: readonly string[];
  group?: string;
  facts: readonly (string | null)[];
  timeMs?: number | null;
  action?: ComponentChildren;
}

function Line({ name, link, tag, namespaces, group, facts, timeMs, action }: LineProps) {
  const place = [namespaces.map(namespaceName).join(", "), group !== "DEFAULT_GROUP" && group];
  return (
    <li>
      <span class="what">
        <a href={link}>{name}</a>
        {tag}
        <span class="muted">{place.filter(Boolean).join(" · ")}</span>
      </span>
      <span class="facts">
        {facts.filter(Boolean).join(" · ")} {action}
      </span>
      {timeMs ? <Time ms={timeMs} /> : null}
    </li>
  );
}

export function TroubleLine({ trouble }: { trouble: Trouble }) {
  const text = <TroubleText trouble={trouble} />;
  return (
    <li class={isOutage(trouble) ? "of-cluster bad" : "of-cluster"}>
      <Severity trouble={trouble} />
      {readsAll() ? <a href={href("cluster")}>{text}</a> : text}
    </li>
  );
}

export function ServiceLine({ service, reload }: { service: Troubled; reload: () => void }) {
  const { namespaceId, groupName, serviceName, healthyCount, instancesCount, departuresCount } = service;
  const health = !instancesCount ? "noInstances" : service.state === "down" ? "noneServing" : "healthyOf";
  return (
    <Line
      name={serviceName}
      link={href("service", { namespace: namespaceId, group: groupName, name: serviceName, tab: "timeline" })}
      tag={<ConditionTag state={service.state} />}
      namespaces={[namespaceId]}
      group={groupName}
      facts={[
        ["degraded", "well"].includes(service.state) ? describeLoss(service) : t(health, { healthy: healthyCount, count: instancesCount }),
        service.state === "flapping" ? t("departures", { count: departuresCount }) : null,
        describeReason(service.reason),
      ]}
      timeMs={service.time}
      action={<DismissButton service={service} onDone={reload} />}
    />
  );
}

export function ShareLine({ unmet }: { unmet: NonNullable<Weights["unmet"]> }) {
  const { namespaceId, groupName, serviceName, share } = unmet;
  return (
    <Line
      name={serviceName}
      link={href("service", { namespace: namespaceId, group: groupName, name: serviceName })}
      tag={<span class="tag warn">{describeShare(share)}</span>}
      namespaces={[namespaceId]}
      group={groupName}
      facts={[describeUnmet(unmet)]}
    />
  );
}

export function UncheckedLine({ instance: { namespaceId, groupName, serviceName, ip, port, reason } }: { instance: Unchecked }) {
  return (
    <Line
      name={serviceName}
      link={href("service", { namespace: namespaceId, group: groupName, name: serviceName })}
      tag={<span class="tag warn">{ip.includes(":") ? `[${ip}]:${port}` : `${ip}:${port}`}</span>}
      namespaces={[namespaceId]}
      group={groupName}
      facts={[reason]}
    />
  );
}

export function RejectionLine({ config }: { config: Config }) {
  const { namespaceId, groupName, dataId, rejectedCount, appliedCount } = config;
  return (
    <Line
      name={dataId}
      link={href("cause", { namespace: namespaceId, group: groupName, name: dataId })}
      tag={<span class="tag bad">{t("rejected")}</span>}
      namespaces={[namespaceId]}
      group={groupName}
      facts={[t("rejectedBy", { count: rejectedCount }), appliedCount ? t("appliedBy", { count: appliedCount }) : null]}
    />
  );
}

export function WarningLine({ config: { namespaceId, groupName, dataId, warnedCount = 0, warning = "" } }: { config: Config }) {
  return (
    <Line
      name={dataId}
      link={href("receivers", { namespace: namespaceId, group: groupName, name: dataId })}
      namespaces={[namespaceId]}
      group={groupName}
      facts={[t("warnedBy", { count: warnedCount }), warning]}
    />
  );
}

export function ViolationLine({ violation: { item = "", text } }: { violation: Violation }) {
  const [namespace = "", group = "", name = ""] = item.split("/");
  return <Line name={name} link={href("config", { namespace, group, name })} namespaces={[namespace]} group={group} facts={[text]} />;
}

export function StaleLine({ client: { application, address, namespaceId, kind, names, text } }: { client: Stale }) {
  const lacked = t(kind === "config" ? "lacksConfigs" : "lacksLists", { names: names.map(([, name]) => name).join(", ") || "?" });
  const link = href(kind === "config" ? "delivery" : "services", { namespace: namespaceId });
  return <Line name={`${application} ${address}`} link={link} namespaces={[namespaceId]} facts={[lacked, text]} />;
}

export function LoginLine({ login: { application, addresses = [], user, text = "" } }: { login: Login }) {
  return <Line name={application || user} link={href("refusals")} namespaces={[]} facts={[addresses.join(", "), text]} />;
}

export function RequestLine({ request }: { request: Request }) {
  const { firstDataId: name, changesCount } = request;
  return (
    <Line
      name={changesCount > 1 ? t("andMore", { name, count: changesCount - 1 }) : name}
      link={href("review", { id: request.id })}
      tag={<span class="tag warn">{t(request.isStale ? "toRenew" : "toReview")}</span>}
      namespaces={request.namespaces}
      facts={[request.author, request.message]}
      timeMs={request.modifyTime}
    />
  );
}

export function RolloutLine({ change }: { change: Change }) {
  return (
    <Line
      name={namesOf(change)}
      link={hrefOf(change)}
      tag={<State change={change} />}
      namespaces={change.namespaces}
      facts={[change.user, translateReason(change) || change.message]}
      timeMs={change.time}
    />
  );
}
