import { useState } from "preact/hooks";
import { href } from "../../address";
import { type ConfigKey, type ConfigVersion, keyText, namespacesOf } from "../../api/configs";
import type { Write } from "../../api/writes";
import { toast } from "../../components/dialog";
import { Time } from "../../components/time";
import { PublishDialog } from "../publish/dialog";
import { Comparison } from "./comparison";
import { findPublished } from "./published";
import { loadSituation } from "./review";
import { t } from "./texts";

interface RemovalProps {
  /** Each with the time of the version that the page shows. */
  keys: readonly (ConfigKey & { time: number })[];
  /** That version, if the page shows one. */
  seen?: ConfigVersion;
  write: Write;
  onDone: () => void;
  onClose: () => void;
}

/** Ask before configurations are deleted. */
export function Removal({ keys, seen, write, onDone, onClose }: RemovalProps) {
  const [first] = keys;
  const count = keys.length;
  const [newer, setNewer] = useState<{ key: ConfigKey; now: ConfigVersion }[]>([]);
  const catchUp = async () => {
    const found = await Promise.all(keys.map(async (key) => ({ key, now: seen ? (await loadSituation(key, seen)).current : await findPublished(key, "hide") })));
    const changed = found.flatMap(({ key, now }) => (now && (seen ? now.revision !== seen.revision : now.time > key.time) ? [{ key, now }] : []));
    setNewer(changed);
    return changed.some(({ now }) => !newer.some((each) => each.now.revision === now.revision));
  };
  return (
    <PublishDialog
      title={count === 1 && first ? t("removeOne", { name: first.dataId }) : t("removeMany", { count })}
      namespace={namespacesOf(keys)}
      action={t("remove")}
      isDangerous
      isWide={Boolean(seen && newer.length)}
      write={write}
      draft={{ news: [], catchUp }}
      onDone={() => (toast(t("removed", { count })), onDone())}
      onClose={onClose}
    >
      <p>{t("removeText", { count })}</p>
      {newer.map(({ key, now }) => (
        <div key={keyText(key) + now.revision}>
          <p class="notice">
            {t("changedBy", { author: now.user || t("someone"), name: key.dataId })} <Time ms={now.time} />
            <a href={href("versions", { namespace: key.namespaceId, group: key.groupName, name: key.dataId })} target="_blank" rel="noopener">
              {t("showVersions")}
            </a>
          </p>
          {seen && <Comparison labels={[t("seenBefore"), t("current")]} before={{ ...seen, isHidden: false }} after={{ ...now, isHidden: false }} />}
        </div>
      ))}
    </PublishDialog>
  );
}
