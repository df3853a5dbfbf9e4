/** All namespaces with the number of their resources. A click on one opens it in a dialog. */

import { useState } from "preact/hooks";
import { ALL_NAMESPACES, DEFAULT_NAMESPACE, href, open, queryValue, setQuery } from "../../address";
import { api, type Data } from "../../api/client";
import { write } from "../../api/writes";
import { ActionButton } from "../../components/buttons";
import { Empty, Show, useData } from "../../components/data";
import { toast } from "../../components/dialog";
import { SearchField, TextField } from "../../components/fields";
import { Filters } from "../../components/filters";
import { formatNumber } from "../../components/numbers";
import { useLocalRows } from "../../components/rows";
import { Table } from "../../components/table";
import { isAdministrator, isLoggedIn, loadSession } from "../../session";
import { confirmWrite, WriteDialog } from "../publish/dialog";
import { useDraft } from "../publish/draft";
import { type Protection, ProtectionDialog } from "./protection";
import { t } from "./texts";

type Usage = Data<"/nacos/v3/console/core/namespace/usage">;
type Namespace = Usage["namespaces"][number];

const PATH = "/nacos/v3/console/core/namespace";
/** Value in the address while a new one is created. No namespace can have this id. */
const NEW = "*";

export default function NamespacesView() {
  const usage = useData((signal) => api.get("/nacos/v3/console/core/namespace/usage", {}, signal), []);
  const protections = useData((signal) => api.get("/nacos/v3/console/review/protection/list", {}, signal), []);
  const chosen = queryValue("edit");
  const guarded = queryValue("protect");
  const close = () => setQuery({ edit: undefined, protect: undefined });
  const finish = (text: string) => {
    toast(text);
    close();
    usage.reload();
    protections.reload();
    void loadSession(); // the chooser in the header lists them, too
  };
  const existing = usage.data?.namespaces.find((each) => each.namespace === chosen);
  return (
    <div class="view">
      <header>
        <h1>{t("title")}</h1>
        <span class="space" />
        {isAdministrator() && (
          <ActionButton text={t("newNamespace")} icon="add" kind="primary" onClick={() => setQuery({ edit: NEW })} />
        )}
      </header>
      <Show of={usage}>
        {(found) => <Show of={protections}>{(all) => <Namespaces usage={found} protections={all} />}</Show>}
      </Show>
      {guarded && protections.data && (
        <ProtectionDialog
          namespaceId={guarded}
          protection={protections.data.find((each) => each.namespaceId === guarded)}
          onClose={close}
          onDone={finish}
        />
      )}
      {(chosen === NEW || existing) && <Editor key={chosen} namespace={existing} onClose={close} onDone={finish} />}
    </div>
  );
}

function Namespaces({ usage, protections }: { usage: Usage; protections: Protection[] }) {
  const part = queryValue("name");
  const isMatch = (each: Namespace) => `${each.name} ${each.namespace}`.toLowerCase().includes(part.toLowerCase());
  const found = usage.namespaces.filter(isMatch);
  const rows = useLocalRows(found, (each, column) => each[column as "name" | "configs" | "services"], part);
  const count = (each: Namespace, view: "configs" | "services") => (
    <span class="count-link">
      <a href={href(view, { namespace: each.namespace })}>{formatNumber(each[view])}</a>
    </span>
  );
  const review = ({ namespace }: Namespace) => {
    const protection = protections.find((each) => each.namespaceId === namespace);
    const shown = protection && <span class="tag good">{t(protection.aiRegistry ? "protectedWithAi" : "protected")}</span>;
    if (!isAdministrator() || !(protection || isLoggedIn.value)) return shown;
    return (
      <span class="count-link">
        <a href={href("namespaces", { protect: namespace, name: part })}>{shown || t("protect")}</a>
      </span>
    );
  };
  const hasReviews = isLoggedIn.value || protections.length > 0;
  return (
    <>
      <Filters count={found.length}>
        <SearchField label={t("name")} value={part} onSearch={(name) => setQuery({ name, at: undefined })} isMain />
      </Filters>
      {usage.otherConfigs > 0 && (
        <p>
          <a href={href("configs", { namespace: ALL_NAMESPACES })}>{t("others", { count: usage.otherConfigs })}</a>
        </p>
      )}
      <Table
        label={t("title")}
        rows={rows}
        rowKey={(each) => each.namespace}
        rowHref={(each) => href("namespaces", { edit: each.namespace, name: part })}
        columns={[
          { name: "name", title: t("name"), width: "minmax(110px, 2fr)", cell: (each) => each.name, isSortable: true },
          {
            name: "id",
            title: t("id"),
            width: "minmax(90px, 2fr)",
            cell: (each) =>
              each.isCreated || each.namespace === DEFAULT_NAMESPACE ? (
                <code>{each.namespace}</code>
              ) : (
                <span class="tag" title={t("notCreatedHelp")}>
                  {t("notCreated")}
                </span>
              ),
          },
          {
            name: "description",
            title: t("description"),
            width: "minmax(100px, 3fr)",
            cell: (each) => <span class="muted">{each.description}</span>,
            isOptional: true,
          },
          ...(hasReviews ? [{ name: "review", title: t("review"), width: "minmax(70px, 130px)", cell: review }] : []),
          {
            name: "configs",
            title: t("configs"),
            width: "minmax(64px, 136px)",
            cell: (each) => count(each, "configs"),
            isSortable: true,
            isRight: true,
          },
          {
            name: "services",
            title: t("services"),
            width: "minmax(64px, 136px)",
            cell: (each) => count(each, "services"),
            isSortable: true,
            isRight: true,
          },
        ]}
        empty={<Empty title={t("noMatch")} />}
      />
    </>
  );
}

interface EditorProps {
  /** Undefined: a new one is created. */
  namespace: Namespace | undefined;
  onClose: () => void;
  onDone: (text: string) => void;
}

function Editor({ namespace, onClose, onDone }: EditorProps) {
  const [id, setId] = useState(namespace?.namespace ?? "");
  const fieldsOf = (of?: Namespace) => ({ name: of?.name ?? "", description: of?.description ?? "" });
  const load = namespace && (async () => fieldsOf((await api.get(`${PATH}/usage`, {})).namespaces.find((each) => each.namespace === id)));
  const draft = useDraft({ first: fieldsOf(namespace), label: t, load });
  const { name, description } = draft.now;
  const isFixed = namespace?.namespace === DEFAULT_NAMESPACE || !isAdministrator();
  const isCreated = namespace?.isCreated ?? false;
  const texts = { namespaceName: name, namespaceDesc: description };
  const chosen = isCreated ? write.put(PATH, { namespaceId: id, ...texts }) : write.post(PATH, { customNamespaceId: id, ...texts });
  const remove = async ({ name: typed, configs, services }: Namespace) => {
    const question = { title: t("removeTitle", { name: typed }), children: t("removeText", { configs, services }), action: t("remove"), typed };
    onClose();
    const made = await confirmWrite({ ...question, namespace: id, isDangerous: true, write: write.delete(PATH, { namespaceId: id }) });
    if (made) onDone(t("removed", { name: typed }));
    else open("namespaces", { edit: id });
  };
  return (
    <WriteDialog
      title={namespace?.name ?? t("newNamespace")}
      action={t(isCreated ? "save" : "create")}
      write={name && !isFixed ? chosen : undefined}
      draft={draft}
      isReadOnly={isFixed}
      otherAction={namespace?.isCreated && <ActionButton text={t("remove")} icon="trash" kind="danger" onClick={() => remove(namespace)} />}
      onClose={onClose}
      onDone={() => onDone(t(isCreated ? "saved" : "created", { name }))}
    >
      <TextField {...draft.field("name")} isDisabled={isFixed} />
      <TextField
        label={t("id")}
        help={namespace ? undefined : t("idHelp")}
        value={id}
        onInput={setId}
        isDisabled={namespace !== undefined}
        isCode
      />
      <TextField {...draft.field("description")} isDisabled={isFixed} />
    </WriteDialog>
  );
}
