/** Dialog that adds an MCP server, an agent card or a prompt from a text, or a skill or an agent spec from an archive. */

import { useId, useState } from "preact/hooks";
import { namespace, open } from "../../address";
import { api } from "../../api/client";
import { write } from "../../api/writes";
import { toast } from "../../components/dialog";
import { Checkbox, SelectField, TextArea, TextField } from "../../components/fields";
import { WriteDialog } from "../publish/dialog";
import { KINDS, mainFile, RESOURCE, VERSION } from "./resources";
import { t } from "./texts";

const UPLOADS = { skill: "/nacos/v3/console/ai/skills/upload", agentspec: "/nacos/v3/console/ai/agentspecs/upload" } as const;

export function NewResource(props: { kind: string; onClose: () => void }) {
  const [kind, setKind] = useState<string>(KINDS.find((each) => each === props.kind) ?? "prompt");
  const [name, setName] = useState("");
  const [content, setContent] = useState("");
  const [file, setFile] = useState<File>();
  const [overwrite, setOverwrite] = useState(false);
  const id = useId();
  const uploadPath = kind === "skill" || kind === "agentspec" ? UPLOADS[kind] : undefined;
  const key = { namespaceId: namespace(), resourceType: kind };

  const files = JSON.stringify([{ path: mainFile(kind), content }]);
  const saving = name && content ? write.post(VERSION, { ...key, name, files, overwrite }) : undefined;
  /** An upload returns the name of the resource, and a text that of its version. */
  const showDraft = async (result: string) => {
    const found = uploadPath ? result : name.trim();
    toast(t("uploaded", { name: found }));
    const version = uploadPath ? (await api.get(RESOURCE, { ...key, name: found })).draft : result;
    open("ai-resource", { kind, name: found, version: version ?? undefined });
  };

  return (
    <WriteDialog
      title={t("addTitle")}
      namespace={namespace()}
      write={uploadPath ? file && write.upload(uploadPath, file, { namespaceId: key.namespaceId, overwrite }) : saving}
      action={t(uploadPath ? "upload" : "saveDraft")}
      onDone={showDraft}
      onClose={props.onClose}
    >
      <SelectField
        label={t("kind")}
        value={kind}
        onInput={(chosen) => (setKind(chosen), setFile(undefined))}
        options={KINDS.map((value) => ({ value, text: t(value) }))}
      />
      {uploadPath ? (
        <div class="field" key={kind}>
          <label for={id}>{t("archive")}</label>
          <input
            id={id}
            type="file"
            accept=".zip"
            onClick={(event) => ((event.currentTarget.value = ""), setFile(undefined))} // the same file may have changed
            onChange={(event) => setFile(event.currentTarget.files?.[0])}
            onCancel={(event) => event.stopPropagation()} // it would close the dialog, too
          />
          <small>{t("archiveHelp", { file: mainFile(kind) })}</small>
        </div>
      ) : (
        <>
          <TextField label={t("name")} value={name} onInput={setName} />
          <TextArea label={t("content")} help={mainFile(kind)} value={content} onInput={setContent} rows={10} isCode />
        </>
      )}
      <Checkbox label={t("replacesDraft")} isChecked={overwrite} onChange={setOverwrite} />
    </WriteDialog>
  );
}
