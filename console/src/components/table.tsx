/** A table that draws only the visible rows, so that it scrolls smoothly with 100,000 of them. */

import { type Signal, useSignal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { queryValue, setQuery } from "../address";
import { Failure, Loading, Stale } from "./data";
import { Icon } from "./icons";
import { currentOrder, orderBy, type Rows } from "./rows";
import { t } from "./texts";

export interface Column<Row> {
  /** Name in the address when the table is ordered by it. */
  name: string;
  title: string;
  /** Only screen readers get the title. */
  isTitleHidden?: boolean;
  /** Width as a track of a CSS grid: `90px`, `minmax(120px, 2fr)`. */
  width: string;
  /** In a row without a link, the arrow keys move the focus to the element with `data-row-focus`. */
  cell: (row: Row) => ComponentChildren;
  isSortable?: boolean;
  /** Small screens do not show it. */
  isOptional?: boolean;
  /** For numbers. */
  isRight?: boolean;
}

/** Selected rows by their keys. */
export type Selection<Row> = Signal<ReadonlyMap<string, Row>>;

export function useSelection<Row>(): Selection<Row> {
  return useSignal<ReadonlyMap<string, Row>>(new Map());
}

interface TableProps<Row> {
  /** Name for screen readers. */
  label: string;
  columns: readonly Column<Row>[];
  rows: Rows<Row>;
  rowKey: (row: Row) => string;
  /** Address that a click on the row opens. The first column shows it as a link. */
  rowHref?: (row: Row) => string;
  /** Name of a row for screen readers; needed with `selection`. */
  rowName?: (row: Row) => string;
  selection?: Selection<Row>;
  /** Order if the address has none, such as `-time`. */
  order?: string;
  /** Shown instead of an empty table. */
  empty: ComponentChildren;
}

const ROW_PX = 34;
/** Rows drawn above and below the visible ones. New rows are drawn only after so many have passed. */
const EXTRA_COUNT = 8;
const SMALL = matchMedia("(width < 720px)");

export function Table<Row>(props: TableProps<Row>) {
  const { columns: all, rows, rowKey, rowHref, selection } = props;
  const box = useRef<HTMLDivElement>(null);
  const [view, setView] = useState({ first: 0, count: 40 });
  const [isSmall, setIsSmall] = useState(SMALL.matches);
  const count = rows.count ?? 0;
  const first = Math.max(0, view.first - EXTRA_COUNT);
  const last = Math.min(count, view.first + view.count + 2 * EXTRA_COUNT);
  const order = currentOrder(props.order);
  const columns = all.filter((column) => !(isSmall && column.isOptional));

  useEffect(() => {
    const change = () => setIsSmall(SMALL.matches);
    SMALL.addEventListener("change", change);
    return () => SMALL.removeEventListener("change", change);
  }, []);

  // Keep the place in the address, and return to it.
  const place = useRef<{ version?: string; timer: number }>({ timer: 0 });
  const measure = () => {
    const element = box.current;
    if (!element) return;
    const top = Math.floor(element.scrollTop / ROW_PX);
    const drawn = { first: top - (top % EXTRA_COUNT), count: Math.ceil(element.clientHeight / ROW_PX) };
    setView((before) => (before.first === drawn.first && before.count === drawn.count ? before : drawn));
    clearTimeout(place.current.timer);
    place.current.timer = window.setTimeout(() => {
      if (Number(queryValue("at", "0")) !== top) setQuery({ at: top || undefined });
    }, 300);
  };
  useLayoutEffect(() => {
    const element = box.current;
    if (!element || rows.count === undefined || place.current.version === rows.version) return;
    const isNew = place.current.version === undefined;
    place.current.version = rows.version;
    element.scrollTop = isNew ? Number(queryValue("at", "0")) * ROW_PX : 0;
    measure();
  });
  useEffect(() => {
    const observer = new ResizeObserver(measure);
    if (box.current) observer.observe(box.current);
    return () => {
      observer.disconnect();
      clearTimeout(place.current.timer);
    };
  }, [count > 0]);
  useEffect(() => {
    if (last > first) rows.need(first, last - 1);
  }, [first, last, rows.version]);

  const nextFocus = useRef<number | undefined>(undefined);

  if (rows.error && !count) return <Failure error={rows.error} retry={rows.reload} />;
  if (rows.count === undefined) return <Loading />;
  if (!count) return <>{props.empty}</>;

  const focusRow = (index: number) => {
    const element = box.current;
    if (!element || index < 0 || index >= count) return;
    const top = index * ROW_PX;
    const height = element.clientHeight - ROW_PX;
    if (top < element.scrollTop) element.scrollTop = top;
    else if (top + ROW_PX > element.scrollTop + height) element.scrollTop = top + ROW_PX - height;
    measure();
    const focus = () => {
      const link = element.querySelector<HTMLElement>(`[aria-rowindex="${index + 2}"] :is(a, [data-row-focus])`);
      link?.focus();
      return link !== null;
    };
    // A row that is not drawn yet gets the focus with the next frame. Keys pressed until then count from it.
    nextFocus.current = focus() ? undefined : index;
    if (nextFocus.current === undefined) return;
    requestAnimationFrame(() => {
      if (nextFocus.current !== index) return;
      nextFocus.current = undefined;
      focus();
    });
  };
  const moveFocus = (event: KeyboardEvent) => {
    const row = (event.target as Element).closest("[aria-rowindex]");
    const current = nextFocus.current ?? (row ? Number(row.getAttribute("aria-rowindex")) - 2 : view.first - 1);
    const steps: Record<string, number> = {
      ArrowDown: 1,
      ArrowUp: -1,
      PageDown: view.count - 2,
      PageUp: 2 - view.count,
    };
    const step = steps[event.key];
    if (step === undefined || event.altKey || event.ctrlKey || event.metaKey || event.isComposing) return;
    event.preventDefault();
    focusRow(Math.min(count - 1, Math.max(0, current + step)));
  };

  const template = [...(selection ? ["34px"] : []), ...columns.map((column) => column.width)].join(" ");
  const visible = Array.from({ length: last - first }, (_, offset) => first + offset);
  const table = (
    <div
      ref={box}
      class="table"
      role="table"
      aria-label={props.label}
      aria-rowcount={count + 1}
      tabIndex={0}
      style={{ "--columns": template }}
      onScroll={measure}
      onKeyDown={moveFocus}
    >
      <div role="rowgroup" class="table-head">
        <div role="row" class="row" aria-rowindex={1}>
          {selection && (
            <div role="columnheader" class="cell select">
              <SelectAll rows={rows} rowKey={rowKey} selection={selection} />
            </div>
          )}
          {columns.map((column) => (
            <Head key={column.name} column={column} order={order} />
          ))}
        </div>
      </div>
      <div role="rowgroup" class="table-body" style={{ height: `${count * ROW_PX}px` }}>
        {visible.map((index) => {
          const row = rows.at(index);
          const key = row && rowKey(row);
          const isSelected = key !== undefined && selection?.value.has(key);
          return (
            <div
              key={key ?? index}
              role="row"
              class={isSelected ? "row selected" : "row"}
              aria-rowindex={index + 2}
              style={{ top: `${index * ROW_PX}px` }}
            >
              {selection && (
                <div role="cell" class="cell select">
                  {row && key !== undefined && (
                    <input
                      type="checkbox"
                      aria-label={t("selectRow", { name: props.rowName?.(row) ?? key })}
                      checked={isSelected}
                      onClick={(event) => select(selection, rows, rowKey, index, event.shiftKey)}
                    />
                  )}
                </div>
              )}
              {columns.map((column, number) => (
                <div key={column.name} role="cell" class={column.isRight ? "cell right" : "cell"}>
                  {row === undefined ? (
                    <span class="placeholder" />
                  ) : number === 0 && rowHref ? (
                    <a href={rowHref(row)}>{column.cell(row)}</a>
                  ) : (
                    column.cell(row)
                  )}
                </div>
              ))}
            </div>
          );
        })}
      </div>
    </div>
  );
  return (
    <>
      {rows.error && <Stale error={rows.error} retry={rows.reload} />}
      {table}
    </>
  );
}

function Head<Row>({ column, order }: { column: Column<Row>; order: ReturnType<typeof currentOrder> }) {
  const isOrdered = order.name === column.name;
  const direction = order.isDescending ? "descending" : "ascending";
  return (
    <div role="columnheader" class={column.isRight ? "cell right" : "cell"} aria-sort={isOrdered ? direction : undefined}>
      {column.isSortable ? (
        <button type="button" title={t("sortBy", { name: column.title })} onClick={() => orderBy(column.name, order)}>
          {column.title}
          {isOrdered && <Icon name="chevron" size={12} />}
        </button>
      ) : (
        <span class={column.isTitleHidden ? "visually-hidden" : undefined}>{column.title}</span>
      )}
    </div>
  );
}

interface SelectAllProps<Row> {
  rows: Rows<Row>;
  rowKey: (row: Row) => string;
  selection: Selection<Row>;
}

function loaded<Row>(rows: Rows<Row>, first = 0, last = (rows.count ?? 0) - 1): Row[] {
  const found = [];
  for (let index = first; index <= last; index++) {
    const row = rows.at(index);
    if (row !== undefined) found.push(row);
  }
  return found;
}

function SelectAll<Row>({ rows, rowKey, selection }: SelectAllProps<Row>) {
  const selected = selection.value.size;
  const toggle = () => {
    selection.value = selected ? new Map() : new Map(loaded(rows).map((row) => [rowKey(row), row]));
  };
  return (
    <input
      type="checkbox"
      aria-label={t("selectAll")}
      title={t("selectAll")}
      checked={selected > 0}
      indeterminate={selected > 0 && selected < (rows.count ?? 0)}
      onClick={toggle}
    />
  );
}

let lastSelected = 0;

/** Select a row or undo it; with the shift key, select all rows from the last one on. */
function select<Row>(
  selection: Selection<Row>,
  rows: Rows<Row>,
  rowKey: (row: Row) => string,
  index: number,
  isRange: boolean,
): void {
  const selected = new Map(selection.value);
  const [row] = loaded(rows, index, index);
  if (row === undefined) return;
  if (isRange) {
    const range = loaded(rows, Math.min(index, lastSelected), Math.max(index, lastSelected));
    for (const each of range) selected.set(rowKey(each), each);
  } else if (!selected.delete(rowKey(row))) {
    selected.set(rowKey(row), row);
  }
  lastSelected = index;
  selection.value = selected;
}
