/** The gray releases that hide a change, or its undo, from their clients. */

import { ApiError, api } from "../../api/client";
import { Show, useData } from "../../components/data";
import { findGrayReleases, GrayNotice, type Hidden, HiddenNotice } from "../gray/notice";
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

export function Releases({ change, isUndo = false }: { change: Change; isUndo?: boolean }) {
  const isRollout = change.rolloutId !== null;
  const formal = change.items.filter((each) => each.type === "config" && (isRollout || !each.grayName));
  const isOwn = (name: string) => isRollout && change.isOpen && name === ROLLOUT;
  const isRemoved = (each: Item) => isUndo && each.operation === "I";
  const found = useData(
    () =>
      Promise.all([
        findGrayReleases(formal.filter((each) => !isRemoved(each)).map(keyOfItem)),
        findGrayReleases(formal.filter(isRemoved).map(keyOfItem)),
        findHiddenUsers(change.items.filter((each) => each.type === "value" && each.operation === "U")),
      ]),
    [],
  );
  if (found.isLoading) return null;
  return (
    <Show of={found}>
      {([kept, ending, users]) => (
        <>
          <GrayNotice of={{ ...kept, running: kept.running.filter((each) => !isOwn(each.release.grayName)) }} />
          <GrayNotice of={ending} isRemoval />
          <HiddenNotice changes={users.map((each) => ({ ...each, releases: each.releases.filter((name) => !isOwn(name)) }))} />
        </>
      )}
    </Show>
  );
}
