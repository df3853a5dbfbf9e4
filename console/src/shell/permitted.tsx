/** Keeps views out of namespaces that the user may not read: their searches would find nothing, and look empty. */

import type { ComponentChildren } from "preact";
import { useEffect, useLayoutEffect } from "preact/hooks";
import { ALL_NAMESPACES, namespace, queryValue, setQuery } from "../address";
import { Loading, Show, useData } from "../components/data";
import { Refusal } from "../components/elsewhere";
import { type Kind, may, refreshSession, session } from "../session";
import type { View } from "../views";

export function Permitted({ view, children }: { view: View; children: ComponentChildren }) {
  const [kind, action] = [view.needs, view.isForViewers ? "v" : "r"] as const;
  // An administrator may have taken a permission back. If this request fails, those of the view report it.
  useEffect(() => void refreshSession().catch(() => undefined), [view.path, namespace()]);
  if (view.startsWithAll && !queryValue("namespace")) return <Move to={ALL_NAMESPACES} />;
  if (!kind || kind === "all" || kind === "password" || view.namespaces === "none" || may(action, kind)) return <>{children}</>;
  // A link to one configuration or service without a namespace means the default one, and nothing else.
  const [first] = view.section && !queryValue("namespace") ? readable(kind, action) : [];
  return first ? <Move to={first} /> : <Refused key={`${kind} ${namespace()}`} kind={kind} />;
}

function readable(kind: Kind, action: "r" | "v" = "r"): string[] {
  return (session.value?.namespaces ?? []).map((each) => each.namespace).filter((id) => may(action, kind, id));
}

function Move({ to }: { to: string }) {
  useLayoutEffect(() => setQuery({ namespace: to }), [to]);
  return <Loading />;
}

/** Ask the node first: the permission may be newer than the login, or cover a namespace that nobody has created. */
function Refused({ kind }: { kind: Kind }) {
  const asked = useData(refreshSession, []);
  const others = readable(kind).map((id) => ({ namespace: id, count: null }));
  return <Show of={asked}>{() => <Refusal kind={kind} others={others} />}</Show>;
}
