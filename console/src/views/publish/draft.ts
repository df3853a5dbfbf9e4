/** The fields of a form that edits an existing object. Give it to `WriteDialog`, which writes nothing over an unseen change. */

import { useRef, useState } from "preact/hooks";
import type { Fact } from "../../components/facts";
import { t } from "./texts";

export interface Draft {
  /** What others have changed while the form was open. */
  news: readonly Fact[];
  /** Take over the changes of others, and return whether there were any. */
  catchUp: () => Promise<boolean>;
}

interface Source<Fields> {
  /** The fields as the page shows them. Their names are those of their labels. */
  first: Fields;
  label: (name: NoInfer<keyof Fields>) => string;
  /** Return them as the node has them now. Absent: the object is new. */
  load: (() => Promise<NoInfer<Fields>>) | undefined;
  /** For fields that both have changed. Without it the user's text stays. */
  merge?: Partial<Record<NoInfer<keyof Fields>, (base: string, own: string, theirs: string) => string>>;
}

export function useDraft<Fields extends Record<string, string | boolean>>({ first, label, load, merge }: Source<Fields>) {
  type Name = keyof Fields & string;
  const [state, setState] = useState({ base: first, now: first, news: [] as Fact[] });
  const latest = useRef(state);
  const update = (changes: Partial<typeof state>) => setState((latest.current = { ...latest.current, ...changes }));
  const set = (changes: Partial<Fields>) => update({ now: { ...latest.current.now, ...changes } });
  const catchUp = async () => {
    if (!load) return false;
    const theirs = await load();
    const { base, now } = latest.current;
    const moved = Object.keys(base).filter((name) => theirs[name] !== base[name]);
    const join = (name: Name) => (now[name] === base[name] ? theirs[name] : (merge?.[name]?.(`${base[name]}`, `${now[name]}`, `${theirs[name]}`) ?? now[name]));
    const show = (value: unknown) => (typeof value === "boolean" ? t(value ? "on" : "off") : `${value}`.replaceAll("\n", ", ") || "–");
    const news = moved.map((name): Fact => [label(name), name === "password" ? "******" : `${show(base[name])} → ${show(theirs[name])}`]);
    if (moved.length) update({ base: theirs, now: { ...now, ...Object.fromEntries(moved.map((name) => [name, join(name)])) }, news });
    return moved.length > 0;
  };
  const bind = (name: Name) => (value: string | boolean) => set({ [name]: value } as Partial<Fields>);
  return {
    ...state,
    set,
    catchUp,
    isChanged: (name: Name) => state.now[name] !== state.base[name],
    field: (name: Name) => ({ label: label(name), value: `${state.now[name]}`, onInput: bind(name) }),
    box: (name: Name) => ({ label: label(name), isChecked: state.now[name] === true, onChange: bind(name) }),
  };
}
