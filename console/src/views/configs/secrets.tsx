/** Hidden secrets: the notice with its button, and the difference of two versions that have some. */

import { useState } from "preact/hooks";
import { api } from "../../api/client";
import type { ConfigVersion } from "../../api/configs";
import { ActionButton } from "../../components/buttons";
import { Show, useData } from "../../components/data";
import { Difference } from "../../components/editor";
import { t } from "./texts";

interface HiddenProps {
  /** Undefined: the user may only view the configuration. */
  onReveal: (() => unknown) | undefined;
  /** The content can be edited once it is revealed. */
  isEditable?: boolean;
  /** Instead of the usual notice. */
  text?: string;
}

export function Hidden({ onReveal, isEditable = false, text }: HiddenProps) {
  return (
    <div class="hidden-secrets">
      <span class="muted">{text ?? t(!onReveal ? "onlyViewed" : isEditable ? "revealToEdit" : "secretsHidden")}</span>
      {onReveal && <ActionButton text={t("reveal")} icon="key" onClick={onReveal} />}
    </div>
  );
}

/** Return whether the user may read a version. Viewers get no digests. */
export function mayReveal(version: ConfigVersion | null): boolean {
  return !version || Boolean(version.md5);
}

interface DifferenceProps {
  labels: readonly [before: string, after: string];
  before: ConfigVersion | null;
  after: ConfigVersion | null;
}

/** Only the node can tell which hidden secrets differ, so both versions are loaded again as a pair. */
export function HiddenDifference({ labels, before, after }: DifferenceProps) {
  const [old, newer] = [before?.source, after?.source];
  const query = { old: old?.name ?? "", new: newer?.name ?? "", oldNamespaceId: old?.key.namespaceId ?? "" };
  const identity = JSON.stringify([old, newer, before?.time, after?.time]);
  const [revealed, setRevealed] = useState("");
  const secrets = revealed === identity ? "reveal" : "hide";
  const pair = useData(
    async (signal) => {
      const key = (newer ?? old)?.key;
      if (!key) throw new Error("a hidden version has no source");
      return api.get("/nacos/v3/console/cs/history/pair", { ...key, ...query, secrets }, signal);
    },
    [identity, secrets],
  );
  return (
    <Show of={pair}>
      {(found) => {
        const isHidden = Boolean(found.old?.isHidden || found.new?.isHidden);
        if (found.old?.content === found.new?.content) return <p class="muted">{t("sameContent")}</p>;
        return (
          <>
            {isHidden && <Hidden onReveal={mayReveal(before) && mayReveal(after) ? () => setRevealed(identity) : undefined} />}
            <Difference labels={labels} before={found.old?.content ?? ""} after={found.new?.content ?? ""} type="text" />
          </>
        );
      }}
    </Show>
  );
}
