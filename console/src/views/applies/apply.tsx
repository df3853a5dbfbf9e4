/** The changes of one apply, and the way to take all of them back. */

import { href, open, queryValue } from "../../address";
import { api, type Data } from "../../api/client";
import { ActionButton } from "../../components/buttons";
import { Show, useData } from "../../components/data";
import { confirm, toast } from "../../components/dialog";
import { useLocalRows } from "../../components/rows";
import { type Column, Table } from "../../components/table";
import { Time } from "../../components/time";
import { may } from "../../session";
import { findGrayReleases, GrayNotice } from "../gray/notice";
import { Operation } from "../history/operation";
import { countsOf, TakenBack } from "./list";
import { t } from "./texts";

type Details = Data<"/nacos/v3/console/cs/apply">;

/** A changed configuration or value. */
interface Change {
  namespaceId: string;
  name: string;
  /** Undefined for a value. */
  groupName?: string;
  operation: string;
  link: string;
}

function listChanges({ changes, values }: Details): Change[] {
  return [
    ...values.map((each) => ({ ...each, link: href("value", { namespace: each.namespaceId, name: each.name }) })),
    ...changes.map(({ dataId: name, eventId: change, ...each }) => ({
      ...each,
      name,
      link: href("versions", { namespace: each.namespaceId, group: each.groupName, name, change }),
    })),
  ];
}

export default function ApplyPage() {
  const id = Number(queryValue("id"));
  const found = useData((signal) => api.get("/nacos/v3/console/cs/apply", { id }, signal), [id]);
  return <Show of={found}>{(details) => <OneApply details={details} />}</Show>;
}

function OneApply({ details }: { details: Details }) {
  const { summary, changes, values } = details;
  const { id, namespaces } = summary;
  const rows = useLocalRows(listChanges(details), (row) => row.name);
  const takeBack = async () => {
    const text = (
      <>
        <p>{t("takeBackText")}</p>
        <GrayNotice of={await findGrayReleases(changes.filter((each) => each.operation !== "I"))} />
        <GrayNotice of={await findGrayReleases(changes.filter((each) => each.operation === "I"))} isRemoval />
      </>
    );
    const title = t("takeBackTitle", { id });
    if (!(await confirm({ title, namespace: namespaces, text, action: t("takeBack"), isDangerous: true }))) return;
    await api.post("/nacos/v3/console/cs/apply/undo", { id });
    toast(t("takenBack", { id }));
    open("applies");
  };
  const columns: Column<Change>[] = [
    {
      name: "name",
      title: t("name"),
      width: "minmax(130px, 3fr)",
      cell: (row) => (
        <>
          {row.groupName === undefined && <span class="tag">{t("value")}</span>} {row.name}
        </>
      ),
      isSortable: true,
    },
    { name: "change", title: t("changes"), width: "100px", cell: (row) => <Operation change={{ ...row, grayName: null }} /> },
    { name: "group", title: t("group"), width: "minmax(90px, 1fr)", cell: (row) => row.groupName, isOptional: true },
    { name: "namespace", title: t("namespace"), width: "minmax(84px, 1fr)", cell: (row) => row.namespaceId },
  ];
  const mayTakeBack =
    changes.length + values.length > 0 &&
    changes.every((each) => may("w", "config", each.namespaceId) && may("r", "config", each.namespaceId)) &&
    values.every((each) => may("w", "value", each.namespaceId));
  return (
    <div class="view">
      <header>
        <h1>{t("apply", { id })}</h1>
        <span class="muted">
          {countsOf(summary)} · <Time ms={summary.time} />
          {summary.user && ` · ${summary.user}`}
        </span>
        <TakenBack apply={summary} />
        <span class="space" />
        {mayTakeBack && <ActionButton text={t("takeBack")} icon="history" onClick={takeBack} />}
      </header>
      {summary.message && <p>{summary.message}</p>}
      <Table
        label={t("changes")}
        columns={columns}
        rows={rows}
        rowKey={(row) => row.link}
        rowHref={(row) => row.link}
        empty={null}
      />
    </div>
  );
}
