/** The keys in which two configurations differ, and the copy of chosen ones. */

import { useState } from "preact/hooks";
import { api, type Data } from "../../api/client";
import { applying } from "../../api/configs";
import { ActionButton } from "../../components/buttons";
import { Show, useData } from "../../components/data";
import { toast } from "../../components/dialog";
import { Difference } from "../../components/editor";
import { Checkbox } from "../../components/fields";
import { may } from "../../session";
import { PublishDialog } from "../publish/dialog";
import { hasMask } from "../values/values";
import { t } from "./texts";

const KEYS = "/nacos/v3/console/cs/config/keys";

type Key = Data<typeof KEYS, "post">["keys"][number];
type Preview = Awaited<ReturnType<typeof loadPreview>>;

interface KeysProps {
  of: { source: string; target: string; groupName: string; dataId: string };
  onCopied: () => void;
}

const toForm = ({ target, ...rest }: KeysProps["of"]) => ({ ...rest, namespaceId: target });

export function Keys({ of, onCopied }: KeysProps) {
  const found = useData((signal) => api.search(KEYS, toForm(of), signal), Object.values(of));
  return (
    <Show of={found}>
      {({ keys, obstacle }) =>
        keys.length ? (
          <KeyChoice of={of} keys={keys} onCopied={onCopied} />
        ) : (
          <p class="muted">{obstacle ? t("keysUnknown", { reason: obstacle }) : t("keysEqual")}</p>
        )
      }
    </Show>
  );
}

function KeyChoice({ of, keys, onCopied }: KeysProps & { keys: readonly Key[] }) {
  const [chosen, setChosen] = useState<readonly string[]>([]);
  const [preview, setPreview] = useState<Preview>();
  const mayWrite = may("w", "config", of.target);
  const review = async () => setPreview(await loadPreview(of, chosen));
  const missing = keys.filter((each) => each.state === "missing" && !each.obstacle).map((each) => each.key);
  return (
    <section class="compared-keys">
      <table>
        <thead>
          <tr>
            <th>{t("key")}</th>
            <th>{t("target", { name: of.target })}</th>
            <th>{t("source", { name: of.source })}</th>
          </tr>
        </thead>
        <tbody>
          {keys.map(({ key, source, target, obstacle }) => (
            <tr key={key}>
              <td>
                <Checkbox
                  label={key}
                  isChecked={chosen.includes(key)}
                  isDisabled={!mayWrite || Boolean(obstacle)}
                  onChange={(isChecked) => setChosen(isChecked ? [...chosen, key] : chosen.filter((each) => each !== key))}
                />
                {obstacle && <p class="muted">{obstacle}</p>}
                {source === null && !obstacle && <p class="muted">{t("removesKey", { name: of.target })}</p>}
              </td>
              <Value text={target} />
              <Value text={source} />
            </tr>
          ))}
        </tbody>
      </table>
      {mayWrite && (
        <p class="keys-actions">
          <button type="button" disabled={!missing.length} onClick={() => setChosen([...new Set([...chosen, ...missing])])}>
            {t("selectMissing")}
          </button>
          <ActionButton
            text={t("copyKeys", { count: chosen.length, name: of.target })}
            kind="primary"
            isDisabled={!chosen.length}
            onClick={review}
          />
        </p>
      )}
      {preview && <CopyDialog of={of} preview={preview} onCopied={onCopied} onOutdated={review} onClose={() => setPreview(undefined)} />}
    </section>
  );
}

function Value({ text }: { text: string | null }) {
  return <td>{text === null ? <span class="tag warn">{t("missing")}</span> : <code>{text}</code>}</td>;
}

async function loadPreview(of: KeysProps["of"], chosen: readonly string[]) {
  const place = { namespaceId: of.target, groupName: of.groupName, dataId: of.dataId };
  const { keys, promoted, obstacle } = await api.search(KEYS, { ...toForm(of), keys: JSON.stringify(chosen) });
  if (!promoted) throw new Error(obstacle);
  return { ...promoted, keys, place };
}

interface CopyProps extends KeysProps {
  preview: Preview;
  onOutdated: () => Promise<void>;
  onClose: () => void;
}

function CopyDialog({ of, preview, onCopied, ...ends }: CopyProps) {
  const { keys, place, content, type, revision, isTemplate } = preview;
  const removed = keys.filter((each) => each.source === null).map((each) => each.key);
  return (
    <PublishDialog
      title={t("copyKeys", { count: keys.length, name: of.target })}
      namespace={of.target}
      {...applying({ publish: [{ ...place, content, type, revision, attributes: { values: String(isTemplate) } }] })}
      action={t("copy")}
      message={t("copyMessage", { here: of.source })}
      isWide
      onDone={() => (toast(t("copied", { count: keys.length })), ends.onClose(), onCopied())}
      {...ends}
    >
      {removed.length > 0 && <p class="notice">{t("removesKeys", { keys: removed.join(", "), name: of.target })}</p>}
      {keys.some((each) => hasMask(each.source ?? "")) && <p class="notice">{t("keysHaveSecret", { name: of.target })}</p>}
      {isTemplate && <p class="muted">{t("templatesText", { name: of.target })}</p>}
      <Difference labels={[of.target, t("afterCopy")]} before={preview.hiddenBefore} after={preview.hiddenAfter} type={type} />
    </PublishDialog>
  );
}
