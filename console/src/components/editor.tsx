/** Editor and difference of texts. Import them only in lazily loaded views: CodeMirror is larger than all the rest. */

import { defaultKeymap, history, historyKeymap, indentWithTab } from "@codemirror/commands";
import { html } from "@codemirror/lang-html";
import { json } from "@codemirror/lang-json";
import { xml } from "@codemirror/lang-xml";
import { yaml } from "@codemirror/lang-yaml";
import {
  bracketMatching,
  foldGutter,
  foldKeymap,
  HighlightStyle,
  indentOnInput,
  StreamLanguage,
  syntaxHighlighting,
} from "@codemirror/language";
import { properties } from "@codemirror/legacy-modes/mode/properties";
import { toml } from "@codemirror/legacy-modes/mode/toml";
import { linter, lintGutter } from "@codemirror/lint";
import { MergeView, unifiedMergeView } from "@codemirror/merge";
import { highlightSelectionMatches, search, searchKeymap } from "@codemirror/search";
import { Compartment, EditorState, type Extension } from "@codemirror/state";
import { drawSelection, EditorView, highlightActiveLine, keymap, lineNumbers } from "@codemirror/view";
import { tags } from "@lezer/highlight";
import { useEffect, useRef } from "preact/hooks";
import { findProblems } from "./checks";
import { t } from "./texts";

const LANGUAGES: Record<string, () => Extension> = {
  yaml,
  json,
  xml,
  html,
  properties: () => StreamLanguage.define(properties),
  toml: () => StreamLanguage.define(toml),
};

/** Mark the syntax errors of the text. */
function marks(type: string, isTemplate: boolean): Extension {
  return linter(({ state }) => findProblems(type, state.doc.toString(), isTemplate).map((each) => ({ ...each, severity: "error" })));
}

const THEME = EditorView.theme({
  "&": { height: "100%", backgroundColor: "var(--page)", color: "var(--text)", fontSize: "12.5px" },
  "&.cm-focused": { outline: "none" },
  ".cm-scroller": { fontFamily: "var(--code)", lineHeight: "1.55" },
  ".cm-content": { caretColor: "var(--text)" },
  ".cm-cursor": { borderLeftColor: "var(--text)" },
  ".cm-gutters": { backgroundColor: "var(--page)", color: "var(--muted)", border: "none" },
  ".cm-activeLine, .cm-activeLineGutter": { backgroundColor: "var(--panel)" },
  "&.cm-focused > .cm-scroller > .cm-selectionLayer .cm-selectionBackground, .cm-selectionBackground": {
    backgroundColor: "var(--selected)",
  },
  ".cm-panels": { backgroundColor: "var(--panel)", color: "var(--text)", borderColor: "var(--line)" },
  ".cm-textfield": { backgroundColor: "var(--raised)", border: "1px solid var(--line-strong)", color: "var(--text)" },
  ".cm-button": { background: "var(--raised)", border: "1px solid var(--line-strong)", color: "var(--text)" },
  ".cm-tooltip": { backgroundColor: "var(--raised)", border: "1px solid var(--line)", color: "var(--text)" },
  ".cm-changedLine, .cm-insertedLine": { backgroundColor: "var(--added) !important" },
  "&.cm-merge-a .cm-changedLine, .cm-deletedChunk, .cm-deletedLine": { backgroundColor: "var(--removed) !important" },
  // A line below the text would hide underscores.
  ".cm-changedText": { background: "var(--added-text) !important" },
  "&.cm-merge-a .cm-changedText, .cm-deletedText": { background: "var(--removed-text) !important" },
  ".cm-changedText, .cm-changedText *, .cm-deletedText, .cm-deletedText *": { color: "var(--text) !important" },
  ".cm-changedText, .cm-deletedText, .cm-insertedLine, .cm-deletedLine, del, ins": { textDecoration: "none !important" },
  ".cm-collapsedLines": { background: "var(--panel)", color: "var(--muted)", "&:before, &:after": { content: "none" } },
  ".cm-chunkButtons": { insetBlockStart: "0" },
  ".cm-change-button": {
    minHeight: "20px",
    padding: "0 6px",
    border: "1px solid var(--line-strong)",
    borderRadius: "4px",
    background: "var(--raised)",
    color: "var(--text) !important",
    font: "12px var(--font)",
    cursor: "pointer",
  },
});

const COLOURS = syntaxHighlighting(
  HighlightStyle.define([
    { tag: [tags.propertyName, tags.attributeName, tags.definition(tags.propertyName)], color: "var(--accent)" },
    { tag: [tags.string, tags.attributeValue], color: "var(--good)" },
    { tag: [tags.number, tags.bool, tags.null, tags.atom, tags.keyword], color: "var(--warn)" },
    { tag: [tags.comment, tags.meta], color: "var(--muted)", fontStyle: "italic" },
    { tag: [tags.tagName, tags.heading], color: "var(--accent)" },
    { tag: tags.invalid, color: "var(--bad)" },
  ]),
);

/** A difference may have a template on either side, so by default references are no errors. */
function baseOf(label: string, type: string, isReadOnly: boolean, isTemplate = true): Extension[] {
  return [
    lineNumbers(),
    foldGutter(),
    drawSelection(),
    bracketMatching(),
    syntaxTheme,
    EditorState.phrases.of({ "$ unchanged lines": t("showLines", { count: "$" }) }),
    EditorView.lineWrapping,
    EditorView.contentAttributes.of({ "aria-label": label }),
    EditorState.readOnly.of(isReadOnly),
    LANGUAGES[type]?.() ?? [],
    marks(type, isTemplate),
  ];
}

const syntaxTheme: Extension = [THEME, COLOURS];

function changeButton(text: string, label: string): HTMLButtonElement {
  const button = document.createElement("button");
  button.type = "button";
  button.className = "cm-change-button";
  button.textContent = text;
  button.title = label;
  button.setAttribute("aria-label", label);
  return button;
}

/** Button at a change in one column. Accepting changes nothing here, so there is only one to undo it. */
function undoButton(type: "accept" | "reject", undo: (event: MouseEvent) => void): HTMLElement {
  if (type === "accept") return document.createElement("span");
  const button = changeButton(t("undoChange"), t("undoChange"));
  button.onmousedown = undo;
  return button;
}

/** Return a shadow root. In it, CodeMirror uses style sheets that the Content-Security-Policy allows. */
function shadowOf(host: HTMLElement): ShadowRoot {
  const root = host.shadowRoot ?? host.attachShadow({ mode: "open" });
  root.replaceChildren();
  return root;
}

/** Return the line break that most lines of a text have. */
export function lineBreakOf(text: string): string {
  return 2 * (text.split("\r\n").length - 1) > text.split("\n").length - 1 ? "\r\n" : "\n";
}

/** CodeMirror forgets the kind of line breaks, so an edit of one line would change all lines of a Windows file. */
function textOf({ doc }: EditorState, lineBreak: string): string {
  return doc.sliceString(0, doc.length, lineBreak);
}

export interface EditorProps {
  /** Name for screen readers. */
  label: string;
  /** The text at first. To replace it later, give the editor another `key`. */
  initialValue: string;
  type: string;
  onChange?: (value: string) => void;
  isReadOnly?: boolean;
  /** References to values are no syntax errors. */
  isTemplate?: boolean;
  /** Further behaviour. The editor is configured again whenever this is another object. */
  extension?: Extension | undefined;
}

/** Tab indents only after a click or another key, so that tabbing through a page neither stops here nor changes the text. */
const passingTab = EditorView.domEventHandlers({
  focus: (_event, view) => view.setTabFocusMode(Number.MAX_SAFE_INTEGER),
  click: (_event, view) => view.setTabFocusMode(false),
});

/** An editor that fills its parent. */
export function Editor({ label, initialValue, type, onChange, isReadOnly = false, isTemplate = false, extension }: EditorProps) {
  const host = useRef<HTMLDivElement>(null);
  const view = useRef<EditorView | undefined>(undefined);
  const language = useRef(new Compartment());
  const further = useRef(new Compartment());
  const latest = useRef(onChange);
  latest.current = onChange;

  useEffect(() => {
    const root = shadowOf(host.current as HTMLElement);
    const lineBreak = lineBreakOf(initialValue);
    view.current = new EditorView({
      doc: initialValue,
      root,
      parent: root,
      extensions: [
        history(),
        indentOnInput(),
        highlightActiveLine(),
        highlightSelectionMatches(),
        search({ top: true }),
        lintGutter(),
        keymap.of([...defaultKeymap, ...historyKeymap, ...searchKeymap, ...foldKeymap, indentWithTab]),
        passingTab,
        EditorView.updateListener.of((update) => {
          if (update.docChanged) latest.current?.(textOf(update.state, lineBreak));
        }),
        language.current.of(baseOf(label, type, isReadOnly, isTemplate)),
        further.current.of([]),
      ],
    });
    return () => view.current?.destroy();
  }, []);
  useEffect(() => {
    view.current?.dispatch({ effects: language.current.reconfigure(baseOf(label, type, isReadOnly, isTemplate)) });
  }, [label, type, isReadOnly, isTemplate]);
  useEffect(() => view.current?.dispatch({ effects: further.current.reconfigure(extension ?? []) }), [extension]);
  return <div ref={host} class="editor" />;
}

interface DifferenceProps {
  /** Names of both texts for screen readers and above them. */
  labels: readonly [before: string, after: string];
  before: string;
  after: string;
  type: string;
  /** With it, the new text can be edited, and parts of the old one can be taken over. */
  onChange?: (after: string) => void;
}

const SIDE_BY_SIDE = matchMedia("(width >= 900px)");

/** The difference of two texts: side by side, or in one column on small screens. */
export function Difference({ labels, before, after, type, onChange }: DifferenceProps) {
  const host = useRef<HTMLDivElement>(null);
  const latest = useRef(onChange);
  latest.current = onChange;
  const isReadOnly = !onChange;

  useEffect(() => {
    const root = shadowOf(host.current as HTMLElement);
    const lineBreak = lineBreakOf(after);
    const collapseUnchanged = { margin: 3, minSize: 6 };
    const editable = [
      history(),
      keymap.of([...defaultKeymap, ...historyKeymap]),
      EditorView.updateListener.of((update) => {
        if (update.docChanged) latest.current?.(textOf(update.state, lineBreak));
      }),
      ...baseOf(labels[1], type, isReadOnly),
    ];
    if (!SIDE_BY_SIDE.matches) {
      const extensions = [...editable, unifiedMergeView({ original: before, mergeControls: !isReadOnly && undoButton, collapseUnchanged })];
      const view = new EditorView({ doc: after, root, parent: root, extensions });
      return () => view.destroy();
    }
    const view = new MergeView({
      root,
      parent: root,
      a: { doc: before, extensions: baseOf(labels[0], type, true) },
      b: { doc: after, extensions: editable },
      collapseUnchanged,
      ...(isReadOnly
        ? {}
        : { revertControls: "a-to-b" as const, renderRevertControl: () => changeButton("→", t("takeOver")) }),
    });
    return () => view.destroy();
  }, [before, isReadOnly && after, type]);
  return (
    <div class="difference">
      <div class="difference-names">
        <span class="before">{labels[0]}</span>
        <span class="after">{labels[1]}</span>
      </div>
      <div ref={host} class="difference-texts" />
    </div>
  );
}
