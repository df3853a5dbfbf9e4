/** The open changes and gray releases that a write meets. The node decides their fate, and this only words it. */

import { useState } from "preact/hooks";
import { href } from "../../address";
import { api } from "../../api/client";
import { type ConfigKey, keyOf } from "../../api/configs";
import type { Meeting } from "../../api/forecasts";
import { ActionButton } from "../../components/buttons";
import { useData } from "../../components/data";
import { confirm, toast } from "../../components/dialog";
import { may } from "../../session";
import { t } from "./texts";

const TEXTS = {
  "aborts": "aborts",
  "finishes": "finishes",
  "outdates": "outdates",
  "may-outdate": "mayOutdate",
  "outdated": "outdated",
  "revives": "revives",
  "follows": "follows",
  "blocks": "blocks",
  "builds-on": "buildsOn",
  "repeats": "repeats",
  "overwrites": "overwrites",
  "competes": "competes",
  "overtaken-by": "overtakenByRequest",
  "hidden-by": "someMissIt",
  "hides": "hides",
  "ends": "someLoseIt",
} as const satisfies Record<Meeting["effect"], string>;

export const EFFECTS = Object.keys(TEXTS) as Meeting["effect"][];

/** The start of the id of a gray release. */
const GRAY = "gray:";
/** Clients are counted for this number of gray releases: each count is a question to all members. */
const COUNTED_MAX = 20;

/** Return whether both the write and the open change take effect as their authors expect. */
export function isHarmless({ effect }: Meeting): boolean {
  return effect === "finishes" || effect === "follows" || effect === "builds-on";
}

export function nameOf({ id, item, effect }: Meeting): string {
  return `${id}\n${item}\n${effect}`;
}

/** Return the meeting of a write with a gray release of its configuration. */
export function meetRelease({ namespaceId, groupName, dataId }: ConfigKey, grayName: string, isRemoval = false): Meeting {
  return { id: GRAY + grayName, item: `${namespaceId}/${groupName}/${dataId}`, effect: isRemoval ? "ends" : "hidden-by", isRollout: false };
}

interface MeetingsProps {
  of: readonly Meeting[];
  onAborted?: () => void;
}

export function MeetingsNotice(props: MeetingsProps) {
  if (!props.of.length) return null;
  const isCalm = props.of.every(isHarmless);
  return (
    <div class={isCalm ? "muted" : "notice"} role={isCalm ? "status" : "alert"}>
      <Meetings {...props} />
    </div>
  );
}

export function UnknownMeetings({ reason }: { reason: string }) {
  return (
    <p class="notice" role="alert">
      {t("unknown", { reason })}
    </p>
  );
}

export function Meetings({ of, onAborted }: MeetingsProps) {
  const lines = new Map(of.map((each) => [nameOf(each), each]));
  return (
    <ul class="meetings" tabIndex={0}>
      {[...lines].map(([key, meeting], index) => (
        <li key={key}>
          {meeting.item.replaceAll("/", " / ")}:{" "}
          {meeting.id.startsWith(GRAY) ? (
            <OfRelease meeting={meeting} isCounted={index < COUNTED_MAX} />
          ) : (
            <OfChange meeting={meeting} onAborted={onAborted} />
          )}
        </li>
      ))}
    </ul>
  );
}

/** A text whose `{id}` is a link. It opens a new tab, so that the draft of the user stays. */
function Sentence({ text, id, link }: { text: string; id: string; link: string }) {
  const [before, after] = text.split("{id}");
  return (
    <strong>
      {before}
      <a href={link} target="_blank" rel="noopener">
        {id}
      </a>
      {after}
    </strong>
  );
}

function OfRelease({ meeting: { id, item, effect }, isCounted }: { meeting: Meeting; isCounted: boolean }) {
  const [namespaceId = "", groupName = "", dataId = ""] = item.split("/");
  const grayName = id.slice(GRAY.length);
  const { data } = useData(async (signal) => {
    const key = { namespaceId, groupName, dataId };
    return isCounted && may("r", "config", namespaceId) ? api.get("/nacos/v3/console/cs/config/delivery", key, signal) : undefined;
  }, []);
  const clients = data && !data.silentMemberCount ? data.clients : []; // without all clients, the text has no numbers
  const count = clients.filter((each) => each.grayName === grayName).length;
  const text = count ? t(effect === "ends" ? "loseIt" : "missIt", { count, all: clients.length }) : t(TEXTS[effect]);
  return <Sentence text={text} id={grayName} link={href("releases", { namespace: namespaceId, group: groupName, name: dataId })} />;
}

function OfChange({ meeting, onAborted }: { meeting: Meeting; onAborted: (() => void) | undefined }) {
  const { id, item, effect, isRollout } = meeting;
  const [namespace = ""] = item.split("/");
  const [isAborted, setIsAborted] = useState(false);
  const isOvertaken = isRollout && effect === "overtaken-by";
  const abort = async () => {
    if (!(await confirm({ title: t("abortTitle", { id }), namespace, text: t("abortText"), action: t("abort"), isDangerous: true }))) return;
    // An undo would abort it too, but also take it back if it has finished meanwhile.
    const running = await api.get("/nacos/v3/console/cs/rollout/list", { namespaceId: "*" });
    const rollout = running.find((each) => each.changeId === id && !each.endTime);
    if (!rollout) throw new Error(t("hasEnded", { id }));
    await api.post("/nacos/v3/console/cs/rollout/abort", { ...keyOf(rollout), id: rollout.id });
    toast(t("aborted", { id }));
    setIsAborted(true);
    onAborted?.();
  };
  const text = t(isAborted ? "aborted" : isOvertaken ? "overtakenByRollout" : TEXTS[effect]);
  return (
    <>
      <Sentence text={text} id={id} link={href("change", { namespace, id })} />{" "}
      {isOvertaken && !isAborted && <ActionButton text={t("abort")} onClick={abort} />}
    </>
  );
}
