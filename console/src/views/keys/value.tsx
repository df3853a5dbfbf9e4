/** The whole value of one key: for new keys, lists, several lines, and keys that cannot be edited. */

import { useState } from "preact/hooks";
import { confirm, Dialog } from "../../components/dialog";
import { SelectField, TextField } from "../../components/fields";
import { ValueField } from "../values/value_field";
import { hasMask } from "../values/values";
import { type Edit, findObstacle, isJson, newRow, type Row, type Spelling, startEdit } from "./drafts";
import { t } from "./texts";

const SPELLINGS: readonly Spelling[] = ["auto", "text", "json"];

interface ValueProps {
  /** Without a key, the dialog adds one. */
  row: Row;
  edit: Edit | undefined;
  mayEdit: boolean;
  isTaken: (key: string) => boolean;
  onEdit: (row: Row, edit: Edit) => void;
  onClose: () => void;
}

export function ValueDialog(props: ValueProps) {
  const { row, mayEdit, onClose } = props;
  const obstacle = mayEdit && findObstacle(row);
  if (mayEdit && !obstacle) return <ValueForm {...props} />;
  return (
    <Dialog title={row.key} onClose={onClose}>
      {obstacle && <p class="notice">{t("obstacle", { reason: obstacle })}</p>}
      <pre class="key-text">{row.stored?.value}</pre>
    </Dialog>
  );
}

function ValueForm({ row, edit, isTaken, onEdit, onClose }: ValueProps) {
  const { stored } = row;
  const start = edit && edit.value !== null ? edit : startEdit(row);
  const [typedKey, setKey] = useState("");
  const [value, setValue] = useState(start.value ?? "");
  const [spelling, setSpelling] = useState(start.spelling);
  const key = row.key || typedKey.trim();
  const keyError = !row.key && isTaken(key) ? t("exists") : undefined;
  const isInvalidJson = spelling === "json" && !isJson(value);
  const isComplete = Boolean(key) && !keyError && !isInvalidJson && !hasMask(value) && (Boolean(value) || !stored?.isHidden);
  const isChanged = Boolean(typedKey) || value !== start.value;

  const keep = () => {
    onEdit(row.key ? row : newRow(key), { value, spelling });
    onClose();
  };
  const close = async () => {
    if (!isChanged || (await confirm({ title: t("discardValue"), action: t("discardAction"), isDangerous: true }))) onClose();
  };
  return (
    <Dialog
      title={row.key || t("add")}
      onClose={close}
      actions={
        <button type="button" class="primary" disabled={!isComplete} onClick={keep}>
          {t("keep")}
        </button>
      }
    >
      {!row.key && <TextField label={t("key")} help={t("keyHelp")} error={keyError} value={typedKey} onInput={setKey} isCode isRequired />}
      {(stored?.isHidden || stored?.type === "list") && (
        <>
          <pre class="key-text">{stored.value}</pre>
          <p class="muted">
            {stored.isHidden && t("replacesAll")} {stored.type === "list" && t("listHelp")}
          </p>
        </>
      )}
      <ValueField label={t("value")} value={value} onInput={setValue} isSecret={Boolean(stored?.isHidden)} />
      {hasMask(value) && (
        <p class="notice bad" role="alert">
          {t("isMask")}
        </p>
      )}
      <SelectField
        label={t("type")}
        value={spelling}
        options={SPELLINGS.map((each) => ({ value: each, text: t(each) }))}
        onInput={(chosen) => setSpelling(SPELLINGS.find((each) => each === chosen) ?? "auto")}
        help={spelling === "auto" && t("autoHelp")}
        error={value && isInvalidJson ? t("notJson") : undefined}
      />
    </Dialog>
  );
}
