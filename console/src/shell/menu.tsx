/** The menu: the views of daily work, and the others in a fold. */

import { useLayoutEffect, useState } from "preact/hooks";
import { ALL_NAMESPACES, href, queryValue } from "../address";
import { Icon } from "../components/icons";
import { translate } from "../texts";
import { DAILY, SECTIONS, type Section, type View } from "../views";
import { t } from "./texts";

export function Menu({ views, current }: { views: readonly View[]; current: string | undefined }) {
  const daily = DAILY.flatMap((path) => views.filter((each) => each.path === path));
  const folded = views.filter((each) => each.section && !daily.includes(each));
  const hasCurrent = folded.some((each) => each.path === current);
  const [isOpen, setIsOpen] = useState(hasCurrent);
  useLayoutEffect(() => {
    if (hasCurrent) setIsOpen(true);
  }, [current]);

  const link = (view: View) => (
    <a key={view.path} href={menuHref(view)} aria-current={view.path === current ? "page" : undefined}>
      {view.icon && <Icon name={view.icon} />}
      {translate(view.title)}
    </a>
  );
  const group = (section: Section) => {
    const items = folded.filter((each) => each.section === section);
    if (!items.length) return null;
    return (
      <section key={section}>
        <h2>{translate(SECTIONS[section])}</h2>
        {items.map(link)}
      </section>
    );
  };
  return (
    <nav aria-label={t("navigation")}>
      {daily.map(link)}
      {folded.length > 0 && (
        <button type="button" class="fold" aria-expanded={isOpen} onClick={() => setIsOpen(!isOpen)}>
          <Icon name={isOpen ? "chevron" : "forward"} />
          {t("otherPages")}
        </button>
      )}
      {isOpen && (Object.keys(SECTIONS) as Section[]).map(group)}
    </nav>
  );
}

function menuHref(view: View): string {
  const isAll = queryValue("namespace") === ALL_NAMESPACES;
  return href(view.path, isAll && view.namespaces === "one" ? { namespace: undefined } : {});
}
