/** The keys of one configuration. The user edits some of them, and publishes them as one change. */

import { useMemo, useState } from "preact/hooks";
import { href, namespace, queryValue, setQuery } from "../../address";
import { ApiError } from "../../api/client";
import { type ConfigKey, DEFAULT_GROUP, keyText } from "../../api/configs";
import { ActionButton, CopyButton } from "../../components/buttons";
import { ConfigTabs } from "../../components/config_tabs";
import { Empty } from "../../components/data";
import { toast, toastError } from "../../components/dialog";
import { Checkbox, SearchField } from "../../components/fields";
import { Filters } from "../../components/filters";
import { Icon } from "../../components/icons";
import { useLocalRows } from "../../components/rows";
import { useShortcut } from "../../components/shortcuts";
import { Table } from "../../components/table";
import { useUnsaved } from "../../components/unsaved";
import { may } from "../../session";
import { Trouble } from "../changes/trouble";
import { ForecastNotice } from "../meetings/forecast";
import { abortRollout } from "../publish/dialog";
import { columnsOf } from "./columns";
import { type Drafts, type Edit, findOutdated, findProblem, loadKeys, newRow, rebase, type Row, useKeys, withEdit } from "./drafts";
import { KeyHistory } from "./history";
import { loadPreview, type Preview, Review } from "./review";
import { t } from "./texts";
import { ValueDialog } from "./value";

const REFUSED = 400;
const CONFLICT = 409;

export default function KeysPage() {
  const name = { namespaceId: namespace(), groupName: queryValue("group", DEFAULT_GROUP), dataId: queryValue("name") };
  return <Keys key={keyText(name)} name={name} />;
}

function Keys({ name }: { name: ConfigKey }) {
  const list = useKeys(name);
  const [drafts, setDrafts] = useState<Drafts>(new Map());
  const [opened, setOpened] = useState<{ row: Row; edit: Edit | undefined }>();
  const [preview, setPreview] = useState<Preview>();
  const [outdated, setOutdated] = useState<readonly string[]>([]);
  const [refusal, setRefusal] = useState<{ drafts: Drafts; error: ApiError }>();
  const [message, setMessage] = useState("");
  const [showsEdited, setShowsEdited] = useState(false);
  const mayEdit = may("w", "config") && may("r", "config") && list.data !== undefined;
  const problem = findProblem(drafts);
  const edit = (row: Row, wanted: Edit | undefined) => setDrafts((before) => withEdit(before, row, wanted));
  useUnsaved(drafts.size > 0 || (mayEdit && opened !== undefined));

  const search = queryValue("key").trim().toLowerCase();
  const stored = list.data?.rows;
  const format = list.data?.format ?? "";
  const hasComments = stored?.some((row) => row.stored?.comment) ?? false;
  const byKey = useMemo(() => new Map(stored?.map((row) => [row.key, row])), [stored]);
  const added = [...drafts.values()].filter(({ seen }) => !byKey.has(seen.key)).map(({ seen }) => seen);
  const isShown = ({ key }: Row) => key.toLowerCase().includes(search) && (!showsEdited || drafts.has(key));
  // New keys come first and pass every filter, so that the user sees them arrive.
  const shown = stored && [...added, ...stored.filter(isShown)];
  const rows = useLocalRows(shown, (row, column) => (column === "changed" ? (row.lastChange?.time ?? 0) : row.key), search + showsEdited);

  const editsSecret = [...drafts.values()].some(({ seen }) => seen.stored?.isHidden);
  /** Return whether somebody else has changed an edited key. The user must then review the edits again. */
  const noticeOthers = async () => {
    const current = (await loadKeys(name, editsSecret)).rows;
    const changed = findOutdated(drafts, current, list.data?.reach ? byKey : undefined);
    if (!changed.length) return false;
    setDrafts((before) => rebase(before, current));
    setOutdated(changed);
    setPreview(undefined);
    list.reload();
    return true;
  };
  const unlessOutdated = async <Result,>(send: () => Promise<Result>): Promise<Result | undefined> => {
    // The node compares no masked values, because its answer would confirm a guess.
    if (editsSecret && (await noticeOthers())) return undefined;
    try {
      return await send();
    } catch (error) {
      if (error instanceof ApiError && error.status === CONFLICT && (await noticeOthers())) return undefined;
      if (!(error instanceof ApiError && error.isWorded) || preview) throw error;
      setRefusal({ drafts, error });
      return undefined;
    }
  };
  const review = async () => {
    if (!drafts.size || problem) return;
    setOutdated([]);
    setRefusal(undefined);
    setPreview(await unlessOutdated(() => loadPreview(name, drafts)));
  };
  const revise = async (revised: Drafts) => {
    const loaded = await unlessOutdated(() => loadPreview(name, revised));
    if (!loaded) return;
    setDrafts((before) => new Map([...before].map(([key, draft]) => [key, (draft === preview?.drafts.get(key) && revised.get(key)) || draft])));
    setPreview((shown) => shown && loaded); // the user may have closed it meanwhile
  };
  const showPublished = (reviewed: Drafts, state: string) => {
    toast(state === "unchanged" ? t("unchanged") : t("published", { name: name.dataId }));
    // The user may have typed more while the difference was loading.
    setDrafts((before) => new Map([...before].filter(([key, draft]) => reviewed.get(key) !== draft)));
    setPreview(undefined);
    setMessage("");
    setShowsEdited(false);
    list.reload();
  };
  useShortcut("Mod+s", t("review"), () => void review().catch(toastError));

  const toText = <a href={href("config", { group: name.groupName, name: name.dataId })}>{t("toText")}</a>;
  const open = (row: Row, start?: Edit) => setOpened({ row, edit: start ?? drafts.get(row.key) });
  return (
    <div class="view key-table">
      <header>
        <h1>{name.dataId}</h1>
        <CopyButton text={name.dataId} />
        <span class="muted">{name.groupName}</span>
        {mayEdit && (
          <span class="header-actions">
            <button type="button" onClick={() => open(newRow(""))}>
              <Icon name="add" />
              {t("add")}
            </button>
            <ActionButton text={t("review")} kind="primary" isDisabled={!drafts.size || Boolean(problem)} onClick={review} />
          </span>
        )}
      </header>
      <ConfigTabs group={name.groupName} name={name.dataId} current="keys" />
      <Trouble name={name} />
      {outdated.length > 0 && (
        <p class="notice" role="alert">
          {t("outdated", { keys: outdated.join(", ") })}
        </p>
      )}
      {refusal?.drafts === drafts && <ForecastNotice error={refusal.error} onAbort={async (id, where) => (await abortRollout(id, where)) && review()} />}
      {problem && (
        <p class="notice bad" role="alert">
          {problem}
        </p>
      )}
      {!stored && list.error?.status === REFUSED ? (
        <Empty title={t("unreadable")}>
          <p>{list.error.message}</p>
          {toText}
        </Empty>
      ) : (
        <>
          <Filters count={shown?.length}>
            <SearchField label={t("filter")} value={queryValue("key")} onSearch={(key) => setQuery({ key, at: undefined })} isMain />
            {(drafts.size > 0 || showsEdited) && (
              <Checkbox label={t("onlyEdited", { count: drafts.size })} isChecked={showsEdited} onChange={setShowsEdited} />
            )}
          </Filters>
          <Table
            label={t("title")}
            columns={columnsOf({ drafts, mayEdit, format, hasComments, reach: list.data?.reach ?? null, onEdit: edit, onOpen: open })}
            rows={{ ...rows, error: list.error, reload: list.reload }}
            rowKey={(row) => row.key}
            empty={stored?.length ? <Empty title={t("noMatch")} /> : <Empty title={t("none")}>{toText}</Empty>}
          />
        </>
      )}
      {opened && (
        <ValueDialog
          {...opened}
          mayEdit={mayEdit}
          format={format}
          isTaken={(key) => byKey.has(key) || drafts.has(key)}
          onEdit={edit}
          onClose={() => setOpened(undefined)}
        />
      )}
      {queryValue("history") && <KeyHistory name={name} of={queryValue("history")} onClose={() => setQuery({ history: undefined })} />}
      {preview && (
        <Review
          name={name}
          preview={preview}
          message={message}
          onMessage={setMessage}
          onRevise={revise}
          onOutdated={() => revise(preview.drafts)}
          onDone={({ state }) => showPublished(preview.drafts, state)}
          onClose={() => setPreview(undefined)}
        />
      )}
    </div>
  );
}
