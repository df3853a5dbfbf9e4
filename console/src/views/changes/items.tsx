/** The configurations, values and instances of a change, each with its difference. */

import { useState } from "preact/hooks";
import { href } from "../../address";
import { api } from "../../api/client";
import { Show, useData } from "../../components/data";
import { Difference } from "../../components/editor";
import { type Fact, Facts } from "../../components/facts";
import { Comparison } from "../configs/comparison";
import { loadDifference } from "../history/differences";
import { Operation } from "../history/operation";
import { Patch } from "../review/request";
import { VALUE } from "../values/values";
import { CHANGE, type Change, type Item, keyOfItem } from "./changes";
import { ChangedKeys } from "./keys";
import { describeShare } from "../services/share";
import { t } from "./texts";

/** Further differences are loaded when the user opens them. */
const OPEN_COUNT = 3;

export function Items({ change }: { change: Change }) {
  const { items, itemsCount, namespaces, filled, filledCount } = change;
  return (
    <>
      {items.map((item, number) => (
        <Entry key={number} change={change} item={item} isOpenAtFirst={number < OPEN_COUNT} hasNamespace={namespaces.length > 1} />
      ))}
      {itemsCount > items.length && <p class="muted">{t("moreItems", { count: itemsCount - items.length })}</p>}
      {filledCount > 0 && (
        <p class="change-tags">
          <span class="muted">{t("filled", { count: filledCount })}</span>
          {filled.map(({ namespaceId: namespace, groupName: group, name }, number) => (
            <a key={number} href={href("config", { namespace, group, name })}>
              {name}
            </a>
          ))}
          {filledCount > filled.length && "…"}
        </p>
      )}
    </>
  );
}

interface EntryProps {
  change: Change;
  item: Item;
  isOpenAtFirst: boolean;
  hasNamespace: boolean;
}

function Entry({ change, item, isOpenAtFirst, hasNamespace }: EntryProps) {
  const [isOpen, setIsOpen] = useState(isOpenAtFirst);
  const { type, namespaceId, groupName, name, serverName } = item;
  return (
    <details class="change-item" open={isOpen} onToggle={(event) => setIsOpen(event.currentTarget.open)}>
      <summary>
        <strong>{serverName || name}</strong> <span class="muted">{[hasNamespace && namespaceId, groupName, serverName && name].filter(Boolean).join(" / ")}</span>{" "}
        {type === "value" && <span class="tag">{t("value")}</span>} <Operation change={item} /> <ChangedKeys of={item} />
      </summary>
      {isOpen && (
        <div>
          {change.state !== "done" && <Proposed change={change} item={item} />}
          {type === "config" && <Config change={change} item={item} />}
          {type === "value" && <Value change={change} item={item} />}
          {type === "instance" && <Instance item={item} />}
        </div>
      )}
    </details>
  );
}

/** The difference of a rollout that runs, or has ended without effect. The history has no event for it. */
function Proposed({ change, item: { namespaceId, groupName, name } }: { change: Change; item: Item }) {
  const found = useData((signal) => api.get(`${CHANGE}/difference`, { id: change.changeId, name }, signal), []);
  return (
    <Show of={found}>
      {({ changes }) => {
        const own = changes.find((each) => each.namespaceId === namespaceId && each.groupName === groupName);
        if (!own) return <p class="muted">{t("versionsNotKept")}</p>;
        return (
          <div class="review-change">
            <Patch change={own} />
          </div>
        );
      }}
    </Show>
  );
}

function Config({ change, item }: { change: Change; item: Item }) {
  const { namespaceId: namespace, groupName: group, name, eventId: id, grayName } = item;
  const hasEvent = id > 0 && change.state === "done";
  const sides = useData(async (signal) => (hasEvent ? loadDifference(keyOfItem(item), { id, grayName }, signal) : null), [id, hasEvent]);
  return (
    <>
      <Show of={sides}>
        {(both) => both && <Comparison labels={[t("before"), t("after")]} {...both} />}
      </Show>
      <a href={href("versions", { namespace, group, name, change: id || undefined })}>{t("versions")}</a>
    </>
  );
}

/** A rollout changes the value itself only at its end, so until then the value has no version of that change. */
function Value({ change, item: { namespaceId, name, operation } }: { change: Change; item: Item }) {
  const isDone = change.state === "done";
  const found = useData(async (signal) => (operation === "D" ? null : api.get(VALUE, { namespaceId, name }, signal)), [isDone]);
  const unchanged = t(change.isOpen ? "valueWaits" : "valueStayed");
  if (operation === "D" || found.error?.isMissing) return <p class="muted">{isDone ? t("valueRemoved") : unchanged}</p>;
  return (
    <Show of={found}>
      {(details) => {
        if (!details) return null;
        const versions = [details.value, ...details.history];
        const place = versions.findIndex((each) => each.changeId === change.changeId);
        const [after, before] = [versions[place], versions[place + 1]];
        const isKept = after && (before || operation === "I");
        return (
          <>
            {details.value.isSecret || !isKept ? (
              <p class="muted">{isDone ? t(isKept ? "secret" : "notKept") : unchanged}</p>
            ) : (
              <Difference labels={[t("before"), t("after")]} before={before?.value ?? ""} after={after.value ?? ""} type="text" />
            )}
            <a href={href("value", { namespace: namespaceId, name })}>{t("valueUsers", { count: details.value.configsCount })}</a>
          </>
        );
      }}
    </Show>
  );
}

function Instance({ item: { namespaceId: namespace, groupName: group, name, instance, share } }: { item: Item }) {
  const word = (value: boolean | number | null) =>
    value === null ? t("asRegistered") : typeof value === "number" ? String(value) : t(value ? "online" : "offline");
  const facts: Fact[] | null = instance && [
    [t("address"), `${instance.ip}:${instance.port} (${instance.clusterName})`],
    [t("state"), instance.enabled?.map(word).join(" → ")],
    [t("weight"), instance.weight?.map(word).join(" → ")],
    [t("metadata"), instance.metadataKeys.join(", ")],
  ];
  return (
    <>
      <Facts lines={facts ?? [[t("share"), share?.map(describeShare).join(" → ")]]} />
      <a href={href("service", { namespace, group, name })}>{t("service")}</a>
    </>
  );
}
