/** Replace a text in many configurations. Both texts may be passwords, so they stay in the memory of the page. */

import { useState } from "preact/hooks";
import { href, namespace, queryValue, setQuery } from "../../address";
import { api, type Data } from "../../api/client";
import { keyOf, keyText } from "../../api/configs";
import { ActionButton } from "../../components/buttons";
import { Empty } from "../../components/data";
import { Checkbox, SelectField, TextField } from "../../components/fields";
import { may } from "../../session";
import { Hidden } from "../configs/secrets";
import { findMatches, type Match, type Mode, patternOf, replaceMatches } from "./matches";
import { type Applied, type Batch, PublishBatch } from "./publish";
import { t } from "./texts";

const CONTENTS = "/nacos/v3/console/cs/config/contents";

type Config = Data<typeof CONTENTS>["configs"][number];

interface Found {
  config: Config;
  matches: readonly Match[];
}

interface Results {
  found: Found[];
  /** There are more matches than can be shown. */
  isCut: boolean;
  /** Some of the shown configurations have hidden secrets. */
  hasSecrets: boolean;
  /** The matches inside hidden secrets, and their configurations. They are not replaced. */
  hidden: { count: number; configs: number };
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
  const results: Results = { found: [], isCut: false, hasSecrets: false, hidden: { count: 0, configs: 0 } };
  let matchCount = 0;
  for (let first: number | null = 0; first !== null; ) {
    const page: Data<typeof CONTENTS> = await api.search(CONTENTS, { ...filters, first });
    for (const config of page.configs) {
      if (config.version.encryptedDataKey) continue; // clients have encrypted the content
      const { matches, hiddenCount } = findMatches(config.version.content, pattern, replacement, mode, config.secrets ?? []);
      results.hidden.count += hiddenCount;
      if (hiddenCount) results.hidden.configs += 1;
      if (!matches.length) continue;
      matchCount += matches.length;
      if (results.found.length >= CONFIGS_MAX || matchCount > MATCHES_MAX) return { ...results, isCut: true };
      results.hasSecrets ||= Boolean(config.secrets?.length);
      results.found.push({ config, matches });
    }
    first = page.next;
  }
  return results;
}

export default function Replace() {
  const [find, setFind] = useState("");
  const [replacement, setReplacement] = useState("");
  const mode = queryValue("mode", "text") as Mode;
  const [results, setResults] = useState<Results>();
  const [excluded, setExcluded] = useState<ReadonlySet<string>>(new Set());
  const [batch, setBatch] = useState<Batch>();
  const [applied, setApplied] = useState<Applied>();

  const show = async (secrets: "hide" | "reveal") => {
    setExcluded(new Set());
    setResults(undefined); // after a failure, the matches of another search must not stay
    setResults(await search(find, replacement, mode, secrets));
  };
  const chosen = (results?.found ?? []).flatMap(({ config, matches }) => {
    const kept = matches.filter((match) => !excluded.has(idOf(config, match)));
    return kept.length ? [{ config, matches: kept }] : [];
  });
  const review = () => {
    const changes = chosen.map(({ config, matches }) => ({
      key: keyOf(config),
      before: config.version,
      content: replaceMatches(config.version.content, matches),
    }));
    setBatch({ changes });
  };
  const showApplied = (summary: Applied) => {
    setApplied(summary);
    setBatch(undefined);
    setResults(undefined);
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
      {applied && (
        <div class="selection-bar" role="status">
          {t("published", { count: applied.changedCount })}
          <span class="space" />
          <a class="button" href={href("change", { id: applied.changeId })}>
            {t("showApply")}
          </a>
        </div>
      )}
      {results?.hidden.count ? (
        <div class="notice" role="alert">
          <Hidden text={t("hiddenMatches", results.hidden)} onReveal={() => show("reveal")} />
        </div>
      ) : (
        results?.hasSecrets && <Hidden onReveal={() => show("reveal")} />
      )}
      {results && !results.found.length && !results.isCut && !results.hidden.count && (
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
              <ActionButton text={t("publish")} kind="primary" isDisabled={!chosen.length} onClick={review} />
            )}
          </div>
          <div class="replacements">
            {results.found.map((each) => (
              <OneConfig key={keyText(each.config)} found={each} excluded={excluded} exclude={exclude} />
            ))}
          </div>
        </>
      )}
      {batch && <PublishBatch {...batch} onClose={() => setBatch(undefined)} onApplied={showApplied} />}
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
