/** The timeline of a configuration, with its values: what each change did, the difference to any other version, and a way back. */

import { address, href, namespace, queryValue, setQuery } from "../../address";
import { type ConfigKey, currentVersion, keyText } from "../../api/configs";
import { ConfigTabs } from "../../components/config_tabs";
import { Empty, Show, useData } from "../../components/data";
import { SelectField } from "../../components/fields";
import { fullTime, Time } from "../../components/time";
import { may } from "../../session";
import { hrefOf, kindOf } from "../changes/changes";
import { Items } from "../changes/items";
import { Override, State } from "../changes/tags";
import { Trouble } from "../changes/trouble";
import { Comparison } from "../configs/comparison";
import { loadDifference, type Sides, versionOf } from "./differences";
import { type Change, Operation } from "./operation";
import { Restore } from "./restore";
import { t } from "./texts";
import { type Entry, loadTimeline } from "./timeline";

const REFRESH_SECONDS = 10;
/** Values of `with` in the address. Others are the ids of changes. */
const BEFORE = "";
const CURRENT = "current";

export default function Versions() {
  const key = { namespaceId: namespace(), groupName: queryValue("group"), dataId: queryValue("name") };
  const found = useData((signal) => loadTimeline(key, signal), Object.values(key), { refreshSeconds: REFRESH_SECONDS });
  return <Show of={found}>{(timeline) => <History key={keyText(key)} name={key} {...timeline} reload={found.reload} />}</Show>;
}

interface HistoryProps {
  name: ConfigKey;
  entries: readonly Entry[];
  /** Older changes of values may be missing. */
  hasMore: boolean;
  reload: () => void;
}

function History({ name, entries, hasMore, reload }: HistoryProps) {
  const chosen = queryValue("change");
  const md5 = queryValue("md5");
  const shown =
    entries.find(({ id, event }) => (md5 ? event?.newMd5 === md5 : id === chosen)) ??
    entries.find(({ event }) => md5 && event?.oldMd5 === md5) ??
    entries.find(({ event, change }) => (event ? !event.grayName : change?.state === "done")) ??
    entries[0];
  const listed = entries.filter((each) => !each.isStep || each === shown);
  const events = listed.flatMap(({ event }) => event ?? []);
  const newest = events.find((each) => !each.grayName);
  return (
    <div class="view">
      <header>
        <h1>{name.dataId}</h1>
        <span class="muted">{name.groupName}</span>
      </header>
      <ConfigTabs group={name.groupName} name={name.dataId} current="versions" />
      <Trouble name={name} />
      {md5 && !events.some((each) => [each.oldMd5, each.newMd5].includes(md5)) && <p class="notice">{t("unknownVersion")}</p>}
      {shown ? (
        <div class="versions">
          <nav aria-label={t("versions")}>
            {listed.map((each) => (
              <EntryLink key={each.id} entry={each} isShown={each === shown} isCurrent={each.event === newest && Boolean(newest?.exists)} />
            ))}
            {hasMore && <p class="muted">{t("olderMissing")}</p>}
          </nav>
          <section key={shown.id} class="change" aria-label={t("difference")}>
            {shown.change && <a href={hrefOf(shown.change)}>{t("wholeChange", { id: shown.change.changeId })}</a>}
            {shown.message && <p class="change-message">{shown.message}</p>}
            {shown.event ? (
              <ShownChange name={name} change={shown.event} changes={events} reload={reload} />
            ) : (
              shown.change && <Items change={shown.change} />
            )}
          </section>
        </div>
      ) : (
        <Empty title={t("none")} />
      )}
    </div>
  );
}

function EntryLink({ entry, isShown, isCurrent }: { entry: Entry; isShown: boolean; isCurrent: boolean }) {
  const { id, event, change, time, user, message } = entry;
  const value = change?.itemsCount === 1 ? change.items.find((each) => each.type === "value") : undefined;
  const query = { ...Object.fromEntries(address.value.query), change: id, md5: undefined };
  return (
    <a href={href("versions", query)} aria-current={isShown ? "true" : undefined}>
      <span>
        {event ? <Operation change={event} /> : <span class="tag">{value ? t("value", { name: value.name }) : change && kindOf(change)}</span>}{" "}
        {isCurrent && <span class="tag">{t("current")}</span>} {change && [<State change={change} />, " ", <Override change={change} />]}
      </span>
      <Time ms={time} />
      <small>{[user, event?.ip].filter(Boolean).join(" · ")}</small>
      {message && <small class="change-message">{message}</small>}
    </a>
  );
}

interface ShownProps {
  name: ConfigKey;
  changes: readonly Change[];
  reload: () => void;
  change: Change;
}

async function loadSides(name: ConfigKey, change: Change, other: string, signal: AbortSignal): Promise<Sides> {
  if (other === BEFORE) return loadDifference(name, change, signal);
  const version = await versionOf(name, change.id, "hide", signal);
  if (other === CURRENT) return { before: version, after: await currentVersion(name, "hide", signal) };
  const second = await versionOf(name, Number(other), "hide", signal);
  return Number(other) < change.id ? { before: second, after: version } : { before: version, after: second };
}

function ShownChange({ name, change, changes, reload }: ShownProps) {
  const isCurrent = change === changes.find((each) => !each.grayName) && change.exists;
  // No version is compared with itself.
  const wanted = queryValue("with", BEFORE);
  const other = wanted === String(change.id) ? (isCurrent ? BEFORE : CURRENT) : wanted;
  const sides = useData((signal) => loadSides(name, change, other, signal), [change.id, other]);
  const options = [
    { value: BEFORE, text: t("withBefore") },
    { value: CURRENT, text: t("withCurrent") },
    ...changes
      .filter((each) => each !== change)
      .map((each) => ({ value: String(each.id), text: [fullTime(each.time), each.user].filter(Boolean).join(" · ") })),
  ];
  return (
    <>
      <div class="change-actions">
        <SelectField
          label={t("compareWith")}
          value={other}
          options={options}
          onInput={(value) => setQuery({ with: value })}
        />
        {may("w", "config") && may("r", "config") && !change.grayName && !isCurrent && (
          <Restore name={name} change={change} reload={reload} />
        )}
      </div>
      <Show of={sides}>{(both) => <Comparison labels={[t("older"), t("newer")]} {...both} />}</Show>
    </>
  );
}
