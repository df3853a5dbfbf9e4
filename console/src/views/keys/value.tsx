/** The whole value of one key: for new keys, lists, several lines, and keys that cannot be edited. */

import { useState } from "preact/hooks";
import { Dialog } from "../../components/dialog";
import { SelectField, TextField } from "../../components/fields";
import { ValueField } from "../values/value_field";
import { hasMask } from "../values/values";
import { type Edit, findObstacle, newRow, type Row, startEdit, startItems } from "./drafts";
import { EditDialog } from "./edit_dialog";
import { isJson } from "./items";
import { ListForm } from "./list";
import { t } from "./texts";
import { listSpellings, nameType } from "./types";

interface ValueProps {
  /** Without a key, the dialog adds one. */
  row: Row;
  edit: Edit | undefined;
  mayEdit: boolean;
  format: string;
  isTaken: (key: string) => boolean;
  onEdit: (row: Row, edit: Edit) => void;
  onClose: () => void;
}

export function ValueDialog(props: ValueProps) {
  const { row, edit, mayEdit, onEdit, onClose } = props;
  const { stored } = row;
  const [items, setItems] = useState(() => startItems(row, edit, props.format));
  const obstacle = mayEdit && findObstacle(row);
  if (mayEdit && !obstacle) {
    if (!stored || !items) return <ValueForm {...props} />;
    return <ListForm stored={stored} start={items} onEdit={(made) => onEdit(row, made)} onWhole={() => setItems(undefined)} onClose={onClose} />;
  }
  return (
    <Dialog title={row.key} onClose={onClose}>
      {obstacle && <p class="notice">{t("obstacle", { reason: obstacle })}</p>}
      {stored?.comment && <p class="key-comment">{stored.comment}</p>}
      <pre class="key-text">{stored?.value}</pre>
    </Dialog>
  );
}

function ValueForm({ row, edit, format, isTaken, onEdit, onClose }: ValueProps) {
  const { stored } = row;
  const start = edit && edit.value !== null && !edit.items ? edit : startEdit(row);
  const [typedKey, setKey] = useState("");
  const [value, setValue] = useState(start.value ?? "");
  const [spelling, setSpelling] = useState(start.spelling);
  const key = row.key || typedKey.trim();
  const keyError = !row.key && isTaken(key) ? t("exists") : undefined;
  const isInvalidJson = spelling === "json" && !isJson(value);
  const isComplete = Boolean(key) && !keyError && !isInvalidJson && !hasMask(value) && (Boolean(value) || !stored?.isHidden);
  const isChanged = Boolean(typedKey) || value !== start.value;
  const offered = [...new Set([...listSpellings(format), start.spelling])];

  return (
    <EditDialog
      title={row.key || t("add")}
      comment={stored?.comment}
      isChanged={isChanged}
      isComplete={isComplete}
      onKeep={() => onEdit(row.key ? row : newRow(key), { value, spelling })}
      onClose={onClose}
    >
      {!row.key && <TextField label={t("key")} help={t("keyHelp")} error={keyError} value={typedKey} onInput={setKey} isCode isRequired />}
      {stored && (stored.isHidden || (stored.type === "list" && !start.value)) && (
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
      {offered.length > 1 && (
        <SelectField
          label={t("type")}
          value={spelling}
          options={offered.map((each) => ({ value: each, text: each === "json" ? t("jsonForLists") : nameType(each) }))}
          onInput={(chosen) => setSpelling(offered.find((each) => each === chosen) ?? "auto")}
          help={spelling === "auto" && offered.includes("text") && t("autoHelp")}
          error={value && isInvalidJson ? t("notJson") : undefined}
        />
      )}
    </EditDialog>
  );
}
