/** Create a gray release, or change its clients and its content. Connected clients that would get it are shown at once. */

import { useEffect, useState } from "preact/hooks";
import { api } from "../../api/client";
import { type ConfigKey, type ConfigVersion, currentVersion, isTemplate, markTemplate } from "../../api/configs";
import { type Write, write } from "../../api/writes";
import { useData } from "../../components/data";
import { toast } from "../../components/dialog";
import { Difference } from "../../components/editor";
import { SelectField, TextField } from "../../components/fields";
import { useUnsaved } from "../../components/unsaved";
import { Encryption, findPastedMask, findUnfilled, ContentNotice } from "../configs/notices";
import { Hidden, HiddenDifference, mayReveal } from "../configs/secrets";
import { SilentMembers } from "../delivery/silent";
import { PublishDialog } from "../publish/dialog";
import { TemplateEditor } from "../values/template_editor";
import { describe, describeRelease, fixedName, type GrayVersion, type Kind, loadReleases, parameterOf, type Rule, ruleOf } from "./rules";
import { t } from "./texts";

interface FormProps {
  name: ConfigKey;
  /** The release to change; none for a new one. */
  release: GrayVersion | undefined;
  formal: ConfigVersion | null;
  /** Names of existing releases. */
  names: readonly string[];
  reload: () => void;
  onEnd: () => void;
}

const FIRST_RULES: Record<Kind, string> = { percent: "10", beta: "", tag: "", label: "", tagv2: "", "tagv2-multi": "" };
const PAUSE_MS = 300;
const SHOWN_COUNT = 12;

/** Return a name that no release has yet. */
function freeName(kind: Kind, names: readonly string[]): string {
  let [name, number] = [kind as string, 2];
  while (names.includes(name)) name = `${kind}-${number++}`;
  return name;
}

export function ReleaseForm({ name, names, reload, onEnd, ...given }: FormProps) {
  // Changes of others while the form is open must not pass for seen: the dialog names them.
  const [{ release, formal }, setSeen] = useState({ release: given.release, formal: given.formal });
  const [rule, setRule] = useState<Rule>(release ? ruleOf(release.release) : { kind: "percent", text: "10" });
  const [ownName, setOwnName] = useState("");
  const start = release?.version ?? formal;
  const isHidden = Boolean(start?.isHidden || formal?.isHidden);
  const compared = given.formal?.isHidden ? formal : given.formal;
  const before = start?.content ?? "";
  const encryptedDataKey = start?.encryptedDataKey ?? "";
  const [content, setContent] = useState(before);
  const [hasValues, setHasValues] = useState(isTemplate(start));
  useUnsaved(content !== before);
  const [isReviewing, setIsReviewing] = useState(false);
  const type = release?.version.type ?? formal?.type ?? "text";
  const shownType = encryptedDataKey || isHidden ? "text" : type;
  const hasName = fixedName(rule) === undefined;
  const grayName = release?.release.grayName ?? fixedName(rule) ?? (ownName || freeName(rule.kind, names));
  const newer = release && given.release?.release.time !== release.release.time ? given.release : undefined;
  const findOverlap = () => {
    if (!release) return names.includes(grayName) ? t("replacesRelease", { name: grayName }) : undefined;
    if (!given.release) return t("gone", { name: grayName });
    return newer && t("changedMeanwhile", { author: newer.release.user || t("someone"), clients: describeRelease(newer.release) });
  };
  const overlap = findOverlap();
  const warning = findUnfilled(isTemplate(start), hasValues, content);
  const pastedMask = findPastedMask(before, content);

  const load = async (secrets: "reveal" | "plain") => {
    const found = release && (await loadReleases(name, secrets)).find((each) => each.release.grayName === grayName);
    if (release && !found) throw new Error(t("gone", { name: grayName }));
    return { release: found, formal: await currentVersion(name, secrets) };
  };
  const reveal = async () => {
    const plain = await load("reveal");
    setSeen(plain);
    const version = plain.release?.version ?? plain.formal;
    setContent(version?.content ?? "");
    setHasValues(isTemplate(version));
  };
  // While secrets are hidden, only the rule has changed.
  const plain = useData(async () => {
    if (!isHidden || !isReviewing) return undefined;
    const found = await load("plain");
    const version = found.release?.version ?? found.formal;
    if (!version || version.isHidden || version.md5 !== start?.md5) throw new Error(t("contentChanged"));
    return { content: version.content, encryptedDataKey: version.encryptedDataKey };
  }, [isHidden, isReviewing]);
  const buildWrite = (): Write | undefined => {
    const sent = isHidden ? !plain.error && plain.data : { content, encryptedDataKey };
    if (!sent) return undefined;
    const custom = hasName ? { grayName, ...(release && { grayPriority: release.release.priority }) } : {};
    const condition = release ? { casMd5: (newer ?? release).release.md5 } : {};
    const form = { ...name, ...sent, type, ...markTemplate(hasValues, [start, formal]), ...parameterOf(rule), ...custom, ...condition };
    const { grayRuleExp, grayVersion } = parameterOf(rule);
    if (grayRuleExp && grayVersion) return write.post("/nacos/v3/console/cs/config/gray", { ...form, grayName, grayRuleExp, grayVersion });
    return write.post("/nacos/v3/console/cs/config", form);
  };

  return (
    <>
      <div class="form">
        <SelectField
          label={t("selectBy")}
          value={rule.kind.startsWith("tagv2") ? "label" : rule.kind}
          isDisabled={release !== undefined}
          onInput={(kind) => setRule({ kind: kind as Kind, text: FIRST_RULES[kind as Kind] })}
          options={[
            { value: "percent", text: t("byPercent") },
            { value: "beta", text: t("byAddress") },
            { value: "tag", text: t("byTag") },
            { value: "label", text: t("byLabel") },
          ]}
        />
        <RuleField rule={rule} onChange={(text) => setRule({ ...rule, text })} isDisabled={release?.release.kind === "tag"} />
        {!release && hasName && (
          <TextField label={t("releaseName")} value={ownName} onInput={setOwnName} placeholder={grayName} />
        )}
      </div>
      <Preview name={name} rule={rule} />
      <Encryption dataId={name.dataId} encryptedDataKey={encryptedDataKey} />
      {isHidden && <Hidden onReveal={mayReveal(start) ? reveal : undefined} isEditable />}
      <TemplateEditor
        editorKey={isHidden}
        name={name}
        published={[formal, start]}
        content={content}
        isTemplate={hasValues}
        onTemplate={setHasValues}
        isHidden={isHidden}
        label={t("content")}
        initialValue={before}
        type={shownType}
        onChange={setContent}
        isReadOnly={isHidden || Boolean(encryptedDataKey)}
      />
      <div class="release-actions">
        <button type="button" onClick={onEnd}>
          {t("cancel")}
        </button>
        <button type="button" class="primary" disabled={!rule.text || !content} onClick={() => (reload(), setIsReviewing(true))}>
          {t("review")}
        </button>
      </div>
      {isReviewing && (
        <PublishDialog
          title={`${name.dataId}: ${describe(rule)}`}
          namespace={name.namespaceId}
          isWide
          write={buildWrite()}
          isRisky={Boolean(overlap ?? warning)}
          isDisabled={Boolean(pastedMask)}
          worded={warning ? ["unfilled-reference"] : []}
          onOutdated={reload}
          onDone={() => (toast(t("releasePublished")), onEnd())}
          onClose={() => setIsReviewing(false)}
        >
          <ContentNotice error={overlap} />
          <ContentNotice error={plain.error?.message ?? pastedMask ?? warning} />
          {isHidden ? (
            <HiddenDifference labels={[t("formal"), grayName]} before={formal} after={start} />
          ) : (
            <Difference labels={[t(newer ? "present" : "formal"), grayName]} before={(newer?.version ?? compared)?.content ?? ""} after={content} type={shownType} />
          )}
        </PublishDialog>
      )}
    </>
  );
}

function RuleField({ rule, onChange, isDisabled }: { rule: Rule; onChange: (text: string) => void; isDisabled: boolean }) {
  const common = { value: rule.text, onInput: onChange, isRequired: true, isDisabled };
  switch (rule.kind) {
    case "percent":
      return <TextField {...common} label={t("share")} type="number" help={t("shareHelp")} />;
    case "beta":
      return <TextField {...common} label={t("addresses")} placeholder="10.0.0.1, 10.0.0.2" help={t("commas")} isCode />;
    case "tag":
      return <TextField {...common} label={t("tag")} help={t("tagHelp")} isCode />;
    case "label":
      return <TextField {...common} label={t("labels")} placeholder="env=test, zone in (a, b)" help={t("labelsHelp")} isCode />;
    case "tagv2":
    case "tagv2-multi":
      return <TextField {...common} label={t("labels")} placeholder="zone=a,b" isCode />;
  }
}

/** Connected clients that the rule selects. */
function Preview({ name, rule }: { name: ConfigKey; rule: Rule }) {
  const [asked, setAsked] = useState(rule);
  useEffect(() => {
    const timer = setTimeout(() => setAsked(rule), PAUSE_MS);
    return () => clearTimeout(timer);
  }, [rule]);
  const delivery = useData(
    (signal) => api.get("/nacos/v3/console/cs/config/delivery", { ...name, ...parameterOf(asked) }, signal),
    [asked.kind, asked.text],
  );
  if (delivery.error) {
    return (
      <p class="notice" role="alert">
        {delivery.error.message}
      </p>
    );
  }
  if (!delivery.data) return <div class="release-preview" aria-live="polite" />;
  const { clients, silentMemberCount } = delivery.data;
  const selected = asked.text ? clients.filter((each) => each.isSelected) : [];
  return (
    <div class="release-preview" aria-live="polite">
      <strong>{t("wouldGetIt", { count: selected.length, all: clients.length })}</strong>
      {selected.slice(0, SHOWN_COUNT).map((each) => (
        <span key={each.clientId ?? each.clientIp} class="tag" title={each.clientId ?? ""}>
          {each.clientIp}
        </span>
      ))}
      {selected.length > SHOWN_COUNT && <span class="muted">{t("more", { count: selected.length - SHOWN_COUNT })}</span>}
      <SilentMembers count={silentMemberCount} />
    </div>
  );
}
