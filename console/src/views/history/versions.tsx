/** All versions of a configuration: what each change did, the difference to any other version, and a way back. */

import { useState } from "preact/hooks";
import { address, href, namespace, open, queryValue, setQuery } from "../../address";
import { api } from "../../api/client";
import { type ConfigKey, type ConfigVersion, currentVersion, isChangedByOthers, publishVersion } from "../../api/configs";
import { ActionButton } from "../../components/buttons";
import { ConfigTabs } from "../../components/config_tabs";
import { Empty, Show, useData } from "../../components/data";
import { Dialog, toast } from "../../components/dialog";
import { Difference } from "../../components/editor";
import { SelectField } from "../../components/fields";
import { fullTime, Time } from "../../components/time";
import { may } from "../../session";
import { type Change, Operation } from "./operation";
import { t } from "./texts";
import "./versions.css";

const REFRESH_SECONDS = 10;
/** Values of `with` in the address. Others are the ids of changes. */
const BEFORE = "";
const CURRENT = "current";

export default function Versions() {
  const key = { namespaceId: namespace(), groupName: queryValue("group"), dataId: queryValue("name") };
  const changes = useData(
    (signal) => api.get("/nacos/v3/console/cs/history/versions", key, signal),
    Object.values(key),
    { refreshSeconds: REFRESH_SECONDS },
  );
  return (
    <Show of={changes}>
      {(all) => <History key={Object.values(key).join("\n")} name={key} changes={all} reload={changes.reload} />}
    </Show>
  );
}

interface HistoryProps {
  name: ConfigKey;
  changes: readonly Change[];
  reload: () => void;
}

function History({ name, changes, reload }: HistoryProps) {
  const chosen = queryValue("change");
  const md5 = queryValue("md5");
  const change =
    changes.find((each) => (md5 ? each.newMd5 === md5 : String(each.id) === chosen)) ??
    changes.find((each) => md5 && each.oldMd5 === md5) ??
    changes.find((each) => !each.grayName) ??
    changes[0];
  const newest = changes.find((each) => !each.grayName);
  return (
    <div class="view">
      <header>
        <h1>{name.dataId}</h1>
        <span class="muted">{name.groupName}</span>
        <span class="space" />
        <ConfigTabs group={name.groupName} name={name.dataId} current="versions" />
      </header>
      {change ? (
        <div class="versions">
          <nav aria-label={t("versions")}>
            {changes.map((each) => (
              <a key={each.id} href={hrefOf(each)} aria-current={each === change ? "true" : undefined}>
                <span>
                  <Operation change={each} />
                  {each === newest && each.exists && <span class="tag">{t("current")}</span>}
                </span>
                <Time ms={each.time} />
                <small>{[each.user, each.ip].filter(Boolean).join(" · ")}</small>
              </a>
            ))}
          </nav>
          <ShownChange key={change.id} name={name} change={change} changes={changes} reload={reload} />
        </div>
      ) : (
        <Empty title={t("none")} />
      )}
    </div>
  );
}

function hrefOf(change: Change): string {
  const query = new URLSearchParams(address.value.query);
  return href("versions", { ...Object.fromEntries(query), change: change.id, md5: undefined });
}

interface ShownProps extends HistoryProps {
  change: Change;
}

interface Sides {
  before: ConfigVersion | null;
  after: ConfigVersion | null;
}

/** Return the version after a change; after a removal the one before it. */
async function versionOf(name: ConfigKey, id: number, signal: AbortSignal): Promise<ConfigVersion | null> {
  const { old, new: after } = await api.get("/nacos/v3/console/cs/history/change", { ...name, nid: id }, signal);
  return after ?? old;
}

async function loadSides(name: ConfigKey, change: Change, other: string, signal: AbortSignal): Promise<Sides> {
  if (other === BEFORE) {
    const { old, new: after } = await api.get("/nacos/v3/console/cs/history/change", { ...name, nid: change.id }, signal);
    // A new gray release replaces the version for all clients, at least for some of them.
    return { before: old ?? (change.grayName ? await currentVersion(name, signal) : null), after };
  }
  const version = await versionOf(name, change.id, signal);
  if (other === CURRENT) return { before: version, after: await currentVersion(name, signal) };
  const second = await versionOf(name, Number(other), signal);
  return Number(other) < change.id ? { before: second, after: version } : { before: version, after: second };
}

function ShownChange({ name, change, changes, reload }: ShownProps) {
  const other = queryValue("with", BEFORE);
  const sides = useData((signal) => loadSides(name, change, other, signal), [change.id, other]);
  const options = [
    { value: BEFORE, text: t("withBefore") },
    { value: CURRENT, text: t("withCurrent") },
    ...changes
      .filter((each) => each !== change)
      .map((each) => ({ value: String(each.id), text: [fullTime(each.time), each.user].filter(Boolean).join(" · ") })),
  ];
  const isCurrent = change === changes.find((each) => !each.grayName) && change.exists;
  return (
    <section class="change" aria-label={t("difference")}>
      <div class="change-actions">
        <SelectField
          label={t("compareWith")}
          value={other}
          options={options}
          onInput={(value) => setQuery({ with: value })}
        />
        {may("w", "config") && !change.grayName && !isCurrent && (
          <Restore name={name} change={change} reload={reload} />
        )}
      </div>
      <Show of={sides}>{({ before, after }) => <Comparison key={`${change.id} ${other}`} before={before} after={after} />}</Show>
    </section>
  );
}

/** The difference of contents and attributes. */
function Comparison({ before, after }: Sides) {
  const attributes = ["type", ...Object.keys({ ...before?.attributes, ...after?.attributes })];
  const valueOf = (version: ConfigVersion | null, name: string) =>
    (name === "type" ? version?.type : version?.attributes[name]) ?? "";
  const changed = before && after ? attributes.filter((each) => valueOf(before, each) !== valueOf(after, each)) : [];
  return (
    <>
      {changed.length > 0 && (
        <dl class="details">
          {changed.map((each) => (
            <>
              <dt>{each}</dt>
              <dd>
                <del>{valueOf(before, each)}</del> <ins>{valueOf(after, each)}</ins>
              </dd>
            </>
          ))}
        </dl>
      )}
      {before?.content === after?.content ? (
        <Empty title={t("same")} />
      ) : (
        <Difference
          labels={[before ? t("older") : t("absent"), after ? t("newer") : t("absent")]}
          before={before?.content ?? ""}
          after={after?.content ?? ""}
          type={(after ?? before)?.type ?? "text"}
        />
      )}
    </>
  );
}

/** Publish an old version again. The difference to the current one is shown first. */
function Restore({ name, change, reload }: { name: ConfigKey; change: Change; reload: () => void }) {
  const [sides, setSides] = useState<Sides>();
  const [hasConflict, setHasConflict] = useState(false);
  const review = async () => {
    const { signal } = new AbortController();
    setSides({ before: await currentVersion(name), after: await versionOf(name, change.id, signal) });
  };
  const restore = async () => {
    if (!sides?.after) return;
    try {
      await publishVersion(name, sides.after, sides.before?.md5 ?? "");
    } catch (error) {
      if (!isChangedByOthers(error)) throw error;
      setHasConflict(true);
      setSides({ ...sides, before: await currentVersion(name) });
      return;
    }
    toast(t("restored", { name: name.dataId }));
    setSides(undefined);
    reload();
    open("versions", { group: name.groupName, name: name.dataId });
  };
  return (
    <>
      <ActionButton text={t("restore")} icon="history" onClick={review} />
      {sides && (
        <Dialog
          title={t("restoreTitle", { time: fullTime(change.time) })}
          isWide
          onClose={() => setSides(undefined)}
          actions={<ActionButton text={t("publish")} kind="primary" onClick={restore} />}
        >
          {hasConflict && (
            <p class="notice" role="alert">
              {t("conflict")}
            </p>
          )}
          <Comparison key={sides.before?.md5} {...sides} />
        </Dialog>
      )}
    </>
  );
}
