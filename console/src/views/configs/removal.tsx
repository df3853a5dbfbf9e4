import { type ConfigKey, keyOf, type Terms } from "../../api/configs";
import { foreseeApply } from "../../api/forecasts";
import { toast } from "../../components/dialog";
import { PublishDialog } from "../publish/dialog";
import { t } from "./texts";

interface RemovalProps {
  keys: readonly ConfigKey[];
  onRemove: (terms: Terms) => Promise<void>;
  onClose: () => void;
}

/** Ask before configurations are deleted. */
export function Removal({ keys, onRemove, onClose }: RemovalProps) {
  const [first] = keys;
  const count = keys.length;
  return (
    <PublishDialog
      title={count === 1 && first ? t("removeOne", { name: first.dataId }) : t("removeMany", { count })}
      places={keys}
      action={t("remove")}
      isDangerous
      foresee={(how) => foreseeApply({ remove: keys.map((each) => ({ ...keyOf(each), revision: "" })) }, how)}
      onPublish={({ terms }) => onRemove(terms).then(() => toast(t("removed", { count })))}
      onClose={onClose}
    >
      <p>{t("removeText", { count })}</p>
    </PublishDialog>
  );
}
