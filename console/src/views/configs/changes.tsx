/** The changes of the user and of a colleague, each with its author. Where both differ, the user chooses. */

import { useId } from "preact/hooks";
import { attributeName, attributeText } from "./comparison";
import type { Change, Side } from "./merge";
import { t } from "./texts";

interface ChangesProps {
  changes: readonly Change[];
  /** The colleague. */
  author: string;
  choices: ReadonlyMap<Change, Side>;
  onChoose: (change: Change, side: Side) => void;
}

export function Changes({ changes, author, choices, onChoose }: ChangesProps) {
  const id = useId();
  const names = { mine: t("byYou"), theirs: t("byOther", { author }), both: t("byBoth"), conflict: t("byConflict") };
  const kinds = { mine: "good", theirs: "warn", both: "", conflict: "bad" };
  const ordered = changes.toSorted((a, b) => Number(b.by === "conflict") - Number(a.by === "conflict"));
  return (
    <ul class="merged-changes" aria-label={t("mergedChanges")} tabIndex={0}>
      {ordered.map((change, number) => {
        const place = change.attribute ? attributeName(change.attribute) : t("line", { line: change.line });
        return (
          <li key={number}>
            <div>
              <strong>{place}</strong> <span class={`tag ${kinds[change.by]}`}>{names[change.by]}</span>
            </div>
            <div>
              {change.base.some(Boolean) && <del>{textOf(change, change.base)}</del>}
              {change.by === "conflict" ? (
                <div role="radiogroup" aria-label={place}>
                  {(["theirs", "mine"] as const).map((side) => (
                    <label key={side}>
                      <input
                        type="radio"
                        name={`${id}-${number}`}
                        checked={choices.get(change) === side}
                        onChange={() => onChoose(change, side)}
                      />
                      <span>{names[side]}</span>
                      <NewText change={change} side={side} />
                    </label>
                  ))}
                </div>
              ) : (
                <NewText change={change} side={change.by === "mine" ? "mine" : "theirs"} />
              )}
            </div>
          </li>
        );
      })}
    </ul>
  );
}

function textOf(change: Change, lines: readonly string[]): string {
  return attributeText(change.attribute ?? "", lines.join("\n"));
}

function NewText({ change, side }: { change: Change; side: Side }) {
  const lines = change[side];
  if (lines.some(Boolean) || change.attribute === "values") return <ins>{textOf(change, lines)}</ins>;
  return <span class="muted">{lines.length && !change.attribute ? t("emptyLines") : t("attributeRemoved")}</span>;
}
