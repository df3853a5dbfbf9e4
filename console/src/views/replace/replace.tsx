/** Replace a text in many configurations: each match is shown first, and the whole batch can be taken back. */

import { useState } from "preact/hooks";
import { href, namespace, queryValue, setQuery } from "../../address";
import { api, type Data } from "../../api/client";
import { type ConfigKey, keyOf, keyText, namespacesOf, type Refusal } from "../../api/configs";
import { ActionButton } from "../../components/buttons";
import { Empty } from "../../components/data";
import { confirm, toast } from "../../components/dialog";
import { Checkbox, SelectField, TextField } from "../../components/fields";
import { Refusals } from "../../components/refusals";
import { Time } from "../../components/time";
import { may } from "../../session";
import { findSyntaxError, SyntaxNotice } from "../configs/notices";
import { Hidden } from "../configs/secrets";
import { findGrayReleases, GrayNotice } from "../gray/notice";
import { lastBatch, publishBatch, takeBack } from "./batch";
import { findMatches, type Match, type Mode, patternOf, replaceMatches } from "./matches";
import { t } from "./texts";
import "./replace.css";

type Config = Data<"/nacos/v3/console/cs/config/contents">["configs"][number];

interface Found {
  config: Config;
  matches: readonly Match[];
}

interface Results {
  find: string;
  replacement: string;
  found: readonly Found[];
  /** There are more matches than can be shown. */
  isCut: boolean;
  /** Some of the searched configurations have hidden secrets, in which nothing is replaced. */
  hasSecrets: boolean;
}

const CONFIGS_MAX = 1000;
const MATCHES_MAX = 5000;

async function search(find: string, replacement: string, mode: Mode, secrets: "hide" | "reveal"): Promise<Results> {
  const pattern = patternOf(find, mode);
  const filters = {
    namespaceId: namespace(),
    dataId: queryValue("name"),
    groupName: queryValue("group"),
    ...(mode !== "pattern" && { content: find }),
    secrets,
  };
  const found: Found[] = [];
  let [matchCount, hasSecrets] = [0, false];
  for (let first: number | null = 0; first !== null; ) {
    const page: Data<"/nacos/v3/console/cs/config/contents"> = await api.get("/nacos/v3/console/cs/config/contents", {
      ...filters,
      first,
    });
    for (const config of page.configs) {
      if (config.version.encryptedDataKey) continue; // clients have encrypted the content
      hasSecrets ||= Boolean(config.secrets?.length);
      const matches = findMatches(config.version.content, pattern, replacement, mode, config.secrets ?? []);
      if (!matches.length) continue;
      if (found.length >= CONFIGS_MAX || matchCount + matches.length > MATCHES_MAX) {
        return { find, replacement, found, isCut: true, hasSecrets };
      }
      matchCount += matches.length;
      found.push({ config, matches });
    }
    first = page.next;
  }
  return { find, replacement, found, isCut: false, hasSecrets };
}

/** Ask before a change of many configurations. `syntaxErrors` are those that the change would cause. */
async function confirmBatch(
  keys: readonly ConfigKey[],
  title: string,
  action: string,
  syntaxErrors: readonly string[] = [],
): Promise<boolean> {
  const releases = await findGrayReleases(keys);
  const isDangerous = syntaxErrors.length > 0;
  const text = (
    <>
      <p>{t("publishText")}</p>
      <GrayNotice of={releases} />
      <SyntaxNotice error={syntaxErrors[0] && t("becomeInvalid", { count: syntaxErrors.length, first: syntaxErrors[0] })} />
    </>
  );
  return confirm({ title, namespace: namespacesOf(keys), text, action: isDangerous ? t("publishAnyway") : action, isDangerous });
}

export default function Replace() {
  const [find, setFind] = useState(queryValue("find"));
  const [replacement, setReplacement] = useState(queryValue("with"));
  const mode = queryValue("mode", "text") as Mode;
  const [results, setResults] = useState<Results>();
  const [excluded, setExcluded] = useState<ReadonlySet<string>>(new Set());
  const [refused, setRefused] = useState<readonly Refusal[]>([]);

  const show = async (secrets: "hide" | "reveal") => {
    setQuery({ find, with: replacement });
    setExcluded(new Set());
    setRefused([]);
    setResults(undefined); // after a failure, the matches of another search must not stay
    setResults(await search(find, replacement, mode, secrets));
  };
  const chosen = (results?.found ?? []).flatMap(({ config, matches }) => {
    const kept = matches.filter((match) => !excluded.has(idOf(config, match)));
    return kept.length ? [{ config, matches: kept }] : [];
  });
  const publish = async () => {
    if (!results) return;
    const changes = chosen.map(({ config, matches }) => ({
      key: keyOf(config),
      version: { ...config.version, content: replaceMatches(config.version.content, matches) },
      md5: config.version.md5,
      before: config.version.content,
    }));
    const syntaxErrors = changes.flatMap(({ key, version: { type, content }, before }) => {
      const error = findSyntaxError(type, content);
      return error && !findSyntaxError(type, before) ? [`${key.dataId}: ${error}`] : [];
    });
    const keys = changes.map((each) => each.key);
    if (!(await confirmBatch(keys, t("publishTitle", { count: keys.length }), t("publish"), syntaxErrors))) return;
    const notPublished = await publishBatch(results.find, results.replacement, changes);
    setRefused(notPublished);
    setResults(undefined);
    if (notPublished.length < changes.length) toast(t("published", { count: changes.length - notPublished.length }));
  };
  const undo = async () => {
    const batch = lastBatch.value;
    if (!batch) return;
    const keys = batch.published.map((each) => each.key);
    if (!(await confirmBatch(keys, t("takeBackTitle", { count: keys.length }), t("takeBack")))) return;
    const kept = await takeBack(batch);
    setRefused(kept);
    setResults(undefined);
    if (kept.length < keys.length) toast(t("takenBack", { count: keys.length - kept.length }));
  };
  const exclude = (ids: readonly string[], isIncluded: boolean) => {
    const next = new Set(excluded);
    for (const id of ids) isIncluded ? next.delete(id) : next.add(id);
    setExcluded(next);
  };

  return (
    <div class="view replace">
      <header>
        <h1>{t("title")}</h1>
      </header>
      <form
        class="form"
        onSubmit={(event) => {
          event.preventDefault();
          event.currentTarget.querySelector<HTMLButtonElement>("button.primary")?.click();
        }}
      >
        <TextField label={t("find")} value={find} onInput={setFind} isCode hasFocus />
        <TextField
          label={t("replacement")}
          value={replacement}
          onInput={setReplacement}
          isCode
          help={mode === "pattern" ? t("patternHelp") : undefined}
        />
        <SelectField
          label={t("mode")}
          value={mode}
          onInput={(value) => setQuery({ mode: value === "text" ? undefined : value })}
          options={[
            { value: "text", text: t("asText") },
            { value: "words", text: t("asWords") },
            { value: "pattern", text: t("asPattern") },
          ]}
        />
        <TextField label={t("name")} value={queryValue("name")} onInput={(name) => setQuery({ name })} placeholder="*.yaml" />
        <TextField label={t("group")} value={queryValue("group")} onInput={(group) => setQuery({ group })} />
        <div class="replace-actions">
          <ActionButton text={t("preview")} kind="primary" isDisabled={!find} onClick={() => show("hide")} />
        </div>
      </form>
      {lastBatch.value && (
        <div class="selection-bar">
          <span>
            {t("lastBatch", {
              find: lastBatch.value.find,
              replacement: lastBatch.value.replacement,
              count: lastBatch.value.published.length,
            })}{" "}
            <Time ms={lastBatch.value.time} />
          </span>
          <span class="space" />
          <ActionButton text={t("takeBack")} icon="history" onClick={undo} />
        </div>
      )}
      <Refusals refused={refused} />
      {results?.hasSecrets && <Hidden text={t("secretsLeftOut")} onReveal={() => show("reveal")} />}
      {results && !results.found.length && !results.isCut && (
        <Empty title={t("none")}>
          <p>{t("notSearched")}</p>
        </Empty>
      )}
      {results?.isCut && !results.found.length && <Empty title={t("tooMany", { count: MATCHES_MAX })} />}
      {results && results.found.length > 0 && (
        <>
          <div class="selection-bar" role="status">
            {t("chosen", {
              count: chosen.reduce((sum, each) => sum + each.matches.length, 0),
              configs: chosen.length,
            })}
            {results.isCut && <span class="muted">{t("cut")}</span>}
            <span class="space" />
            {may("w", "config") && (
              <ActionButton text={t("publish")} kind="primary" isDisabled={!chosen.length} onClick={publish} />
            )}
          </div>
          <div class="replacements">
            {results.found.map((each) => (
              <OneConfig key={keyText(each.config)} found={each} excluded={excluded} exclude={exclude} />
            ))}
          </div>
        </>
      )}
    </div>
  );
}

function idOf(config: Config, match: Match): string {
  return `${keyText(config)}\n${match.start}`;
}

interface OneProps {
  found: Found;
  excluded: ReadonlySet<string>;
  exclude: (ids: readonly string[], isIncluded: boolean) => void;
}

function OneConfig({ found: { config, matches }, excluded, exclude }: OneProps) {
  const ids = matches.map((match) => idOf(config, match));
  return (
    <section>
      <h2>
        <Checkbox
          label={config.dataId}
          isChecked={ids.some((id) => !excluded.has(id))}
          onChange={(isChecked) => exclude(ids, isChecked)}
        />
        <a
          class="muted"
          href={href("config", { namespace: config.namespaceId, group: config.groupName, name: config.dataId })}
        >
          {config.namespaceId} / {config.groupName}
        </a>
      </h2>
      {matches.map((match, index) => (
        <label key={match.start} class="match">
          <input
            type="checkbox"
            checked={!excluded.has(ids[index] ?? "")}
            onChange={(event) => exclude([ids[index] ?? ""], event.currentTarget.checked)}
          />
          <span class="muted">{match.line}</span>
          <code>
            {match.before}
            <del>{match.found}</del>
            <ins>{match.replacement}</ins>
            {match.after}
          </code>
        </label>
      ))}
    </section>
  );
}
