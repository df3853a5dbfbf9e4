/** All versions of a configuration: what each change did, the difference to any other version, and a way back. */

import { useState } from "preact/hooks";
import { address, href, namespace, open, queryValue, setQuery } from "../../address";
import { api } from "../../api/client";
import {
  changedAttributes,
  type ConfigKey,
  type ConfigVersion,
  currentVersion,
  isChangedByOthers,
  isSameVersion,
  isTemplate,
  publishContent,
  type Secrets,
} from "../../api/configs";
import { ActionButton } from "../../components/buttons";
import { ConfigTabs } from "../../components/config_tabs";
import { Empty, Show, useData } from "../../components/data";
import { Dialog, toast } from "../../components/dialog";
import { SelectField } from "../../components/fields";
import { fullTime, Time } from "../../components/time";
import { may } from "../../session";
import { Comparison, languageOf } from "../configs/comparison";
import { MessageField } from "../configs/message";
import { findSyntaxError, PublishButton, SyntaxNotice } from "../configs/notices";
import { findGrayReleases, GrayNotice, type GrayReleases, hasNewRelease } from "../gray/notice";
import { loadChange, loadDifference, type Sides } from "./differences";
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
      {md5 && !changes.some((each) => [each.oldMd5, each.newMd5].includes(md5)) && <p class="notice">{t("unknownVersion")}</p>}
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
                {each.message && <small class="change-message">{each.message}</small>}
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

/** Return the version after a change; after a removal the one before it. */
async function versionOf(name: ConfigKey, id: number, secrets: Secrets, signal?: AbortSignal): Promise<ConfigVersion | null> {
  const { before, after } = await loadChange(name, id, secrets, signal);
  return after ?? before;
}

async function loadSides(name: ConfigKey, change: Change, other: string, signal: AbortSignal): Promise<Sides> {
  if (other === BEFORE) return loadDifference(name, change, signal);
  const version = await versionOf(name, change.id, "hide", signal);
  if (other === CURRENT) return { before: version, after: await currentVersion(name, "hide", signal) };
  const second = await versionOf(name, Number(other), "hide", signal);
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
        {may("w", "config") && may("r", "config") && !change.grayName && !isCurrent && (
          <Restore name={name} change={change} reload={reload} />
        )}
      </div>
      {change.message && <p class="change-message">{change.message}</p>}
      <Show of={sides}>{(both) => <Comparison labels={[t("older"), t("newer")]} {...both} />}</Show>
    </section>
  );
}

interface Review {
  current: ConfigVersion | null;
  restored: ConfigVersion;
  releases: GrayReleases;
  hasConflict: boolean;
}

/** A version from before the first schema does not remove the current one. */
function keepingSchema(restored: ConfigVersion, current: ConfigVersion | null): ConfigVersion {
  const schema = restored.attributes.schema || current?.attributes.schema || "";
  return { ...restored, attributes: { ...restored.attributes, schema } };
}

/** Publish an old version again. The difference to the current one is shown first. */
function Restore({ name, change, reload }: { name: ConfigKey; change: Change; reload: () => void }) {
  const [shown, setShown] = useState<Review>();
  const [changeMessage, setMessage] = useState("");
  const load = async () => {
    const [current, releases] = await Promise.all([currentVersion(name, "hide"), findGrayReleases([name])]);
    return { current, releases };
  };
  const review = async () => {
    const restored = await versionOf(name, change.id, "hide");
    if (restored) setShown({ ...(await load()), restored, hasConflict: false });
  };
  const restore = async ({ current, restored, releases }: Review) => {
    const now = await load(); // the md5 protects only the content
    if (!isSameVersion(now.current, current) || hasNewRelease(releases, now.releases)) {
      return setShown({ ...now, restored, hasConflict: true });
    }
    try {
      const version = keepingSchema((await versionOf(name, change.id, "plain")) ?? restored, current);
      await publishContent(name, version, current?.md5 ?? "", { ...changedAttributes(current, version), changeMessage });
    } catch (error) {
      if (!isChangedByOthers(error)) throw error;
      return setShown({ ...(await load()), restored, hasConflict: true });
    }
    toast(t("restored", { name: name.dataId }));
    setShown(undefined);
    reload();
    open("versions", { group: name.groupName, name: name.dataId });
  };
  const syntaxError = shown && findSyntaxError(languageOf(shown.restored), shown.restored.content, isTemplate(shown.restored));
  return (
    <>
      <ActionButton text={t("restore")} icon="history" onClick={review} />
      {shown && (
        <Dialog
          title={`${name.dataId}: ${t("restoreTitle", { time: fullTime(change.time) })}`}
          namespace={name.namespaceId}
          isWide
          onClose={() => setShown(undefined)}
          actions={
            <>
              <MessageField value={changeMessage} onInput={setMessage} />
              <PublishButton isRisky={Boolean(syntaxError)} onClick={() => restore(shown)} onCancel={() => setShown(undefined)} />
            </>
          }
        >
          {shown.hasConflict && (
            <p class="notice" role="alert">
              {t("conflict")}
            </p>
          )}
          <GrayNotice of={shown.releases} />
          <SyntaxNotice error={syntaxError} />
          {isTemplate(shown.restored) && <p class="muted">{t("todaysValues")}</p>}
          {isTemplate(shown.current) && !isTemplate(shown.restored) && <p class="notice">{t("endsTemplate")}</p>}
          <Comparison
            labels={[t("publishedNow"), t("afterRestore")]}
            before={shown.current}
            after={keepingSchema(shown.restored, shown.current)}
          />
        </Dialog>
      )}
    </>
  );
}
