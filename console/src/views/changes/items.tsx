/** The configurations, values and instances of a change, each with its difference. */

import { useState } from "preact/hooks";
import { href } from "../../address";
import { api } from "../../api/client";
import { Show, useData } from "../../components/data";
import { Difference } from "../../components/editor";
import { Comparison } from "../configs/comparison";
import { loadDifference } from "../history/differences";
import { Operation } from "../history/operation";
import { VALUE } from "../values/values";
import { type Change, type Item, keyOfItem } from "./changes";
import { t } from "./texts";

/** Further differences are loaded when the user opens them. */
const OPEN_COUNT = 3;

export function Items({ change }: { change: Change }) {
  const { items, itemsCount, namespaces } = change;
  return (
    <>
      {items.map((item, number) => (
        <Entry key={number} change={change} item={item} isOpenAtFirst={number < OPEN_COUNT} hasNamespace={namespaces.length > 1} />
      ))}
      {itemsCount > items.length && <p class="muted">{t("moreItems", { count: itemsCount - items.length })}</p>}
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
  const { type, namespaceId, groupName, name } = item;
  return (
    <details class="change-item" open={isOpen} onToggle={(event) => setIsOpen(event.currentTarget.open)}>
      <summary>
        <strong>{name}</strong> <span class="muted">{[hasNamespace && namespaceId, groupName].filter(Boolean).join(" / ")}</span>{" "}
        {type === "value" && <span class="tag">{t("value")}</span>} <Operation change={item} />
      </summary>
      {isOpen && (
        <div>
          {type === "config" && <Config change={change} item={item} />}
          {type === "value" && <Value item={item} revision={change.number} />}
          {type === "instance" && <Instance item={item} />}
        </div>
      )}
    </details>
  );
}

function Config({ change, item }: { change: Change; item: Item }) {
  const { namespaceId: namespace, groupName: group, name, eventId: id, grayName } = item;
  const sides = useData(async (signal) => (id ? loadDifference(keyOfItem(item), { id, grayName }, signal) : null), [id]);
  return (
    <>
      <Show of={sides}>
        {(both) => both && <Comparison labels={[t("before"), t(change.state === "done" ? "after" : "proposed")]} {...both} />}
      </Show>
      <a href={href("versions", { namespace, group, name, change: id || undefined })}>{t("versions")}</a>
    </>
  );
}

/** The revision of a value is the number of the apply that made it. */
function Value({ item: { namespaceId, name, operation }, revision }: { item: Item; revision: number }) {
  const found = useData(async (signal) => (operation === "D" ? null : api.get(VALUE, { namespaceId, name }, signal)), []);
  if (operation === "D" || found.error?.isMissing) return <p class="muted">{t("valueRemoved")}</p>;
  return (
    <Show of={found}>
      {(details) => {
        if (!details) return null;
        const [after, before] = [details.value, ...details.history].filter((each) => each.revision <= revision);
        const isKept = after?.revision === revision && (before || operation === "I");
        return (
          <>
            {details.value.isSecret || !isKept ? (
              <p class="muted">{t(isKept ? "secret" : "notKept")}</p>
            ) : (
              <Difference labels={[t("before"), t("after")]} before={before?.value ?? ""} after={after.value ?? ""} type="text" />
            )}
            <a href={href("value", { namespace: namespaceId, name })}>{t("valueUsers", { count: details.value.usersCount })}</a>
          </>
        );
      }}
    </Show>
  );
}

function Instance({ item: { namespaceId: namespace, groupName: group, name, instance } }: { item: Item }) {
  const word = (value: boolean | number | null) =>
    value === null ? t("asRegistered") : typeof value === "number" ? String(value) : t(value ? "online" : "offline");
  const facts = instance && [
    [t("address"), `${instance.ip}:${instance.port} (${instance.clusterName})`],
    [t("state"), instance.enabled?.map(word).join(" → ")],
    [t("weight"), instance.weight?.map(word).join(" → ")],
    [t("metadata"), instance.metadataKeys.join(", ")],
  ];
  return (
    <>
      <dl class="details">{facts?.filter(([, text]) => text).map(([title, text]) => [<dt>{title}</dt>, <dd>{text}</dd>])}</dl>
      <a href={href("service", { namespace, group, name })}>{t("service")}</a>
    </>
  );
}
