/** Dialogs, questions and short messages. The browser keeps the focus inside a dialog and returns it afterwards. */

import { signal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useEffect, useId, useRef, useState } from "preact/hooks";
import { IconButton } from "./buttons";
import { TextField } from "./fields";
import { t } from "./texts";

interface DialogProps {
  title: string;
  onClose: () => void;
  children: ComponentChildren;
  /** Buttons at the end. */
  actions?: ComponentChildren;
  isWide?: boolean;
}

/** An open dialog. Render it to open it; Escape and the close button call `onClose`. */
export function Dialog({ title, onClose, children, actions, isWide }: DialogProps) {
  const element = useRef<HTMLDialogElement>(null);
  const id = useId();
  useEffect(() => {
    const dialog = element.current;
    dialog?.showModal();
    // The browser would choose the close button.
    dialog?.querySelector<HTMLElement>(".dialog-body input, footer .primary, footer button")?.focus();
    return () => dialog?.close();
  }, []);
  return (
    <dialog
      ref={element}
      class={isWide ? "wide" : ""}
      aria-labelledby={id}
      onCancel={(event) => {
        event.preventDefault();
        onClose();
      }}
    >
      <header>
        <h2 id={id}>{title}</h2>
        <IconButton icon="close" label={t("close")} onClick={onClose} />
      </header>
      <div class="dialog-body">{children}</div>
      {actions && <footer>{actions}</footer>}
    </dialog>
  );
}

interface Question {
  title: string;
  text?: ComponentChildren;
  /** Text of the button that does it. */
  action?: string;
  isDangerous?: boolean;
  /** A text that the user must type first. For changes that cannot be undone. */
  typed?: string;
}

const question = signal<(Question & { answer: (isYes: boolean) => void }) | undefined>(undefined);

/** Ask the user, and return the answer: `if (await confirm({ title: "Delete 3 configurations?" })) …` */
export function confirm(asked: Question): Promise<boolean> {
  question.peek()?.answer(false);
  return new Promise((resolve) => {
    const answer = (isYes: boolean) => {
      question.value = undefined;
      resolve(isYes);
    };
    question.value = { ...asked, answer };
  });
}

interface Message {
  id: number;
  text: string;
  isError: boolean;
}

const messages = signal<readonly Message[]>([]);
const SHOWN_MS = 5000;

/** Show a short message. Errors stay until they are closed. */
export function toast(text: string, options: { isError?: boolean } = {}): void {
  const message = { id: Date.now() + Math.random(), text, isError: options.isError ?? false };
  messages.value = [...messages.value.slice(-3), message];
  if (!message.isError) setTimeout(() => closeMessage(message.id), SHOWN_MS);
}

/** Show the error of a failed action. */
export function toastError(error: unknown): void {
  toast(error instanceof Error ? error.message : String(error), { isError: true });
}

function closeMessage(id: number): void {
  messages.value = messages.value.filter((each) => each.id !== id);
}

/** Shows questions and messages. The shell renders it once. */
export function Overlays() {
  return (
    <>
      {question.value && <Confirmation key={question.value.title} {...question.value} />}
      <div class="toasts" aria-live="polite">
        {messages.value.map((each) => (
          <div key={each.id} class={each.isError ? "toast error" : "toast"} role={each.isError ? "alert" : undefined}>
            <span>{each.text}</span>
            <IconButton icon="close" label={t("close")} onClick={() => closeMessage(each.id)} />
          </div>
        ))}
      </div>
    </>
  );
}

function Confirmation({ title, text, action, isDangerous, typed, answer }: NonNullable<typeof question.value>) {
  const [entered, setEntered] = useState("");
  return (
    <Dialog
      title={title}
      onClose={() => answer(false)}
      actions={
        <>
          <button type="button" onClick={() => answer(false)}>
            {t("cancel")}
          </button>
          <button
            type="button"
            class={isDangerous ? "danger" : "primary"}
            disabled={typed !== undefined && entered !== typed}
            onClick={() => answer(true)}
          >
            {action ?? t("confirm")}
          </button>
        </>
      }
    >
      {text}
      {typed !== undefined && (
        <TextField label={t("typeToConfirm", { text: typed })} value={entered} onInput={setEntered} />
      )}
    </Dialog>
  );
}
