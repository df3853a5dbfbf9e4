import type { ComponentChildren } from "preact";

export type Fact = readonly [name: string, value: ComponentChildren];

/** Names with their values. A fact without a value is left out. */
export function Facts({ lines }: { lines: readonly Fact[] }) {
  return <dl class="details">{lines.filter(([, value]) => value).map(([name, value]) => [<dt>{name}</dt>, <dd>{value}</dd>])}</dl>;
}
