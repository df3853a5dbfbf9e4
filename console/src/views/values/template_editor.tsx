/** The editor of contents, with the switch that makes one a template and a preview of what clients then get. */

import { useEffect, useMemo, useState } from "preact/hooks";
import { href } from "../../address";
import { api, type Data } from "../../api/client";
import { Show, useData } from "../../components/data";
import { Editor, type EditorProps } from "../../components/editor";
import { Checkbox } from "../../components/fields";
import { hasReferences } from "../../components/references";
import { WithCode } from "../../components/with_code";
import { may } from "../../session";
import { completeReferences, markMissing } from "./editing";
import { t } from "./texts";
import { VALUE } from "./values";
import "./values.css";

type Finished = Data<"/nacos/v3/console/cs/value/preview", "post">;

interface TemplateProps extends Omit<EditorProps, "extension"> {
  namespaceId: string;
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
function useFinished(namespaceId: string, type: string, content: string | undefined) {
  const [asked, setAsked] = useState({ type, content });
  useEffect(() => {
    const ask = () => setAsked({ type, content });
    const timer = setTimeout(ask, PAUSE_MS);
    addEventListener("focus", ask);
    return () => {
      clearTimeout(timer);
      removeEventListener("focus", ask);
    };
  }, [type, content]);
  const fill = async () =>
    asked.content === undefined ? undefined : api.postJson(`${VALUE}/preview`, { namespaceId, type: asked.type, content: asked.content });
  return useData(fill, [asked]);
}

export function TemplateEditor({ namespaceId, content, onTemplate, isHidden, editorKey, ...editor }: TemplateProps) {
  const { type, isTemplate, isReadOnly = false } = editor;
  const [isPreviewing, setIsPreviewing] = useState(false);
  const isFilled = isTemplate && !isHidden;
  const finished = useFinished(namespaceId, type, isFilled && (isPreviewing || !isReadOnly) ? content : undefined);
  const missing = (finished.data?.references ?? []).filter((each) => each.isMissing);
  const missingPaths = missing.map((each) => `${each.namespaceId}/${each.name}`);
  const completion = useMemo(() => completeReferences(namespaceId), [namespaceId]);
  const extension = useMemo(
    () => (isTemplate ? [completion, markMissing(namespaceId, missingPaths)] : undefined),
    [isTemplate, completion, missingPaths.join()],
  );
  return (
    <>
      {(isTemplate || !isReadOnly) && (
        <div class="template-bar">
          <Checkbox label={t("fillIn")} isChecked={isTemplate} onChange={onTemplate} isDisabled={isReadOnly} />
          {!isTemplate && hasReferences(content) && (
            <span class="unfilled" role="status">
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
            <Show of={finished}>{(found) => <pre tabIndex={0}>{found?.content}</pre>}</Show>
          </section>
        )}
      </div>
      {isFilled && <Obstacle error={finished.data?.error || (isPreviewing ? "" : finished.error?.message)} missing={missing} />}
    </>
  );
}

/** Say why a template cannot be filled in. Missing values are created in another tab, so that the draft stays. */
function Obstacle({ error, missing }: { error: string | undefined; missing: Finished["references"] }) {
  if (!error) return null;
  return (
    <p class="notice template-obstacle" role="status">
      <span>
        <WithCode text={error} />
      </span>
      {missing
        .filter((each) => may("w", "value", each.namespaceId))
        .map(({ namespaceId, name }) => (
          <a key={`${namespaceId}/${name}`} class="button" target="_blank" href={href("values", { namespace: namespaceId, new: name })}>
            {t("createNamed", { name })}
          </a>
        ))}
    </p>
  );
}
