/** The page of one configuration: edit, compare with the published version, publish. Without a name it creates one. */

import { useState } from "preact/hooks";
import { namespace, open, queryValue } from "../../address";
import { ApiError, api } from "../../api/client";
import { ActionButton, CopyButton } from "../../components/buttons";
import { findProblems, lineAt } from "../../components/checks";
import { ConfigTabs } from "../../components/config_tabs";
import { Show, useData } from "../../components/data";
import { confirm, Dialog, toast } from "../../components/dialog";
import { Difference, Editor } from "../../components/editor";
import { SelectField, TextField } from "../../components/fields";
import { useShortcut } from "../../components/shortcuts";
import { Time } from "../../components/time";
import { useUnsaved } from "../../components/unsaved";
import { may } from "../../session";
import { t } from "./texts";
import { TYPES } from "./types";

interface Config {
  dataId: string;
  groupName: string;
  content: string;
  md5: string;
  type: string;
  desc: string;
  appName: string;
  configTags: string;
  modifyTime: number;
  createUser: string | null;
}

const DEFAULT_GROUP = "DEFAULT_GROUP";

const NEW: Config = {
  dataId: "",
  groupName: DEFAULT_GROUP,
  content: "",
  md5: "",
  type: "yaml",
  desc: "",
  appName: "",
  configTags: "",
  modifyTime: 0,
  createUser: null,
};

async function load(namespaceId: string, groupName: string, dataId: string, signal?: AbortSignal): Promise<Config> {
  const found = await api.get("/nacos/v3/admin/cs/config", { namespaceId, groupName, dataId }, signal);
  const { desc, appName, configTags, ...rest } = found as unknown as Config;
  return { ...rest, desc: desc ?? "", appName: appName ?? "", configTags: configTags ?? "" };
}

export default function ConfigPage() {
  const key = [namespace(), queryValue("group", DEFAULT_GROUP), queryValue("name")] as const;
  return <OneConfig key={key.join("\n")} id={key} />; // a new component, so that nothing of the last one stays
}

function OneConfig({ id: [where, group, name] }: { id: readonly [string, string, string] }) {
  const config = useData((signal) => (name ? load(where, group, name, signal) : Promise.resolve(NEW)), []);
  return <Show of={config}>{(published) => <Form published={published} />}</Show>;
}

function Form({ published }: { published: Config }) {
  const where = namespace();
  const [base, setBase] = useState(published);
  const [draft, setDraft] = useState(published);
  const [isReviewing, setIsReviewing] = useState(false);
  const [merged, setMerged] = useState(0);
  const [conflict, setConflict] = useState("");
  const isNew = !base.md5;
  const mayWrite = may("w", "config");
  const isChanged = (Object.keys(draft) as (keyof Config)[]).some((key) => draft[key] !== base[key]);
  const isComplete = Boolean(draft.dataId && draft.groupName && draft.content);
  const change = (changes: Partial<Config>) => setDraft((before) => ({ ...before, ...changes }));

  const allowLeaving = useUnsaved(isChanged);
  const review = () => {
    if (mayWrite && isChanged && isComplete) setIsReviewing(true);
  };
  useShortcut("Mod+s", t("review"), review);

  const [problem] = isReviewing ? findProblems(draft.type, draft.content) : [];
  const endReview = () => {
    setIsReviewing(false);
    setMerged((count) => count + 1); // the text may have been edited in the review
  };

  const publish = async () => {
    const { dataId, groupName, content, type, desc, appName, configTags } = draft;
    const condition = isNew ? { createOnly: true } : { casMd5: base.md5 };
    const form = { namespaceId: where, dataId, groupName, content, type, desc, appName, configTags, ...condition };
    try {
      await api.post("/nacos/v3/console/cs/config", form);
    } catch (error) {
      if (!(error instanceof ApiError && error.isConflict)) throw error;
      const current = await load(where, groupName, dataId);
      setBase(current);
      setConflict(current.createUser ?? t("someone"));
      return;
    }
    endReview();
    setConflict("");
    toast(t("published", { name: dataId }));
    const current = await load(where, groupName, dataId);
    setBase(current);
    setDraft(current);
    if (isNew) {
      allowLeaving();
      open("config", { group: groupName, name: dataId });
    }
  };
  const remove = async () => {
    const { dataId, groupName } = base;
    const title = t("removeOne", { name: dataId });
    if (!(await confirm({ title, text: t("removeText"), action: t("remove"), isDangerous: true }))) return;
    await api.delete("/nacos/v3/console/cs/config", { namespaceId: where, groupName, dataId });
    allowLeaving();
    toast(t("removed", { count: 1 }));
    open("configs");
  };

  return (
    <div class="view">
      <header>
        <h1>{isNew ? t("newConfig") : base.dataId}</h1>
        {!isNew && <CopyButton text={base.dataId} />}
        {!isNew && (
          <span class="muted">
            {base.groupName} · <Time ms={base.modifyTime} />
            {base.createUser && ` · ${base.createUser}`}
          </span>
        )}
        <span class="space" />
        {!isNew && <ConfigTabs group={base.groupName} name={base.dataId} current="config" />}
        {mayWrite && !isNew && <ActionButton text={t("remove")} icon="trash" onClick={remove} />}
        {mayWrite && (
          <button type="button" class="primary" disabled={!isChanged || !isComplete} onClick={review}>
            {t("review")}
          </button>
        )}
      </header>
      <details class="attributes" open={isNew}>
        <summary>{t("attributes")}</summary>
        <div class="form">
          {isNew && (
            <>
              <TextField
                label={t("name")}
                value={draft.dataId}
                onInput={(dataId) => change({ dataId, type: typeOf(dataId) ?? draft.type })}
                placeholder="application.yaml"
                isRequired
                hasFocus
              />
              <TextField
                label={t("group")}
                value={draft.groupName}
                onInput={(groupName) => change({ groupName })}
                isRequired
              />
            </>
          )}
          <SelectField
            label={t("type")}
            value={draft.type}
            onInput={(type) => change({ type })}
            options={Object.entries(TYPES).map(([value, text]) => ({ value, text }))}
            isDisabled={!mayWrite}
          />
          <TextField
            label={t("description")}
            value={draft.desc}
            onInput={(desc) => change({ desc })}
            isDisabled={!mayWrite}
          />
          <TextField
            label={t("tags")}
            help={t("tagsHelp")}
            value={draft.configTags}
            onInput={(configTags) => change({ configTags })}
            isDisabled={!mayWrite}
          />
          <TextField
            label={t("application")}
            value={draft.appName}
            onInput={(appName) => change({ appName })}
            isDisabled={!mayWrite}
          />
        </div>
      </details>
      <Editor
        label={t("content")}
        key={merged}
        initialValue={draft.content}
        type={draft.type}
        onChange={(content) => change({ content })}
        isReadOnly={!mayWrite}
      />
      {isReviewing && (
        <Dialog
          title={draft.dataId}
          isWide
          onClose={endReview}
          actions={<ActionButton text={t("publish")} kind="primary" onClick={publish} />}
        >
          {conflict && (
            <p class="notice" role="alert">
              {t("conflict", { author: conflict })}
            </p>
          )}
          {problem && (
            <p class="notice" role="alert">
              {t("invalid", {
                type: TYPES[draft.type as keyof typeof TYPES],
                line: lineAt(draft.content, problem.from),
                problem: problem.message,
              })}
            </p>
          )}
          <Difference
            key={base.md5}
            labels={[t("current"), t("yours")]}
            before={base.content}
            after={draft.content}
            type={draft.type}
            onChange={(content) => change({ content })}
          />
        </Dialog>
      )}
    </div>
  );
}

const ENDINGS: Record<string, keyof typeof TYPES> = {
  yml: "yaml",
  yaml: "yaml",
  json: "json",
  xml: "xml",
  properties: "properties",
  toml: "toml",
  html: "html",
  txt: "text",
};

function typeOf(name: string): string | undefined {
  return ENDINGS[name.slice(name.lastIndexOf(".") + 1).toLowerCase()];
}
