/** The cells of the table of keys. */

import { setQuery } from "../../address";
import { IconButton } from "../../components/icon_button";
import { Switch } from "../../components/switch";
import type { Column } from "../../components/table";
import { fullTime, Time } from "../../components/time";
import { type Drafts, type Edit, findObstacle, fitsLine, type KeyList, type Row } from "./drafts";
import { t } from "./texts";
import { isFalseSwitch, nameType, readSwitch, spellSwitch, typeOf } from "./types";

/** More does not fit into a cell. The dialog has the whole value. */
const SHOWN_CHARACTERS_MAX = 300;

interface Editing {
  drafts: Drafts;
  mayEdit: boolean;
  format: string;
  hasComments: boolean;
  reach: KeyList["reach"];
  onEdit: (row: Row, edit: Edit | undefined) => void;
  /** Open the dialog for the value of a row. */
  onOpen: (row: Row, start?: Edit) => void;
}

type CellProps = Editing & { row: Row };

export function columnsOf(editing: Editing): Column<Row>[] {
  const comment = { name: "comment", title: t("comment"), width: "minmax(80px, 4fr)", cell: showComment, isOptional: true };
  return [
    { name: "key", title: t("key"), width: "minmax(100px, 4fr)", cell: (row) => <Name row={row} {...editing} />, isSortable: true },
    {
      name: "type",
      title: t("type"),
      width: "84px",
      cell: (row) => <span class="muted">{nameType(typeOf(row, editing.drafts.get(row.key)))}</span>,
      isOptional: true,
    },
    { name: "value", title: t("value"), width: "minmax(100px, 4fr)", cell: (row) => <Value row={row} {...editing} /> },
    ...(editing.hasComments ? [comment] : []),
    {
      name: "changed",
      title: t("lastChange"),
      width: "minmax(80px, 3fr)",
      cell: (row) => <LastChange row={row} {...editing} />,
      isSortable: true,
      isOptional: true,
    },
    { name: "actions", title: t("actions"), width: "108px", isRight: true, cell: (row) => <Actions row={row} {...editing} /> },
  ];
}

function Name({ row, drafts }: CellProps) {
  const draft = drafts.get(row.key);
  const [text, tone] = !row.stored ? [t("isNew"), "good"] : draft?.value === null ? [t("isRemoved"), "bad"] : [t("isEdited"), "warn"];
  return (
    <span class="key-name" title={row.key}>
      <code>
        <bdi>{row.key}</bdi>
      </code>
      {draft && <span class={`tag ${tone}`}>{text}</span>}
    </span>
  );
}

function showComment({ stored }: Row) {
  return (
    <span class="muted" title={stored?.comment}>
      {stored?.comment}
    </span>
  );
}

function Value(props: CellProps) {
  const { row, drafts, mayEdit, format, onEdit } = props;
  const { key, stored } = row;
  const draft = drafts.get(key);
  // A disabled switch would take no focus, and would not open the comment.
  const isOn = mayEdit && !findObstacle(row) ? readSwitch(row, draft, format) : undefined;
  if (!stored || isOn === undefined) {
    return (
      <span class="key-field">
        <Text {...props} />
        {isFalseSwitch(row, draft, format) && (
          <span class="tag warn" title={t("falseSwitch")}>
            {t("text")}
          </span>
        )}
      </span>
    );
  }
  const turn = (wanted: boolean) => onEdit(row, { value: spellSwitch(stored, wanted, format), spelling: draft?.spelling ?? "auto" });
  return (
    <span class="key-field">
      <Switch label={t("valueOf", { key })} isOn={isOn} onChange={turn} isRowFocus />
      <code>{draft?.value ?? stored.value}</code>
    </span>
  );
}

function Text({ row, drafts, mayEdit, onEdit, onOpen }: CellProps) {
  const { key, stored } = row;
  const draft = drafts.get(key);
  const obstacle = mayEdit ? findObstacle(row) : "";
  if (!mayEdit || obstacle || draft?.value === null || !fitsLine(row, draft)) {
    const text = stored?.isHidden ? stored.value : (draft?.value ?? stored?.value ?? "");
    return (
      <button type="button" class="key-value" data-row-focus title={obstacle || undefined} onClick={() => onOpen(row)}>
        {obstacle && <span class="tag">{t("onlyInText")}</span>}
        <code class={draft?.value === null ? "removed" : undefined}>{text.slice(0, SHOWN_CHARACTERS_MAX).replace(/\r?\n/g, "↵") || t("empty")}</code>
      </button>
    );
  }
  const spelling = draft?.spelling ?? "auto";
  // An empty field keeps a secret.
  const enter = (value: string) => onEdit(row, stored?.isHidden && !value ? undefined : { value, spelling });
  // The field would drop the line breaks of a pasted text, such as a certificate.
  const paste = (event: ClipboardEvent, { value, selectionStart, selectionEnd }: HTMLInputElement) => {
    const pasted = event.clipboardData?.getData("text") ?? "";
    if (!/[\r\n]/.test(pasted.trim())) return;
    event.preventDefault();
    onOpen(row, { value: value.slice(0, selectionStart ?? 0) + pasted + value.slice(selectionEnd ?? 0), spelling });
  };
  return (
    <input
      type="text"
      class={stored?.isHidden && draft ? "key-value masked" : "key-value"}
      data-row-focus
      aria-label={t("valueOf", { key })}
      value={draft?.value ?? (stored?.isHidden ? "" : stored?.value)}
      placeholder={stored?.isHidden ? t("replaceSecret") : undefined}
      autocomplete="off"
      spellcheck={false}
      onInput={(event) => enter(event.currentTarget.value)}
      onPaste={(event) => paste(event, event.currentTarget)}
      onKeyDown={(event) => event.key === "Escape" && !event.isComposing && onEdit(row, undefined)}
    />
  );
}

function LastChange({ row: { stored, lastChange }, reach }: CellProps) {
  if (!lastChange) {
    return stored && reach ? <span class="muted" title={reach.reason}>{t("notSince", { time: fullTime(reach.since) })}</span> : null;
  }
  const { time, user, message } = lastChange;
  return (
    <span class="muted" title={message}>
      <Time ms={time} />
      {[user, message].map((each) => each && ` · ${each}`)}
    </span>
  );
}

function Actions({ row, drafts, mayEdit, onEdit, onOpen }: CellProps) {
  const { key, stored } = row;
  const isEdited = drafts.has(key);
  return (
    <span class="key-actions">
      {mayEdit && !findObstacle(row) && (
        <>
          <IconButton icon="edit" label={t("edit", { key })} onClick={() => onOpen(row)} />
          <IconButton
            icon={isEdited ? "close" : "trash"}
            label={t(isEdited ? "discard" : "remove", { key })}
            onClick={() => onEdit(row, isEdited ? undefined : { value: null, spelling: "auto" })}
          />
        </>
      )}
      {stored && <IconButton icon="history" label={t("historyOf", { key })} onClick={() => setQuery({ history: key })} />}
    </span>
  );
}
