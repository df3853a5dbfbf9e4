/** Dialogs that change a resource of any kind: the files of a version, and its settings. */

import { useState } from "preact/hooks";
import { write } from "../../api/writes";
import { lineBreakOf } from "../../components/editor";
import { Checkbox, SelectField, TextArea, TextField } from "../../components/fields";
import { WriteDialog } from "../publish/dialog";
import { asRead, type Content, mainFile, RESOURCE, type Resource, VERSION } from "./resources";
import { t } from "./texts";

export interface ChangeProps {
  resource: Resource;
  onClose: () => void;
  onDone: (version?: string) => void;
}

/** Return whether a version is to become the latest, and the field for that choice. The first one always does. */
export function useLatest({ latest }: Resource, isOnAtFirst: boolean) {
  const [replaced, setReplaced] = useState(isOnAtFirst ? latest : null); // the choice ends if another version becomes the latest
  const isOn = !latest || replaced === latest;
  return { isOn, field: latest ? <Checkbox label={t("makeLatest", { version: latest })} isChecked={isOn} onChange={(is) => setReplaced(is ? latest : null)} /> : undefined };
}

/** Published versions never change, so the edited files replace the draft or become a new version. */
export function ChangeFiles({ resource, content, onClose, onDone }: ChangeProps & { content: Content }) {
  const isDraft = content.status === "draft";
  const [version, setVersion] = useState(isDraft ? content.version : "");
  const [message, setMessage] = useState(isDraft ? content.message : "");
  const [path, setPath] = useState(mainFile(resource.resourceType));
  const [files, setFiles] = useState(content.files);
  const text = files.find((each) => each.path === path)?.content ?? "";
  const edit = (typed: string) => {
    const changed = typed.replaceAll("\n", lineBreakOf(text));
    setFiles(files.map((each) => (each.path === path ? { ...each, content: changed } : each)));
  };
  const [isPublished, setIsPublished] = useState(true);
  const latest = useLatest(resource, isDraft || content.version === resource.latest);
  const fields = { version, message, status: isPublished ? "online" : "draft", latest: latest.isOn, overwrite: isDraft, files: JSON.stringify(files) };
  const needsVersion = resource.resourceType === "agent"; // its card names the old one
  return (
    <WriteDialog
      title={resource.name}
      namespace={resource.namespaceId}
      isWide
      write={needsVersion && !version ? undefined : write.post(VERSION, { ...asRead(resource), ...fields })}
      action={t(isPublished ? "publish" : "saveDraft")}
      onDone={onDone}
      onClose={onClose}
    >
      <div class="form">
        <TextField label={t("version")} help={!needsVersion && !isDraft && t("nextVersion")} value={version} onInput={setVersion} />
        <TextField label={t("message")} value={message} onInput={setMessage} />
      </div>
      <Checkbox label={t("onlyDraft")} isChecked={!isPublished} onChange={(isOn) => setIsPublished(!isOn)} />
      {isPublished && latest.field}
      <SelectField
        label={t("file")}
        value={path}
        onInput={setPath}
        options={files.filter((each) => each.encoding !== "base64").map((each) => ({ value: each.path, text: each.path }))}
      />
      <TextArea label={t("content")} value={text.replaceAll("\r\n", "\n")} onInput={edit} rows={16} isCode />
    </WriteDialog>
  );
}

export function writePairs(pairs: Record<string, string>): string {
  return Object.entries(pairs)
    .map((each) => each.join("="))
    .join(", ");
}

/** Return the pairs of a text such as `a=1, b=2`; undefined if it has another form. */
function readPairs(text: string): Map<string, string> | undefined {
  const parts = text.split(/[,，]/).filter((each) => each.trim());
  const pairs = parts.map((each) => each.split("=").map((word) => word.trim()));
  if (pairs.some((each) => each.length !== 2 || each.includes(""))) return undefined;
  return new Map(pairs.map(([name = "", value = ""]) => [name, value]));
}

export function ChangeSettings({ resource, onClose, onDone }: ChangeProps) {
  const { description, scope, owner, enabled } = resource;
  const texts = { tags: resource.tags.join(", "), labels: writePairs(resource.labels), grants: writePairs(resource.grants) };
  const before = { description, scope: String(scope), owner, enabled, ...texts };
  const [now, setNow] = useState(before);
  const field = (name: "description" | "owner" | keyof typeof texts) => ({
    label: t(name),
    value: now[name],
    onInput: (value: string) => setNow({ ...now, [name]: value }),
  });
  const [labels, grants] = [readPairs(now.labels), readPairs(now.grants)];
  const isChanged = (name: keyof typeof before) => now[name] !== before[name];
  const errorOf = (name: "labels" | "grants") => (isChanged(name) && !readPairs(now[name]) ? t("notPairs") : undefined);

  // One write for all settings, so that a protected namespace gets them as one request.
  const change = write.put(RESOURCE, {
    ...asRead(resource),
    ...(isChanged("description") && { description: now.description }),
    ...(isChanged("tags") && { tags: now.tags.replaceAll("，", ",") }),
    ...(isChanged("labels") && labels && { labels: JSON.stringify(Object.fromEntries(labels)) }),
    ...(isChanged("grants") && grants && { grants: JSON.stringify(Object.fromEntries(grants)) }),
    ...(isChanged("scope") && { scope: now.scope }),
    ...(isChanged("owner") && { owner: now.owner }),
    ...(isChanged("enabled") && { enabled: now.enabled }),
  });
  const isInvalid = Boolean(errorOf("labels") || errorOf("grants")) || (isChanged("owner") && !now.owner.trim());
  return (
    <WriteDialog title={resource.name} namespace={resource.namespaceId} write={isInvalid ? undefined : change} onDone={() => onDone()} onClose={onClose}>
      <TextField {...field("description")} />
      <TextField {...field("tags")} help={t("tagsHelp")} />
      <TextField {...field("labels")} help={t("labelsHelp")} error={errorOf("labels")} isCode />
      <TextField {...field("owner")} />
      <TextField {...field("grants")} help={t("grantsHelp")} error={errorOf("grants")} isCode />
      <Checkbox
        label={t("isPrivate")}
        isChecked={now.scope === "PRIVATE"}
        onChange={(isPrivate) => setNow({ ...now, scope: isPrivate ? "PRIVATE" : "PUBLIC" })}
      />
      <Checkbox label={t("enabled")} isChecked={now.enabled} onChange={(isOn) => setNow({ ...now, enabled: isOn })} />
    </WriteDialog>
  );
}
