/** The open changes and gray releases that a write meets. The node decides their fate, and this only words it. */

import { href } from "../../address";
import { api } from "../../api/client";
import type { ConfigKey } from "../../api/configs";
import type { Meeting } from "../../api/writes";
import { ActionButton } from "../../components/buttons";
import { useData } from "../../components/data";
import { may } from "../../session";
import { t } from "./texts";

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

export type Abort = (id: string, namespace: string) => Promise<unknown>;

interface MeetingsProps {
  of: readonly Meeting[];
  onAbort?: Abort | undefined;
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

export function Meetings({ of, onAbort }: MeetingsProps) {
  const lines = new Map(of.map((each) => [nameOf(each), each]));
  return (
    <ul class="meetings" tabIndex={0}>
      {[...lines].map(([key, meeting], index) => (
        <li key={key}>
          {meeting.item.replaceAll("/", " / ")}:{" "}
          {meeting.id.startsWith(GRAY) ? (
            <OfRelease meeting={meeting} isCounted={index < COUNTED_MAX} />
          ) : (
            <OfChange meeting={meeting} onAbort={onAbort} />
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
  const text = count ? t(effect === "ends" ? "loseIt" : "missIt", { count, all: clients.length }) : t(effect);
  return <Sentence text={text} id={grayName} link={href("releases", { namespace: namespaceId, group: groupName, name: dataId })} />;
}

function OfChange({ meeting, onAbort }: { meeting: Meeting; onAbort: Abort | undefined }) {
  const { id, item, effect, isRollout } = meeting;
  const [namespace = ""] = item.split("/");
  const isOvertaken = isRollout && effect === "overtaken-by";
  const text = t(isOvertaken ? "overtakenByRollout" : effect);
  return (
    <>
      <Sentence text={text} id={id} link={href("change", { namespace, id })} />{" "}
      {isOvertaken && onAbort && <ActionButton text={t("abort")} onClick={() => onAbort(id, namespace)} />}
    </>
  );
}
