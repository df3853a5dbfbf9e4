/** One resource of any kind: its settings, its versions, and the content of one of them. */

import { Fragment } from "preact";
import { useState } from "preact/hooks";
import { href, namespace, open, queryValue, setQuery } from "../../address";
import { api } from "../../api/client";
import { write } from "../../api/writes";
import { ActionButton } from "../../components/buttons";
import { Empty, Show, useData } from "../../components/data";
import { toast } from "../../components/dialog";
import { Choice } from "../../components/fields";
import { useLocalRows } from "../../components/rows";
import { Table } from "../../components/table";
import { currentTab, Tabs } from "../../components/tabs";
import { Time } from "../../components/time";
import { confirmWrite, WriteDialog } from "../publish/dialog";
import { ChangeFiles, ChangeSettings, useLatest, writePairs } from "./dialogs";
import { Differences, Files } from "./files";
import { Marks } from "./list";
import { ChangeServer } from "./mcp_change";
import { loadServer, ServerOverview } from "./mcp_server";
import { asRead, type Content, downloadSkill, type Key, kindName, loadContent, RESOURCE, type Resource, VERSION } from "./resources";
import { t } from "./texts";

const STATUS_CLASSES = { draft: "tag warn", online: "tag good", offline: "tag" };

async function load(key: Key, wanted: string, signal: AbortSignal) {
  const resource = await api.get(RESOURCE, key, signal);
  const version = wanted || resource.latest || resource.versions.at(-1)?.version;
  const [content, server] = await Promise.all([
    version ? loadContent(key, version, signal) : undefined,
    version && resource.resourceType === "mcp" ? loadServer(key.name, version, signal) : undefined,
  ]);
  return { resource, content, server };
}

export default function ResourceView() {
  const key = { namespaceId: namespace(), resourceType: queryValue("kind"), name: queryValue("name") };
  const version = queryValue("version");
  const loaded = useData((signal) => load(key, version, signal), [...Object.values(key), version]);
  return (
    <div class="view ai-resource" tabIndex={0}>
      <Show of={loaded}>{(found) => <Details {...found} reload={loaded.reload} />}</Show>
    </div>
  );
}

function Details({ resource, content, server, reload }: Awaited<ReturnType<typeof load>> & { reload: () => void }) {
  const { name, versions } = resource;
  const [dialog, setDialog] = useState<"files" | "settings">();
  const change = {
    onClose: () => (setDialog(undefined), reload()),
    onDone: (version?: string) => {
      setDialog(undefined);
      toast(t("saved", { name: version ? `${name} ${version}` : name }));
      if (version) setQuery({ version });
      reload();
    },
  };
  const remove = async () => {
    const texts = { title: t("removeTitle", { name }), children: t("removeText"), action: t("remove") };
    const removal = write.delete(RESOURCE, asRead(resource));
    if (!(await confirmWrite({ ...texts, namespace: resource.namespaceId, write: removal, isDangerous: true, typed: name }))) return reload();
    toast(t("removed", { name }));
    open("ai");
  };
  const tabs = [
    ...(server ? [{ name: "overview", text: t("overview") }] : []),
    { name: "files", text: t("files"), count: content?.files.length },
    { name: "differences", text: t("differences") },
    { name: "versions", text: t("versions"), count: versions.length },
  ];
  const tab = currentTab(tabs);
  const facts = [
    ["owner", resource.owner],
    ["tags", resource.tags.join(", ")],
    ["labels", writePairs(resource.labels)],
    ["grants", writePairs(resource.grants)],
  ] as const;
  return (
    <>
      <header>
        <h1>{name}</h1>
        <span class="tag">{kindName(resource.resourceType)}</span>
        <Marks {...resource} draft={null} />
        <span class="space" />
        {resource.writable && (
          <>
            <ActionButton text={t("settings")} onClick={() => setDialog("settings")} />
            <ActionButton text={t("remove")} icon="trash" kind="danger" onClick={remove} />
          </>
        )}
      </header>
      {resource.description && <p>{resource.description}</p>}
      <dl class="details">
        {facts
          .filter(([, value]) => value)
          .map(([label, value]) => (
            <Fragment key={label}>
              <dt>{t(label)}</dt>
              <dd>{value}</dd>
            </Fragment>
          ))}
      </dl>
      {resource.scope === "PRIVATE" && resource.owner && resource.writable && <p class="notice">{t("onlyOwner", { owner: resource.owner })}</p>}
      {content?.warnings?.map((each) => (
        <p class="notice" key={each}>
          {each}
        </p>
      ))}
      {content ? (
        <>
          <VersionBar key={content.version + content.status} resource={resource} content={content} onChange={() => setDialog("files")} reload={reload} />
          <Tabs label={t("parts")} tabs={tabs} />
          {tab === "overview" && server && <ServerOverview server={server} />}
          {tab === "files" && <Files resource={resource} content={content} />}
          {tab === "differences" && <Differences resource={resource} content={content} />}
          {tab === "versions" && <Versions resource={resource} />}
        </>
      ) : (
        <Empty title={t("noVersions")} />
      )}
      {dialog === "settings" && <ChangeSettings resource={resource} {...change} />}
      {dialog === "files" &&
        content &&
        (server && content.status === "online" ? (
          <ChangeServer resource={resource} server={server} reload={reload} {...change} />
        ) : (
          <ChangeFiles resource={resource} content={content} {...change} />
        ))}
    </>
  );
}

interface BarProps {
  resource: Resource;
  content: Content;
  onChange: () => void;
  reload: () => void;
}

/** The chosen version, and the actions that concern only it. */
function VersionBar({ resource, content, onChange, reload }: BarProps) {
  const { version, status } = content;
  const [name, isOnline] = [`${resource.name} ${version}`, status === "online"];
  const action = t(isOnline ? "takeOffline" : "putOnline");
  const [isSwitching, setIsSwitching] = useState(false);
  const latest = useLatest(resource, status === "draft");
  const move = version === resource.latest && <p class="notice">{resource.nextLatest ? t("latestMoves", { version: resource.nextLatest }) : t("latestEnds")}</p>;
  const remove = async () => {
    const texts = { title: t("removeTitle", { name }), children: [t("removeVersionText"), move], action: t("remove") };
    const removal = write.delete(RESOURCE, { ...asRead(resource), version });
    if (await confirmWrite({ ...texts, namespace: resource.namespaceId, write: removal, isDangerous: true })) {
      toast(t("removed", { name }));
      setQuery({ version: undefined });
    }
    reload();
  };
  const close = () => {
    setIsSwitching(false);
    setQuery({ version });
    reload();
  };
  return (
    <div class="filters">
      <Choice
        label={t("version")}
        value={version}
        onChange={(chosen) => setQuery({ version: chosen })}
        options={resource.versions.map((each) => ({ value: each.version, text: each.version })).reverse()}
      />
      <span class={STATUS_CLASSES[status]}>{t(status)}</span>
      {resource.resourceType === "skill" && (
        <ActionButton text={t("download")} icon="download" onClick={() => downloadSkill(resource.name, version)} />
      )}
      {resource.writable && (
        <>
          <ActionButton text={t("change")} icon="edit" onClick={onChange} />
          <ActionButton text={action} onClick={() => setIsSwitching(true)} />
          {resource.versions.length > 1 && <ActionButton text={t("removeVersion")} onClick={remove} />}
        </>
      )}
      {isSwitching && (
        <WriteDialog
          title={t(isOnline ? "offlineTitle" : "onlineTitle", { name })}
          namespace={resource.namespaceId}
          write={write.put(VERSION, { ...asRead(resource), version, status: isOnline ? "offline" : "online", latest: latest.isOn })}
          action={action}
          isDangerous={isOnline}
          onDone={close}
          onClose={close}
        >
          {isOnline ? t("offlineText") : (latest.field ?? t("onlineText"))}
          {move}
        </WriteDialog>
      )}
    </div>
  );
}

function Versions({ resource }: { resource: Resource }) {
  const rows = useLocalRows([...resource.versions].reverse(), (each) => each.createTime);
  const labelsOf = (version: string) => Object.keys(resource.labels).filter((each) => resource.labels[each] === version);
  return (
    <Table
      label={t("versions")}
      rows={rows}
      rowKey={(each) => each.version}
      rowHref={(each) => href("ai-resource", { kind: resource.resourceType, name: resource.name, version: each.version })}
      columns={[
        { name: "version", title: t("version"), width: "minmax(90px, 1fr)", cell: (each) => each.version },
        { name: "status", title: t("status"), width: "90px", cell: (each) => <span class={STATUS_CLASSES[each.status]}>{t(each.status)}</span> },
        { name: "labels", title: t("labels"), width: "minmax(90px, 1fr)", cell: (each) => labelsOf(each.version).join(", ") },
        { name: "author", title: t("author"), width: "minmax(90px, 1fr)", cell: (each) => each.author, isOptional: true },
        { name: "message", title: t("message"), width: "minmax(120px, 3fr)", cell: (each) => each.message, isOptional: true },
        { name: "time", title: t("updated"), width: "110px", cell: (each) => each.updateTime > 0 && <Time ms={each.updateTime} />, isOptional: true },
      ]}
      empty={<Empty title={t("noVersions")} />}
    />
  );
}
