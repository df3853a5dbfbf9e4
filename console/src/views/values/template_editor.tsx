/** The editor of contents, with the switch that makes one a template and a preview of what clients then get. */

import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { href } from "../../address";
import { api, type Data } from "../../api/client";
import { type ConfigKey, type ConfigVersion, isTemplate } from "../../api/configs";
import { Show, useData } from "../../components/data";
import { Editor, type EditorProps } from "../../components/editor";
import { Checkbox } from "../../components/fields";
import { findReferences, hasReferences } from "../../components/references";
import { WithCode } from "../../components/with_code";
import { may } from "../../session";
import { completeReferences, markReferences } from "./editing";
import { t } from "./texts";
import { fullPath, pathOf, VALUE, type ValueKey } from "./values";

type Finished = Data<"/nacos/v3/console/cs/value/preview", "post">;

interface TemplateProps extends Omit<EditorProps, "extension"> {
  name: ConfigKey;
  /** The published templates. The user may keep their references to secrets. */
  published: readonly (ConfigVersion | null | undefined)[];
  /** The text as `onChange` has last reported it. */
  content: string;
  isTemplate: boolean;
  onTemplate: (isTemplate: boolean) => void;
  /** The content has masks, so it cannot be filled in. */
  isHidden: boolean;
  /** Another one shows `initialValue` again. */
  editorKey?: unknown;
}

const PAUSE_MS = 400;

/** Let the node fill in a template whenever the user pauses, or returns from another tab. */
function useFinished({ namespaceId, dataId }: ConfigKey, type: string, content: string | undefined, isChoosing: boolean) {
  const [asked, setAsked] = useState({ dataId, type, content });
  useEffect(() => {
    if (isChoosing) return undefined; // the unfinished reference would be an error
    const ask = () => setAsked({ dataId, type, content });
    const timer = setTimeout(ask, PAUSE_MS);
    addEventListener("focus", ask);
    return () => {
      clearTimeout(timer);
      removeEventListener("focus", ask);
    };
  }, [dataId, type, content, isChoosing]);
  const fill = async () =>
    asked.content === undefined ? undefined : api.postJson(`${VALUE}/preview`, { ...asked, namespaceId, content: asked.content });
  return useData(fill, [asked]);
}

interface Problem {
  /** The name of the value after its namespace. */
  path: string;
  message: string;
  /** The value, if it is missing and the user may create it. */
  creatable: ValueKey | undefined;
}

/** Return the references for which the node would refuse a template. */
function findProblems(references: Finished["references"], here: string, published: TemplateProps["published"]): Problem[] {
  const kept = published.flatMap((each) => (each && isTemplate(each) ? findReferences(each.content) : []));
  const keptPaths = new Set(kept.map(({ path }) => fullPath(path, here)));
  return references.flatMap((each) => {
    const name = pathOf(each, here);
    const path = fullPath(name, here);
    if (!each.isMissing && (each.mayUse || keptPaths.has(path))) return [];
    const creatable = each.isMissing && may("w", "value", each.namespaceId) ? each : undefined;
    return [{ path, message: t(each.isMissing ? "missing" : "mayNotUse", { name }), creatable }];
  });
}

export function TemplateEditor({ name, published, content, onTemplate, isHidden, editorKey, ...editor }: TemplateProps) {
  const { type, isTemplate, isReadOnly = false } = editor;
  const [isPreviewing, setIsPreviewing] = useState(false);
  const [isChoosing, setIsChoosing] = useState(false);
  const { namespaceId } = name;
  const isFilled = isTemplate && !isHidden;
  const finished = useFinished(name, type, isFilled && (isPreviewing || !isReadOnly) ? content : undefined, isChoosing);
  const problems = findProblems(finished.data?.references ?? [], namespaceId, published);
  // The first reference turns the switch on. The user may turn it off again.
  const isReferring = hasReferences(content);
  const wasReferring = useRef(isReferring);
  useEffect(() => {
    if (isReferring && !wasReferring.current && !isTemplate && !published.some((each) => each && hasReferences(each.content))) onTemplate(true);
    wasReferring.current = isReferring;
  }, [isReferring]);
  const messages = problems.map(({ path, message }) => [path, message] as const);
  const completion = useMemo(() => completeReferences(namespaceId, setIsChoosing), [namespaceId]);
  const extension = useMemo(
    () => (isTemplate ? [completion, markReferences(namespaceId, new Map(messages))] : undefined),
    [isTemplate, completion, messages.join()],
  );
  return (
    <>
      {(isTemplate || !isReadOnly) && (
        <div class="template-bar">
          <Checkbox label={t("fillIn")} isChecked={isTemplate} onChange={onTemplate} isDisabled={isReadOnly} />
          {!isTemplate && isReferring && (
            <span class="value-warning" role="status">
              {t("switchIsOff")}
            </span>
          )}
          {isTemplate && !isReadOnly && (
            <span class="muted">
              <WithCode text={t("typeToChoose")} />
            </span>
          )}
          <span class="space" />
          {isFilled && may("v", "value", namespaceId) && (
            <button type="button" aria-expanded={isPreviewing} onClick={() => setIsPreviewing(!isPreviewing)}>
              {t(isPreviewing ? "hidePreview" : "preview")}
            </button>
          )}
        </div>
      )}
      <div class="template-editors">
        <Editor key={editorKey} {...editor} extension={extension} />
        {isFilled && isPreviewing && (
          <section aria-label={t("finished")}>
            <h2>{t("finished")}</h2>
            <Show of={finished}>
              {(found) => (found?.error ? <p class="state">{t("noResult")}</p> : <pre tabIndex={0}>{found?.content}</pre>)}
            </Show>
          </section>
        )}
      </div>
      {isFilled && <Obstacle error={finished.data?.error || (isPreviewing ? "" : finished.error?.message)} problems={problems} />}
    </>
  );
}

/** Say why a template would be refused. Missing values are created in another tab, so that the draft stays. */
function Obstacle({ error, problems }: { error: string | undefined; problems: readonly Problem[] }) {
  if (!error && !problems.length) return null;
  return (
    <div class="notice template-obstacle" role="status" tabIndex={0}>
      {error && !problems.length && (
        <span>
          <WithCode text={error} />
        </span>
      )}
      {problems.map(({ path, message, creatable }) => (
        <p key={path} class="value-line">
          {message}
          {creatable && (
            <a class="button" target="_blank" href={href("values", { namespace: creatable.namespaceId, new: creatable.name })}>
              {t("createNamed", { name: creatable.name })}
            </a>
          )}
        </p>
      ))}
    </div>
  );
}
