/** Configurations that no longer exist. Their versions can be restored. */

import { href, namespace, queryValue } from "../../address";
import { api } from "../../api/client";
import { Empty, Show, useData } from "../../components/data";
import { Time } from "../../components/time";
import { namespaceName } from "../../session";
import { t } from "./texts";

export function Removed() {
  const query = { namespaceId: namespace(), dataId: queryValue("name"), removed: true };
  const found = useData((signal) => api.get("/nacos/v3/console/cs/history/changes", query, signal), Object.values(query));
  return (
    <Show of={found}>
      {({ changes, hasMore }) => (
        <>
          {!changes.length && <Empty title={t("noneRemoved")} />}
          <ol class="change-rows">
            {changes.map(({ id, namespaceId, groupName: group, dataId: name, message, time, user }) => (
              <li key={id}>
                <span class="what">
                  <a href={href("versions", { namespace: namespaceId, group, name, change: id })}>{name}</a>
                </span>
                <span class="why">{message}</span>
                <Time ms={time} />
                <span class="muted where">{`${namespaceName(namespaceId)} / ${group}`}</span>
                <span class="muted who">{user}</span>
              </li>
            ))}
          </ol>
          {hasMore && <p class="muted">{t("onlyLatest", { count: changes.length })}</p>}
        </>
      )}
    </Show>
  );
}
