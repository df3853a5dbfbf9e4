/** Access tokens of programs: create them, which shows the secret once, and revoke them. */

import { useState } from "preact/hooks";
import { queryValue, setQuery } from "../../address";
import { api, type Data } from "../../api/client";
import { checked, fields, isNumber, isText, listOf } from "../../api/shapes";
import { ActionButton, CopyButton } from "../../components/buttons";
import { Empty, useData } from "../../components/data";
import { confirm, Dialog, toast, toastError } from "../../components/dialog";
import { SearchField, TextField } from "../../components/fields";
import { Filters } from "../../components/filters";
import { IconButton } from "../../components/icon_button";
import { lastUseColumn, useAccountDetails } from "../../components/last_use";
import { useRemoteRows } from "../../components/rows";
import { type Column, Table } from "../../components/table";
import { Time } from "../../components/time";
import { isAdministrator } from "../../session";
import { t } from "./texts";

interface Token {
  name: string;
  role: string;
  created: number;
  expires: number;
}

const areTokens = listOf(fields<Token>({ name: isText, role: isText, created: isNumber, expires: isNumber }));

const DAY_MS = 86_400_000;

export default function TokensView() {
  const part = queryValue("name");
  const rows = useRemoteRows(
    async (page, signal) => {
      const query = { ...page, name: `*${part}*`, search: "blur" };
      const found = await api.get("/nacos/v3/auth/token/list", query, signal);
      return { count: found.totalCount, rows: checked(areTokens, found.pageItems) };
    },
    [part],
  );
  const details = useAccountDetails().data;
  const [isCreating, setIsCreating] = useState(false);
  const close = () => {
    setIsCreating(false);
    rows.reload?.();
  };
  const revoke = async ({ name }: Token) => {
    const question = { title: t("revokeTitle", { name }), text: t("revokeText"), action: t("revoke"), isDangerous: true };
    if (!(await confirm(question))) return;
    try {
      await api.delete("/nacos/v3/auth/token", { name });
      toast(t("revoked", { name }));
    } catch (error) {
      toastError(error);
    }
    rows.reload?.();
  };
  const revokeColumn: Column<Token> = {
    name: "revoke",
    title: t("revoke"),
    isTitleHidden: true,
    width: "46px",
    cell: (each) => (
      <IconButton icon="trash" label={t("revokeNamed", { name: each.name })} onClick={() => void revoke(each)} />
    ),
  };
  return (
    <div class="view">
      <header>
        <h1>{t("title")}</h1>
        <span class="space" />
        {isAdministrator() && (
          <ActionButton text={t("newToken")} icon="add" kind="primary" onClick={() => setIsCreating(true)} />
        )}
      </header>
      <Filters count={rows.count}>
        <SearchField label={t("name")} value={part} onSearch={(name) => setQuery({ name, at: undefined })} isMain />
      </Filters>
      <Table
        label={t("title")}
        rows={rows}
        rowKey={(each) => each.name}
        columns={[
          { name: "name", title: t("name"), width: "minmax(110px, 2fr)", cell: (each) => each.name },
          {
            name: "role",
            title: t("role"),
            width: "minmax(90px, 2fr)",
            cell: (each) => each.role || <span class="muted">{t("noRole")}</span>,
          },
          {
            name: "created",
            title: t("created"),
            width: "120px",
            cell: (each) => <Time ms={each.created} />,
            isOptional: true,
          },
          {
            name: "expires",
            title: t("expires"),
            width: "120px",
            cell: (each) =>
              each.expires > Date.now() ? <Time ms={each.expires} /> : <span class="tag bad">{t("expired")}</span>,
          },
          lastUseColumn<Token>(details, "tokenUses", (each) => each.name),
          ...(isAdministrator() ? [revokeColumn] : []),
        ]}
        empty={
          part ? (
            <Empty title={t("noMatch")} />
          ) : (
            <Empty title={t("none")}>
              <p>{t("noneText")}</p>
            </Empty>
          )
        }
      />
      {isCreating && <NewToken onClose={close} />}
    </div>
  );
}

function NewToken({ onClose }: { onClose: () => void }) {
  const roles = useData((signal) => api.get("/nacos/v3/console/accounts", {}, signal), []);
  const [name, setName] = useState("");
  const [role, setRole] = useState("");
  const [days, setDays] = useState("90");
  const [created, setCreated] = useState<Data<"/nacos/v3/auth/token", "post">>();
  const create = async () => {
    const expires = Date.now() + Math.round(Number(days) * DAY_MS);
    setCreated(await api.post("/nacos/v3/auth/token", { name, role, expires }));
  };
  if (created) {
    return (
      <Dialog
        key="created"
        title={t("isCreated", { name: created.name })}
        onClose={onClose}
        actions={<ActionButton text={t("done")} kind="primary" onClick={onClose} />}
      >
        <p class="notice">{t("copyNow")}</p>
        <div class="secret">
          <code aria-label={t("token")}>{created.accessToken}</code>
          <CopyButton text={created.accessToken} />
        </div>
      </Dialog>
    );
  }
  return (
    <Dialog
      key="new"
      title={t("newToken")}
      onClose={onClose}
      actions={
        <ActionButton text={t("create")} kind="primary" isDisabled={!name || !(Number(days) > 0)} onClick={create} />
      }
    >
      <TextField label={t("name")} help={t("nameHelp")} value={name} onInput={setName} hasFocus isCode />
      <TextField
        label={t("role")}
        help={t("roleHelp")}
        value={role}
        onInput={setRole}
        suggestions={["ROLE_ADMIN", "ROLE_READ_ALL", ...(roles.data?.roles.map((each) => each.role) ?? [])]}
        isCode
      />
      <TextField label={t("days")} help={t("daysHelp")} type="number" value={days} onInput={setDays} />
    </Dialog>
  );
}
