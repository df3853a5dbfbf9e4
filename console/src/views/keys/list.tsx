/** The dialog that edits a list by item. */

import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { IconButton } from "../../components/icon_button";
import { Icon } from "../../components/icons";
import { hasMask, MASK } from "../values/values";
import type { Edit, Stored } from "./drafts";
import { EditDialog } from "./edit_dialog";
import { isEdited, isJson, isTyped, type Item, newItem, showItems } from "./items";
import { t } from "./texts";

interface ListProps {
  stored: Stored;
  start: readonly Item[];
  onEdit: (edit: Edit) => void;
  /** Edit the whole value instead. */
  onWhole: () => void;
  onClose: () => void;
}

export function ListForm({ stored, start, onEdit, onWhole, onClose }: ListProps) {
  const [items, setItems] = useState(start);
  const list = useRef<HTMLOListElement>(null);
  const count = useRef(items.length);
  useLayoutEffect(() => {
    if (items.length !== count.current) list.current?.querySelector<HTMLElement>("li:last-child input")?.focus();
    count.current = items.length;
  }, [items.length]);

  const kept = items.filter((each) => each.stored !== null || each.text);
  const add = () => setItems([...items, newItem(items)]);
  const change = (index: number, item: Item) =>
    setItems(item.isRemoved && item.stored === null ? items.toSpliced(index, 1) : items.with(index, item));
  return (
    <EditDialog
      title={stored.key}
      comment={stored.comment}
      isChanged={items !== start}
      isComplete={!kept.some(findItemProblem)}
      onKeep={() => onEdit({ value: showItems(kept), spelling: "json", items: kept })}
      onClose={onClose}
    >
      <ol ref={list} class="key-items">
        {items.map((item, index) => (
          <ItemField key={index} item={item} number={index + 1} onChange={(changed) => change(index, changed)} />
        ))}
      </ol>
      <p class="key-buttons">
        <button type="button" onClick={add}>
          <Icon name="add" />
          {t("addItem")}
        </button>
        <button type="button" disabled={kept.some(isEdited)} onClick={onWhole}>
          {t("asJson")}
        </button>
      </p>
    </EditDialog>
  );
}

function findItemProblem(item: Item): string | undefined {
  if (!isTyped(item) || (item.stored === null && !item.text)) return undefined;
  if (hasMask(item.text)) return t("isMask");
  return item.spelling === "json" && !isJson(item.text) ? t("notJson") : undefined;
}

function ItemField({ item, number, onChange }: { item: Item; number: number; onChange: (item: Item) => void }) {
  const { stored, text, isRemoved } = item;
  const isSecret = stored === JSON.stringify(MASK);
  const problem = findItemProblem(item);
  return (
    <li>
      <input
        type="text"
        class={isRemoved ? "code removed" : isSecret && isTyped(item) ? "code masked" : "code"}
        aria-label={t("item", { number })}
        aria-invalid={problem ? true : undefined}
        value={isSecret && text === MASK ? "" : text}
        placeholder={isSecret ? t("replaceSecret") : item.spelling === "json" ? t("json") : undefined}
        disabled={isRemoved}
        autocomplete="off"
        spellcheck={false}
        // An empty field keeps a secret.
        onInput={({ currentTarget: { value } }) => onChange({ ...item, text: isSecret && !value ? MASK : value })}
      />
      <IconButton
        icon={isRemoved ? "history" : "trash"}
        label={t(isRemoved ? "restoreItem" : "removeItem", { number })}
        onClick={() => onChange({ ...item, isRemoved: !isRemoved })}
      />
      {problem && (
        <small class="error" role="alert">
          {problem}
        </small>
      )}
    </li>
  );
}
