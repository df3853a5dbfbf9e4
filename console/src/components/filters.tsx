import { type ComponentChildren, toChildArray } from "preact";
import { useState } from "preact/hooks";
import { IconButton } from "./icon_button";
import { t } from "./texts";

interface FiltersProps {
  /** The first one always stays visible; small screens hide the others behind a button. */
  children: ComponentChildren;
  /** Number of rows that match. */
  count?: number | undefined;
  /** Another filter than the first is set, so small screens start with all of them. */
  isNarrowed?: boolean;
}

/** The line of filters above a table. */
export function Filters({ children, count, isNarrowed = false }: FiltersProps) {
  const [isOpen, setIsOpen] = useState(isNarrowed);
  const [main, ...more] = toChildArray(children);
  return (
    <div class={isOpen ? "filters open" : "filters"} role="search">
      {main}
      {more.length > 0 && (
        <span class="only-small">
          <IconButton icon="filter" label={t("filters")} isPressed={isOpen} onClick={() => setIsOpen(!isOpen)} />
        </span>
      )}
      {more.map((each, index) => (
        <span key={index} class="more">
          {each}
        </span>
      ))}
      {count !== undefined && (
        <span class="count" aria-live="polite">
          {t("rows", { count })}
        </span>
      )}
    </div>
  );
}
