/** References in the editor: their colour, their completion, and marks on those that cannot be filled in. */

import { acceptCompletion, autocompletion, type Completion, type CompletionContext, completionStatus } from "@codemirror/autocomplete";
import { syntaxTree } from "@codemirror/language";
import { linter } from "@codemirror/lint";
import { type EditorState, type Extension, Prec } from "@codemirror/state";
import { Decoration, EditorView, keymap, MatchDecorator, ViewPlugin, type ViewUpdate } from "@codemirror/view";
import { toastError } from "../../components/dialog";
import { findReferences, MARKER, referenceTo } from "../../components/references";
import { t } from "./texts";
import { fullPath, loadValues, pathOf } from "./values";

const START = /\$\{\{ *([\w./-]*)$/;
/** The rest of a reference after the cursor, with its modifier as a group. */
const END = /^[\w./-]*( *\| *\w+)? *\}\}/;
const DETAIL_LENGTH = 40;

const COLOUR = Decoration.mark({ class: "cm-reference" });

/** The node does not fill in comments. */
function isInComment(state: EditorState, position: number): boolean {
  return /comment/i.test(syntaxTree(state).resolveInner(position, 1).name);
}

const decorator = new MatchDecorator({
  regexp: new RegExp(MARKER),
  decoration: (_match, view, position) => (isInComment(view.state, position) ? null : COLOUR),
});

const colours = ViewPlugin.define(
  (view) => ({
    marks: decorator.createDeco(view),
    update(update: ViewUpdate) {
      const isParsedAgain = syntaxTree(update.startState) !== syntaxTree(update.state);
      this.marks = isParsedAgain ? decorator.createDeco(update.view) : decorator.updateDeco(update, this.marks);
    },
  }),
  { decorations: (plugin) => plugin.marks },
);

const THEME = EditorView.theme({
  ".cm-reference": { backgroundColor: "color-mix(in srgb, var(--accent) 12%, transparent)", borderRadius: "3px" },
  ".cm-reference, .cm-reference *": { color: "var(--text) !important" },
  ".cm-tooltip.cm-tooltip-autocomplete > ul": { fontFamily: "var(--code)", maxWidth: "min(520px, 90vw)", maxHeight: "18em" },
  ".cm-tooltip.cm-tooltip-autocomplete > ul > li": { padding: "4px 8px" },
  ".cm-tooltip-autocomplete ul li[aria-selected]": { background: "var(--selected)", color: "var(--text)" },
  ".cm-completionDetail": { color: "var(--muted)", fontStyle: "normal" },
});

/** Replace the whole reference at the cursor, which may have its closing braces already. */
function apply(view: EditorView, { label }: Completion, _from: number, cursor: number): void {
  const line = view.state.doc.lineAt(cursor);
  const from = line.from + line.text.slice(0, cursor - line.from).search(START);
  const [rest = "", modifier = ""] = END.exec(line.text.slice(cursor - line.from)) ?? [];
  const [to, insert] = [cursor + rest.length, referenceTo(label + modifier)];
  view.dispatch({ changes: { from, to, insert }, selection: { anchor: from + insert.length }, userEvent: "input.complete" });
}

/** Colour the references, and offer the values that the user may refer to after `${{`. */
export function completeReferences(namespaceId: string, onChoosing: (isChoosing: boolean) => void): Extension {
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
    EditorView.updateListener.of(({ state }) => onChoosing(completionStatus(state) !== null)),
    Prec.highest(keymap.of([{ key: "Tab", run: acceptCompletion }])),
  ];
}

/** Mark references. The keys of `messages` are the names of their values, with the namespaces. */
export function markReferences(namespaceId: string, messages: ReadonlyMap<string, string>): Extension {
  return linter(({ state }) =>
    findReferences(state.doc.toString()).flatMap(({ from, to, path }) => {
      const message = messages.get(fullPath(path, namespaceId));
      return message && !isInComment(state, from) ? [{ from, to, severity: "error" as const, message }] : [];
    }),
  );
}
