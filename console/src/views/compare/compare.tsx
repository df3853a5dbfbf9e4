/** Compare the configurations and values of two namespaces, and copy configurations. */

import { useState } from "preact/hooks";
import { address, href, namespace, queryValue, setQuery } from "../../address";
import { applying, changedAttributes, currentVersion, isTemplate } from "../../api/configs";
import { ActionButton } from "../../components/buttons";
import { Empty, Show, useData } from "../../components/data";
import { Dialog, toast } from "../../components/dialog";
import { Difference } from "../../components/editor";
import { Choice, SearchField } from "../../components/fields";
import { Filters } from "../../components/filters";
import { Icon } from "../../components/icons";
import { useLocalRows } from "../../components/rows";
import { type Column, type Selection, Table, useSelection } from "../../components/table";
import { may, readsAll, session } from "../../session";
import { Comparison } from "../configs/comparison";
import { ContentNotice } from "../configs/notices";
import { PublishDialog } from "../publish/dialog";
import { Keys } from "./keys";
import { loadPairs, loadValuePairs, type Pair, type State } from "./pairs";
import { t } from "./texts";

export default function Compare() {
  const here = namespace();
  const others = (session.value?.namespaces ?? []).filter((each) => each.namespace !== here && each.config.includes("r"));
  const there = queryValue("with") === here ? "" : queryValue("with");
  return (
    <div class="view">
      <header>
        <h1>{t("title")}</h1>
        <span class="muted">{t("nameWith", { name: here })}</span>
        <Choice
          label={t("other")}
          value={there}
          onChange={(value) => setQuery({ with: value, at: undefined })}
          options={[
            { value: "", text: t("choose") },
            ...others.map((each) => ({ value: each.namespace, text: each.name || each.namespace })),
          ]}
        />
        {there && (
          <a class="button" href={href("compare", { namespace: there, with: here })}>
            <Icon name="refresh" />
            {t("swap")}
          </a>
        )}
        {there && <span class="muted">{t("direction", { here, there })}</span>}
      </header>
      {!there ? (
        <Empty title={t("chooseText")} />
      ) : may("r", "config", there) ? (
        <Pairs key={`${here}\n${there}`} here={here} there={there} />
      ) : (
        <p class="notice" role="alert">
          {t("forbidden", { name: there })}
        </p>
      )}
    </div>
  );
}

interface Sides {
  here: string;
  there: string;
}

const keyOfPair = (pair: Pair) => `${pair.groupName}\n${pair.dataId}`;

function Pairs({ here, there }: Sides) {
  const hasValues = may("v", "value", here) && may("v", "value", there);
  const pairs = useData(
    async (signal) => (await Promise.all([loadPairs(here, there, signal), hasValues ? loadValuePairs(here, there, signal) : []])).flat(),
    [hasValues],
  );
  const [state, name] = [queryValue("show", "changes"), queryValue("name")];
  const selection = useSelection<Pair>();
  const shown = pairs.data?.filter(
    (each) => (state === "changes" ? each.state !== "equal" : state === "all" || each.state === state) && each.dataId.includes(name),
  );
  const rows = useLocalRows(shown, (pair, column) => (column === "state" ? pair.state : pair.dataId), state + name);
  const opened = pairs.data?.find((each) => keyOfPair(each) === queryValue("open"));
  const count = (wanted: State) => pairs.data?.filter((each) => each.state === wanted).length ?? "?";
  const filter = (key: string) => (value: string) => setQuery({ [key]: value, at: undefined });
  return (
    <>
      <Filters count={shown?.length}>
        <SearchField label={t("name")} value={name} onSearch={filter("name")} isMain />
        <Choice
          label={t("show")}
          value={state}
          onChange={filter("show")}
          options={[
            { value: "changes", text: t("changes") },
            { value: "different", text: `${t("different")} (${count("different")})` },
            { value: "here", text: `${t("onlyIn", { name: here })} (${count("here")})` },
            { value: "there", text: `${t("onlyIn", { name: there })} (${count("there")})` },
            { value: "all", text: t("all") },
          ]}
        />
      </Filters>
      {!hasValues && <p class="notice">{t("valuesHidden")}</p>}
      <CopyBar here={here} there={there} selection={selection} onEnd={pairs.reload} />
      <Table
        label={t("title")}
        columns={columnsOf(here, there)}
        rows={{ ...rows, error: pairs.error, reload: pairs.reload }}
        rowKey={keyOfPair}
        rowName={(pair) => pair.dataId}
        rowHref={(pair) => href("compare", { ...Object.fromEntries(address.value.query), open: keyOfPair(pair) })}
        selection={selection}
        empty={
          <Empty title={state === "changes" && !name ? t("allEqual") : t("none")}>
            <p>{t("notCompared")}</p>
            {!readsAll() && <p>{t("onlyReadable")}</p>}
          </Empty>
        }
      />
      {opened?.values && <ValueDialog here={here} there={there} pair={opened} />}
      {opened && !opened.values && <PairDialog key={opened.there} here={here} there={there} pair={opened} onCopied={pairs.reload} />}
    </>
  );
}

function StateTag({ pair, here, there }: Sides & { pair: Pair }) {
  const [text, kind] = {
    here: [t("onlyIn", { name: here }), "good"],
    there: [t("onlyIn", { name: there }), ""],
    different: [t("different"), "warn"],
    equal: [t("equal"), ""],
    secret: [t("secret"), ""],
  }[pair.state];
  return <span class={`tag ${kind}`}>{text}</span>;
}

function columnsOf(here: string, there: string): Column<Pair>[] {
  return [
    {
      name: "name",
      title: t("name"),
      width: "minmax(130px, 2fr)",
      cell: (pair) => (
        <span class="config-name">
          <span>{pair.dataId}</span>
          {pair.values && <span class="tag">{t("value")}</span>}
        </span>
      ),
      isSortable: true,
    },
    { name: "group", title: t("group"), width: "minmax(90px, 1fr)", cell: (pair) => pair.groupName, isOptional: true },
    {
      name: "state",
      title: t("state"),
      width: "minmax(140px, 1fr)",
      cell: (pair) => <StateTag pair={pair} here={here} there={there} />,
      isSortable: true,
    },
  ];
}

function PairDialog({ here, there, pair, onCopied }: Sides & { pair: Pair; onCopied: () => void }) {
  const key = { groupName: pair.groupName, dataId: pair.dataId };
  const both = useData(
    (signal) =>
      Promise.all([here, there].map((namespaceId) => currentVersion({ namespaceId, ...key }, "hide", signal))),
    [here, there, keyOfPair(pair)],
  );
  return (
    <Dialog title={pair.dataId} isWide onClose={() => setQuery({ open: undefined })}>
      <p class="direction">
        <strong>{t("direction", { here, there })}</strong>
        <a class="button" href={href("compare", { namespace: there, with: here, open: keyOfPair(pair) })}>
          <Icon name="refresh" />
          {t("swap")}
        </a>
      </p>
      {pair.state === "different" && <Keys of={{ source: here, target: there, ...key }} onCopied={onCopied} />}
      <Show of={both}>
        {([own, other]) => <Comparison labels={[there, here]} before={other ?? null} after={own ?? null} />}
      </Show>
    </Dialog>
  );
}

function ValueDialog({ here, there, pair: { dataId, values, state } }: Sides & { pair: Pair }) {
  const sides = [values?.there, values?.here];
  const [before, after] = sides;
  const labels = [before ? there : t("absentIn", { name: there }), after ? here : t("absentIn", { name: here })] as const;
  return (
    <Dialog title={dataId} isWide onClose={() => setQuery({ open: undefined })}>
      {state === "secret" || sides.some((each) => each?.isSecret) ? (
        <p>{t("secretText")}</p>
      ) : (
        <Difference labels={labels} before={before?.value ?? ""} after={after?.value ?? ""} type="text" />
      )}
    </Dialog>
  );
}

interface CopyProps extends Sides {
  selection: Selection<Pair>;
  onEnd: () => void;
}

/** Return the parts of an apply that copy a configuration, unless it has changed since the comparison. */
async function loadCopy({ here, there }: Sides, pair: Pair) {
  const { groupName, dataId } = pair;
  const [source, target] = await Promise.all([here, there].map((namespaceId) => currentVersion({ namespaceId, groupName, dataId }, "plain")));
  if (source?.md5 !== pair.here || (target?.md5 ?? "") !== pair.there) throw new Error(t("changedMeanwhile", { name: dataId }));
  // Attributes that the source lacks stay: a copy must not remove the schema of the target.
  const { type = source.type, ...attributes } = changedAttributes(null, source);
  attributes.values = String(isTemplate(source));
  const { content, encryptedDataKey } = source;
  const copy = { namespaceId: there, groupName, dataId, content, encryptedDataKey, type, attributes, revision: target?.revision ?? "" };
  return { copy, source: { namespaceId: here, groupName, dataId, revision: source.revision } };
}

/** Copy the selected configurations from here to there, in one apply. What happens to each is shown first. */
function CopyBar({ here, there, selection, onEnd }: CopyProps) {
  const [isAsking, setIsAsking] = useState(false);
  const selected = [...selection.value.values()];
  const copied = selected.filter((pair) => pair.here && pair.state !== "equal");
  const copies = useData(async () => {
    const loaded = [];
    for (const pair of isAsking ? copied : []) loaded.push(await loadCopy({ here, there }, pair));
    return loaded.length ? { publish: loaded.map((each) => each.copy), unchanged: loaded.map((each) => each.source) } : undefined;
  }, [isAsking]);
  if (!selected.length) return null;
  const flattened = copied.filter((pair) => pair.isTemplate.there && !pair.isTemplate.here);
  const showCopied = () => {
    toast(t("copied", { count: copied.length }));
    selection.value = new Map();
    setIsAsking(false);
    onEnd();
  };
  return (
    <div class="selection-bar" role="status">
      {t("selected", { count: selected.length })}
      <span class="space" />
      {may("w", "config", there) && (
        <ActionButton text={t("copyTo", { name: there })} kind="primary" isDisabled={!copied.length} onClick={() => setIsAsking(true)} />
      )}
      <button type="button" onClick={() => (selection.value = new Map())}>
        {t("clear")}
      </button>
      {isAsking && (
        <PublishDialog
          title={t("copyTitle", { count: copied.length, here, there })}
          namespace={there}
          {...applying(copies.error || copies.isLoading ? undefined : copies.data)}
          action={t("copy")}
          message={t("copyMessage", { here })}
          isDangerous={flattened.length > 0}
          onDone={showCopied}
          onClose={() => setIsAsking(false)}
        >
          <ContentNotice error={copies.error?.message} />
          {flattened.length > 0 && (
            <p class="notice" role="alert">
              {t("flattens", { count: flattened.length, names: flattened.map((pair) => pair.dataId).join(", ") })}
            </p>
          )}
          {selected.some((pair) => pair.values) && <p class="notice">{t("valuesNotCopied")}</p>}
          <p class="muted">{t("copyText")}</p>
          {copied.some((pair) => pair.there) && <p class="muted">{t("copiesAll")}</p>}
          {copied.some((pair) => pair.isTemplate.here) && <p class="muted">{t("templatesText", { name: there })}</p>}
          <ul class="copied">
            {copied.map((pair) => (
              <li key={keyOfPair(pair)}>
                <span>{pair.dataId}</span>
                {pair.there ? <span class="tag warn">{t("replaces")}</span> : <span class="tag good">{t("isNew")}</span>}
              </li>
            ))}
          </ul>
        </PublishDialog>
      )}
    </div>
  );
}
