import { href } from "../address";
import { t } from "./texts";

interface TabsProps {
  group: string;
  name: string;
  /** Path of the open view. */
  current: keyof typeof TABS;
}

const TABS = { config: "edit", versions: "history", receivers: "delivery", releases: "grayReleases" } as const;

/** Links between the views of one configuration. */
export function ConfigTabs({ group, name, current }: TabsProps) {
  return (
    <nav class="tabs" aria-label={name}>
      {(Object.keys(TABS) as (keyof typeof TABS)[]).map((path) => (
        <a key={path} href={href(path, { group, name })} aria-current={path === current ? "page" : undefined}>
          {t(TABS[path])}
        </a>
      ))}
    </nav>
  );
}
