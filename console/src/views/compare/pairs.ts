/** Configurations and values of two namespaces, side by side. */

import { api, type Data } from "../../api/client";
import { hasMask, loadValues, pathOf, type Value } from "../values/values";

type Summary = Data<"/nacos/v3/console/cs/config/search">["pageItems"][number];
export type State = "here" | "there" | "different" | "equal" | "secret";

export interface Pair {
  groupName: string;
  dataId: string;
  /** MD5 in each namespace; empty if it does not exist there. */
  here: string;
  there: string;
  /** Whether it is a template in each namespace. */
  isTemplate: { here: boolean; there: boolean };
  state: State;
  /** Only for a value, which has neither a group nor an MD5. */
  values?: { here: Value | undefined; there: Value | undefined };
}

const PAGE_SIZE = 1000;
const NO_PAIR: Pair = { groupName: "", dataId: "", here: "", there: "", isTemplate: { here: false, there: false }, state: "equal" };

async function loadAll(namespaceId: string, signal: AbortSignal): Promise<Summary[]> {
  const found: Summary[] = [];
  for (let pageNo = 1; ; pageNo++) {
    const page = await api.get("/nacos/v3/console/cs/config/search", { namespaceId, pageNo, pageSize: PAGE_SIZE }, signal);
    found.push(...page.pageItems);
    if (!page.pageItems.length || found.length >= page.totalCount) return found;
  }
}

function stateOf({ here, there, isTemplate }: Pair): State {
  if (!there) return "here";
  if (!here) return "there";
  return here === there && isTemplate.here === isTemplate.there ? "equal" : "different";
}

function stateOfValue(here: Value | undefined, there: Value | undefined): State {
  if (!here || !there) return here ? "here" : "there";
  if (here.value === null || there.value === null || hasMask(here.value + there.value)) return "secret";
  return here.value === there.value ? "equal" : "different";
}

/** Return the values of both namespaces, secrets last. */
export async function loadValuePairs(here: string, there: string, signal: AbortSignal): Promise<Pair[]> {
  const load = async (id: string, other: string) => {
    const known = (await loadValues(id, signal)).filter((each) => each.namespaceId !== other);
    return new Map(known.map((each) => [pathOf(each, id), each]));
  };
  const [own, others] = await Promise.all([load(here, there), load(there, here)]);
  const pairs = [...new Set([...own.keys(), ...others.keys()])].sort().map((dataId): Pair => {
    const values = { here: own.get(dataId), there: others.get(dataId) };
    return { ...NO_PAIR, dataId, values, state: stateOfValue(values.here, values.there) };
  });
  return pairs.sort((a, b) => Number(a.state === "secret") - Number(b.state === "secret"));
}

/** Return all configurations of both namespaces in the order of group and name. */
export async function loadPairs(here: string, there: string, signal: AbortSignal): Promise<Pair[]> {
  const [own, others] = await Promise.all([loadAll(here, signal), loadAll(there, signal)]);
  const pairs = new Map<string, Pair>();
  for (const [name, configs] of [["here", own], ["there", others]] as const) {
    for (const { groupName, dataId, md5, isTemplate } of configs) {
      const key = `${groupName}\n${dataId}`;
      const pair = pairs.get(key) ?? { ...NO_PAIR, groupName, dataId };
      pairs.set(key, { ...pair, [name]: md5, isTemplate: { ...pair.isTemplate, [name]: isTemplate } });
    }
  }
  const found = [...pairs.entries()].sort(([a], [b]) => (a < b ? -1 : 1));
  return found.map(([, pair]) => ({ ...pair, state: stateOf(pair) }));
}
