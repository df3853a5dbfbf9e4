import { href, namespace } from "../address";
import { api } from "../api/client";
import { may } from "../session";
import { useData } from "./data";
import { t } from "./texts";

interface TabsProps {
  group: string;
  name: string;
  /** Path of the open view. */
  current: keyof typeof TABS;
  /** Number of gray releases, if the view loads them itself. */
  grayCount?: number;
}

const TABS = { config: "edit", keys: "keys", versions: "history", receivers: "delivery", releases: "grayReleases" } as const;
const REFRESH_SECONDS = 10;

/** Links between the views of one configuration. The last one shows the number of running gray releases. */
export function ConfigTabs({ group, name, current, grayCount }: TabsProps) {
  const key = { namespaceId: namespace(), groupName: group, dataId: name };
  const mayRead = may("r", "config"); // viewers get no digests, and so no clients
  const list = mayRead ? "/nacos/v3/console/cs/config/gray/list" : "/nacos/v3/console/cs/config/gray/versions";
  const paths = (Object.keys(TABS) as (keyof typeof TABS)[]).filter((path) => mayRead || path !== "receivers");
  const releases = useData<readonly unknown[]>(
    async (signal) => (grayCount === undefined ? api.get(list, key, signal) : []),
    Object.values(key),
    { refreshSeconds: REFRESH_SECONDS },
  );
  const count = grayCount ?? (releases.error ? "?" : releases.data?.length);
  return (
    <nav class="tabs" aria-label={name}>
      {paths.map((path) => (
        <a key={path} href={href(path, { group, name })} aria-current={path === current ? "page" : undefined}>
          {t(TABS[path])} {path === "releases" && Boolean(count) && <span class="tag warn">{count}</span>}
        </a>
      ))}
    </nav>
  );
}
