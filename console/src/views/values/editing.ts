/** References in the editor: their colour, their completion, and marks on those that cannot be filled in. */

import { acceptCompletion, autocompletion, type Completion, type CompletionContext } from "@codemirror/autocomplete";
import { linter } from "@codemirror/lint";
import { type Extension, Prec } from "@codemirror/state";
import { Decoration, EditorView, keymap, MatchDecorator, ViewPlugin, type ViewUpdate } from "@codemirror/view";
import { toastError } from "../../components/dialog";
import { findReferences, REFERENCE, referenceTo } from "../../components/references";
import { t } from "./texts";
import { loadValues, pathOf } from "./values";

const START = /\$\{\{ *([\w./-]*)$/;
/** The rest of a reference after the cursor. */
const END = /^[\w./-]* *\}\}/;
const DETAIL_LENGTH = 40;

const decorator = new MatchDecorator({ regexp: new RegExp(REFERENCE), decoration: Decoration.mark({ class: "cm-reference" }) });

const colours = ViewPlugin.define(
  (view) => ({
    marks: decorator.createDeco(view),
    update(update: ViewUpdate) {
      this.marks = decorator.updateDeco(update, this.marks);
    },
  }),
  { decorations: (plugin) => plugin.marks },
);

const THEME = EditorView.theme({
  ".cm-reference": { backgroundColor: "color-mix(in srgb, var(--accent) 12%, transparent)", borderRadius: "3px" },
  ".cm-reference, .cm-reference *": { color: "var(--text) !important" },
  ".cm-tooltip.cm-tooltip-autocomplete > ul": { fontFamily: "var(--code)", maxWidth: "min(520px, 90vw)" },
  ".cm-tooltip.cm-tooltip-autocomplete > ul > li": { padding: "4px 8px" },
  ".cm-tooltip-autocomplete ul li[aria-selected]": { background: "var(--selected)", color: "var(--text)" },
  ".cm-completionDetail": { color: "var(--muted)", fontStyle: "normal" },
});

/** Replace the whole reference at the cursor, which may have its closing braces already. */
function apply(view: EditorView, { label }: Completion, _from: number, cursor: number): void {
  const line = view.state.doc.lineAt(cursor);
  const from = line.from + line.text.slice(0, cursor - line.from).search(START);
  const to = cursor + (END.exec(line.text.slice(cursor - line.from))?.[0].length ?? 0);
  const insert = referenceTo(label);
  view.dispatch({ changes: { from, to, insert }, selection: { anchor: from + insert.length }, userEvent: "input.complete" });
}

/** Colour the references, and offer the values that the user may refer to after `${{`. */
export function completeReferences(namespaceId: string): Extension {
  const complete = async (context: CompletionContext) => {
    const typed = START.exec(context.matchBefore(START)?.text ?? "")?.[1];
    if (typed === undefined) return null;
    const values = await loadValues(namespaceId).catch(toastError);
    const options = (values ?? [])
      .filter((each) => each.mayUse)
      .map((each) => ({ label: pathOf(each, namespaceId), detail: each.value?.slice(0, DETAIL_LENGTH) ?? t("secret"), apply }));
    return { from: context.pos - typed.length, options, validFor: /^[\w./-]*$/ };
  };
  return [
    colours,
    THEME,
    autocompletion({ override: [complete], icons: false, interactionDelay: 0 }),
    Prec.highest(keymap.of([{ key: "Tab", run: acceptCompletion }])),
  ];
}

/** Mark the references to missing values, which are given with their namespaces. */
export function markMissing(namespaceId: string, missing: readonly string[]): Extension {
  return linter(({ state }) =>
    findReferences(state.doc.toString())
      .filter(({ path }) => missing.includes(path.includes("/") ? path : `${namespaceId}/${path}`))
      .map(({ from, to, path }) => ({ from, to, severity: "error", message: t("missing", { name: path }) })),
  );
}
