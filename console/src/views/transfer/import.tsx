import { useRef, useState } from "preact/hooks";
import { namespace } from "../../address";
import type { Data } from "../../api/client";
import { currentVersion } from "../../api/configs";
import { isDiagnostic, say } from "../../api/diagnostics";
import { toReason, wordReason } from "../../api/reasons";
import { type Picture, write } from "../../api/writes";
import { ActionButton } from "../../components/buttons";
import { Empty, Show, useData } from "../../components/data";
import { Dialog, toast, toastError } from "../../components/dialog";
import { Difference } from "../../components/editor";
import { Choice } from "../../components/fields";
import { Icon } from "../../components/icons";
import { useLocalRows } from "../../components/rows";
import { type Column, Table } from "../../components/table";
import { ContentNotice } from "../configs/notices";
import { Hidden } from "../configs/secrets";
import { ForecastNotice, useForecast, useReturn } from "../meetings/forecast";
import { PublishDialog } from "../publish/dialog";
import { type Policy, type Preview, previewImport } from "./archives";
import { t } from "./texts";

const IMPORT = "/nacos/v3/console/cs/config/import";

const NAMED_COUNT_MAX = 10;

type Imported = Preview["configs"][number];

/** Choose an archive, see what would change, and import it. */
export function Import({ onImported }: { onImported: () => void }) {
  const input = useRef<HTMLInputElement>(null);
  const [chosen, setChosen] = useState<{ file: File; preview: Preview }>();
  const [policy, setPolicy] = useState<Policy>("OVERWRITE");
  const [isAsking, setIsAsking] = useState(false);
  const [isOver, setIsOver] = useState(false);
  const namespaceId = namespace();

  useReturn(() => chosen?.preview.refusal && !isAsking && choose(chosen.file));
  const choose = async (file: File | undefined) => {
    if (!file) return;
    setChosen(undefined); // after a failure, the preview of another archive must not stay
    try {
      setChosen({ file, preview: await previewImport(file, namespaceId) });
    } catch (error) {
      toastError(error);
    }
  };
  const written = (chosen?.preview.configs ?? []).filter(
    (each) => each.state === "new" || (each.state === "changed" && policy === "OVERWRITE"),
  );
  const importing = chosen && write.upload(IMPORT, chosen.file, { namespaceId, policy });
  const { error } = useForecast(importing);
  const refusal = error?.isRefusal && !error.needsReview ? error : undefined;
  const importText = written.length === 1 ? t("importOne") : t("importMany", { count: written.length });
  const showImported = (result: Data<typeof IMPORT, "post">, { items }: Picture) => {
    const failed = result.failData ?? [];
    const details = failed.map((each) => <p key={each.group + each.dataId}>{`${each.group} / ${each.dataId}: ${each.message || t("refused")}`}</p>);
    setIsAsking(false);
    setChosen(undefined);
    // The node also counts those that it has left as they were.
    const counts = t("imported", { count: Math.min(items.length, result.succCount), skipped: result.skipCount });
    toast(counts, failed.length ? { title: t("incomplete"), details: details.slice(0, NAMED_COUNT_MAX), isWarning: true } : {});
    onImported();
  };
  const describe = ({ items }: Picture) => {
    const replaced = items.filter((each) => each.effect === "changes");
    const isListed = (item: Picture["items"][number]) => written.some((each) => each.dataId === item.dataId && each.groupName === item.groupName && each.state === "changed");
    const others = replaced.filter((each) => !isListed(each)).map((each) => each.dataId);
    return (
      <>
        <p>{t("importText", { count: items.length - replaced.length, replaced: replaced.length })}</p>
        <ContentNotice error={others.length ? t("alsoReplaced", { names: others.join(", ") }) : undefined} />
      </>
    );
  };

  return (
    <section
      class={isOver ? "transfer import over" : "transfer import"}
      aria-labelledby="import"
      onDragOver={(event) => {
        event.preventDefault();
        setIsOver(true);
      }}
      onDragLeave={() => setIsOver(false)}
      onDrop={(event) => {
        event.preventDefault();
        setIsOver(false);
        void choose(event.dataTransfer?.files[0]);
      }}
    >
      <h2 id="import">{t("import")}</h2>
      <div class="filters">
        <input
          ref={input}
          type="file"
          accept=".zip"
          aria-label={t("file")}
          class="visually-hidden"
          tabIndex={-1}
          onChange={(event) => {
            void choose(event.currentTarget.files?.[0]);
            event.currentTarget.value = "";
          }}
        />
        <button type="button" onClick={() => input.current?.click()}>
          <Icon name="upload" />
          {t("file")}
        </button>
        {chosen ? (
          <>
            <span>{chosen.file.name}</span>
            <span class="space" />
            <Choice
              label={t("existing")}
              value={policy}
              onChange={(value) => setPolicy(value as Policy)}
              options={[
                { value: "OVERWRITE", text: t("overwrite") },
                { value: "SKIP", text: t("skip") },
              ]}
            />
            <ActionButton text={importText} kind="primary" isDisabled={!written.length || Boolean(refusal)} onClick={() => setIsAsking(true)} />
          </>
        ) : (
          <span class="muted">{t("drop")}</span>
        )}
      </div>
      {refusal && <ForecastNotice error={refusal} />}
      {chosen && <Configs preview={chosen.preview} />}
      {chosen && isAsking && (
        <PublishDialog
          title={t("importTitle", { name: chosen.file.name })}
          namespace={namespaceId}
          write={importing}
          action={t("import")}
          hasTime={false}
          onDone={showImported}
          onClose={() => (setIsAsking(false), void choose(chosen.file))}
        >
          {describe}
        </PublishDialog>
      )}
    </section>
  );
}

const explain = ({ reason, diagnostic }: Imported) => (isDiagnostic(diagnostic) ? (wordReason(toReason(diagnostic)) ?? say(diagnostic)) : reason);

const ORDER = ["refused", "changed", "new", "equal"];

function Configs({ preview }: { preview: Preview }) {
  const [opened, setOpened] = useState<Imported>();
  const all = [...preview.configs].sort((a, b) => ORDER.indexOf(a.state) - ORDER.indexOf(b.state));
  const rows = useLocalRows(all, (row, column) => (column === "state" ? ORDER.indexOf(row.state) : row.dataId));
  const columns: Column<Imported>[] = [
    { name: "name", title: t("name"), width: "minmax(120px, 2fr)", cell: (row) => row.dataId, isSortable: true },
    { name: "group", title: t("group"), width: "minmax(90px, 1fr)", cell: (row) => row.groupName, isOptional: true },
    { name: "state", title: t("state"), width: "90px", cell: (row) => <StateTag row={row} />, isSortable: true },
    {
      name: "detail",
      title: t("details"),
      width: "minmax(90px, 2fr)",
      cell: (row) =>
        row.state === "changed" && row.content !== null ? (
          <button type="button" class="small" onClick={() => setOpened(row)}>
            {t("compare")}
          </button>
        ) : (
          <span class={row.state === "refused" ? "error" : "muted"} title={explain(row)}>
            {explain(row) || row.differences?.join(", ")}
          </span>
        ),
    },
  ];
  return (
    <>
      {preview.unrecognized.length > 0 && (
        <p class="muted">{t("unrecognized", { names: preview.unrecognized.join(", ") })}</p>
      )}
      <Table
        label={t("import")}
        columns={columns}
        rows={rows}
        rowKey={(row) => `${row.groupName}\n${row.dataId}`}
        empty={<Empty title={t("nothing")} />}
      />
      {opened && <Comparison config={opened} onClose={() => setOpened(undefined)} />}
    </>
  );
}

function StateTag({ row }: { row: Imported }) {
  const [text, kind] = {
    new: [t("isNew"), "good"],
    changed: [t("changed"), "warn"],
    equal: [t("equal"), ""],
    refused: [t("refused"), "bad"],
  }[row.state];
  return <span class={`tag ${kind}`}>{text}</span>;
}

function Comparison({ config, onClose }: { config: Imported; onClose: () => void }) {
  const { groupName, dataId } = config;
  const [isHidden, setIsHidden] = useState(Boolean(config.hidden));
  const current = useData(
    async (signal) => (isHidden ? undefined : currentVersion({ namespaceId: namespace(), groupName, dataId }, "reveal", signal)),
    [config, isHidden],
  );
  const labels = [t("current"), t("archived")] as const;
  return (
    <Dialog title={dataId} isWide onClose={onClose}>
      {isHidden ? (
        <>
          <Hidden onReveal={() => setIsHidden(false)} />
          <Difference labels={labels} before={config.hidden?.[0] ?? ""} after={config.hidden?.[1] ?? ""} type="text" />
        </>
      ) : (
        <Show of={current}>
          {(version) => (
            <Difference labels={labels} before={version?.content ?? ""} after={config.content ?? ""} type={version?.type ?? "text"} />
          )}
        </Show>
      )}
    </Dialog>
  );
}
