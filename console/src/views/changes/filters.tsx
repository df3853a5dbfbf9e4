/** The filters of the list. All of them are in the address. */

import { queryValue, setQuery } from "../../address";
import { Choice, SearchField } from "../../components/fields";
import { Filters } from "../../components/filters";
import { t } from "./texts";

const HOUR_MS = 3_600_000;
const PERIODS = { "1h": ["lastHour", HOUR_MS], "24h": ["lastDay", 24 * HOUR_MS], "7d": ["lastWeek", 168 * HOUR_MS] } as const;
const BETWEEN = "between";
/** The kinds of changes by the values of `show`. */
const KINDS = {
  requests: "request",
  rollouts: "rollout",
  applies: "apply,value",
  values: "value",
  instances: "instance",
} as const;

function find<Value>(table: Record<string, Value>, name: string): Value | undefined {
  return Object.hasOwn(table, name) ? table[name] : undefined;
}

function timeOf(name: string): number | undefined {
  const ms = Number(queryValue(name));
  return Number.isNaN(new Date(ms).getTime()) || ms <= 0 ? undefined : Math.round(ms);
}

/** Return the filters as parameters of the node. A period ends now. */
export function readFilters() {
  const period = find(PERIODS, queryValue("time"));
  const [since, until] = period ? [Date.now() - period[1], undefined] : [timeOf("since"), timeOf("until")];
  return {
    name: queryValue("name"),
    user: queryValue("author"),
    kind: find(KINDS, queryValue("show")) ?? "",
    open: queryValue("show") === "open",
    ...(since && { since }),
    ...(until && { until }),
  };
}

export function ChangeFilters() {
  const filter = (name: string) => (value: string) => setQuery({ [name]: value });
  const time = queryValue("time", timeOf("since") || timeOf("until") ? BETWEEN : "");
  const periods = Object.entries(PERIODS).map(([value, [text]]) => ({ value, text: t(text) }));
  const kinds = (["open", "requests", "rollouts", "applies", "values", "instances", "removed"] as const).map((value) => ({
    value,
    text: t(value),
  }));
  const isRemoved = queryValue("show") === "removed"; // that list has no other filter than the name
  return (
    <Filters isNarrowed={Boolean(time || queryValue("author") || queryValue("show"))}>
      <SearchField label={t("name")} value={queryValue("name")} onSearch={filter("name")} isMain />
      {!isRemoved && <SearchField label={t("author")} value={queryValue("author")} onSearch={filter("author")} />}
      {!isRemoved && (
        <Choice
          label={t("time")}
          value={time}
          options={[{ value: "", text: t("anyTime") }, ...periods, { value: BETWEEN, text: t("between") }]}
          onChange={(value) => setQuery({ time: value, since: undefined, until: undefined })}
        />
      )}
      {!isRemoved && time === BETWEEN && (["since", "until"] as const).map((name) => <Moment key={name} name={name} />)}
      <Choice label={t("show")} value={queryValue("show")} options={[{ value: "", text: t("all") }, ...kinds]} onChange={filter("show")} />
    </Filters>
  );
}

/** The address has milliseconds, so that a link means the same in every time zone. */
function Moment({ name }: { name: "since" | "until" }) {
  const ms = timeOf(name);
  const local = ms && new Date(ms - new Date(ms).getTimezoneOffset() * 60_000).toISOString().slice(0, 16);
  return (
    <input
      type="datetime-local"
      aria-label={t(name)}
      title={t(name)}
      defaultValue={local || ""}
      onChange={(event) => setQuery({ time: BETWEEN, [name]: new Date(event.currentTarget.value).getTime() || undefined })}
    />
  );
}
