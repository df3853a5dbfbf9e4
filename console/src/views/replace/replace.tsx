/** Replace a text in many configurations. Both texts may be passwords, so they stay in the memory of the page. */

import { useState } from "preact/hooks";
import { ALL_NAMESPACES, href, namespace, queryValue, setQuery } from "../../address";
import { api, type Data } from "../../api/client";
import { applying, isTemplate, keyOf, keyText } from "../../api/configs";
import { ActionButton } from "../../components/buttons";
import { Empty } from "../../components/data";
import { Checkbox, SelectField, TextField } from "../../components/fields";
import { addsReferences } from "../../components/references";
import { may, session } from "../../session";
import { ContentNotice } from "../configs/notices";
import { Hidden } from "../configs/secrets";
import { PublishDialog } from "../publish/dialog";
import { hasMask, loadValues } from "../values/values";
import { findMatches, type Match, type Mode, patternOf, replaceMatches } from "./matches";
import { t } from "./texts";

const CONTENTS = "/nacos/v3/console/cs/config/contents";

/** A configuration, or a named value, which has no group. */
interface Found {
  place: { namespaceId: string; groupName: string; dataId: string };
  text: string;
  /** It ends with the revision, so that no choice of the user passes to the matches of another version. */
  id: string;
  matches: readonly Match[];
  /** Return the part of an apply that gives it another text. */
  change: (text: string) => Required<Pick<Changes, "publish">> | Required<Pick<Changes, "values">>;
}

type Changes = NonNullable<Parameters<typeof applying>[0]>;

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
  const results: Results = { found: await searchValues(pattern, replacement, mode), isCut: false, hasSecrets: false, hidden: { count: 0, configs: 0 } };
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
      const { content, type, revision } = config.version;
      const change = (text: string) => {
        const values = isTemplate(config.version) || addsReferences(content, text);
        return { publish: [{ ...keyOf(config), content: text, type, revision, attributes: { values: String(values) } }] };
      };
      results.found.push({ place: keyOf(config), text: content, id: `${keyText(config)}\n${revision}`, matches, change });
    }
    first = page.next;
  }
  return results;
}

/** Return the plain values with matches, also those that other namespaces share. Templates get their texts. */
async function searchValues(pattern: RegExp, replacement: string, mode: Mode): Promise<Found[]> {
  const ids = namespace() === ALL_NAMESPACES ? (session.value?.namespaces ?? []).map((each) => each.namespace) : [namespace()];
  const lists = await Promise.all(ids.filter((id) => may("v", "value", id)).map((id) => loadValues(id)));
  const found = lists.flat().flatMap(({ namespaceId, name, value, revision }): Found[] => {
    const matches = value && !hasMask(value) ? findMatches(value, pattern, replacement, mode, []).matches : [];
    const change = (text: string) => ({ values: [{ namespaceId, name, revision, value: text }] });
    const place = { namespaceId, groupName: "", dataId: name };
    return value && matches.length ? [{ place, text: value, id: `${keyText(place)}\n${revision}`, matches, change }] : [];
  });
  return [...new Map(found.map((each) => [each.id, each])).values()];
}

export default function Replace() {
  const [find, setFind] = useState("");
  const [replacement, setReplacement] = useState("");
  const mode = queryValue("mode", "text") as Mode;
  const [preview, setPreview] = useState<Results & { of: string; secrets: "hide" | "reveal"; isNews?: boolean }>();
  const [excluded, setExcluded] = useState<ReadonlySet<string>>(new Set());
  const [isAsking, setIsAsking] = useState(false);
  const [applied, setApplied] = useState<{ changedCount: number; valuesCount: number; changeId: string }>();
  // Editing a field ends the preview.
  const fields = JSON.stringify([find, replacement, mode, namespace(), queryValue("name"), queryValue("group")]);
  const results = preview?.of === fields ? preview : undefined;

  const show = async (secrets: "hide" | "reveal") => {
    setPreview(undefined); // after a failure, the matches of another search must not stay
    const loaded = await search(find, replacement, mode, secrets);
    // A value may reach configurations outside of the filters.
    const isNarrowed = Boolean(queryValue("name") || queryValue("group"));
    const isOutside = ({ place }: Found) => !place.groupName && (isNarrowed || !may("w", "value", place.namespaceId) || ![place.namespaceId, ALL_NAMESPACES].includes(namespace()));
    setExcluded(new Set(loaded.found.filter(isOutside).flatMap(listIds)));
    setPreview({ ...loaded, of: fields, secrets });
  };
  const lookAgain = async () => {
    if (!results) return;
    const loaded = await search(find, replacement, mode, results.secrets);
    if (loaded.found.map((each) => each.id).join() === results.found.map((each) => each.id).join()) return;
    const known = new Set(results.found.map((each) => each.id));
    setExcluded(new Set([...excluded, ...loaded.found.filter((each) => !known.has(each.id)).flatMap(listIds)]));
    setPreview({ ...results, ...loaded, isNews: true });
    setIsAsking(false);
  };
  const chosen = (results?.found ?? []).flatMap((each) => {
    const ids = listIds(each);
    const matches = each.matches.filter((_, index) => !excluded.has(ids[index] ?? ""));
    return matches.length ? [{ ...each, matches }] : [];
  });
  const valuesCount = chosen.filter(({ place }) => !place.groupName).length;
  const join = (): Changes => {
    const parts = chosen.map(({ text, matches, change }) => change(replaceMatches(text, matches)));
    return { publish: parts.flatMap((each) => ("publish" in each ? each.publish : [])), values: parts.flatMap((each) => ("values" in each ? each.values : [])) };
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
          <input type="submit" hidden />
          <ActionButton text={t("preview")} kind="primary" isDisabled={!find} onClick={() => show("hide")} />
        </div>
      </form>
      {applied && (
        <div class="selection-bar" role="status">
          {t("published", { count: applied.changedCount })}
          {applied.valuesCount > 0 && t("andValues", { count: applied.valuesCount })}
          <span class="space" />
          <a class="button" href={href("change", { id: applied.changeId })}>
            {t("showApply")}
          </a>
        </div>
      )}
      <ContentNotice error={results?.isNews ? t("conflict") : undefined} />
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
              configs: chosen.length - valuesCount,
            })}
            {valuesCount > 0 && t("andValues", { count: valuesCount })}
            {results.isCut && <span class="muted">{t("cut")}</span>}
            <span class="space" />
            {may("w", "config") && (
              <ActionButton text={t("publish")} kind="primary" isDisabled={!chosen.length} onClick={() => setIsAsking(true)} />
            )}
          </div>
          <div class="replacements">
            {results.found.map((each) => (
              <OneText key={each.id} found={each} excluded={excluded} exclude={exclude} />
            ))}
          </div>
        </>
      )}
      {isAsking && (
        <PublishDialog
          title={t("publishTitle", { count: chosen.length - valuesCount }) + (valuesCount ? t("andValues", { count: valuesCount }) : "")}
          namespace={chosen.map(({ place }) => place.namespaceId)}
          {...applying(join())}
          action={t("publish")}
          onOutdated={lookAgain}
          onDone={(summary) => (setApplied(summary), setIsAsking(false), setPreview(undefined))}
          onClose={() => setIsAsking(false)}
        >
          {({ items }) => <p>{t("publishText", { count: items.length })}</p>}
        </PublishDialog>
      )}
    </div>
  );
}

function listIds({ id, matches }: Found): string[] {
  return matches.map((match) => `${id}\n${match.start}`);
}

interface OneProps {
  found: Found;
  excluded: ReadonlySet<string>;
  exclude: (ids: readonly string[], isIncluded: boolean) => void;
}

function OneText({ found, excluded, exclude }: OneProps) {
  const { place: { namespaceId, groupName, dataId }, matches } = found;
  const ids = listIds(found);
  return (
    <section>
      <h2>
        <Checkbox label={dataId} isChecked={ids.some((id) => !excluded.has(id))} onChange={(isChecked) => exclude(ids, isChecked)} />
        <a class="muted" href={href(groupName ? "config" : "value", { namespace: namespaceId, group: groupName || undefined, name: dataId })}>
          {namespaceId} / {groupName || t("value")}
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
