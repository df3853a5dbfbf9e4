/** The last look before a publication. It merges the draft with everything that others have published meanwhile. */

import { useMemo, useState } from "preact/hooks";
import { changedAttributes, type ConfigKey, type ConfigVersion, isSameVersion, isTemplate, publishing } from "../../api/configs";
import { useData } from "../../components/data";
import { PublishDialog } from "../publish/dialog";
import { Changes } from "./changes";
import { Comparison } from "./comparison";
import { type Change, merge, type Side } from "./merge";
import { findPastedMask, findUnfilled, ContentNotice } from "./notices";
import { findPublished } from "./published";
import { t } from "./texts";

/** A draft, and the version from which it started. */
export interface Editing {
  base: ConfigVersion;
  draft: ConfigVersion;
}

/** The state of a configuration on the node. */
export interface Situation {
  current: ConfigVersion | null;
}

/** `seen` is the version on the screen. If it is plain, the review shows the secrets of any other, so that is recorded. */
export async function loadSituation(name: ConfigKey, seen: ConfigVersion | null): Promise<Situation> {
  const secrets = seen?.isHidden ? "hide" : "plain";
  const found = await findPublished(name, secrets);
  const current = found && secrets === "plain" && !found.isHidden && found.md5 !== seen?.md5 ? await findPublished(name, "reveal") : found;
  return { current };
}

interface ReviewProps extends Editing, Situation {
  name: ConfigKey;
  /** The reason for the change. It outlasts the dialog. */
  message: string;
  onMessage: (message: string) => void;
  /** The user has pressed the button already, and it published nothing. */
  isRepeated: boolean;
  /** The user has not published, and goes on with this draft. */
  onClose: (editing: Editing) => void;
  /** The situation has changed during the review, which must start again. */
  onOutdated: (editing: Editing, situation: Situation) => void;
  onPublished: (version: ConfigVersion) => Promise<void>;
}

export function Review(props: ReviewProps) {
  const { name, base, draft, current, message, isRepeated, onMessage, onClose, onOutdated, onPublished } = props;
  const isNew = !base.md5;
  const merged = useMemo(
    () => (current && !isNew && !isSameVersion(base, current) ? merge(base, draft, current) : undefined),
    [base, draft, current],
  );
  const [choices, setChoices] = useState<ReadonlyMap<Change, Side>>(new Map());
  const [edited, setEdited] = useState<string>();
  const [round, setRound] = useState(0);
  const proposed = useMemo(() => merged?.result(choices) ?? draft, [merged, choices, draft]);
  const version = { ...proposed, content: edited ?? proposed.content };
  const conflicts = merged?.changes.filter((each) => each.by === "conflict") ?? [];
  const isDecided = conflicts.every((each) => choices.has(each));
  const author = current?.user || t("someone");

  const findObstacle = () => {
    if (isNew && current) return t("existsAlready");
    if (current?.encryptedDataKey && draft.content !== base.content) return t("encryptedMeanwhile", { author });
    return undefined;
  };
  const obstacle = findObstacle();
  const warning = findUnfilled(isTemplate(current), isTemplate(version), version.content);
  const pastedMask = findPastedMask(current?.content ?? "", version.content);
  const isRemoved = !isNew && !current;

  /** A merge becomes the draft only when it is complete, so that closing the dialog loses nothing. */
  const editing = (): Editing =>
    obstacle || !isDecided ? { base, draft } : { base: merged && current ? current : base, draft: version };
  // While secrets are hidden, only attributes have changed.
  const plain = useData(async () => (base.isHidden ? findPublished(name, "plain") : undefined), []);
  const writes = publishing(name, obstacle ? undefined : base.isHidden ? plain.data : version, current, changedAttributes(current, version));
  const hasSteps = current?.content !== version.content || isTemplate(current) !== isTemplate(version);
  const lookAgain = async () => {
    const now = await loadSituation(name, current);
    if (isSameVersion(now.current, current)) return;
    // The answer to this very write may have been lost.
    await (isSameVersion(now.current, version) ? onPublished(version) : onOutdated(editing(), now));
  };
  const choose = (change: Change, side: Side) => {
    setChoices(new Map(choices).set(change, side));
    setEdited(undefined);
    setRound(round + 1);
  };

  const notice =
    obstacle ??
    (isRemoved ? t("removedMeanwhile") : merged && t(conflicts.length ? "conflict" : "merged", { author }));
  return (
    <PublishDialog
      title={name.dataId}
      namespace={name.namespaceId}
      isWide
      write={writes.write}
      inSteps={hasSteps ? writes.inSteps : undefined}
      isRisky={isDecided && (Boolean(warning) || isRemoved)}
      isDisabled={Boolean(obstacle ?? pastedMask) || !isDecided || isSameVersion(current, version)}
      message={message}
      onMessage={onMessage}
      worded={warning ? ["unfilled-reference"] : []}
      onOutdated={lookAgain}
      onDone={() => onPublished(version)}
      onClose={() => onClose(editing())}
    >
      {(notice || isRepeated) && (
        <p class="notice" role="alert">
          {isRepeated && <strong>{t("notPublished")}</strong>} {notice}
        </p>
      )}
      {!obstacle && (
        <>
          {merged && <Changes changes={merged.changes} author={author} choices={choices} onChoose={choose} />}
          {isDecided && (
            <>
              <ContentNotice error={plain.error?.message ?? pastedMask ?? warning} />
              <Comparison
                key={round}
                labels={[t("current"), t("afterPublishing")]}
                before={current}
                after={version}
                onChange={version.encryptedDataKey || base.isHidden ? undefined : setEdited}
              />
            </>
          )}
        </>
      )}
    </PublishDialog>
  );
}
