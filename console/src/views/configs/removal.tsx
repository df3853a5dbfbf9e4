import { type ConfigKey, namespacesOf } from "../../api/configs";
import type { Write } from "../../api/writes";
import { toast } from "../../components/dialog";
import { PublishDialog } from "../publish/dialog";
import { t } from "./texts";

interface RemovalProps {
  keys: readonly ConfigKey[];
  write: Write;
  onDone: () => void;
  onClose: () => void;
}

/** Ask before configurations are deleted. */
export function Removal({ keys, write, onDone, onClose }: RemovalProps) {
  const [first] = keys;
  const count = keys.length;
  return (
    <PublishDialog
      title={count === 1 && first ? t("removeOne", { name: first.dataId }) : t("removeMany", { count })}
      namespace={namespacesOf(keys)}
      action={t("remove")}
      isDangerous
      write={write}
      onDone={() => (toast(t("removed", { count })), onDone())}
      onClose={onClose}
    >
      <p>{t("removeText", { count })}</p>
    </PublishDialog>
  );
}
