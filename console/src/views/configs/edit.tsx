/** The page of one configuration: edit, compare with the published version, publish. Without a name it creates one. */

import { useRef, useState } from "preact/hooks";
import { namespace, open, queryValue } from "../../address";
import { changedAttributes, type ConfigKey, type ConfigVersion, DEFAULT_GROUP, isSameVersion, isTemplate, keyText } from "../../api/configs";
import { typeOfName } from "../../api/formats";
import { write } from "../../api/writes";
import { ActionButton, CopyButton } from "../../components/buttons";
import { ConfigTabs } from "../../components/config_tabs";
import { Show, useData } from "../../components/data";
import { toast, toastError } from "../../components/dialog";
import { SelectField, TextField } from "../../components/fields";
import { useShortcut } from "../../components/shortcuts";
import { Time } from "../../components/time";
import { useUnsaved } from "../../components/unsaved";
import { may } from "../../session";
import { Trouble } from "../changes/trouble";
import { TemplateEditor } from "../values/template_editor";
import { languageOf } from "./comparison";
import { Encryption } from "./notices";
import { loadPublished, UNPUBLISHED } from "./published";
import { Removal } from "./removal";
import { type Editing, loadSituation, Review, type Situation } from "./review";
import { Schema } from "./schema";
import { Hidden, mayReveal } from "./secrets";
import { t } from "./texts";
import { TYPES } from "./types";

export default function ConfigPage() {
  const key = { namespaceId: namespace(), groupName: queryValue("group", DEFAULT_GROUP), dataId: queryValue("name") };
  return <OneConfig key={keyText(key)} opened={key} />; // a new component, so that nothing of the last one stays
}

function OneConfig({ opened }: { opened: ConfigKey }) {
  const config = useData(async (signal) => (opened.dataId ? loadPublished(opened, "hide", signal) : UNPUBLISHED), []);
  return <Show of={config}>{(published) => <Form opened={opened} published={published} />}</Show>;
}

function Form({ opened, published }: { opened: ConfigKey; published: ConfigVersion }) {
  const [name, setName] = useState(opened);
  const [{ base, draft }, setEditing] = useState<Editing>({ base: published, draft: published });
  const [reviewed, setReviewed] = useState<Editing & Situation & { round: number }>();
  const [round, setRound] = useState(0);
  const [message, setMessage] = useState("");
  const [isRemoving, setIsRemoving] = useState(false);
  const isNew = !opened.dataId;
  const mayWrite = may("w", "config");
  const mayEdit = mayWrite && (!base.isHidden || mayReveal(base));
  const isChanged = !isSameVersion(base, draft) || name.dataId !== opened.dataId;
  const isComplete = Boolean(name.dataId && name.groupName && draft.content);
  const change = (changes: (before: ConfigVersion) => Partial<ConfigVersion>) =>
    setEditing((before) => ({ ...before, draft: { ...before.draft, ...changes(before.draft) } }));
  const attribute = (key: string) => ({
    value: draft.attributes[key] ?? "",
    onInput: (value: string) => change(({ attributes }) => ({ attributes: { ...attributes, [key]: value } })),
    isDisabled: !mayEdit,
  });

  const allowLeaving = useUnsaved(isChanged);
  const latest = useRef({ base, draft });
  latest.current = { base, draft };
  const review = async () => {
    if (!mayEdit || !isChanged || !isComplete || reviewed) return;
    const situation = await loadSituation(name, base);
    setReviewed({ ...latest.current, ...situation, round: 0 }); // with everything that was typed while it loaded
  };
  useShortcut("Mod+s", t("review"), () => void review().catch(toastError));

  const endReview = (editing: Editing) => {
    setEditing(editing);
    setReviewed(undefined);
    setRound((count) => count + 1); // the editor must show the merged or edited text
  };
  const showPublished = async (version: ConfigVersion) => {
    toast(t("published", { name: name.dataId }));
    setMessage("");
    if (isNew) {
      allowLeaving();
      return open("config", { group: name.groupName, name: name.dataId });
    }
    let current = { ...base, ...version };
    try {
      current = await loadPublished(name, "hide");
    } finally {
      endReview({ base: current, draft: current });
    }
  };
  const reveal = async () => {
    const current = await loadPublished(name, "reveal");
    const { type = current.type, ...attributes } = changedAttributes(base, draft);
    endReview({ base: current, draft: { ...current, type, attributes: { ...current.attributes, ...attributes } } });
  };
  const leave = () => {
    allowLeaving();
    open("configs");
  };

  return (
    <div class="view">
      <header>
        <h1>{isNew ? t("newConfig") : name.dataId}</h1>
        {!isNew && <CopyButton text={name.dataId} />}
        {!isNew && (
          <span class="muted">
            {name.groupName} · <Time ms={base.time} />
            {base.user && ` · ${base.user}`}
          </span>
        )}
        {mayWrite && (
          <span class="header-actions">
            {!isNew && <ActionButton text={t("remove")} icon="trash" onClick={() => setIsRemoving(true)} />}
            <ActionButton text={t("review")} kind="primary" isDisabled={!isChanged || !isComplete} onClick={review} />
          </span>
        )}
      </header>
      {!isNew && <ConfigTabs group={name.groupName} name={name.dataId} current="config" type={base.type} />}
      {!isNew && <Trouble name={name} />}
      <details class="attributes" open={isNew}>
        <summary>{t("attributes")}</summary>
        <div class="form">
          {isNew && (
            <>
              <TextField
                label={t("name")}
                value={name.dataId}
                onInput={(dataId) => {
                  setName({ ...name, dataId });
                  change(({ type }) => ({ type: typeOfName(dataId) ?? type }));
                }}
                placeholder="application.yaml"
                isRequired
                hasFocus
              />
              <TextField
                label={t("group")}
                value={name.groupName}
                onInput={(groupName) => setName({ ...name, groupName })}
                isRequired
              />
            </>
          )}
          <SelectField
            label={t("type")}
            value={draft.type}
            onInput={(type) => change(() => ({ type }))}
            options={Object.entries(TYPES).map(([value, text]) => ({ value, text }))}
            isDisabled={!mayEdit}
          />
          <TextField label={t("description")} {...attribute("desc")} />
          <TextField label={t("tags")} help={t("tagsHelp")} {...attribute("configTags")} />
          <TextField label={t("application")} {...attribute("appName")} />
        </div>
      </details>
      {base.attributes.schema && mayReveal(base) && <Schema name={name} version={base} />}
      <Encryption dataId={name.dataId} encryptedDataKey={draft.encryptedDataKey} />
      {base.isHidden && <Hidden onReveal={mayReveal(base) ? reveal : undefined} isEditable={mayWrite} />}
      <TemplateEditor
        label={t("content")}
        editorKey={round}
        name={name}
        published={[base]}
        content={draft.content}
        isTemplate={isTemplate(draft)}
        onTemplate={(isOn) => attribute("values").onInput(isOn ? "true" : "")}
        isHidden={base.isHidden}
        initialValue={draft.content}
        type={languageOf(draft)}
        onChange={(content) => change(() => ({ content }))}
        isReadOnly={!mayEdit || base.isHidden || Boolean(draft.encryptedDataKey)}
      />
      {isRemoving && <Removal keys={[{ ...name, time: base.time }]} seen={base} write={write.delete("/nacos/v3/console/cs/config", name)} onDone={leave} onClose={() => setIsRemoving(false)} />}
      {reviewed && (
        <Review
          key={reviewed.round}
          name={name}
          {...reviewed}
          message={message}
          onMessage={setMessage}
          isRepeated={reviewed.round > 0}
          onClose={endReview}
          onOutdated={(editing, situation) => setReviewed({ ...editing, ...situation, round: reviewed.round + 1 })}
          onPublished={showPublished}
        />
      )}
    </div>
  );
}
