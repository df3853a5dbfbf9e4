/** Dialogs, questions and short messages. The browser keeps the focus inside a dialog and returns it afterwards. */

import { signal } from "@preact/signals";
import { type ComponentChildren, Fragment, toChildArray } from "preact";
import { useId, useLayoutEffect, useRef } from "preact/hooks";
import { titleOf, toApiError } from "./data";
import { IconButton } from "./icon_button";
import { NamespaceTag } from "./namespace";
import { t } from "./texts";
import { WithCode } from "./with_code";

/** Ids of the namespaces that a dialog is about. Each dialog that changes something in a namespace must name it. */
type Namespaces = string | readonly string[] | undefined;

/** Ids of the open dialogs, the uppermost last. */
const opened = signal<readonly string[]>([]);

interface DialogProps {
  title: string;
  namespace?: Namespaces;
  onClose: () => void;
  children?: ComponentChildren;
  /** Buttons at the end. */
  actions?: ComponentChildren;
  isWide?: boolean;
  /** Enter in a field presses the primary button. */
  takesEnter?: boolean;
}

/** An open dialog. Render it to open it; Escape and the close button call `onClose`. */
export function Dialog({ title, namespace, onClose, children, actions, isWide, takesEnter }: DialogProps) {
  const element = useRef<HTMLDialogElement>(null);
  const id = useId();
  // An ordinary effect would run a frame later, and keys that are pressed meanwhile would be lost.
  useLayoutEffect(() => {
    const dialog = element.current;
    dialog?.showModal();
    // The browser would choose the close button.
    dialog?.querySelector<HTMLElement>(".dialog-body :is(input, textarea), footer :required, footer .primary, footer button")?.focus();
    opened.value = [...opened.peek(), id];
    return () => {
      opened.value = opened.peek().filter((each) => each !== id);
      messages.value = messages.peek().filter((each) => each.dialog !== id);
      dialog?.close();
    };
  }, []);
  const namespaces = [...new Set([namespace ?? []].flat())];
  return (
    <dialog
      ref={element}
      class={isWide ? "wide" : ""}
      aria-labelledby={id}
      onKeyDown={(event) => {
        if (!takesEnter || event.key !== "Enter" || event.isComposing || !(event.target instanceof HTMLInputElement)) return;
        event.preventDefault();
        element.current?.querySelector<HTMLElement>("footer .primary")?.click();
      }}
      onCancel={(event) => {
        event.preventDefault();
        onClose();
      }}
    >
      <header>
        <h2 id={id}>{title}</h2>
        <IconButton icon="close" label={t("close")} onClick={onClose} />
      </header>
      {namespaces.length > 0 && (
        <div class="dialog-namespaces">
          {namespaces.map((each) => (
            <NamespaceTag key={each} id={each} />
          ))}
        </div>
      )}
      {toChildArray(children).length > 0 && <div class="dialog-body">{children}</div>}
      <DialogErrors id={id} />
      {actions && <footer>{actions}</footer>}
    </dialog>
  );
}

/** The dialogs that belong to no view. A root of their own would repeat the ids of the page, and so lose their labels. */
const asked = signal<readonly { dialog: ComponentChildren }[]>([]);

/** Show a dialog until it calls `end`, and return its answer. */
export function showDialog<Answer>(render: (end: (answer: Answer) => void) => ComponentChildren): Promise<Answer> {
  return new Promise((resolve) => {
    const own = {
      dialog: render((answer) => {
        asked.value = asked.peek().filter((each) => each !== own);
        resolve(answer);
      }),
    };
    asked.value = [...asked.peek(), own];
  });
}

/** Ask before the input of the user is dropped. */
export function confirmDiscard(title: string, text?: string): Promise<boolean> {
  return showDialog((answer) => {
    const actions = (
      <>
        <button type="button" onClick={() => answer(false)}>
          {t("cancel")}
        </button>
        <button type="button" class="danger" onClick={() => answer(true)}>
          {t("leaveAction")}
        </button>
      </>
    );
    return <Dialog title={title} onClose={() => answer(false)} actions={actions} children={text} />;
  });
}

interface ToastOptions {
  /** Shown before the text. */
  title?: string;
  /** Shown after the text. */
  details?: ComponentChildren;
  isError?: boolean;
  isWarning?: boolean;
}

interface Message extends ToastOptions {
  id: number;
  text: string;
  /** The dialog that shows this error while it is open. It covers everything else. */
  dialog: string | undefined;
}

const messages = signal<readonly Message[]>([]);
const SHOWN_MS = 5000;

/** Show a short message. Errors and warnings stay until they are closed. */
export function toast(text: string, options: ToastOptions = {}): void {
  const dialog = options.isError ? opened.peek().at(-1) : undefined;
  const message = { ...options, id: Date.now() + Math.random(), text, dialog };
  messages.value = [...messages.value.slice(-3), message];
  if (!message.isError && !message.isWarning) setTimeout(() => closeMessage(message.id), SHOWN_MS);
}

/** Show the error of a failed action. */
export function toastError(error: unknown): void {
  const failure = toApiError(error);
  if (failure.isSubmitted) return; // the request opens
  toast(failure.message, { isError: true, title: titleOf(failure) });
}

/** Remove the errors of the uppermost dialog, because the user tries again. */
export function clearDialogErrors(): void {
  const dialog = opened.peek().at(-1);
  if (dialog) messages.value = messages.peek().filter((each) => each.dialog !== dialog);
}

function closeMessage(id: number): void {
  messages.value = messages.value.filter((each) => each.id !== id);
}

/** Shows questions and messages. The shell renders it once. */
export function Overlays() {
  return (
    <>
      {asked.value.map((each) => (
        <Fragment key={each}>{each.dialog}</Fragment>
      ))}
      <div class="toasts" aria-live="polite">
        {messages.value.filter((each) => !each.dialog).map(showMessage)}
      </div>
    </>
  );
}

function DialogErrors({ id }: { id: string }) {
  return <>{messages.value.filter((each) => each.dialog === id).map(showMessage)}</>;
}

function showMessage({ id, text, title, details, isError, isWarning }: Message) {
  return (
    <div key={id} class={isError ? "toast error" : isWarning ? "toast warn" : "toast"} role={isError ? "alert" : undefined}>
      <div>
        {title && <strong>{title}</strong>}
        {isError ? <WithCode text={text} /> : text}
        {details}
      </div>
      <IconButton icon="close" label={t("close")} onClick={() => closeMessage(id)} />
    </div>
  );
}
