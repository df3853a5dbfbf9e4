/** The clients that listen to a configuration: which version each has, and what each has done with it. */

import { href, namespace, queryValue, setQuery } from "../../address";
import { api, type Data } from "../../api/client";
import { ConfigTabs } from "../../components/config_tabs";
import { Empty, Show, useData } from "../../components/data";
import { Choice, SearchField } from "../../components/fields";
import { Filters } from "../../components/filters";
import { useLocalRows } from "../../components/rows";
import { type Column, Table } from "../../components/table";
import { Time } from "../../components/time";
import { readsAll } from "../../session";
import { Rejections, Warnings } from "./rejections";
import { SilentMembers } from "./silent";
import { t } from "./texts";

type Delivery = Data<"/nacos/v3/console/cs/config/delivery">;
export type Receiver = Delivery["clients"][number];
type Version = Delivery["versions"][number];

const REFRESH_SECONDS = 3;
/** Clients need a moment to load a new version. They are shown as behind after it. */
const LOADING_MS = 10_000;
const MD5_LENGTH = 8;
const STATES: readonly Receiver["state"][] = ["rejected", "behind", "received", "applied"];

export default function Receivers() {
  const key = { namespaceId: namespace(), groupName: queryValue("group"), dataId: queryValue("name") };
  const delivery = useData(
    (signal) => api.get("/nacos/v3/console/cs/config/delivery", key, signal),
    Object.values(key),
    { refreshSeconds: REFRESH_SECONDS },
  );
  return (
    <div class="view">
      <header>
        <h1>{key.dataId}</h1>
        <span class="muted">{key.groupName}</span>
      </header>
      <ConfigTabs group={key.groupName} name={key.dataId} current="receivers" />
      <SilentMembers count={delivery.data?.silentMemberCount ?? 0} />
      {delivery.data && <Rejections delivery={delivery.data} />}
      {delivery.data && <Warnings delivery={delivery.data} />}
      <Show of={delivery}>
        {({ clients, versions, exists }) =>
          clients.length ? (
            <>
              {!exists && (
                <p class="notice" role="alert">
                  {t("missingText")}
                </p>
              )}
              <Versions versions={versions} clients={clients} />
              {clients.some((each) => each.state === "received") && <p class="muted">{t("receivedText")}</p>}
              <Clients clients={clients} versions={versions} />
            </>
          ) : (
            <Empty title={t("nobody")}>
              <p>{t("noneListeningText")}</p>
            </Empty>
          )
        }
      </Show>
    </div>
  );
}

/** Return the colours of versions by their MD5. Only a formal version that all its clients have applied is good. */
function kindsOf(versions: readonly Version[], clients: readonly Receiver[]): Map<string, string> {
  const holding = (state: Receiver["state"]) => new Set(clients.filter((each) => each.state === state).map((each) => each.md5));
  const [rejected, received, applied] = [holding("rejected"), holding("received"), holding("applied")];
  const kindOf = ({ md5, isCurrent, grayName }: Version) => {
    if (!isCurrent || rejected.has(md5)) return "old";
    if (grayName) return "gray";
    return applied.has(md5) && !received.has(md5) ? "current" : "received";
  };
  return new Map(versions.map((each) => [each.md5, kindOf(each)]));
}

/** Return the value for the address. */
function idOf(md5: string): string {
  return md5 || "none";
}

function shorten(md5: string): string {
  return md5.slice(0, MD5_LENGTH) || t("nothing");
}

function Versions({ versions, clients }: { versions: readonly Version[]; clients: readonly Receiver[] }) {
  const kinds = kindsOf(versions, clients);
  const chosen = queryValue("version");
  const query = { group: queryValue("group"), name: queryValue("name") };
  return (
    <section class="held-versions" aria-label={t("versions")}>
      <div class="held-bar" aria-hidden="true">
        {versions.map((each) => (
          <span key={each.md5} class={kinds.get(each.md5)} style={{ flexGrow: each.clientCount }} />
        ))}
      </div>
      <ul>
        {versions.map((each) => (
          <li key={each.md5}>
            <button
              type="button"
              aria-pressed={chosen === idOf(each.md5)}
              onClick={() => setQuery({ version: chosen === idOf(each.md5) ? undefined : idOf(each.md5), at: undefined })}
            >
              <span class={`held-mark ${kinds.get(each.md5)}`} />
              <strong>{each.clientCount === 1 ? t("oneClient") : t("clientCount", { count: each.clientCount })}</strong>
              <span class="muted">{Math.round((100 * each.clientCount) / clients.length)} %</span>
            </button>
            <span class="code">{shorten(each.md5)}</span>
            <span class="muted">
              {each.isCurrent ? (each.grayName ? t("grayRelease", { name: each.grayName }) : t("current")) : t("old")}
              {each.published !== null && (
                <>
                  {" · "}
                  <Time ms={each.published} />
                </>
              )}
            </span>
            {!each.isCurrent && each.md5 && (
              <a href={href("versions", { ...query, md5: each.md5, with: "current" })}>{t("compare")}</a>
            )}
          </li>
        ))}
      </ul>
    </section>
  );
}

function Clients({ clients, versions }: { clients: readonly Receiver[]; versions: readonly Version[] }) {
  const releases = versions.flatMap((each) => (each.grayName ? [each.grayName] : []));
  const [text, asked] = [queryValue("client"), queryValue("show")];
  // A release or a version may have gone since it was chosen. Its filter would hide all clients, and have no control.
  const show = ["behind", "rejected", ...releases.map((name) => `gray:${name}`)].includes(asked) ? asked : "";
  const version = versions.map((each) => idOf(each.md5)).find((id) => id === queryValue("version"));
  const part = text.toLowerCase();
  const shown = clients.filter(
    (each) =>
      (show !== "behind" || each.isBehind) &&
      (show !== "rejected" || each.state === "rejected") &&
      (!show.startsWith("gray:") || each.grayName === show.slice("gray:".length)) &&
      (!version || idOf(each.md5) === version) &&
      [each.clientIp, each.appName, each.clientId, each.version].some((word) => word?.toLowerCase().includes(part)),
  );
  shown.sort((a, b) => STATES.indexOf(a.state) - STATES.indexOf(b.state));
  const rows = useLocalRows(shown, place, JSON.stringify([text, show, version]));
  const filter = (name: string) => (value: string) => setQuery({ [name]: value, at: undefined });
  return (
    <>
      <Filters count={shown.length}>
        <SearchField label={t("client")} value={text} onSearch={filter("client")} isMain />
        <Choice
          label={t("show")}
          value={show}
          onChange={filter("show")}
          options={[
            { value: "", text: t("allClients") },
            { value: "behind", text: t("onlyBehindClients") },
            { value: "rejected", text: t("onlyRejected") },
            ...releases.map((name) => ({ value: `gray:${name}`, text: t("grayRelease", { name }) })),
          ]}
        />
      </Filters>
      <Table
        label={t("clients")}
        columns={columnsOf(kindsOf(versions, clients))}
        rows={rows}
        rowKey={(row) => row.clientId ?? `${row.clientIp} ${row.md5}`}
        empty={<Empty title={t("noMatch")} />}
      />
    </>
  );
}

function place(row: Receiver, column: string): string | number {
  if (column === "state") return `${STATES.indexOf(row.state)} ${row.behindSince ?? ""}`;
  if (column === "version") return row.md5;
  if (column === "application") return row.appName ?? "";
  return `${row.clientIp}:${row.clientPort ?? 0}`;
}

/** Say whether a client has the version that it should have, and what it has done with it. */
function ReceiverState({ client }: { client: Receiver }) {
  if (client.state !== "behind") {
    const kind = { rejected: "bad", received: "", applied: client.warning ? "warn" : "good" }[client.state];
    return (
      <span class={`tag ${kind}`} title={client.reason || client.warning}>
        {t(client.state)}
        {client.grayName && ` · ${t("grayRelease", { name: client.grayName })}`}
      </span>
    );
  }
  const since = client.behindSince;
  if (since !== null && Date.now() - since < LOADING_MS) return <span class="tag">{t("loading")}</span>;
  return (
    <span class="tag bad">
      {t("behind")}
      {since !== null && (
        <>
          {" · "}
          <Time ms={since} />
        </>
      )}
    </span>
  );
}

function Client({ client }: { client: Receiver }) {
  const name = (
    <>
      {client.clientIp}
      {client.clientPort !== null && <span class="muted">:{client.clientPort}</span>}
    </>
  );
  return client.clientId && readsAll() ? <a href={href("client", { id: client.clientId })}>{name}</a> : name;
}

function columnsOf(kinds: ReadonlyMap<string, string>): Column<Receiver>[] {
  return [
    {
      name: "client",
      title: t("client"),
      width: "minmax(120px, 1.4fr)",
      cell: (row) => <Client client={row} />,
      isSortable: true,
    },
    {
      name: "application",
      title: t("application"),
      width: "minmax(80px, 1fr)",
      cell: (row) => [row.appName !== "unknown" && row.appName, row.isInteractive && `(${t("interactive")})`].filter(Boolean).join(" "),
      isSortable: true,
      isOptional: true,
    },
    {
      name: "library",
      title: t("library"),
      width: "minmax(90px, 1.2fr)",
      cell: (row) => <span class="muted">{row.version ?? t("poll")}</span>,
      isOptional: true,
    },
    {
      name: "version",
      title: t("version"),
      width: "104px",
      cell: (row) => (
        <span class="code" title={row.md5}>
          <span class={`held-mark ${kinds.get(row.md5)}`} /> {shorten(row.md5)}
        </span>
      ),
      isSortable: true,
    },
    {
      name: "state",
      title: t("state"),
      width: "minmax(110px, 190px)",
      cell: (row) => <ReceiverState client={row} />,
      isSortable: true,
    },
  ];
}
