import { ActionButton, CopyButton } from "./buttons";
import { Dialog, showDialog } from "./dialog";
import { t } from "./texts";

/** Show a new secret that nobody can show again. */
export function showSecret(title: string, label: string, secret: string): Promise<void> {
  return showDialog((end) => (
    <Dialog title={title} onClose={end} actions={<ActionButton text={t("done")} kind="primary" onClick={end} />}>
      <p class="notice">{t("copyNow")}</p>
      <div class="secret">
        <code aria-label={label}>{secret}</code>
        <CopyButton text={secret} />
      </div>
    </Dialog>
  ));
}
