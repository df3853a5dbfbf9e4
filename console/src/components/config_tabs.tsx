import { href, namespace } from "../address";
import { api } from "../api/client";
import { type ConfigKey, currentVersion, keyText } from "../api/configs";
import { hasKeys } from "../api/formats";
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
  /** Type of the content, if the view loads it itself. */
  type?: string;
}

const TABS = { config: "edit", keys: "keys", versions: "history", receivers: "delivery", releases: "grayReleases" } as const;
const REFRESH_SECONDS = 10;

/** The types that were seen last, so that the tabs do not move while the next view loads. */
const knownTypes = new Map<string, string>();

/** Return whether a configuration has keys. Until its type is known, its name decides. */
function useHasKeys(key: ConfigKey, given: string | undefined): boolean {
  const id = keyText(key);
  const load = async (signal: AbortSignal) => {
    knownTypes.set(id, given ?? (await currentVersion(key, "hide", signal))?.type ?? "text");
  };
  const { error } = useData(load, [id, given]);
  return Boolean(error) || hasKeys(key.dataId, given ?? knownTypes.get(id) ?? "text");
}

/** Links between the views of one configuration. The last one shows the number of running gray releases. */
export function ConfigTabs({ group, name, current, grayCount, type }: TabsProps) {
  const key = { namespaceId: namespace(), groupName: group, dataId: name };
  const mayRead = may("r", "config"); // viewers get no digests, and so no clients
  const list = mayRead ? "/nacos/v3/console/cs/config/gray/list" : "/nacos/v3/console/cs/config/gray/versions";
  const isOffered = { keys: useHasKeys(key, type), receivers: mayRead, config: true, versions: true, releases: true };
  const paths = (Object.keys(TABS) as (keyof typeof TABS)[]).filter((path) => isOffered[path] || path === current);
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
