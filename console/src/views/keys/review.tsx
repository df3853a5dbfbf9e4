/** The last look before keys are published: the masked difference of the content, and the questions of the node. */

import { useRef } from "preact/hooks";
import { api } from "../../api/client";
import { type ConfigKey, parametersOf } from "../../api/configs";
import { write } from "../../api/writes";
import { ActionButton } from "../../components/buttons";
import { addsReferences } from "../../components/references";
import { WithCode } from "../../components/with_code";
import { otherWarnings } from "../meetings/receipt";
import { PublishDialog } from "../publish/dialog";
import { PatchLines } from "../review/request";
import { type Drafts, KEY, respell, toRequest, withExactName } from "./drafts";
import { t } from "./texts";
import { nameType } from "./types";
import { describeWarning, type Warning } from "./warnings";

export type Preview = Awaited<ReturnType<typeof loadPreview>>;

export async function loadPreview(name: ConfigKey, drafts: Drafts) {
  return { ...(await api.postJson(KEY, toRequest(drafts), toQuery(name, drafts))), drafts };
}

/** A new reference to a value makes a template. */
function toQuery(name: ConfigKey, drafts: Drafts) {
  const values = [...drafts.values()].some(({ value, seen }) => addsReferences(seen.stored?.value ?? "", value ?? ""));
  return { ...name, ...(values && { values }) };
}

interface ReviewProps {
  name: ConfigKey;
  preview: Preview;
  message: string;
  onMessage: (message: string) => void;
  /** Review these drafts instead. */
  onRevise: (drafts: Drafts) => Promise<void>;
  onOutdated: () => Promise<void>;
  onDone: (result: { state: string }) => void;
  onClose: () => void;
}

export function Review({ name, preview, onRevise, ...dialog }: ReviewProps) {
  const { state, changes, difference, drafts } = preview;
  const isUnchanged = state === "unchanged";
  const [request, query] = [toRequest(drafts), toQuery(name, drafts)];
  const warnings = listWarnings(preview);
  const result = useRef<HTMLElement>(null);
  const revise = async (revised: Drafts) => {
    await onRevise(revised);
    result.current?.focus(); // the pressed button is gone
  };
  return (
    <PublishDialog
      {...dialog}
      title={t("reviewTitle", { count: changes.length, name: name.dataId })}
      namespace={name.namespaceId}
      isWide
      write={isUnchanged ? undefined : write.json(KEY, request, query)}
      inSteps={(plan) => write.json(KEY, { ...request, plan: parametersOf(plan) }, query)}
      worded={warnings.filter((each) => each.needsConsent).map((each) => each.code)}
    >
      {query.values && <p class="muted">{t("fillsValues")}</p>}
      {warnings.map((each) => (
        <Notice key={each.text} warning={each} drafts={drafts} onRevise={revise} />
      ))}
      <section ref={result} class={isUnchanged ? undefined : "review-change"} tabIndex={0} aria-label={t("difference")}>
        {isUnchanged ? (
          t("unchanged")
        ) : (
          <>
            <header>
              <code>{changes.map((each) => each.key).join(", ")}</code>
            </header>
            <PatchLines lines={difference.split("\n").slice(2).filter(Boolean)} />
          </>
        )}
      </section>
    </PublishDialog>
  );
}

/** Return the warnings without the meetings, which the forecast shows. */
function listWarnings({ warnings, codedWarnings, meetings = [] }: Preview): Warning[] {
  const plain = { code: "other", key: "", arguments: {}, needsConsent: false, instead: null } as const;
  return otherWarnings(warnings, meetings).map((text) => codedWarnings.find((each) => each.text === text) ?? { ...plain, text });
}

function Notice({ warning, drafts, onRevise }: { warning: Warning; drafts: Drafts; onRevise: ReviewProps["onRevise"] }) {
  const { code, key, instead, needsConsent } = warning;
  const isOfItem = drafts.get(key)?.items && ["type-changes", "stays-text", "loses-digits"].includes(code);
  const type = nameType(instead === "json" ? "list" : (instead ?? "")).toLowerCase();
  return (
    <p class={needsConsent ? "notice bad" : "notice"} role="alert">
      <span>
        <WithCode text={describeWarning(isOfItem ? { ...warning, key: t("itemOf", { key }) } : warning)} />
      </span>
      {instead && drafts.has(key) && (
        <ActionButton
          text={code === "line-break-kept" ? t("dropLineBreak") : t("storeAs", { type })}
          onClick={() => onRevise(respell(drafts, key, instead))}
        />
      )}
      {code === "other-spelling" && <ActionButton text={t("addExactly")} onClick={() => onRevise(withExactName(drafts, key))} />}
    </p>
  );
}
