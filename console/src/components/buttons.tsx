import { useState } from "preact/hooks";
import { clearDialogErrors, toastError } from "./dialog";
import { IconButton } from "./icon_button";
import { Icon, type IconName } from "./icons";
import { t } from "./texts";

interface ActionProps {
  text: string;
  icon?: IconName;
  kind?: "primary" | "danger";
  isDisabled?: boolean;
  /** Enter in a field of its form presses it. */
  type?: "submit";
  /** Errors of the action are shown as a message. The button is disabled while it runs. */
  onClick: () => unknown;
}

/** A button whose action may take a while. */
export function ActionButton({ text, icon, kind, type, isDisabled, onClick }: ActionProps) {
  const [isRunning, setIsRunning] = useState(false);
  const run = async () => {
    setIsRunning(true);
    clearDialogErrors();
    try {
      await onClick();
    } catch (error) {
      toastError(error);
    } finally {
      setIsRunning(false);
    }
  };
  return (
    <button type={type ?? "button"} class={kind} disabled={isDisabled || isRunning} aria-busy={isRunning} onClick={run}>
      {icon && <Icon name={icon} />}
      {text}
    </button>
  );
}

/** A button that copies a text. */
export function CopyButton({ text }: { text: string }) {
  const [isCopied, setIsCopied] = useState(false);
  const copy = async () => {
    if (await copyText(text)) {
      setIsCopied(true);
      setTimeout(() => setIsCopied(false), 1500);
    }
  };
  return <IconButton icon={isCopied ? "check" : "copy"} label={isCopied ? t("copied") : t("copy")} onClick={copy} />;
}

/** Copy a text. Browsers offer the clipboard only on safe addresses, so elsewhere a selection is copied. */
async function copyText(text: string): Promise<boolean> {
  if (navigator.clipboard) {
    await navigator.clipboard.writeText(text);
    return true;
  }
  const area = document.createElement("textarea");
  area.value = text;
  document.body.append(area);
  area.select();
  const isCopied = document.execCommand("copy");
  area.remove();
  return isCopied;
}
