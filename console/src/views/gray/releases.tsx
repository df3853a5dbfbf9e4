/** The gray releases of a configuration: who gets them, change that, give them to everybody, or end them. */

import { useState } from "preact/hooks";
import { href, namespace, queryValue, setQuery } from "../../address";
import { api, type Data } from "../../api/client";
import { type ConfigKey, type ConfigVersion, currentVersion } from "../../api/configs";
import { write } from "../../api/writes";
import { ActionButton } from "../../components/buttons";
import { ConfigTabs } from "../../components/config_tabs";
import { Empty, Show, useData } from "../../components/data";
import { Dialog, toast } from "../../components/dialog";
import { Icon } from "../../components/icons";
import { fullTime, Time } from "../../components/time";
import { may } from "../../session";
import { Comparison } from "../configs/comparison";
import { SilentMembers } from "../delivery/silent";
import { confirmWrite, PublishDialog } from "../publish/dialog";
import { ReleaseForm } from "./form";
import { describeRelease, type GrayVersion, isStep, loadReleases, withFormalAttributes } from "./rules";
import { t } from "./texts";

type Clients = Data<"/nacos/v3/console/cs/config/delivery">["clients"];

const REFRESH_SECONDS = 5;
/** Value of `edit` in the address for a new release. */
const NEW = "*";

export default function Releases() {
  const key = { namespaceId: namespace(), groupName: queryValue("group"), dataId: queryValue("name") };
  const loaded = useData(
    async (signal) => {
      const [releases, formal, delivery] = await Promise.all([
        loadReleases(key, "hide", signal),
        currentVersion(key, "hide", signal),
        may("r", "config") ? api.get("/nacos/v3/console/cs/config/delivery", key, signal) : undefined,
      ]);
      return { releases, formal, clients: delivery?.clients, silentCount: delivery?.silentMemberCount ?? 0 };
    },
    Object.values(key),
    { refreshSeconds: REFRESH_SECONDS },
  );
  const edited = queryValue("edit");
  const query = { group: key.groupName, name: key.dataId };
  return (
    <div class="view">
      <header>
        <h1>{key.dataId}</h1>
        <span class="muted">{key.groupName}</span>
        <span class="space" />
        {!edited && may("w", "config") && (
          <a class="button primary" href={href("releases", { ...query, edit: NEW })}>
            <Icon name="add" />
            {t("newRelease")}
          </a>
        )}
      </header>
      <ConfigTabs group={key.groupName} name={key.dataId} current="releases" grayCount={loaded.data?.releases.length ?? 0} />
      <Show of={loaded}>
        {({ releases, formal, clients, silentCount }) => {
          const end = () => {
            setQuery({ edit: undefined });
            loaded.reload();
          };
          if (edited) {
            const release = releases.find((each) => each.release.grayName === edited && !isStep(each.release));
            const names = releases.map((each) => each.release.grayName);
            return <ReleaseForm key={edited} name={key} release={release} formal={formal} names={names} reload={loaded.reload} onEnd={end} />;
          }
          if (!releases.length) {
            return (
              <Empty title={t("noneHere")}>
                <p>{t("explanation")}</p>
              </Empty>
            );
          }
          return (
            <>
              <SilentMembers count={silentCount} />
              {releases.map((each) => (
                <OneRelease key={each.release.grayName} name={key} of={each} formal={formal} clients={clients} reload={end} />
              ))}
            </>
          );
        }}
      </Show>
    </div>
  );
}

interface OneProps {
  name: ConfigKey;
  of: GrayVersion;
  formal: ConfigVersion | null;
  /** Undefined for viewers. */
  clients: Clients | undefined;
  reload: () => void;
}

function OneRelease({ name, of, formal, clients, reload }: OneProps) {
  const { release, version } = of;
  const [isComparing, setIsComparing] = useState(false);
  const receivers = clients?.filter((each) => each.grayName === release.grayName) ?? [];
  const query = { group: name.groupName, name: name.dataId };
  const end = async () => {
    const title = t("endTitle", { name: release.grayName });
    const text = formal ? t("endText") : t("endWithoutFormal");
    const ending = write.delete("/nacos/v3/console/cs/config/gray", { ...name, grayName: release.grayName, ...(may("r", "config") && { casMd5: release.md5 }) });
    if (!(await confirmWrite({ title, namespace: name.namespaceId, write: ending, children: text, action: t("end"), isDangerous: true }))) return;
    toast(t("ended", { name: release.grayName }));
    reload();
  };
  return (
    <section class="release" aria-label={release.grayName}>
      <div class="release-text">
        <h2>{release.grayName}</h2>
        {of.formalChange && <span class="tag warn">{t("formalChangedTag")}</span>}
        <p>{describeRelease(release)}</p>
        <p class="muted">
          {clients && (
            <a href={href("receivers", { ...query, show: `gray:${release.grayName}` })}>
              {t("getIt", { count: receivers.length, all: clients.length })}
            </a>
          )}
          {clients && " · "}
          <Time ms={release.time} />
          {release.user && ` · ${release.user}`}
        </p>
      </div>
      <div class="release-actions">
        <button type="button" onClick={() => setIsComparing(true)}>
          {t("compare")}
        </button>
        {isStep(release) && (
          <a class="button" href={href("changes", { name: name.dataId, show: "open" })}>
            {t("showRollout")}
          </a>
        )}
        {may("w", "config") && !isStep(release) && (
          <>
            <a class="button" href={href("releases", { ...query, edit: release.grayName })}>
              {t("change")}
            </a>
            <Promotion name={name} grayName={release.grayName} reload={reload} />
            <ActionButton text={t("end")} kind="danger" onClick={end} />
          </>
        )}
      </div>
      {isComparing && (
        <Dialog title={release.grayName} isWide onClose={() => setIsComparing(false)}>
          <Comparison labels={[t("formal"), release.grayName]} before={formal} after={withFormalAttributes(version, formal)} />
        </Dialog>
      )}
    </section>
  );
}

/** Give a release to all clients. The dialog keeps the versions that it shows, so that no other one is published. */
function Promotion({ name, grayName, reload }: { name: ConfigKey; grayName: string; reload: () => void }) {
  const [shown, setShown] = useState<{ of: GrayVersion; formal: ConfigVersion | null }>();
  const review = async () => {
    const formal = await currentVersion(name, "hide"); // first: a change after it must not be missing in the warning
    const of = (await loadReleases(name, "hide")).find((each) => each.release.grayName === grayName);
    if (!of) throw new Error(t("gone", { name: grayName }));
    setShown({ of, formal });
  };
  const change = shown?.of.formalChange;
  return (
    <>
      <ActionButton text={t("promote")} onClick={review} />
      {shown && (
        <PublishDialog
          title={`${name.dataId}: ${t("promoteTitle", { name: grayName })}`}
          namespace={name.namespaceId}
          isWide
          write={write.post("/nacos/v3/console/cs/config/gray/promote", { ...name, grayName, casMd5: shown.of.release.md5 })}
          action={t("promote")}
          worded={change ? ["undoes-change"] : []}
          onOutdated={review}
          onDone={() => (toast(t("promoted", { name: grayName })), setShown(undefined), reload())}
          onClose={() => setShown(undefined)}
        >
          {change && (
            <p class="notice" role="alert">
              {t("formalChanged", { author: change.user || t("someone"), time: fullTime(change.time) })}
            </p>
          )}
          <Comparison
            labels={[t("formal"), grayName]}
            before={shown.formal}
            after={withFormalAttributes(shown.of.version, shown.formal)}
          />
        </PublishDialog>
      )}
    </>
  );
}
