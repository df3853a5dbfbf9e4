/** A namespace that shows nothing: the reason, and links to namespaces that have something for the user. */

import type { ComponentChildren } from "preact";
import { ALL_NAMESPACES, address, href, namespace } from "../address";
import { VIEWS } from "../all_views";
import { api, type Data } from "../api/client";
import { type Kind, namespaceName } from "../session";
import { Empty, Show, useData } from "./data";
import { Icon } from "./icons";
import { formatNumber } from "./numbers";
import { t } from "./texts";

type Contents = Data<"/nacos/v3/console/session/contents">;

/** The chooser in the header has the others. */
const LINKS_MAX = 8;
const LISTS = { config: "configs", naming: "services", value: "values" };
const REFUSALS = { config: "configsRefused", naming: "servicesRefused", value: "valuesRefused" } as const;

interface Props {
  kind: Kind;
  /** Says that the namespace is empty. It is shown only to users who may read all of it. */
  title: string;
  children?: ComponentChildren;
}

/** Shown instead of the configurations or services of the namespace in the address, if the user gets none. */
export function EmptyNamespace({ kind, title, children }: Props) {
  const where = namespace();
  const contents = useData(
    async (signal) => ({
      where,
      all: await api.get("/nacos/v3/console/session/contents", { namespaceId: where, kind }, signal),
    }),
    [where, kind],
  );
  return (
    <Show of={contents}>
      {(found) => {
        const own = found.all.filter((each) => found.where === ALL_NAMESPACES || each.namespace === found.where);
        const others = found.all.filter((each) => !own.includes(each));
        if (!own.length) return <Refusal kind={kind} others={others} />;
        const isPartial = own.some((each) => each.count === null);
        return (
          <Empty title={isPartial ? t("noneReadable") : title}>
            {!isPartial && children}
            <Links kind={kind} others={others.filter((each) => each.count !== 0)} />
          </Empty>
        );
      }}
    </Show>
  );
}

/** Say that the user may not read the namespace in the address. `others`: the namespaces that the user may read. */
export function Refusal({ kind, others }: { kind: Kind; others: Contents }) {
  const name = namespaceName(namespace());
  return (
    <div class="state" role="alert">
      <Icon name="lock" size={24} />
      <strong>{t("forbidden")}</strong>
      <p>{t(REFUSALS[kind], { name })}</p>
      <Links kind={kind} others={others} />
    </div>
  );
}

function Links({ kind, others }: { kind: Kind; others: Contents }) {
  if (!others.length) return null;
  // The page of one configuration or service makes no sense in another namespace.
  const path = VIEWS.find((each) => each.section && each.path === address.value.path)?.path ?? LISTS[kind];
  const largest = others.toSorted((a, b) => (b.count ?? 0) - (a.count ?? 0)).slice(0, LINKS_MAX);
  return (
    <nav class="elsewhere" aria-label={t("elsewhere")}>
      <span>{t("elsewhere")}</span>
      {largest.map(({ namespace: id, count }) => (
        <a key={id} class="button" href={href(path, { namespace: id })}>
          {id === ALL_NAMESPACES ? t("allNamespaces") : namespaceName(id)}
          {count !== null && <span class="tag">{formatNumber(count)}</span>}
        </a>
      ))}
    </nav>
  );
}
