/** Start a rollout: choose a configuration, edit its content, and review the difference. */

import { useState } from "preact/hooks";
import { namespace, queryValue } from "../../address";
import { api } from "../../api/client";
import { type ConfigKey, type ConfigVersion, isTemplate, keyOf } from "../../api/configs";
import { ActionButton } from "../../components/buttons";
import { Dialog } from "../../components/dialog";
import { Difference, Editor } from "../../components/editor";
import { TextField } from "../../components/fields";
import { useUnsaved } from "../../components/unsaved";
import { languageOf } from "../configs/comparison";
import { Encryption, findPastedMask, findSyntaxError, findUnfilled, PublishButton, SyntaxNotice } from "../configs/notices";
import { Hidden, mayReveal } from "../configs/secrets";
import { findGrayReleases, GrayNotice, type GrayReleases } from "../gray/notice";
import { TemplateEditor } from "../values/template_editor";
import { t } from "./texts";

const NO_CHECKS = { healthPath: "", healthService: "", prometheusUrl: "", prometheusQuery: "", checkUrl: "" };
type Checks = typeof NO_CHECKS;
const CHECK_FIELDS = [
  ["healthPath", "healthPathHelp"],
  ["healthService", "healthServiceHelp"],
  ["prometheusUrl", "prometheusUrlHelp"],
  ["prometheusQuery", "prometheusQueryHelp"],
  ["checkUrl", "checkUrlHelp"],
] as const;

export function NewRollout({ onEnd }: { onEnd: () => void }) {
  const [groupName, setGroupName] = useState(queryValue("group", "DEFAULT_GROUP"));
  const [dataId, setDataId] = useState(queryValue("name"));
  const [formal, setFormal] = useState<ConfigVersion>();
  const key = { namespaceId: namespace(), groupName, dataId };
  const load = async (secrets: "hide" | "reveal") =>
    setFormal(await api.get("/nacos/v3/console/cs/config/version", { ...key, secrets }));
  const common = { isRequired: true, isCode: true, isDisabled: Boolean(formal) };
  return (
    <>
      <div class="form">
        <TextField {...common} label={t("name")} value={dataId} onInput={setDataId} hasFocus />
        <TextField {...common} label={t("group")} value={groupName} onInput={setGroupName} />
      </div>
      {formal?.isHidden ? (
        <>
          <Hidden onReveal={mayReveal(formal) ? () => load("reveal") : undefined} isEditable />
          <Editor key="hidden" label={t("content")} initialValue={formal.content} type="text" isReadOnly />
        </>
      ) : formal ? (
        <Change name={key} formal={formal} onEnd={onEnd} />
      ) : (
        <div class="rollout-line">
          <ActionButton text={t("cancel")} onClick={onEnd} />
          <ActionButton text={t("edit")} kind="primary" isDisabled={!dataId || !groupName} onClick={() => load("hide")} />
        </div>
      )}
    </>
  );
}

function Change({ name, formal, onEnd }: { name: ConfigKey; formal: ConfigVersion; onEnd: () => void }) {
  const [content, setContent] = useState(formal.content);
  const [hasValues, setHasValues] = useState(isTemplate(formal));
  const [steps, setSteps] = useState("5, 25, 100");
  const [seconds, setSeconds] = useState("60");
  const [tolerance, setTolerance] = useState("1");
  const [changeMessage, setChangeMessage] = useState("");
  const [checks, setChecks] = useState(NO_CHECKS);
  const hasChecks = Object.values(checks).some(Boolean);
  const [releases, setReleases] = useState<GrayReleases>();
  const isReviewing = releases !== undefined;
  const isChanged = content !== formal.content || hasValues !== isTemplate(formal);
  const markSaved = useUnsaved(isChanged);
  const type = languageOf(formal);
  const findWarning = () => findUnfilled(isTemplate(formal), hasValues, content) ?? findSyntaxError(type, content, hasValues);
  const warning = isReviewing ? findWarning() : undefined;
  const pastedMask = findPastedMask(formal.content, content);
  const start = async () => {
    const plan = { steps, pauseSeconds: Number(seconds), tolerancePercent: Number(tolerance) };
    const version = { content, values: String(hasValues) };
    const form = { ...keyOf(name), ...plan, ...version, changeMessage, casMd5: formal.md5 };
    if (hasChecks) await api.post("/nacos/v3/console/cs/rollout/checked", { ...form, ...checks });
    else await api.post("/nacos/v3/console/cs/rollout", form);
    markSaved();
    onEnd();
  };
  const review = async () => setReleases(await findGrayReleases([name]));
  const close = () => setReleases(undefined);
  return (
    <>
      <div class="form">
        <TextField label={t("steps")} value={steps} onInput={setSteps} isRequired />
        <TextField label={t("pauseSeconds")} value={seconds} onInput={setSeconds} type="number" isRequired />
        <TextField label={t("tolerance")} value={tolerance} onInput={setTolerance} type="number" isRequired />
        <TextField label={t("message")} value={changeMessage} onInput={setChangeMessage} />
      </div>
      <CheckFields checks={checks} onChange={setChecks} />
      <Encryption dataId={name.dataId} encryptedDataKey={formal.encryptedDataKey} />
      <TemplateEditor
        name={name}
        published={[formal]}
        content={content}
        isTemplate={hasValues}
        onTemplate={setHasValues}
        isHidden={false}
        label={t("content")}
        initialValue={formal.content}
        type={type}
        onChange={setContent}
        isReadOnly={Boolean(formal.encryptedDataKey)}
      />
      <div class="rollout-line">
        <span class="space" />
        <ActionButton text={t("cancel")} onClick={onEnd} />
        <ActionButton text={t("review")} kind="primary" isDisabled={!isChanged || !content} onClick={review} />
      </div>
      {isReviewing && (
        <Dialog
          title={name.dataId}
          namespace={name.namespaceId}
          isWide
          onClose={close}
          actions={
            <PublishButton
              isRisky={Boolean(warning)}
              isDisabled={Boolean(pastedMask)}
              texts={[t("start"), t("startAnyway")]}
              onClick={start}
              onCancel={close}
            />
          }
        >
          <p>{t("plan", { steps, seconds })}</p>
          {!hasChecks && <p class="muted">{t("noChecks")}</p>}
          <GrayNotice of={releases} />
          <SyntaxNotice error={pastedMask ?? warning} />
          <Difference labels={[t("formal"), t("newVersion")]} before={formal.content} after={content} type={type} />
        </Dialog>
      )}
    </>
  );
}

function CheckFields({ checks, onChange }: { checks: Checks; onChange: (checks: Checks) => void }) {
  return (
    <details class="rollout-checks">
      <summary>{t("checks")}</summary>
      <div class="form">
        {CHECK_FIELDS.map(([field, help]) => (
          <TextField
            key={field}
            label={t(field)}
            help={t(help)}
            value={checks[field]}
            onInput={(value) => onChange({ ...checks, [field]: value })}
            isCode
          />
        ))}
      </div>
    </details>
  );
}
