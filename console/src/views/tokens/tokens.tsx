/** Access tokens of programs: create them, which shows the secret once, and revoke them. */

import { useState } from "preact/hooks";
import { href, queryValue, setQuery } from "../../address";
import { api } from "../../api/client";
import { checked, fields, isNumber, isText, listOf } from "../../api/shapes";
import { write } from "../../api/writes";
import { ActionButton } from "../../components/buttons";
import { Empty } from "../../components/data";
import { toast } from "../../components/dialog";
import { SearchField, TextField } from "../../components/fields";
import { Filters } from "../../components/filters";
import { IconButton } from "../../components/icon_button";
import { lastUseColumn, useAccountDetails } from "../../components/last_use";
import { showSecret } from "../../components/new_secret";
import { useRemoteRows } from "../../components/rows";
import { type Column, Table } from "../../components/table";
import { Time } from "../../components/time";
import { isAdministrator } from "../../session";
import { RoleField } from "../accounts/dialogs";
import { ADMIN, type Role, rightsOf, useAccounts } from "../accounts/permissions";
import { confirmWrite, WriteDialog } from "../publish/dialog";
import { t } from "./texts";

interface Token {
  name: string;
  role: string;
  created: number;
  expires: number;
}

const areTokens = listOf(fields<Token>({ name: isText, role: isText, created: isNumber, expires: isNumber }));

const PATH = "/nacos/v3/auth/token";
const DAY_MS = 86_400_000;
const DAYS_MAX = 3660;

export default function TokensView() {
  const part = queryValue("name");
  const rows = useRemoteRows(
    async (page, signal) => {
      const query = { ...page, name: `*${part}*`, search: "blur" };
      const found = await api.get(`${PATH}/list`, query, signal);
      return { count: found.totalCount, rows: checked(areTokens, found.pageItems) };
    },
    [part],
  );
  const details = useAccountDetails().data;
  const roles = useAccounts().data?.roles ?? [];
  const rights = ({ role }: Token) => (role ? roles.filter((each) => each.role === role).map((each) => rightsOf(each) || t("nothing")).join() : t("noRole"));
  const [isCreating, setIsCreating] = useState(false);
  const close = () => {
    setIsCreating(false);
    rows.reload?.();
  };
  const revoke = async ({ name }: Token) => {
    const question = { title: t("revokeTitle", { name }), children: t("revokeText"), action: t("revoke"), isDangerous: true };
    if (await confirmWrite({ ...question, write: write.delete(PATH, { name }) })) toast(t("revoked", { name }));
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
          { name: "role", title: t("role"), width: "minmax(90px, 2fr)", cell: ({ role }) => <span class="count-link">{role && <a href={href("roles", { name: role })}>{role}</a>}</span> },
          { name: "may", title: t("may"), width: "minmax(90px, 3fr)", cell: (each) => <span title={rights(each)}>{rights(each)}</span>, isOptional: true },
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
      {isCreating && <NewToken roles={roles} onClose={close} />}
    </div>
  );
}

function NewToken({ roles, onClose }: { roles: readonly Role[]; onClose: () => void }) {
  const [name, setName] = useState("");
  const [role, setRole] = useState("");
  const [days, setDays] = useState("90");
  const [nowMs] = useState(Date.now());
  const isComplete = name && Number(days) > 0 && Number(days) <= DAYS_MAX;
  return (
    <WriteDialog
      title={t("newToken")}
      action={t("create")}
      write={isComplete ? write.post(PATH, { name, role, expires: nowMs + Math.round(Number(days) * DAY_MS) }) : undefined}
      isRisky={role === ADMIN}
      onClose={onClose}
      onDone={({ accessToken }) => (onClose(), showSecret(t("isCreated", { name }), t("token"), accessToken))}
    >
      <TextField label={t("name")} help={t("nameHelp")} value={name} onInput={setName} hasFocus isCode />
      <RoleField roles={roles} none={t("noRole")} value={role} onInput={setRole} />
      <TextField label={t("days")} help={t("daysHelp")} type="number" value={days} onInput={setDays} />
    </WriteDialog>
  );
}
