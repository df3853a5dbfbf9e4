import { queryValue, setQuery } from "../address";

export interface Tab {
  /** Value in the address. */
  name: string;
  text: string;
  count?: number | undefined;
}

/** Return the name of the chosen part of a view. */
export function currentTab(tabs: readonly Tab[]): string {
  const chosen = queryValue("tab");
  return (tabs.find((each) => each.name === chosen) ?? tabs[0])?.name ?? "";
}

/** Parts of a view to choose from. The address keeps the choice. */
export function Tabs({ label, tabs }: { label: string; tabs: readonly Tab[] }) {
  const current = currentTab(tabs);
  const choose = (name: string) => setQuery({ tab: name === tabs[0]?.name ? undefined : name, sort: undefined, at: undefined });
  return (
    <nav class="tabs" aria-label={label}>
      {tabs.map((each) => (
        <button
          key={each.name}
          type="button"
          aria-current={each.name === current ? "true" : undefined}
          onClick={() => choose(each.name)}
        >
          {each.text}
          {each.count !== undefined && <span class="muted">{each.count.toLocaleString()}</span>}
        </button>
      ))}
    </nav>
  );
}
