/** The frame of the dialogs that add an edit to the draft. It asks before typed text is lost. */

import type { ComponentChildren } from "preact";
import { confirmDiscard, Dialog } from "../../components/dialog";
import { t } from "./texts";

interface EditDialogProps {
  title: string;
  comment: string | undefined;
  isChanged: boolean;
  isComplete: boolean;
  onKeep: () => void;
  onClose: () => void;
  children: ComponentChildren;
}

export function EditDialog({ title, comment, isChanged, isComplete, onKeep, onClose, children }: EditDialogProps) {
  const keep = () => {
    onKeep();
    onClose();
  };
  const close = async () => {
    if (!isChanged || (await confirmDiscard(t("discardValue")))) onClose();
  };
  return (
    <Dialog
      title={title}
      onClose={close}
      actions={
        <button type="button" class="primary" disabled={!isComplete} onClick={keep}>
          {t("keep")}
        </button>
      }
    >
      {comment && <p class="key-comment">{comment}</p>}
      {children}
    </Dialog>
  );
}
