/** The gray releases that hide a change from their clients. */

import { ApiError, api } from "../../api/client";
import { Show, useData } from "../../components/data";
import { findHidden, type Hidden, HiddenNotice } from "../gray/notice";
import { ROLLOUT } from "../gray/rules";
import { VALUE } from "../values/values";
import { type Change, type Item, keyOfItem } from "./changes";

async function findHiddenUsers(values: readonly Item[]): Promise<Hidden[]> {
  const hidden: Hidden[] = [];
  if (!values.length || !(await api.get("/nacos/v3/console/cs/config/gray/all", { namespaceId: "*" })).length) return hidden;
  for (const { namespaceId, name } of values) {
    try {
      const { users } = await api.get(VALUE, { namespaceId, name });
      hidden.push(...users.map((each) => ({ ...each, releases: each.hiddenBy })));
    } catch (error) {
      if (!(error instanceof ApiError && error.isMissing)) throw error;
    }
  }
  return hidden;
}

export function Releases({ change }: { change: Change }) {
  const isRollout = change.rolloutId !== null;
  const formal = change.items.filter((each) => each.type === "config" && (isRollout || !each.grayName));
  const isOwn = (name: string) => isRollout && change.isOpen && name === ROLLOUT;
  const values = change.items.filter((each) => each.type === "value" && each.operation === "U");
  const found = useData(async () => (await Promise.all([findHidden(formal.map(keyOfItem)), findHiddenUsers(values)])).flat(), []);
  if (found.isLoading) return null;
  return (
    <Show of={found}>
      {(hidden) => <HiddenNotice changes={hidden.map((each) => ({ ...each, releases: each.releases.filter((name) => !isOwn(name)) }))} />}
    </Show>
  );
}
