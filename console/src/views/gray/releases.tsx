/** The gray releases of a configuration: who gets them, change that, give them to everybody, or end them. */

import { useState } from "preact/hooks";
import { href, namespace, queryValue, setQuery } from "../../address";
import { api, type Data } from "../../api/client";
import { type ConfigKey, type ConfigVersion, currentVersion } from "../../api/configs";
import { ActionButton } from "../../components/buttons";
import { ConfigTabs } from "../../components/config_tabs";
import { Empty, Show, useData } from "../../components/data";
import { confirm, Dialog, toast } from "../../components/dialog";
import { Difference } from "../../components/editor";
import { Icon } from "../../components/icons";
import { Time } from "../../components/time";
import { may } from "../../session";
import { ReleaseForm } from "./form";
import { describe, ruleOf } from "./rules";
import { t } from "./texts";
import "./releases.css";

export type GrayVersion = Data<"/nacos/v3/console/cs/config/gray/versions">[number];
type Clients = Data<"/nacos/v3/console/cs/config/delivery">["clients"];

const REFRESH_SECONDS = 5;
/** Value of `edit` in the address for a new release. */
const NEW = "*";

export default function Releases() {
  const key = { namespaceId: namespace(), groupName: queryValue("group"), dataId: queryValue("name") };
  const loaded = useData(
    async (signal) => {
      const [releases, formal, delivery] = await Promise.all([
        api.get("/nacos/v3/console/cs/config/gray/versions", key, signal),
        currentVersion(key, signal),
        api.get("/nacos/v3/console/cs/config/delivery", key, signal),
      ]);
      return { releases, formal, clients: delivery.clients };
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
        <ConfigTabs group={key.groupName} name={key.dataId} current="releases" />
        {!edited && may("w", "config") && (
          <a class="button primary" href={href("releases", { ...query, edit: NEW })}>
            <Icon name="add" />
            {t("newRelease")}
          </a>
        )}
      </header>
      <Show of={loaded}>
        {({ releases, formal, clients }) => {
          const end = () => {
            setQuery({ edit: undefined });
            loaded.reload();
          };
          if (edited) {
            const release = releases.find((each) => each.release.grayName === edited);
            const names = releases.map((each) => each.release.grayName);
            return <ReleaseForm key={edited} name={key} release={release} formal={formal} names={names} onEnd={end} />;
          }
          if (!releases.length) {
            return (
              <Empty title={t("noneHere")}>
                <p>{t("explanation")}</p>
              </Empty>
            );
          }
          return releases.map((each) => (
            <OneRelease key={each.release.grayName} name={key} of={each} formal={formal} clients={clients} reload={end} />
          ));
        }}
      </Show>
    </div>
  );
}

interface OneProps {
  name: ConfigKey;
  of: GrayVersion;
  formal: ConfigVersion | null;
  clients: Clients;
  reload: () => void;
}

function OneRelease({ name, of, formal, clients, reload }: OneProps) {
  const { release, version } = of;
  const [shown, setShown] = useState<"compare" | "promote">();
  const receivers = clients.filter((each) => each.grayName === release.grayName);
  const query = { group: name.groupName, name: name.dataId };
  const promote = async () => {
    const form = { ...name, grayName: release.grayName, casMd5: release.md5 };
    await api.post("/nacos/v3/console/cs/config/gray/promote", form);
    toast(t("promoted", { name: release.grayName }));
    reload();
  };
  const end = async () => {
    const title = t("endTitle", { name: release.grayName });
    if (!(await confirm({ title, text: t("endText"), action: t("end"), isDangerous: true }))) return;
    await api.delete("/nacos/v3/console/cs/config/gray", { ...name, grayName: release.grayName });
    toast(t("ended", { name: release.grayName }));
    reload();
  };
  return (
    <section class="release" aria-label={release.grayName}>
      <div class="release-text">
        <h2>{release.grayName}</h2>
        <p>{describe(ruleOf(release))}</p>
        <p class="muted">
          <a href={href("receivers", { ...query, show: `gray:${release.grayName}` })}>
            {t("getIt", { count: receivers.length, all: clients.length })}
          </a>
          {" · "}
          <Time ms={release.time} />
          {release.user && ` · ${release.user}`}
        </p>
      </div>
      <div class="release-actions">
        <button type="button" onClick={() => setShown("compare")}>
          {t("compare")}
        </button>
        {may("w", "config") && (
          <>
            <a class="button" href={href("releases", { ...query, edit: release.grayName })}>
              {t("change")}
            </a>
            <button type="button" onClick={() => setShown("promote")}>
              {t("promote")}
            </button>
            <ActionButton text={t("end")} kind="danger" onClick={end} />
          </>
        )}
      </div>
      {shown && (
        <Dialog
          title={shown === "promote" ? t("promoteTitle", { name: release.grayName }) : release.grayName}
          isWide
          onClose={() => setShown(undefined)}
          {...(shown === "promote" && { actions: <ActionButton text={t("promote")} kind="primary" onClick={promote} /> })}
        >
          <Difference
            labels={[t("formal"), release.grayName]}
            before={formal?.content ?? ""}
            after={version.content}
            type={version.type}
          />
        </Dialog>
      )}
    </section>
  );
}
