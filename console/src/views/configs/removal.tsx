import type { ConfigKey, Terms } from "../../api/configs";
import { toast } from "../../components/dialog";
import { GrayNotice, type GrayReleases } from "../gray/notice";
import { PublishDialog } from "../publish/dialog";
import { t } from "./texts";

interface RemovalProps {
  keys: readonly ConfigKey[];
  releases: GrayReleases;
  onRemove: (terms: Terms) => Promise<void>;
  onClose: () => void;
}

/** Ask before configurations are deleted. */
export function Removal({ keys, releases, onRemove, onClose }: RemovalProps) {
  const [first] = keys;
  const count = keys.length;
  return (
    <PublishDialog
      title={count === 1 && first ? t("removeOne", { name: first.dataId }) : t("removeMany", { count })}
      places={keys}
      action={t("remove")}
      isDangerous
      onPublish={({ terms }) => onRemove(terms).then(() => toast(t("removed", { count })))}
      onClose={onClose}
    >
      <p>{t("removeText", { count })}</p>
      <GrayNotice of={releases} isRemoval />
    </PublishDialog>
  );
}
