/** The share of a service: which part of the calls the instances with some metadata get, such as a new version. */

import { useState } from "preact/hooks";
import { api, type Data } from "../../api/client";
import { write } from "../../api/writes";
import { ActionButton } from "../../components/buttons";
import { toast } from "../../components/dialog";
import { TextField } from "../../components/fields";
import { may } from "../../session";
import { confirmWrite, WriteDialog } from "../publish/dialog";
import { useDraft } from "../publish/draft";
import { MetadataField, metadataError, metadataJson, metadataLine, metadataText } from "./metadata";
import { t } from "./texts";
import { isWithin, type ServiceKey } from "./types";

export const SHARES = "/nacos/v3/console/ns/shares";
const WEIGHTS = "/nacos/v3/console/ns/weights";

export type Weights = Data<typeof WEIGHTS>;
type Share = NonNullable<Weights["share"]>;

/** Return the share, with the instances that it withholds and those whose weight an operator has set. */
export function loadWeights(key: ServiceKey, signal?: AbortSignal): Promise<Weights> {
  return api.get(WEIGHTS, { ...key, onlySet: true }, signal);
}

export function describeShare(share: Share | null | undefined): string {
  return share ? t("shareOf", { percent: share.percent, pairs: metadataLine(share.metadata) }) : t("shareNone");
}

export function describeUnmet({ share, lacksMatching }: NonNullable<Weights["unmet"]>): string {
  return t(lacksMatching ? "shareLacksMatching" : "shareLacksOthers", { pairs: metadataLine(share.metadata) });
}

/** Where the calls differ from the share. */
export function ShareNotices({ weights: { unmet, dubboBypasses } }: { weights: Weights }) {
  return (
    <>
      {unmet && <p class="notice">{describeUnmet(unmet)}</p>}
      {Boolean(dubboBypasses?.length) && <p class="notice">{t("shareBypassed", { names: dubboBypasses?.join(", ") ?? "" })}</p>}
    </>
  );
}

interface Props {
  serviceKey: ServiceKey;
  share: Share | null | undefined;
  onSaved: () => void;
}

export function ShareButton(props: Props) {
  const [isOpen, setIsOpen] = useState(false);
  const text = t("shareIs", { share: describeShare(props.share) });
  if (!may("w", "naming")) return props.share ? <span class="muted">{text}</span> : null;
  return (
    <>
      <button type="button" onClick={() => setIsOpen(true)}>
        {text}
      </button>
      {isOpen && <ShareForm {...props} onClose={() => setIsOpen(false)} />}
    </>
  );
}

function fieldsOf(share: Props["share"]) {
  return { sharePercent: String(share?.percent ?? ""), metadata: metadataText(share?.metadata ?? {}) };
}

function ShareForm({ serviceKey, share, onSaved, onClose }: Props & { onClose: () => void }) {
  const draft = useDraft({ first: fieldsOf(share), label: t, load: async () => fieldsOf((await loadWeights(serviceKey)).share) });
  const { sharePercent: percent, metadata } = draft.now;
  const isComplete = isWithin(percent, 100) && metadata.trim() && !metadataError(metadata);
  const { namespaceId: namespace, serviceName: name } = serviceKey;
  const finish = () => (toast(t("saved", { name })), onSaved(), onClose());
  const remove = async () => {
    const question = { title: t("removeShare", { name }), children: t("removeShareText"), action: t("remove"), isDangerous: true };
    if (await confirmWrite({ ...question, namespace, write: write.delete(SHARES, serviceKey) })) finish();
  };
  return (
    <WriteDialog
      title={t("share")}
      namespace={namespace}
      write={isComplete ? write.put(SHARES, { ...serviceKey, percent: Number(percent), metadata: metadataJson(metadata) }) : undefined}
      otherAction={share && <ActionButton text={t("remove")} icon="trash" kind="danger" onClick={remove} />}
      hasReason
      draft={draft}
      onClose={onClose}
      onDone={finish}
    >
      <p>{t("shareText")}</p>
      <div class="form">
        <TextField {...draft.field("sharePercent")} type="number" hasFocus />
        <MetadataField {...draft.field("metadata")} help={t("shareMetadataHelp")} />
      </div>
      {Number(percent) > 0 && Number(percent) < 100 && <p class="muted">{t("shareCallers")}</p>}
    </WriteDialog>
  );
}
