/** One resource of any kind: its settings, its versions, and the content of one of them. */

import { Fragment } from "preact";
import { useState } from "preact/hooks";
import { href, namespace, open, queryValue, setQuery } from "../../address";
import { api } from "../../api/client";
import { ActionButton } from "../../components/buttons";
import { Empty, Show, useData } from "../../components/data";
import { confirm, toast } from "../../components/dialog";
import { Choice } from "../../components/fields";
import { useLocalRows } from "../../components/rows";
import { Table } from "../../components/table";
import { currentTab, Tabs } from "../../components/tabs";
import { Time } from "../../components/time";
import { ChangeFiles, ChangeSettings, writePairs } from "./dialogs";
import { Differences, Files } from "./files";
import { Marks } from "./list";
import { ChangeServer } from "./mcp_change";
import { loadServer, ServerOverview } from "./mcp_server";
import { type Content, downloadSkill, type Key, keyOf, kindName, loadContent, RESOURCE, type Resource, VERSION } from "./resources";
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
    onClose: () => setDialog(undefined),
    onDone: (version?: string) => {
      setDialog(undefined);
      toast(t("saved", { name: version ? `${name} ${version}` : name }));
      if (version) setQuery({ version });
      reload();
    },
  };
  const remove = async () => {
    const texts = { title: t("removeTitle", { name }), text: t("removeText"), action: t("remove") };
    if (!(await confirm({ ...texts, namespace: resource.namespaceId, isDangerous: true, typed: name }))) return;
    await api.delete(RESOURCE, keyOf(resource));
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
          <VersionBar resource={resource} content={content} onChange={() => setDialog("files")} reload={reload} />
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
          <ChangeServer server={server} {...change} />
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
  const toggle = async () => {
    const texts = { title: t(isOnline ? "offlineTitle" : "onlineTitle", { name }), text: t(isOnline ? "offlineText" : "onlineText") };
    if (!(await confirm({ ...texts, action, namespace: resource.namespaceId, isDangerous: isOnline }))) return;
    await api.put(VERSION, { ...keyOf(resource), version, status: isOnline ? "offline" : "online" });
    setQuery({ version });
    reload();
  };
  const remove = async () => {
    const texts = { title: t("removeTitle", { name }), text: t("removeVersionText"), action: t("remove") };
    if (!(await confirm({ ...texts, namespace: resource.namespaceId, isDangerous: true }))) return;
    await api.delete(RESOURCE, { ...keyOf(resource), version });
    toast(t("removed", { name }));
    setQuery({ version: undefined });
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
          <ActionButton text={action} onClick={toggle} />
          {resource.versions.length > 1 && <ActionButton text={t("removeVersion")} onClick={remove} />}
        </>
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
